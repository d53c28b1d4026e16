import { expect, test } from "vitest";
import { stubPeerChart, TestRoleServices } from "../../../../harness/in-memory/role-services.ts";
import { makeZxid, type ServerId, type SessionId } from "../../../../spec/vocabulary.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import {
  PacketType,
  packetName,
  writeQuorumPacket,
} from "../../../common/protocol/quorum/quorum-packet.ts";
import { LearnerInfo } from "../../../common/protocol/records.ts";
import type { LearnerRole } from "../learner/learner-role.ts";
import { ObserverMaster } from "./observer-master.ts";

const SESSION = 7n as SessionId;

function packet(type: number, zxid: number, write: (writer: JuteWriter) => void): Buffer {
  const data = new JuteWriter();
  write(data);
  const writer = new JuteWriter();
  writeQuorumPacket(writer, type, zxid, data.take());
  return writer.take();
}

/**
 * A follower with the observers 4 and 5. `toLeader`: names of the packets that it has passed on.
 */
function master() {
  const roles = new TestRoleServices();
  const toLeader: string[] = [];
  const link = { send: (type: number) => void toLeader.push(packetName(type)) };
  const follower = { connection: { link }, leadersConfigText: "" } as unknown as LearnerRole;
  const observers = new ObserverMaster(
    follower,
    roles.services,
    stubPeerChart("following.broadcast"),
  );

  const hear = (id: number, ...packets: Parameters<typeof packet>): void =>
    observers.handler(id)?.data(packet(...packets));
  const introduce = (id: number, type: number): void => {
    observers.accepted(roles.link(id), `10.0.0.${id}:40000`);
    hear(id, type, 0, (w) =>
      LearnerInfo.write(w, {
        serverid: id as ServerId,
        protocolVersion: 0x10000,
        configVersion: 0,
      }),
    );
  };

  for (const id of [4, 5]) {
    introduce(id, PacketType.OBSERVERINFO);
    hear(id, PacketType.ACKEPOCH, 0, (w) => w.int(0));
    hear(id, PacketType.ACK, makeZxid(1, 0), () => {});
  }

  const request = (id: number, op: number, applied = -1): void =>
    hear(id, PacketType.REQUEST, applied, (w) => {
      w.int64(SESSION);
      w.int(1);
      w.int(op);
    });
  const resume = (id: number): void =>
    hear(id, PacketType.REVALIDATE, -1, (w) => {
      w.int64(SESSION);
      w.int(4000);
    });
  const refuse = (): void => {
    const reply = { type: PacketType.REVALIDATE, zxid: makeZxid(1, 0), data: null, authinfo: null };
    observers.revalidated(reply, SESSION, false);
  };
  return { observers, toLeader, hear, introduce, request, resume, refuse, closed: roles.closed };
}

test("what a client wrote through an observer that it has left does not reach the leader; syncs do", () => {
  const { observers, toLeader, request, resume } = master();
  request(4, OpCode.setData);
  resume(5);
  request(4, OpCode.setData);
  expect(toLeader).toEqual(["REQUEST", "REVALIDATE"]);
  request(4, OpCode.sync);
  request(5, OpCode.setData);
  expect(toLeader).toEqual(["REQUEST", "REVALIDATE", "REQUEST", "REQUEST"]);
  expect(observers.dropsWrite(SESSION, null, -1)).toBe(true);
});

test.for([0, makeZxid(1, 5)])("a write that names the zxid %i is left to the leader", (applied) => {
  const { observers, toLeader, request, resume } = master();

  resume(5);
  request(4, OpCode.setData, applied);
  expect(toLeader).toEqual(["REVALIDATE", "REQUEST"]);
  expect(observers.dropsWrite(SESSION, null, applied)).toBe(false);
});

test("a local session goes on writing after the leader has refused its move", () => {
  const { toLeader, request, resume, refuse } = master();

  resume(5);
  refuse();
  request(4, OpCode.setData);
  expect(toLeader).toEqual(["REVALIDATE", "REQUEST"]);
});

test("after a dropped write, later ones are dropped too, however many moves are refused", () => {
  const { toLeader, request, resume, refuse } = master();

  resume(5);
  request(4, OpCode.setData);
  resume(5);
  refuse();
  refuse();
  request(4, OpCode.setData);
  expect(toLeader).toEqual(["REVALIDATE", "REVALIDATE"]);
});

test("writes are passed on again once their own server has asked to resume the session", () => {
  const { toLeader, request, resume, refuse } = master();

  resume(5);
  request(4, OpCode.setData);
  refuse();
  resume(4);
  refuse();
  request(4, OpCode.setData);
  expect(toLeader).toEqual(["REVALIDATE", "REVALIDATE", "REQUEST"]);
});

test("only observers are served", () => {
  const { introduce, closed } = master();
  introduce(3, PacketType.FOLLOWERINFO);
  expect(closed).toEqual([3]);
});

test.for([
  ["REVALIDATE", 0],
  ["REVALIDATE", 8],
  ["REVALIDATE", 13],
  ["PING", 8],
  ["REQUEST", 15],
] as const)(
  "a %s of %i bytes ends the observer's link, and does not reach the leader",
  ([type, length]) => {
    const { toLeader, hear, closed } = master();
    hear(4, PacketType[type], -1, (w) => w.rawRange(Buffer.alloc(length, 1), 0, length));
    expect(closed).toEqual([4]);
    expect(toLeader).toEqual([]);
  },
);
