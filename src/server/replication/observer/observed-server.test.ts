import { expect, test } from "vitest";
import {
  INQUIRY_INTERVAL_MS,
  TRY_FOLLOWERS_FOR_MS,
} from "../../../../spec/ensemble/observed-server.machine.ts";
import type { Epoch, ServerId, Zxid } from "../../../../spec/vocabulary.ts";
import { ChartRunners } from "../../../common/charts/chart-runners.ts";
import type { LogMessage } from "../../../common/io/environment.ts";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import { Timers } from "../../../common/io/timers.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { PacketType, writeQuorumPacket } from "../../../common/protocol/quorum/quorum-packet.ts";
import { ObservedServer } from "./observed-server.ts";

function observer(
  reachable: number[],
  settings: { observerMasterPort?: number | null; random?: number } = {},
) {
  const state = {
    reachable,
    nowMs: 0,
    answered: true,
    leader: null as ServerId | null,
    lookedMs: -1,
    log: [] as string[],
    logMessages: [] as LogMessage[],
  };
  const effects = {
    push: (effect: Effects[number]) =>
      void state.log.push(`${effect.type} ${"socket" in effect ? effect.socket : ""}`),
  } as unknown as Effects;
  const timers = new Map<string, number>();

  const observed = new ObservedServer({
    config: {
      serverId: 4 as ServerId,
      observerMasterPort:
        settings.observerMasterPort === undefined ? 2191 : settings.observerMasterPort,
      observerElectionDelayMs: 200,
      observerReconnectDelayMs: 1000,
      tickTimeMs: 2000,
      syncLimitTicks: 5,
    },
    voters: () => [1, 2, 3] as ServerId[],
    reaches: (id) => state.reachable.includes(id),
    charts: new ChartRunners({
      timers: new Timers((id, delayMs) =>
        delayMs === null ? timers.delete(id) : timers.set(id, state.nowMs + delayMs),
      ),
      unexpected: (_, at, event) => expect.unreachable(`${event} in ${at}`),
      stepped: () => {},
    }),
    leader: () => state.leader,
    look: () => {
      state.lookedMs = state.nowMs;
    },
    connect: (follower) => {
      state.log.push(`connect ${follower}`);
      return 70 + follower;
    },
    introduction: () => ({ acceptedEpoch: 1 as Epoch, configVersion: 0 }),
    effects: () => effects,
    logger: (logMessage) => void state.logMessages.push(logMessage),
    clients: {
      pauseRequests: () => void state.log.push("pause"),
      get isEverythingAnswered() {
        return state.answered;
      },
    },
    leave: () => void state.log.push("leave"),
    nowMs: () => state.nowMs,
    random: () => settings.random ?? 0,
  });

  let peerState = "looking";
  const enter = (to: string) => {
    observed.peerStepped(peerState, to);
    peerState = to;
  };
  const pass = (ms: number) => {
    for (let i = 0; i < ms; i++) {
      state.nowMs++;
      for (const [id, atMs] of timers) if (atMs === state.nowMs) observed.chart.fire(id);
    }
  };
  const connected = () => enter("observing.discovery.awaitingLeaderInfo");

  return {
    state,
    observed,
    pass,
    connected,
    endTurn: () => observed.chart.hot.TURN_ENDED?.(),
    choose: (leader: number) => {
      state.leader = leader as ServerId;
      enter("observing.discovery.connecting");
      return observed.choose(state.leader);
    },
    accepted: () => {
      connected();
      enter("observing.synchronization.awaitingPlan");
      enter("observing.broadcast");
    },
    /** Ends the role, and measures the time until the election starts. */
    delayMs: () => {
      const sinceMs = state.nowMs;
      enter("looking");
      observed.look(0 as Zxid, 0 as Epoch);
      while (state.lookedMs < sinceMs) pass(1);
      const { lookedMs } = state;
      state.lookedMs = -1;
      return lookedMs - sinceMs;
    },
  };
}

function leaderInfo(): Buffer {
  const writer = new JuteWriter(64);
  writeQuorumPacket(writer, PacketType.LEADERINFO, (2 ** 32) as Zxid, Buffer.alloc(4), null);
  return writer.take();
}

test("followers take turns, and the leader is spared", () => {
  const { choose } = observer([1, 2, 3]);
  expect(choose(3)).toBe(1);
  expect(choose(3)).toBe(2);
  expect(choose(3)).toBe(1);
  expect(choose(2)).toBe(3);
});

