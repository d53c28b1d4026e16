/**
 * A learner's end of the connection to its leader: sends and receives packets, and the raw stream
 * of a snapshot (Learner.java).
 */

import type { Identity } from "../../../spec/ensemble/identity.ts";
import type { PeerEvent } from "../../../spec/peer/setup.ts";
import {
  type Epoch,
  epochOf,
  type Id,
  makeZxid,
  type ServerId,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { OperatingError } from "../../common/errors.ts";
import { JuteError } from "../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { identityIn, identityLine } from "../../common/protocol/quorum/identity.ts";
import {
  type ForwardedRequest,
  LEARNER_PROTOCOL_VERSION,
  PacketType,
  packetName,
  type QuorumPacket,
  RECORDS_MOVES,
  SNAP_SIGNATURE,
} from "../../common/protocol/quorum/quorum-packet.ts";
import { LearnerInfo } from "../../common/protocol/records.ts";
import type { PacketLink } from "./packet-link.ts";

/** Packets that a role's core handles if the peer chart allows it. */
export type HotPacket = "PROPOSAL" | "COMMIT" | "INFORM" | "PING" | "SYNC" | "REVALIDATE";

export interface LeaderConnectionOptions {
  readonly self: ServerId;
  event(event: PeerEvent): void;
  /** The leader's configuration, as contained in NEWLEADER. */
  leadersConfiguration(text: string): void;
  hot(type: HotPacket, packet: QuorumPacket): void;
  nowMs(): number;
}

/** Receives the raw bytes of a snapshot (TreeLoader in src/server/tree). */
export interface SnapshotSink {
  push(chunk: Buffer): void;
  readonly done: boolean;
  rest(): Buffer;
}

const HOT: Readonly<Record<number, HotPacket>> = {
  [PacketType.PROPOSAL]: "PROPOSAL",
  [PacketType.COMMIT]: "COMMIT",
  [PacketType.INFORM]: "INFORM",
  [PacketType.PING]: "PING",
  [PacketType.SYNC]: "SYNC",
  [PacketType.REVALIDATE]: "REVALIDATE",
};

const WITH_TXNS: readonly number[] = [
  PacketType.SNAP,
  PacketType.PROPOSAL,
  PacketType.INFORM,
  PacketType.INFORMANDACTIVATE,
];

export class LeaderConnection {
  readonly link: PacketLink;
  readonly #options: LeaderConnectionOptions;
  #snapshot: { readonly sink: SnapshotSink; readonly zxid: Zxid; trailer: Buffer } | null = null;
  #lost = false;
  /**
   * The first zxid after the leader's epoch. This server may lead that one, and must not have its
   * zxids before.
   */
  #nextEpochsZxid = Number.POSITIVE_INFINITY;
  /** The leader under the configuration of the last reconfig, as named by the present one. */
  designatedLeader: ServerId | null = null;
  /** Whether the leader records moves of sessions as txns, as UPTODATE says. */
  recordsMoves = false;
  /** Whether the leader knows SESSION_CHECK_ZXID. */
  checksSessions = false;
  /** The id of the ensemble, as NEWLEADER and then UPTODATE name it. */
  identity: Identity | null = null;
  /** Set if the leader says that it has none of this server's txns after this one. */
  lastShared: Zxid | null = null;
  /** What has come with SNAP; see Lineage. */
  epochEnds: Buffer | null = null;

  constructor(link: PacketLink, options: LeaderConnectionOptions) {
    this.link = link;
    this.#options = options;
  }

  /** `chunk` is valid only during this call. */
  data(chunk: Buffer): void {
    if (this.#lost) return;
    this.link.lastHeardMs = this.#options.nowMs();
    try {
      if (this.#snapshot !== null) {
        const rest = this.#snapshotBytes(Buffer.from(chunk));
        if (rest === null) return;
        this.link.incoming.push(rest);
      } else {
        this.link.incoming.push(chunk);
      }
      for (;;) {
        const packet = this.link.incoming.next();
        if (packet === null) return this.link.incoming.copyUnread();
        this.packet(packet);
        if (this.#lost) return;
        if (this.#snapshot !== null) {
          const rest = this.#snapshotBytes(Buffer.from(this.link.incoming.takeRest()));
          if (rest === null) return;
          this.link.incoming.push(rest);
        }
      }
    } catch (error) {
      if (!(error instanceof JuteError) && !(error instanceof OperatingError)) throw error;
      this.lost(`the leader sent an unreadable packet: ${error.message}`);
    }
  }

  /** From the next byte on, the stream is a snapshot. */
  receiveSnapshot(sink: SnapshotSink, zxid: Zxid): void {
    this.#snapshot = { sink, zxid, trailer: Buffer.alloc(0) };
  }

  lost(reason: string): void {
    if (this.#lost) return;
    this.#lost = true;
    this.#options.event({ type: "LEADER_LOST", reason });
  }

  /** The role has ended; data that arrives later is ignored. */
  detach(): void {
    this.#lost = true;
  }

  introduce(
    packet: "FOLLOWERINFO" | "OBSERVERINFO",
    acceptedEpoch: Epoch,
    configVersion: number,
    identity?: Identity | null,
  ): void {
    const writer = new JuteWriter(64);
    LearnerInfo.write(writer, {
      serverid: this.#options.self,
      protocolVersion: LEARNER_PROTOCOL_VERSION,
      configVersion,
    });
    if (identity !== undefined) writer.raw(Buffer.from(identityLine(identity)));
    this.link.send(PacketType[packet], makeZxid(acceptedEpoch, 0), writer.take());
  }

  ackEpoch(currentEpoch: number, lastZxid: Zxid): void {
    const data = Buffer.alloc(4);
    data.writeInt32BE(currentEpoch);
    this.link.send(PacketType.ACKEPOCH, lastZxid, data);
  }

  ack(zxid: Zxid): void {
    this.link.send(PacketType.ACK, zxid);
  }

  request(request: ForwardedRequest, authInfo: readonly Id[] | null, zxid = -1): void {
    this.link.sendRequest(request, authInfo, zxid);
  }

  packet(packet: QuorumPacket): void {
    const { traced } = this.link;
    if (traced !== null) traced.received(packetName(packet.type), packet.zxid);
    if (packet.zxid >= this.#nextEpochsZxid && WITH_TXNS.includes(packet.type)) {
      return this.lost(`the leader sent ${packetName(packet.type)} with a zxid of a later epoch`);
    }
    const hot = HOT[packet.type];
    if (hot !== undefined) return this.#options.hot(hot, packet);
    if (packet.type === PacketType.INFORMANDACTIVATE) {
      // The data starts with the id of the leader under the new configuration. It is ignored,
      // because a normal election elects that server too.
      return this.#options.hot("INFORM", { ...packet, data: packet.data?.subarray(8) ?? null });
    }
    switch (packet.type) {
      case PacketType.COMMITANDACTIVATE:
        if (packet.data?.length === 8) {
          this.designatedLeader = Number(packet.data.readBigInt64BE()) as ServerId;
        }
        return this.#options.hot("COMMIT", packet);
      case PacketType.LEADERINFO:
        this.#nextEpochsZxid = Math.min(this.#nextEpochsZxid, (epochOf(packet.zxid) + 1) * 2 ** 32);
        return this.#options.event({ type: "LEADERINFO", epoch: epochOf(packet.zxid) });
      case PacketType.DIFF:
        return this.#options.event({ type: "DIFF", zxid: packet.zxid });
      case PacketType.TRUNC:
      case PacketType.SNAP: {
        const type = packet.type === PacketType.TRUNC ? "TRUNC" : "SNAP";
        if (packet.zxid < 0) {
          return this.lost(`the leader sent ${type} with the zxid ${packet.zxid}`);
        }
        if (packet.data !== null && packet.data.length >= 8) this.#toldOfHistory(packet.data);
        return this.#options.event({ type, zxid: packet.zxid });
      }
      case PacketType.NEWLEADER:
        this.identity = identityIn(String(packet.data)) ?? null;
        if (packet.data !== null) this.#options.leadersConfiguration(packet.data.toString("utf8"));
        return this.#options.event({ type: "NEWLEADER", epoch: epochOf(packet.zxid) });
      case PacketType.UPTODATE:
        this.recordsMoves = packet.data?.indexOf(RECORDS_MOVES) === 0;
        this.checksSessions = identityIn(String(packet.data)) !== undefined;
        this.identity = identityIn(String(packet.data)) ?? null;
        return this.#options.event({ type: "UPTODATE" });
      default:
        this.lost(`the leader sent ${packetName(packet.type)}, which this server does not know`);
    }
  }

  #toldOfHistory(data: Buffer): void {
    const lastShared = Number(data.readBigInt64BE()) as Zxid;
    if (lastShared >= 0) this.lastShared = lastShared;
    if (data.length > 8) this.epochEnds = Buffer.from(data.subarray(8));
  }

  /** @returns the bytes after the snapshot and its signature, or null if more data is needed */
  #snapshotBytes(chunk: Buffer): Buffer | null {
    const snapshot = this.#snapshot;
    if (snapshot === null) return chunk;
    if (!snapshot.sink.done) {
      snapshot.sink.push(chunk);
      if (!snapshot.sink.done) return null;
      snapshot.trailer = snapshot.sink.rest();
    } else {
      snapshot.trailer = Buffer.concat([snapshot.trailer, chunk]);
    }
    const signed = 4 + SNAP_SIGNATURE.length;
    if (snapshot.trailer.length < signed) return null;
    if (
      snapshot.trailer.readInt32BE(0) !== SNAP_SIGNATURE.length ||
      snapshot.trailer.toString("latin1", 4, signed) !== SNAP_SIGNATURE
    ) {
      this.lost("the leader's snapshot does not end with its signature");
      return null;
    }
    this.#snapshot = null;
    this.#options.event({ type: "SNAPSHOT_RECEIVED", zxid: snapshot.zxid });
    return snapshot.trailer.subarray(signed);
  }
}
