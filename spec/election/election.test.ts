import { expect, test } from "vitest";
import { ChartRunner } from "../../src/common/charts/chart-runner.ts";
import type { Epoch, PeerState, ServerId, Vote, Zxid } from "../vocabulary.ts";
import { type ElectionEffect, electionMachine } from "./election.machine.ts";
import { beats } from "./vote-order.ts";

/** An election of server 1 (of three by default) that records the effects of its chart. */
function election(options: { self?: number; voters?: number[] } = {}) {
  const effects: ElectionEffect[] = [];
  const timers = new Map<string, number>();
  const chart = new ChartRunner<typeof electionMachine, ElectionEffect>(electionMachine, {
    name: "election",
    input: {
      self: (options.self ?? 1) as ServerId,
      quorum: { voters: (options.voters ?? [1, 2, 3]) as ServerId[] },
    },
    perform: (effect) => effects.push(effect),
    timer: (id, delayMs) => (delayMs === null ? timers.delete(id) : timers.set(id, delayMs)),
    unexpected: (state, event) => {
      throw new Error(`${state} does not expect ${event}`);
    },
  });

  chart.start();

  return {
    chart,
    look: (zxid = 0, currentEpoch = 0) =>
      chart.send({ type: "LOOK", zxid: zxid as Zxid, currentEpoch: currentEpoch as Epoch }),
    hear: (from: number, vote: Vote, state: PeerState = "LOOKING") =>
      chart.send({ type: "NOTIFICATION", from: from as ServerId, vote, state }),
    down: (peer: number) => chart.send({ type: "CHANNEL_DOWN", peer: peer as ServerId }),
    /** Delay of the running timer. */
    delayMs: () => [...timers.values()][0],
    fire: () => {
      const [id] = timers.keys();
      if (id === undefined) throw new Error("no timer is set");
      timers.delete(id);
      chart.fire(id);
    },
    /** The effects since the last call. */
    asked: () => effects.splice(0),
    said: () => effects.splice(0).filter((effect) => effect.type.startsWith("notification")),
  };
}

function vote(leader: number, zxid = 0, electionEpoch = 1, peerEpoch = 0): Vote {
  return {
    leader: leader as ServerId,
    zxid: zxid as Zxid,
    electionEpoch,
    peerEpoch: peerEpoch as Epoch,
  };
}

test("a server that starts an election proposes itself to all voters", () => {
  const one = election();
  one.look(7, 2);
  expect(one.asked()).toEqual([
    { type: "channels.connect" },
    { type: "notification.broadcast", vote: vote(1, 7, 1, 2) },
  ]);
});

test("a better vote is adopted and sent to all voters", () => {
  const one = election({ voters: [1, 2, 3, 4, 5] });
  one.look();
  one.asked();
  one.hear(3, vote(3));
  expect(one.said()).toEqual([{ type: "notification.broadcast", vote: vote(3) }]);
});

// If a parent state were re-entered, it would repeat its entry actions. Every vote would cause a
// broadcast, and five servers would exchange messages forever.
test("a notification that changes nothing is not answered", () => {
  const one = election({ voters: [1, 2, 3, 4, 5] });
  one.look();
  for (const peer of [5, 4, 3]) one.hear(peer, vote(5));
  expect(one.chart.matches("looking.finalizing")).toBe(true);
  one.asked();
  one.hear(4, vote(5));
  one.hear(3, vote(5));
  expect(one.asked()).toEqual([]);
});

test("a voter that had finished its election when our vote arrived, and now looks again, receives our vote once more", () => {
  const two = election({ self: 2 });
  two.look();
  two.hear(1, vote(3, 0, 0), "FOLLOWING");
  two.asked();
  two.hear(1, vote(1));
  expect(two.said()).toEqual([
    { type: "notification.answer", to: 1, vote: vote(2), settled: false },
  ]);
  two.hear(1, vote(1));
  expect(two.said()).toEqual([]);
});

test("a voter that missed our vote receives it once more, even if that vote has a quorum without it", () => {
  const three = election({ self: 3 });
  three.look();
  three.hear(1, vote(1, 1));
  three.hear(2, vote(3, 0, 0), "FOLLOWING");
  three.asked();
  three.hear(2, vote(2));
  expect(three.said()).toEqual([
    { type: "notification.answer", to: 2, vote: vote(1, 1), settled: false },
  ]);
  three.hear(2, vote(1, 1));
  expect(three.chart.matches("settled")).toBe(true);
});

