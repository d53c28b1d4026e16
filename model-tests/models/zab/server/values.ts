/**
 * Packets and txns as plain values, which can be part of a state of the Zab model, and their
 * conversion to what production's roles expect. A txn is a pair `[zxid, value]`, and its log entry
 * is a session id whose first byte is that value.
 */

import type { History, Txn } from "../../../../spec/invariants/zab-view.ts";
import { type Epoch, makeZxid, type ServerId, type Zxid } from "../../../../spec/vocabulary.ts";
import { JuteWriter } from "../../../../src/common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../../../src/common/protocol/opcodes.ts";
import {
  LEARNER_PROTOCOL_VERSION,
  PacketType,
  type QuorumPacket,
} from "../../../../src/common/protocol/quorum/quorum-packet.ts";
import { LearnerInfo } from "../../../../src/common/protocol/records.ts";
import {
  type Txn as DecodedTxn,
  sessionOfEntry,
  timeOfEntry,
} from "../../../../src/common/protocol/txn.ts";
import type { Proposal } from "../../../../src/server/replication/leader/leader-broadcast.ts";
import { isChange, textOfChange } from "./configurations.ts";

/** The comment lines in the data of a packet, exactly as production's roles have written them. */
interface Lines {
  readonly lines: string;
}

/** From a leader to a learner. SNAPSHOT is the stream that follows SNAP. */
export type DownPacket =
  /** The lines of NEWLEADER begin with the leader's configuration, if that ever changes. */
  | (Lines & { readonly type: "LEADERINFO" | "NEWLEADER"; readonly epoch: Epoch })
  | (Lines & { readonly type: "TRUNC" | "SNAP"; readonly zxid: Zxid })
  | (Lines & { readonly type: "UPTODATE" })
  | { readonly type: "DIFF" | "COMMIT"; readonly zxid: Zxid }
  | { readonly type: "SNAPSHOT"; readonly tree: History }
  | { readonly type: "PROPOSAL"; readonly txn: Txn };

/** From a learner to its leader. */
export type UpPacket =
  | (Lines & { readonly type: "FOLLOWERINFO"; readonly acceptedEpoch: Epoch })
  | { readonly type: "ACKEPOCH"; readonly currentEpoch: number; readonly lastZxid: Zxid }
  | { readonly type: "ACK"; readonly zxid: Zxid };

export type Packet = DownPacket | UpPacket;

/** The value of a txn is the number of its write, which is sufficient for the model. */
const ENTRIES = Array.from({ length: 256 }, (_, value) =>
  Buffer.from([value, 0, 0, 0, 0, 0, 0, 0]),
);

export const entryOf = ([, value]: Txn): Buffer => ENTRIES[value] as Buffer;
export const txnOf = (zxid: Zxid, entry: Buffer): Txn => [zxid, entry[0] as number];
export const txnsOf = (
  entries: Iterable<{ readonly zxid: Zxid; readonly entry: Buffer }>,
): History => Array.from(entries, ({ zxid, entry }) => txnOf(zxid, entry));
export const entriesOf = (history: History): { zxid: Zxid; entry: Buffer }[] =>
  history.map((txn) => ({ zxid: txn[0], entry: entryOf(txn) }));

/** The cores read only the type of a txn, its id, and the configuration in a reconfig. */
export function proposalOf(txn: Txn): Proposal {
  const [zxid] = txn;
  const entry = entryOf(txn);
  const body = isChange(txn)
    ? { type: OpCode.reconfig, data: Buffer.from(textOfChange(txn)) }
    : { type: OpCode.setData };
  const header = { zxid, time: timeOfEntry(entry), sessionId: sessionOfEntry(entry) };
  return { zxid, entry, txn: { ...header, type: body.type, body } as DecodedTxn, proposedAtMs: 0 };
}

/** The tree for which each buffer of `snapshotBytes` stands. */
const trees = new WeakMap<Buffer, History>();

/** A placeholder for the bytes of a snapshot, from which `treeOf` recovers the tree. */
export function snapshotBytes(tree: History): Buffer {
  const bytes = Buffer.alloc(0);
  trees.set(bytes, tree);
  return bytes;
}

/** undefined if the bytes are not a tree, but the end of its stream. */
export const treeOf = (bytes: Buffer): History | undefined => trees.get(bytes);

const packet = (type: number, zxid: number, data: Buffer | null = null): QuorumPacket => ({
  type,
  zxid: zxid as Zxid,
  data,
  authinfo: null,
});

function introduction(serverid: ServerId, lines: string): Buffer {
  const writer = new JuteWriter(32);
  LearnerInfo.write(writer, {
    serverid,
    protocolVersion: LEARNER_PROTOCOL_VERSION,
    configVersion: 0,
  });
  writer.raw(Buffer.from(lines));
  return writer.take();
}

/** Converts a learner's packet to the form in which the leader receives it. */
export function fromLearner(sent: UpPacket, from: ServerId): QuorumPacket {
  switch (sent.type) {
    case "FOLLOWERINFO":
      return packet(
        PacketType.FOLLOWERINFO,
        makeZxid(sent.acceptedEpoch, 0),
        introduction(from, sent.lines),
      );
    case "ACKEPOCH": {
      const data = Buffer.alloc(4);
      data.writeInt32BE(sent.currentEpoch);
      return packet(PacketType.ACKEPOCH, sent.lastZxid, data);
    }
    case "ACK":
      return packet(PacketType.ACK, sent.zxid);
  }
}

/** Converts a leader's packet to the form in which the learner receives it. */
export function fromLeader(sent: Exclude<DownPacket, { type: "SNAPSHOT" }>): QuorumPacket {
  switch (sent.type) {
    case "LEADERINFO":
    case "NEWLEADER":
      return packet(PacketType[sent.type], makeZxid(sent.epoch, 0), Buffer.from(sent.lines));
    case "TRUNC":
    case "SNAP":
      return packet(PacketType[sent.type], sent.zxid, Buffer.from(sent.lines));
    case "PROPOSAL":
      return packet(PacketType.PROPOSAL, sent.txn[0], entryOf(sent.txn));
    case "UPTODATE":
      return packet(PacketType.UPTODATE, -1, Buffer.from(sent.lines));
    default:
      return packet(PacketType[sent.type], sent.zxid);
  }
}

/** A client's write as a learner forwards it: session, xid, type. The xid carries the value. */
export function requestOf(value: number): QuorumPacket {
  const writer = new JuteWriter(16);
  writer.int64(0n);
  writer.int(value);
  writer.int(OpCode.setData);
  return packet(PacketType.REQUEST, -1, writer.take());
}
