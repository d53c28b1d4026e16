import { expect, test, vi } from "vitest";
import { stubPeerChart, TestRoleServices } from "../../../../harness/in-memory/role-services.ts";
import {
  type Epoch,
  MAX_EPOCH,
  makeZxid,
  type ServerId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { PacketType, writeQuorumPacket } from "../../../common/protocol/quorum/quorum-packet.ts";
import { LearnerInfo } from "../../../common/protocol/records.ts";
import { LeaderRole } from "./leader-role.ts";
import type { LearnerHandler } from "./learner-handler.ts";
import type { Primary } from "./primary.ts";

const INIT_LIMIT_MS = 20_000;
const SYNC_LIMIT_MS = 10_000;
const SOCKET = 1;
const NEWCOMER = SOCKET + 1;
const FROM = "10.0.0.2:40000";

function packet(type: number, zxid: number, data: Buffer): Buffer {
  const writer = new JuteWriter();
  writeQuorumPacket(writer, type, zxid, data);
  return writer.take();
}

/** A FOLLOWERINFO packet. */
function introduction(sid = 2, acceptedEpoch = 0): Buffer {
  const info = new JuteWriter();
  LearnerInfo.write(info, {
    serverid: sid as ServerId,
    protocolVersion: 0x10000,
    configVersion: 0,
  });
  return packet(PacketType.FOLLOWERINFO, makeZxid(acceptedEpoch, 0), info.take());
}

/** A leader at zxid 5 that has started to send its tree to an empty learner. */
function sendingSnapshot() {
  const test = new TestRoleServices({
    limits: {
      tickTimeMs: 2000,
      initLimitMs: INIT_LIMIT_MS,
      syncLimitMs: SYNC_LIMIT_MS,
      maxPacketBytes: 2 ** 20,
      learnerMemoryBytes: 2 ** 20,
      readOnlyAfterMs: null,
    },
  });
  test.database.lastProcessedZxid = 5 as Zxid;

  const role = new LeaderRole(test.services, stubPeerChart("leading.discovery"));
  const hear = (socket: number, bytes: Buffer): void => role.handler(socket)?.data(bytes);

  role.accepted(test.link(SOCKET), FROM);
  hear(SOCKET, introduction());
  role.announceEpoch(1 as Epoch);
  hear(SOCKET, packet(PacketType.ACKEPOCH, 0, Buffer.alloc(4)));
  role.synchronize();

  const effects: Effects = [];
  role.flush(effects);

  return {
    role,
    effects,
    hear,
    timers: test.services.charts.timers,
    closed: test.closed,
    logMessages: test.logMessages,
    accept: (from: string) => role.accepted(test.link(NEWCOMER), from),
    passes: (ms: number) => {
      test.nowMs += ms;
    },
  };
}

test("a learner that is receiving a long snapshot is not disconnected, although it sends nothing", () => {
  const { role, effects, closed, passes } = sendingSnapshot();
  expect(effects.length).toBeGreaterThan(0);
  for (let i = 0; i < 3; i++) {
    passes(INIT_LIMIT_MS * 0.8);
    role.drained(SOCKET);
    role.tick({ isFullTick: false });
  }
  expect(closed).toEqual([]);
});

test("a learner that does not read is disconnected when too many bytes wait for it", () => {
  const { role, closed, logMessages } = sendingSnapshot();
  const learner = role.handler(SOCKET)!;
  const proposal = Buffer.alloc(300_000);
  for (let zxid = 6; zxid < 9; zxid++) learner.send(PacketType.PROPOSAL, zxid as Zxid, proposal);
  role.flush([]);
  expect(closed).toEqual([]);
  learner.send(PacketType.PROPOSAL, 9 as Zxid, proposal);
  role.flush([]);
  expect(closed).toEqual([SOCKET]);
  expect(JSON.stringify(logMessages)).toContain("zoetrope.learnerMemory");
});

test("a learner that neither sends nor reads is disconnected after initLimit", () => {
  const { role, closed, passes } = sendingSnapshot();
  passes(INIT_LIMIT_MS + 1);
  role.tick({ isFullTick: false });
  expect(closed).toEqual([SOCKET]);
});

const decided = `learner.${NEWCOMER}:admission`;

// The end of the old connection may not have been noticed yet. When it is, it must not invalidate
// the acks of the new one.
test("when a learner reconnects, its older connection is closed and no longer counts", () => {
  const { timers, closed, passes, accept, hear } = sendingSnapshot();
  passes(SYNC_LIMIT_MS + 1);
  accept(FROM);
  hear(NEWCOMER, introduction());
  expect(closed).toEqual([]);
  timers.fire(decided);
  expect(closed).toEqual([SOCKET]);
});

test("a new connection with the id of a connected learner is refused", () => {
  const { timers, closed, logMessages, accept, hear } = sendingSnapshot();
  accept("10.6.6.6:1234");
  hear(NEWCOMER, introduction());
  timers.fire(decided);
  expect(closed).toEqual([NEWCOMER]);
  expect(logMessages).toContainEqual(
    expect.objectContaining({ data: expect.objectContaining({ sid: 2, from: "10.6.6.6:1234" }) }),
  );
});

test.each([
  ["an epoch that nobody can have reached", introduction(3, MAX_EPOCH - 1)],
  ["a later epoch than a server without a vote can know", introduction(7, 1000)],
  ["this server's own number", introduction(1)],
])("who names %s is refused with his address", (_, bytes) => {
  const { closed, logMessages, accept, hear } = sendingSnapshot();
  accept("10.6.6.6:1234");
  hear(NEWCOMER, bytes);
  expect(closed).toEqual([NEWCOMER]);
  expect(logMessages).toContainEqual(
    expect.objectContaining({
      level: "warn",
      data: expect.objectContaining({ from: "10.6.6.6:1234" }),
    }),
  );
});

// An observer master leaves every write that names a zxid to the leader, so both must agree.
test.for([
  { zxid: -1, isJudged: false },
  { zxid: 0, isJudged: true },
  { zxid: makeZxid(1, 5), isJudged: true },
])(
  "a forwarded write with the zxid $zxid is checked for moves: $isJudged",
  ({ zxid, isJudged }) => {
    const role = new LeaderRole(
      new TestRoleServices().services,
      stubPeerChart("leading.broadcast"),
    );
    const primary = { submit: vi.fn() };
    role.primary = primary as unknown as Primary;

    const write = new JuteWriter();
    write.int64(7n);
    write.int(1);
    write.int(OpCode.setData);

    const follower = { sid: 2 } as LearnerHandler;
    const type = PacketType.REQUEST;
    role.request(follower, { type, zxid: zxid as Zxid, data: write.take(), authinfo: null });

    expect(primary.submit).toHaveBeenCalledOnce();
    expect(primary.submit.mock.calls[0]![0].appliedZxid).toBe(isJudged ? zxid : undefined);
  },
);