test("a server whose vote has a quorum waits a moment for a better vote", () => {
  const one = election();
  one.look();
  one.hear(2, vote(2));
  expect(one.chart.matches("looking.finalizing")).toBe(true);
  one.hear(3, vote(3));
  expect(one.chart.context.proposal).toEqual(vote(3));
  one.hear(2, vote(3));
  expect(one.chart.matches("settled")).toBe(true);
});

test("there is no wait if all voters have voted or are unreachable", () => {
  const one = election();
  one.look();
  one.down(3);
  one.asked();
  one.hear(2, vote(2));
  expect(one.asked().at(-1)).toEqual({ type: "election.decided", vote: vote(2) });
});

test("the wait ends when the last missing voter becomes unreachable", () => {
  const one = election();
  one.look();
  one.hear(2, vote(2));
  one.down(3);
  expect(one.chart.matches("settled")).toBe(true);
});

test("the server decides if no better vote arrives during the wait", () => {
  const one = election();
  one.look();
  one.hear(2, vote(2));
  one.fire();
  expect(one.chart.matches("settled")).toBe(true);
});

// While server 1 waits, server 2 may change to server 3 and finish its election. Server 1 would
// then follow server 2 alone.
test("the wait ends without a decision if the quorum is lost", () => {
  const one = election();
  one.look();
  one.hear(2, vote(2));
  expect(one.chart.state).toBe("looking.finalizing");
  one.hear(2, vote(3), "FOLLOWING");
  expect(one.chart.state).toBe("looking.collecting");
});

test("a newer round starts with the better of the received vote and the server's own first vote", () => {
  const one = election({ self: 3 });
  one.look();
  one.asked();
  one.hear(1, vote(1, 0, 5));
  expect(one.chart.context.round).toBe(5);
  expect(one.said()).toEqual([{ type: "notification.broadcast", vote: vote(3, 0, 5) }]);
});

test("a vote of an older round is answered, not counted", () => {
  const one = election();
  one.look();
  one.hear(2, vote(2, 0, 4));
  one.asked();
  one.hear(3, vote(3, 0, 3));
  expect(one.chart.context.ballots[3]).toBeUndefined();
  expect(one.asked()).toEqual([
    { type: "notification.answer", to: 3, vote: vote(2, 0, 4), settled: false },
  ]);
});

test("a server that starts later joins an ensemble whose leader confirms its role", () => {
  const one = election();
  one.look();
  one.hear(3, vote(2, 9, 7, 4), "FOLLOWING");
  expect(one.chart.matches("looking")).toBe(true);
  one.hear(2, vote(2, 9, 7, 4), "LEADING");
  expect(one.chart.matches("settled")).toBe(true);
  expect(one.chart.context.proposal.leader).toBe(2);
});

test("notifications of a leader's followers from an earlier epoch do not count for the new one", () => {
  const one = election();
  one.look();
  one.hear(3, vote(2, 9, 7, 4), "FOLLOWING");
  one.hear(2, vote(2, 9, 7, 5), "LEADING");
  expect(one.chart.matches("looking")).toBe(true);
});

test("notifications of settled servers from an earlier election do not count in the next one", () => {
  const one = election();
  one.look();
  one.hear(3, vote(3, 9, 7, 4), "LEADING");
  one.hear(2, vote(2, 9));
  one.fire();
  expect(one.chart.matches("settled")).toBe(true);
  one.look();
  one.hear(2, vote(3, 9, 7, 4), "FOLLOWING");
  expect(one.chart.matches("looking")).toBe(true);
});

test("a server repeats its vote at growing intervals, which start again with the next election", () => {
  const one = election();
  one.look();
  const first = one.delayMs();
  for (let i = 0; i < 3; i++) one.fire();
  expect(one.delayMs()).toBe(first! * 2 ** 3);
  one.fire();
  expect(one.delayMs()).toBe(1600);
  one.hear(2, vote(2));
  one.fire();
  one.look();
  expect(one.delayMs()).toBe(first);
});

test("a voter that becomes reachable again is waited for again", () => {
  const one = election();
  one.look();
  one.down(3);
  one.chart.send({ type: "CHANNEL_UP", peer: 3 as ServerId });
  one.hear(2, vote(2));
  expect(one.chart.state).toBe("looking.finalizing");
});

