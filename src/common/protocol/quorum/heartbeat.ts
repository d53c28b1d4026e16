/**
 * Heartbeats on the election port (decision 13). They are frames like notifications, with a first
 * field that is no server state. A server gets them only after it has ended a notification with
 * that same field, which Apache ZooKeeper ignores and never sends. If Apache has replaced that
 * server since, it skips them for their unknown state.
 */

import type { Status } from "../../../../spec/suspicion/cluster-view.ts";
import type { Comparison } from "../../../../spec/suspicion/divergence.ts";
import { type Epoch, NO_ZXID, type ServerId, type Zxid } from "../../../../spec/vocabulary.ts";
import { JuteError, type JuteReader } from "../jute/jute-reader.ts";
import type { JuteWriter } from "../jute/jute-writer.ts";
import { readSender, type Sender, writeSender } from "./identity.ts";

/** "BEAT" in ASCII. */
export const HEARTBEAT_MARK = 0x42454154;

export interface Heartbeat extends Status, Comparison {
  /** Whether the sender hears the receiver. */
  readonly hearsUs: boolean;
  /** The sender's interval between heartbeats. */
  readonly beatMs: number;
  readonly sender?: Sender;
}

const FLAGS = [
  "isLooking",
  "isEstablished",
  "isQuorumConnected",
  "hasPreVotes",
  "isElectable",
  "hearsUs",
] as const;
const DISKS = ["works", "busy", "failed"] as const;

/** One frame, with its length. */
export function writeHeartbeat(writer: JuteWriter, heartbeat: Heartbeat): void {
  const at = writer.offset;
  writer.int(0);
  writer.int(HEARTBEAT_MARK);
  writer.int(heartbeat.beatMs);
  writer.int(FLAGS.reduce((bits, flag, bit) => bits | (Number(heartbeat[flag]) << bit), 0));
  writer.int(DISKS.indexOf(heartbeat.disk));
  writer.long(heartbeat.leader ?? -1);
  writer.long(heartbeat.currentEpoch);
  writer.long(heartbeat.zxid);
  writer.long(heartbeat.acceptedEpoch);
  writer.long(heartbeat.since);
  writer.long(heartbeat.agreed);
  writer.long(heartbeat.dissent?.zxid ?? NO_ZXID);
  writer.int64(heartbeat.dissent?.digest ?? 0n);
  if (heartbeat.sender !== undefined) writeSender(writer, heartbeat.sender);
  writer.patchInt(at, writer.offset - at - 4);
}

/** Reads what follows the mark. Later versions may add fields. @throws JuteError */
export function readHeartbeat(reader: JuteReader): Heartbeat {
  const beatMs = reader.int();
  const bits = reader.int();
  const disk = DISKS[reader.int()];
  if (disk === undefined || beatMs < 1) {
    throw new JuteError("OUT_OF_RANGE", "A heartbeat with an unknown value", beatMs);
  }
  const leader = reader.long() as ServerId;
  const currentEpoch = reader.long() as Epoch;
  const zxid = reader.long() as Zxid;
  const acceptedEpoch = reader.long() as Epoch;
  const since = reader.long() as Zxid;
  const agreed = reader.long() as Zxid;
  const differed = reader.long() as Zxid;
  const digest = reader.int64();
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
    dissent: differed < 0 ? null : { zxid: differed, digest },
    ...readSender(reader),
  };
}
