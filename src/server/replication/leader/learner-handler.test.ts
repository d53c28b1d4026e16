import { expect, test } from "vitest";
import { TestRoleServices } from "../../../../harness/in-memory/role-services.ts";
import { type Epoch, makeZxid, type ServerId, type Zxid } from "../../../../spec/vocabulary.ts";
import { ChartRunners } from "../../../common/charts/chart-runners.ts";
import { Timers } from "../../../common/io/timers.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { PacketType, writeQuorumPacket } from "../../../common/protocol/quorum/quorum-packet.ts";
import { LearnerInfo } from "../../../common/protocol/records.ts";
import { LearnerHandler } from "./learner-handler.ts";

const EPOCH = 1 as Epoch;
const nothing = (): void => {};

function connected(unexpected: (message: string) => void) {
  const caughtUpTo: Zxid[] = [];
  const charts = new ChartRunners({
    timers: new Timers(nothing),
    stepped: nothing,
    unexpected: (chart, state, event) =>
      unexpected(`${chart} does not expect ${event} in ${state}`),
  });
  const test = new TestRoleServices({ charts });

  const handler = new LearnerHandler(test.link(1), "10.0.0.2:40000", test.services, {
    recordsMoves: true,
    preparesKeeperWrites: false,
    configText: "",
    progress: { epochAnnounced: EPOCH, synchronizing: true, serving: false },
    introduced: (learner, introduction) => learner.admit(introduction),
    joined: nothing,
    epochAcked: nothing,
    newLeaderAcked: nothing,
    left: nothing,
    sendHistory: ({ chart }) => chart.send({ type: "HISTORY_SENT" }),
    hot: { LEARNER_CAUGHT_UP: ({ highestAck }) => void caughtUpTo.push(highestAck) },
  });

  const hear = (type: number, zxid: number, data: Buffer | null = null): void => {
    const writer = new JuteWriter();
    writeQuorumPacket(writer, type, zxid, data);
    handler.data(writer.take());
  };

  handler.chart.start();
  return { handler, hear, caughtUpTo };
}

/**
 * The leader's handler for follower 2. The epoch has an empty initial history, which not all
 * followers have acknowledged yet.
 */
function synchronized() {
  const { handler, hear, caughtUpTo } = connected(expect.fail);
  const info = new JuteWriter();
  LearnerInfo.write(info, { serverid: 2 as ServerId, protocolVersion: 0x10000, configVersion: 0 });
  hear(PacketType.FOLLOWERINFO, 0, info.take());
  hear(PacketType.ACKEPOCH, 0, Buffer.alloc(4));
  hear(PacketType.ACK, makeZxid(EPOCH, 0));
  return { handler, hear, caughtUpTo };
}

// Followers of Apache ZooKeeper 3.8 do this (ZOOKEEPER-4685), and do not repeat their acks.
test("acks that a follower sent before UPTODATE count as soon as it serves", () => {
  const { handler, hear, caughtUpTo } = synchronized();
  hear(PacketType.ACK, makeZxid(EPOCH, 1));
  expect(caughtUpTo).toEqual([]);
  handler.chart.send({ type: "SERVING" });
  expect(handler.streaming).toBe(true);
  expect(caughtUpTo).toEqual([makeZxid(EPOCH, 1)]);
});

// Otherwise a sync would wait for answers that never arrive.
test("answers to pings before UPTODATE are not required", () => {
  const { handler, hear } = synchronized();
  handler.ping(makeZxid(EPOCH, 0));
  handler.ping(makeZxid(EPOCH, 0));
  handler.chart.send({ type: "SERVING" });
  handler.ping(makeZxid(EPOCH, 0));
  hear(PacketType.PING, makeZxid(EPOCH, 0));
  expect(handler.pingsAnswered).toBe(handler.pingsSent);
});

test("many packets end a connection during the handshake, but not after it", () => {
  const peers = [connected(nothing), synchronized()];
  for (const { hear } of peers) for (let i = 0; i < 17; i++) hear(PacketType.PING, 0);
  expect(peers.map(({ handler }) => handler.chart.done)).toEqual([true, false]);
});

// Otherwise a deposed leader could take old reports for a quorum's answers.
test("a report of sessions answers no ping", () => {
  const { handler, hear } = synchronized();
  handler.chart.send({ type: "SERVING" });
  hear(PacketType.PING, -1, Buffer.alloc(12));
  expect(handler.pingsAnswered).toBe(0);
});