test("followers of a dead leader do not make a new server follow it", () => {
  const one = election({ voters: [1, 2, 3, 4, 5] });
  one.look();
  for (const follower of [2, 3, 4]) one.hear(follower, vote(5, 9, 7, 4), "FOLLOWING");
  expect(one.chart.matches("looking")).toBe(true);
});

test("joining a running ensemble never decreases the round", () => {
  const one = election();
  for (let i = 0; i < 3; i++) {
    one.look();
    one.hear(2, vote(2, 0, 1, 1), "LEADING");
    one.hear(3, vote(2, 0, 1, 1), "FOLLOWING");
  }
  expect(one.chart.context.round).toBe(3);
});

test("notifications of observers are answered but never counted", () => {
  const one = election();
  one.look();
  one.asked();
  one.hear(9, vote(9, 99, 1, 9));
  expect(one.asked()).toEqual([
    { type: "notification.answer", to: 9, vote: vote(1), settled: false },
  ]);
});

test("an observer adopts the voters' decision", () => {
  const observer = election({ self: 9 });
  observer.look();
  observer.hear(1, vote(2));
  observer.hear(2, vote(2));
  observer.fire();
  expect(observer.chart.context.proposal.leader).toBe(2);
});

test("an observer counts the votes of servers that have seen fewer elections", () => {
  const observer = election({ self: 9 });
  observer.look();
  observer.hear(1, vote(1, 0, 7));
  observer.hear(2, vote(1, 0, 7));
  observer.fire();

  observer.look();
  observer.asked();

  observer.hear(1, vote(2));
  // An answer would begin an endless exchange: voters answer every observer.
  expect(observer.said()).toEqual([{ type: "notification.broadcast", vote: vote(2) }]);

  observer.hear(2, vote(2));
  expect(observer.chart.context.proposal.leader).toBe(2);
});

test("a settled server tells later servers who leads, with the newest established epoch", () => {
  const one = election({ voters: [1] });
  one.look();
  expect(one.chart.matches("settled")).toBe(true);
  one.chart.send({ type: "EPOCH_ESTABLISHED", epoch: 4 as Epoch });
  one.asked();
  one.hear(9, vote(9));
  expect(one.asked()).toEqual([
    { type: "notification.answer", to: 9, vote: vote(1, 0, 1, 4), settled: true },
  ]);
});

test("a candidate need not vote itself if all others vote for it", () => {
  const one = election();
  one.look();
  one.hear(2, vote(3));
  expect(one.chart.matches("settled")).toBe(true);
});

// If the others learn of server 3 a moment after this server has decided, it must not wait for
// initLimit.
test("an elected leader starts a new election when a quorum votes for another server", () => {
  const two = election({ self: 2 });
  two.look();
  two.down(3);

  two.hear(1, vote(2));
  expect(two.asked().at(-1)).toEqual({ type: "election.decided", vote: vote(2) });

  two.hear(3, vote(3));
  expect(two.asked()).toEqual([
    { type: "notification.answer", to: 3, vote: vote(2), settled: true },
  ]);

  two.hear(1, vote(3));
  expect(two.asked()).toEqual([
    { type: "notification.answer", to: 1, vote: vote(2), settled: true },
    { type: "election.outvoted" },
  ]);
});

test("a follower starts a new election when its leader does, unless its epoch is established", () => {
  const one = election();
  const settle = () => {
    one.look();
    one.down(3);
    one.hear(2, vote(2, 0, one.chart.context.round));
    one.asked();
  };

  settle();
  one.hear(2, vote(3));
  expect(one.asked()).toEqual([
    { type: "notification.answer", to: 2, vote: vote(2), settled: true },
    { type: "election.outvoted" },
  ]);

  settle();
  // That vote was for a server that it does not reach, and may come again in this round.
  expect(one.delayMs()).toBe(200);
  one.fire();
  one.asked();

  one.chart.send({ type: "EPOCH_ESTABLISHED", epoch: 1 as Epoch });
  one.hear(2, vote(3, 0, 3));
  expect(one.asked()).toEqual([
    { type: "notification.answer", to: 2, vote: vote(2, 0, 2, 1), settled: true },
  ]);
});

// If it adopted another server's vote, that vote would count like any other.
test("a voter that has lost its history does not help to elect a leader, but joins an elected one", () => {
  const one = election();
  one.look(-1);
  expect(one.said()).toEqual([{ type: "notification.broadcast", vote: vote(1, -1) }]);
  one.hear(2, vote(2));
  one.hear(2, vote(2, 0, 3));
  expect(one.said()).toEqual([]);
  expect(one.chart.state).toBe("looking.collecting");
  one.hear(2, vote(2), "LEADING");
  one.hear(3, vote(2), "FOLLOWING");
  expect(one.chart.matches("settled")).toBe(true);
});

