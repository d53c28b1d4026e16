/**
 * Messages that a broken or hostile process might send to the quorum port or the election port.
 * Tests check that they do an ensemble no harm.
 */
import { type Epoch, makeZxid, type ServerId } from "../../spec/vocabulary.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import {
  writeInitialMessage,
  writeNotification,
} from "../../src/common/protocol/quorum/notification.ts";
import { PacketType, writeQuorumPacket } from "../../src/common/protocol/quorum/quorum-packet.ts";
import { LearnerInfo } from "../../src/common/protocol/records.ts";
import type { Random } from "../../src/testing/random.ts";

/** One less than the largest epoch that a zxid can contain. */
export const ABSURD_EPOCH = 2 ** 21 - 2;

/** For the quorum port: server `sid` claims to have promised `acceptedEpoch`. */
export function followerInfo(sid: number, acceptedEpoch: number): Buffer {
  const info = new JuteWriter();
  LearnerInfo.write(info, {
    serverid: sid as ServerId,
    protocolVersion: 0x10000,
    configVersion: 0,
  });

  const packet = new JuteWriter();
  writeQuorumPacket(packet, PacketType.FOLLOWERINFO, makeZxid(acceptedEpoch, 0), info.take());
  return packet.take();
}

/** For the election port: a vote of `sid` for itself in an impossible round. */
export function absurdVote(sid: number): Buffer {
  const writer = new JuteWriter();
  writeInitialMessage(writer, { sid: sid as ServerId, addresses: ["127.0.0.1:1"] });

  const vote = {
    leader: sid as ServerId,
    zxid: makeZxid(1, 1),
    electionEpoch: Number.MAX_SAFE_INTEGER,
    peerEpoch: 1 as Epoch,
  };
  writeNotification(writer, { state: "LOOKING", vote, version: 2, config: "" });
  return writer.take();
}

/** One of these messages, or random bytes. `voters` are the ids that the sender may claim. */
export function invalidMessage(
  port: "quorum" | "election",
  voters: readonly number[],
  random: Random,
): Buffer {
  // An id from the ensemble, or an unknown one.
  const sid = random.chance(0.7) ? random.pick(voters) : 99;
  if (random.chance(0.3)) return random.bytes(random.int(1, 200));
  if (port === "election") return absurdVote(sid);

  return followerInfo(sid, random.pick([0, 1, ABSURD_EPOCH]));
}
