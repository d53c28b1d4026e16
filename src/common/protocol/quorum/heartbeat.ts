/**
 * The encoding of heartbeats, by which Zoetrope's servers notice quickly that a leader has failed
 * (docs/design/failure-detection.md). Apache ZooKeeper has none.
 *
 * Heartbeats share the election port with the notifications of leader election, and are framed like
 * them. Where a notification begins with its sender's state, a heartbeat has `HEARTBEAT_MARK`. A
 * server gets heartbeats only after it has put that mark at the end of a notification, which Apache
 * ZooKeeper ignores and never sends. If Apache ZooKeeper has replaced that server since, it skips
 * the heartbeats as notifications with an unknown state.
 */

import type { Status } from "../../../../spec/suspicion/cluster-view.ts";
import type { Comparison } from "../../../../spec/suspicion/divergence.ts";
import { type Epoch, NO_ZXID, type ServerId, type Zxid } from "../../../../spec/vocabulary.ts";
import { JuteError, type JuteReader } from "../jute/jute-reader.ts";
import type { JuteWriter } from "../jute/jute-writer.ts";
import { readSender, type Sender, writeSender } from "./identity.ts";

/** "BEAT" in ASCII. */
export const HEARTBEAT_MARK = 0x42454154;

/** The sender's `Status`, and the `Comparison` of its tree's digests with those of its leader. */
export interface Heartbeat extends Status, Comparison {
  /** Whether the sender currently gets the receiver's heartbeats. */
  readonly hearsUs: boolean;
  /** The sender's interval between heartbeats. It is longer while a long txn holds them up. */
  readonly beatMs: number;
  readonly sender: Sender;
}

/** The boolean fields, which share one int. The first is its lowest bit. */
const FLAGS = [
  "isLooking",
  "isEstablished",
  "isQuorumConnected",
  "hasPreVotes",
  "isElectable",
  "hearsUs",
] as const;

/** The states of the sender's disk, by their numbers on the wire. */
const DISK_STATES = ["works", "busy", "failed"] as const;

/** Writes one frame, with its length. */
export function writeHeartbeat(writer: JuteWriter, heartbeat: Heartbeat): void {
  const lengthAt = writer.offset;
  writer.int(0);

  writer.int(HEARTBEAT_MARK);
  writer.int(heartbeat.beatMs);
  const flags = FLAGS.reduce((bits, flag, bit) => bits | (Number(heartbeat[flag]) << bit), 0);
  writer.int(flags);
  writer.int(DISK_STATES.indexOf(heartbeat.disk));
  writer.long(heartbeat.leader ?? -1);
  writer.long(heartbeat.currentEpoch);
  writer.long(heartbeat.zxid);
  writer.long(heartbeat.acceptedEpoch);

  writer.long(heartbeat.since);
  writer.long(heartbeat.agreed);
  writer.long(heartbeat.dissent?.zxid ?? NO_ZXID);
  writer.int64(heartbeat.dissent?.digest ?? 0n);

  writeSender(writer, heartbeat.sender);

  writer.patchInt(lengthAt, writer.offset - lengthAt - 4);
}

/** Positions in a frame that begins with its length. */
const MARK_OFFSET = 4;
const BEAT_MS_OFFSET = 8;

/** The interval in an encoded message of the election port; null if it is not a heartbeat. */
export function beatMsOfFrame(frame: Buffer): number | null {
  const isHeartbeat =
    frame.length > BEAT_MS_OFFSET && frame.readInt32BE(MARK_OFFSET) === HEARTBEAT_MARK;
  return isHeartbeat ? frame.readInt32BE(BEAT_MS_OFFSET) : null;
}

/** A copy of an encoded heartbeat, with another interval. */
export function withBeatMs(frame: Buffer, beatMs: number): Buffer {
  const copy = Buffer.from(frame);
  copy.writeInt32BE(beatMs, BEAT_MS_OFFSET);
  return copy;
}

/**
 * Reads what follows the mark. Further bytes are ignored, so that later versions can add fields.
 * @throws JuteError
 */
export function readHeartbeat(reader: JuteReader): Heartbeat {
  const beatMs = reader.int();
  const bits = reader.int();
  const disk = DISK_STATES[reader.int()];
  if (disk === undefined || beatMs < 1) {
    throw new JuteError(
      "OUT_OF_RANGE",
      "A heartbeat of another server has an unknown disk state, or an interval below 1 ms",
      beatMs,
    );
  }

  const leader = reader.long() as ServerId;
  const currentEpoch = reader.long() as Epoch;
  const zxid = reader.long() as Zxid;
  const acceptedEpoch = reader.long() as Epoch;

  const since = reader.long() as Zxid;
  const agreed = reader.long() as Zxid;
  const dissentZxid = reader.long() as Zxid;
  const digest = reader.int64();

  // The sender has the same form as in a vote, and so begins with a mark.
  reader.int();
  const sender = readSender(reader);

  const has = (flag: (typeof FLAGS)[number]): boolean => (bits & (1 << FLAGS.indexOf(flag))) !== 0;
  return {
    isLooking: has("isLooking"),
    isEstablished: has("isEstablished"),
    isQuorumConnected: has("isQuorumConnected"),
    hasPreVotes: has("hasPreVotes"),
    isElectable: has("isElectable"),
    hearsUs: has("hearsUs"),
    beatMs,
    disk,
    leader: leader < 0 ? null : leader,
    currentEpoch,
    zxid,
    acceptedEpoch,
    since,
    agreed,
    dissent: dissentZxid < 0 ? null : { zxid: dissentZxid, digest },
    sender,
  };
}