test("a server that is no voter here and is in a later round gets no answer, which it would only answer", () => {
  const one = election();
  one.look();
  one.asked();
  one.hear(9, vote(9, 99, 2, 9));
  expect(one.asked()).toEqual([]);
});

test("a voter's vote for an unknown server is adopted, but not its vote for us while we are no voter", () => {
  const one = election({ voters: [1, 2, 3, 4, 5] });
  one.look();
  one.asked();
  one.hear(2, vote(9, 99));
  expect(one.said()).toEqual([{ type: "notification.broadcast", vote: vote(9, 99) }]);
  const observer = election({ self: 9, voters: [2] });
  observer.look();
  observer.hear(2, vote(9, 99));
  expect(observer.asked().map(({ type }) => type)).not.toContain("election.decided");
});

test("a server whose voters are out of date asks those of the leader, and joins it", () => {
  const four = election({ self: 4, voters: [2, 5] });
  const told = (from: number, state: PeerState) =>
    four.chart.send({
      type: "NOTIFICATION",
      from: from as ServerId,
      vote: vote(2),
      state,
      quorum: { voters: [1, 2, 3] as ServerId[] },
    });

  four.look();
  four.fire();
  four.asked();

  told(2, "LEADING");
  expect(four.asked()).toMatchObject([{ type: "notification.broadcast", to: [1, 3] }]);

  told(3, "FOLLOWING");
  expect(four.asked()).toEqual([{ type: "election.decided", vote: vote(2) }]);
});

test("a server that hears of a leader outside its configuration asks that leader", () => {
  const one = election();
  one.look();
  one.asked();

  const quorum = { voters: [2, 3, 4] as ServerId[] };
  one.chart.send({
    type: "NOTIFICATION",
    from: 2 as ServerId,
    vote: vote(4),
    state: "FOLLOWING",
    quorum,
  });

  expect(one.asked()).toMatchObject([{ type: "notification.broadcast", to: [4] }]);
});

test("a server whose voters have all become observers asks their leader", () => {
  const { chart, look, asked } = election({ voters: [2] });
  look();
  asked();

  const quorum = { voters: [4 as ServerId] };
  chart.send({
    type: "NOTIFICATION",
    from: 2 as ServerId,
    vote: vote(4),
    state: "OBSERVING",
    quorum,
  });

  expect(asked()).toMatchObject([{ type: "notification.broadcast", to: [4] }]);
});

test("a voter without weight wins against nobody", () => {
  const quorum = {
    voters: [1, 2] as ServerId[],
    groups: [[1, 2] as ServerId[]],
    weights: { 1: 1, 2: 0 },
  };
  expect(beats(quorum, vote(2, 9), vote(1))).toBe(false);
});

test("two observers do not answer each other, but a voter answers an observer", () => {
  const observer = election({ self: 4 });
  const voter = election({ self: 1 });
  for (const server of [observer, voter]) {
    server.look();
    server.hear(2, vote(2, 9));
    server.asked();
    server.hear(5, vote(2, 9));
  }

  expect(observer.said()).toEqual([]);
  expect(voter.said()).toMatchObject([{ type: "notification.answer", to: 5 }]);
});

test("an observer without a candidate does not answer a server that takes it for a voter", () => {
  const demoted = election({ self: 3, voters: [1, 2] });
  demoted.look();
  demoted.asked();

  demoted.chart.send({
    type: "NOTIFICATION",
    from: 4 as ServerId,
    vote: vote(-1, -1, 0, -1),
    state: "LOOKING",
    quorum: { voters: [1, 2, 3] as ServerId[] },
  });
  expect(demoted.said()).toEqual([]);
});

test.for([
  { zxid: 7, joins: true },
  { zxid: -1, joins: false },
])("with the zxid $zxid, a server joins on its leader's word alone: $joins", ({ zxid, joins }) => {
  const one = election({ voters: [1, 2, 3, 4] });
  one.look(zxid, 1);

  one.chart.send({
    type: "NOTIFICATION",
    from: 2 as ServerId,
    vote: vote(2, 9),
    state: "LEADING",
    quorum: { voters: [1, 2, 3] as ServerId[] },
  });
  expect(one.chart.matches("settled")).toBe(joins);
});
