import { expect, test } from "vitest";
import type { Epoch, ServerId, Zxid } from "../../../../spec/vocabulary.ts";
import type { Report } from "../../../common/io/environment.ts";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { PacketType, writeQuorumPacket } from "../../../common/protocol/quorum/quorum-packet.ts";
import { ObservedServer, PATIENCE_MS, SEARCH_EVERY_MS } from "./observed-server.ts";

function observer(reachable: number[], settings: { observerMasterPort?: number | null; random?: number } = {}) {
  const state = {
    reachable,
    nowMs: 0,
    answered: true,
    phase: "" as "" | "waiting" | "accepted",
    leader: null as number | null,
    log: [] as string[],
    reports: [] as Report[],
  };
  const effects = {
    push: (effect: Effects[number]) => void state.log.push(`${effect.type} ${"socket" in effect ? effect.socket : ""}`),
  } as unknown as Effects;
  const observed = new ObservedServer({
    config: {
      serverId: 4 as ServerId,
      observerMasterPort: settings.observerMasterPort === undefined ? 2191 : settings.observerMasterPort,
      observerElectionDelayMs: 200,
      observerReconnectDelayMs: 1000,
      tickTimeMs: 2000,
      syncLimitTicks: 5,
    },
    voters: () => [1, 2, 3] as ServerId[],
    reaches: (id) => state.reachable.includes(id),
    observedLeader: () => state.leader as ServerId | null,
    connect: (follower) => {
      state.log.push(`connect ${follower}`);
      return 70 + follower;
    },
    introduction: () => ({ acceptedEpoch: 1 as Epoch, configVersion: 0 }),
    effects: () => effects,
    isWaiting: () => state.phase === "waiting",
    isAccepted: () => state.phase === "accepted",
    report: (report) => void state.reports.push(report),
    clients: {
      pauseRequests: () => void state.log.push("pause"),
      get answered() {
        return state.answered;
      },
    },
    leave: () => void state.log.push("leave"),
    nowMs: () => state.nowMs,
    random: () => settings.random ?? 0,
  });
  return {
    state,
    observed,
    choose: (leader: number) => observed.choose(leader as ServerId),
    accepted: () => {
      state.phase = "accepted";
      observed.progress();
      state.phase = "";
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
  expect([choose(3), choose(3), choose(3), choose(2)]).toEqual([1, 2, 1, 3]);
});

test("the leader is used if no follower can be reached, or if all have refused for a while", () => {
  const { state, observed, choose, accepted } = observer([3]);
  expect(choose(3)).toBe(3);
  accepted();
  state.reachable = [1, 2, 3];
  expect(choose(3)).toBe(1);
  state.nowMs += PATIENCE_MS + 1;
  expect(choose(3)).toBe(3);
  accepted();
  expect(choose(3)).toBe(2);
  state.nowMs += PATIENCE_MS + 1;
  expect(choose(3)).toBe(3);
  // This leader fails before it serves.
  state.phase = "waiting";
  observed.progress();
  expect(choose(2)).toBe(1);
});

test("a server that accepts the connection and is silent is left for another one", () => {
  const { state, observed, choose } = observer([1, 2, 3]);
  expect(choose(3)).toBe(1);
  state.phase = "waiting";
  state.nowMs += 5000;
  observed.tick();
  expect(state.log).toEqual([]);
  state.nowMs += 1;
  observed.tick();
  expect(state.log).toEqual(["leave"]);
  expect(state.reports[0]?.message).toContain("server 1 does not serve observers on its observerMasterPort 2191");
  // The leader may wait for a quorum.
  expect(choose(3)).toBe(3);
  state.nowMs += 10_000;
  observed.tick();
  expect(state.log).toEqual(["leave"]);
});

test("an observer leaves the leader for a follower that accepts observers, once its clients are answered", () => {
  const { state, observed, choose, accepted } = observer([3]);
  expect(choose(3)).toBe(3);
  accepted();
  state.leader = 3;
  observed.tick();
  expect(state.log).toEqual([]);
  state.nowMs += SEARCH_EVERY_MS;
  observed.tick();
  observed.tick();
  expect(state.log.splice(0)).toEqual(["connect 1"]);
  state.answered = false;
  observed.inquiry(71)?.connected();
  expect(state.log.splice(0)).toEqual(["socket.write 71"]);
  const answer = leaderInfo();
  observed.inquiry(71)?.data(answer.subarray(0, 10));
  observed.progress();
  expect(state.log).toEqual([]);
  observed.inquiry(71)?.data(answer.subarray(10));
  observed.progress();
  expect(state.log.splice(0)).toEqual(["socket.destroy 71", "pause"]);
  state.answered = true;
  observed.progress();
  expect(state.log).toEqual(["leave"]);
  // Even if another follower is next in turn.
  state.reachable = [1, 2, 3];
  expect(choose(3)).toBe(1);
});

test("a port that another program uses is named, and tried more and more rarely", () => {
  const { state, observed, choose, accepted } = observer([2, 3]);
  choose(2);
  choose(2);
  accepted();
  state.leader = 2;
  const asked: number[] = [];
  const answers = [
    () => observed.inquiry(73)?.data(Buffer.from("HTTP/1.1 400 Bad Request\r\n\r\n")),
    () => observed.inquiry(73)?.closed(),
    () => {
      state.nowMs += 5001;
      observed.tick();
    },
  ];
  while (answers.length > 0) {
    state.nowMs += 1000;
    observed.tick();
    // The port of server 1 refuses connections, which is normal while that server is down.
    observed.inquiry(71)?.closed();
    if (observed.inquiry(73) === null) continue;
    asked.push(state.nowMs);
    observed.inquiry(73)?.connected();
    answers.shift()?.();
    expect(observed.inquiry(73)).toBeNull();
  }
  expect(asked[1]! - asked[0]!).toBeGreaterThanOrEqual(10_000);
  expect(asked[2]! - asked[1]!).toBeGreaterThanOrEqual(20_000);
  expect(state.reports.map(({ message }) => message)).toEqual(
    Array(3).fill(
      "server 3 does not serve observers on its observerMasterPort 2191; another program may use this port",
    ),
  );
  expect(state.reports.map(({ data }) => data)).toEqual([
    { answer: "HTTP/1.1 400 Bad Request\r\n\r\n", nextAttemptInMs: 10_000 },
    { answer: "it closed the connection", nextAttemptInMs: 20_000 },
    { answer: "nothing for 5000 ms", nextAttemptInMs: 40_000 },
  ]);
  expect(state.log).not.toContain("leave");
  // An observer that has lost its leader does not try it either.
  expect(choose(2)).toBe(2);
});

test("the delays apply to an observer that has lost its leader, not to one that changes to a follower", () => {
  const { state, observed, choose, accepted } = observer([1, 3], { random: 0.5 });
  expect(observed.delayMs()).toBe(0);
  choose(3);
  accepted();
  expect(observed.delayMs()).toBe(100);
  // As in Apache ZooKeeper, it connects to the first follower at once, and waits when all have refused.
  choose(3);
  expect(observed.delayMs()).toBe(600);
  accepted();
  state.leader = 3;
  state.nowMs += SEARCH_EVERY_MS;
  observed.tick();
  for (const socket of [71, 72]) {
    observed.inquiry(socket)?.connected();
    observed.inquiry(socket)?.data(leaderInfo());
  }
  observed.progress();
  expect(observed.delayMs()).toBe(0);
  expect(observer([1, 3], { observerMasterPort: null, random: 0.5 }).observed.delayMs()).toBe(500);
});