test("the leader is used if no follower can be reached, or if all have refused for a while", () => {
  const { state, choose, connected, accepted, pass } = observer([3]);
  expect(choose(3)).toBe(3);

  accepted();
  state.reachable = [1, 2, 3];
  expect(choose(3)).toBe(1);

  pass(TRY_FOLLOWERS_FOR_MS + 1);
  expect(choose(3)).toBe(3);

  accepted();
  expect(choose(3)).toBe(2);

  pass(TRY_FOLLOWERS_FOR_MS + 1);
  expect(choose(3)).toBe(3);

  // This leader fails before it serves.
  connected();
  expect(choose(2)).toBe(1);
});

test("a server that accepts the connection and is silent is left for another one", () => {
  const { state, choose, connected, pass } = observer([1, 2, 3]);
  expect(choose(3)).toBe(1);

  connected();
  pass(4999);
  expect(state.log).toEqual([]);

  pass(1);
  expect(state.log).toEqual(["leave"]);
  expect(state.logMessages[0]?.message).toContain(
    "server 1 does not serve observers on its observerMasterPort 2191",
  );

  // The leader may wait for a quorum.
  expect(choose(3)).toBe(3);
  connected();
  pass(10_000);
  expect(state.log).toEqual(["leave"]);
});

test("an observer leaves the leader for a follower that accepts observers, once its clients are answered", () => {
  const { state, observed, choose, accepted, pass, endTurn } = observer([3]);
  expect(choose(3)).toBe(3);

  accepted();
  expect(state.log).toEqual([]);

  pass(INQUIRY_INTERVAL_MS);
  expect(state.log.splice(0)).toEqual(["connect 1"]);

  state.answered = false;
  observed.connected(71);
  expect(state.log.splice(0)).toEqual(["socket.write 71"]);

  const answer = leaderInfo();
  observed.data(71, answer.subarray(0, 10));
  endTurn();
  expect(state.log).toEqual([]);

  observed.data(71, answer.subarray(10));
  endTurn();
  expect(state.log.splice(0)).toEqual(["socket.destroy 71", "pause"]);

  state.answered = true;
  endTurn();
  expect(state.log).toEqual(["leave"]);

  // Even if another follower is next in turn.
  state.reachable = [1, 2, 3];
  expect(choose(3)).toBe(1);
});

test("a port that another program uses is named, and tried more and more rarely", () => {
  const { state, observed, choose, accepted, pass } = observer([2, 3]);
  choose(2);
  pass(TRY_FOLLOWERS_FOR_MS);
  choose(2);
  accepted();

  const asked: number[] = [];
  const answers = [
    () => observed.data(73, Buffer.from("HTTP/1.1 400 Bad Request\r\n\r\n")),
    () => observed.closed(73),
    () => {
      pass(5001);
    },
  ];

  while (answers.length > 0) {
    pass(1000);
    // The port of server 1 refuses connections, which is normal while that server is down.
    observed.closed(71);
    if (!state.log.includes("connect 3")) continue;

    asked.push(state.nowMs);
    observed.connected(73);
    answers.shift()?.();
    expect(state.log.splice(0).slice(-3)).toEqual([
      "connect 3",
      "socket.write 73",
      "socket.destroy 73",
    ]);
  }

  expect(asked[1]! - asked[0]!).toBeGreaterThanOrEqual(10_000);
  expect(asked[2]! - asked[1]!).toBeGreaterThanOrEqual(20_000);

  expect(state.logMessages.map(({ message }) => message)).toEqual(
    Array(3).fill(
      "server 3 does not serve observers on its observerMasterPort 2191; " +
        "another program may use this port",
    ),
  );
  expect(state.logMessages.map(({ data }) => data)).toEqual([
    { answer: "HTTP/1.1 400 Bad Request\r\n\r\n", nextAttemptInMs: 10_000 },
    { answer: "it closed the connection", nextAttemptInMs: 20_000 },
    { answer: "no response within 5000 ms", nextAttemptInMs: 40_000 },
  ]);
  expect(state.log).not.toContain("leave");

  // An observer that has lost its leader does not try it either.
  expect(choose(2)).toBe(2);
});

test("the delays apply to an observer that has lost its leader, not to one that changes to a follower", () => {
  const { state, observed, choose, accepted, pass, endTurn, delayMs } = observer([1, 3], {
    random: 0.5,
  });
  expect(delayMs()).toBe(0);

  choose(3);
  accepted();
  expect(delayMs()).toBe(100);

  // As in Apache ZooKeeper, it connects to the first follower at once, and waits when all have
  // refused.
  choose(3);
  expect(delayMs()).toBe(600);

  state.reachable = [];
  choose(3);
  accepted();
  pass(INQUIRY_INTERVAL_MS);

  for (const socket of [71, 72]) {
    observed.connected(socket);
    observed.data(socket, leaderInfo());
  }
  endTurn();
  expect(delayMs()).toBe(0);

  expect(observer([1, 3], { observerMasterPort: null, random: 0.5 }).delayMs()).toBe(500);
});
