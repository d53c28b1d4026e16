/**
 * A learner's end of the connection to its leader (Learner.java). It writes the learner's packets,
 * and decodes those of the leader. Packets of the handshake become events for the peer chart, which
 * knows the phase. The frequent "hot" ones, such as PROPOSAL and COMMIT, are passed to the role.
 * After a SNAP packet, the stream carries a raw snapshot, which is passed to a sink.
 *
 * A Zoetrope leader adds data to some packets, which Apache's learners ignore. The connection keeps
 * what it has learned from that data in public fields.
 */

import type { Sender } from "../../../../spec/ensemble/histories.ts";
import type { Identity } from "../../../../spec/ensemble/identity.ts";
import type { Lineage } from "../../../../spec/ensemble/lineage.ts";
import type { SessionSecret } from "../../../../spec/ensemble/session-secret.ts";
import type { Standing } from "../../../../spec/ensemble/standing.ts";
import type { PeerEvent } from "../../../../spec/peer/setup.ts";
import {
  type Epoch,
  epochOf,
  type Id,
  makeZxid,
  type ServerId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { OperatingError } from "../../../common/errors.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { decodeSender, lineageLine } from "../../../common/protocol/lineage-text.ts";
import { identityIn, identityLine } from "../../../common/protocol/quorum/identity.ts";
import {
  APACHE,
  FIRST_VERSION,
  type PeerVersion,
  VERSION_LINE,
  versionOfPacket,
} from "../../../common/protocol/quorum/peer-version.ts";
import {
  type ForwardedRequest,
  LEARNER_PROTOCOL_VERSION,
  PacketType,
  PREPARES_KEEPER_WRITES,
  packetName,
  type QuorumPacket,
  RECORDS_MOVES,
  SNAP_SIGNATURE,
} from "../../../common/protocol/quorum/quorum-packet.ts";
import { floorIn, withoutFloor } from "../../../common/protocol/quorum/session-packets.ts";
import {
  secretIn,
  secretLine,
  withoutSecret,
} from "../../../common/protocol/quorum/session-secret.ts";
import { standingLine } from "../../../common/protocol/quorum/standing.ts";
import { LearnerInfo } from "../../../common/protocol/records.ts";
import type { PacketLink } from "./packet-link.ts";

/** The frequent packets, which the role handles without a step of the peer chart. */
export type HotPacket = "PROPOSAL" | "COMMIT" | "INFORM" | "PING" | "SYNC" | "REVALIDATE";

export interface LeaderConnectionOptions {
  readonly self: ServerId;

  /** Sends an event to the peer chart. */
  event(event: PeerEvent): void;

  /** Called with the leader's configuration, as contained in NEWLEADER. */
  leadersConfiguration(text: string): void;

  /** `packet` is valid only during the call. */
  hot(type: HotPacket, packet: QuorumPacket): void;

  /** Whether this turn has time for another packet; if left out, it always has. */
  hasTime?(): boolean;

  /** Monotonic time in ms. */
  nowMs(): number;
}

/** Receives the raw bytes of a snapshot (TreeLoader in src/server/tree). */
export interface SnapshotSink {
  push(chunk: Buffer): void;

  /** Whether the whole snapshot has been read. */
  readonly done: boolean;

  /** The bytes that were pushed after the end of the snapshot. */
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

/** The packets that bring txns into this server's history. */
const WITH_TXNS: readonly number[] = [
  PacketType.SNAP,
  PacketType.PROPOSAL,
  PacketType.INFORM,
  PacketType.INFORMANDACTIVATE,
];

const NO_BYTES = Buffer.alloc(0);

/** Server ids and zxids in the data of packets are Java longs. */
const LONG_BYTES = 8;

/** The signature after a snapshot is a string with its length before it. */
const LENGTH_BYTES = 4;
const SIGNATURE_BYTES = LENGTH_BYTES + SNAP_SIGNATURE.length;

/** What a learner adds to Apache's introduction. */
export interface StoredFacts {
  readonly identity: Identity | null;

  /** Only its end is sent. */
  readonly lineage: Lineage;

  readonly secret: SessionSecret | null;
  readonly standing: Standing;
}

export class LeaderConnection {
  readonly link: PacketLink;

  /**
   * What the other end is, which may be an observer master. Version 2 and later are known from
   * LEADERINFO on. Version 1 counts as Apache's until its TRUNC, SNAP or NEWLEADER.
   */
  version: PeerVersion = APACHE;

  /** The server that will lead after the last reconfig, as named in COMMITANDACTIVATE. */
  designatedLeader: ServerId | null = null;

  /** Whether the leader records it as a txn when a session moves to a new connection. */
  recordsMoves = false;

  /** Whether the leader understands the ops that ClickHouse Keeper adds to a multi. */
  preparesKeeperWrites = false;

  /** The leader's floor for the timeouts of sessions, as sent in NEWLEADER; null if it has none. */
  floorMs: number | null = null;

  /** The id of the ensemble, as proposed in NEWLEADER and then decided in UPTODATE. */
  identity: Identity | null = null;

  /** The secret for the passwords of sessions, as sent in NEWLEADER. */
  secret: SessionSecret | null = null;

  /** What the leader has said of its history with TRUNC or SNAP; Apache's says nothing. */
  sender: Sender | null = null;

  readonly #options: LeaderConnectionOptions;

  /** Set while a snapshot arrives. `trailer`: the bytes after its end so far. */
  #snapshot: { readonly sink: SnapshotSink; readonly zxid: Zxid; trailer: Buffer } | null = null;

  #isLost = false;
  #isBehind = false;

  /**
   * The first zxid after the leader's epoch. Txns from there on are refused: this server may lead
   * that epoch, and would then use their zxids a second time.
   */
  #nextEpochsZxid = Number.POSITIVE_INFINITY;

  constructor(link: PacketLink, options: LeaderConnectionOptions) {
    this.link = link;
    this.#options = options;
  }

  /** Handles bytes from the leader. `chunk` is valid only during this call. */
  data(chunk: Buffer): void {
    if (this.#isLost) return;
    this.link.markActive(this.#options.nowMs());
    this.#read(chunk);
  }

  /** Whether packets were left for a later turn. */
  get isBehind(): boolean {
    return this.#isBehind && !this.#isLost;
  }

  /** Called at the end of each turn: handles the packets for which there was no time. */
  continuePackets(): void {
    if (this.isBehind) this.#read(NO_BYTES);
  }

  #read(chunk: Buffer): void {
    try {
      this.#decode(chunk);
    } catch (error) {
      if (!(error instanceof JuteError) && !(error instanceof OperatingError)) throw error;
      this.lost(`the leader sent an unreadable packet: ${error.message}`);
    }
  }

  #decode(chunk: Buffer): void {
    const { incoming } = this.link;

    const packetBytes = this.#snapshot === null ? chunk : this.#consumeSnapshot(Buffer.from(chunk));
    if (packetBytes === null) return;
    incoming.push(packetBytes);

    for (let packet = this.#nextPacket(); packet !== null; packet = this.#nextPacket()) {
      this.packet(packet);
      if (this.#isLost) return;

      // The packet was a SNAP, so the bytes behind it are not packets until the snapshot ends.
      if (this.#snapshot !== null) {
        const rest = this.#consumeSnapshot(Buffer.from(incoming.takeRest()));
        if (rest === null) return;
        incoming.push(rest);
      }
    }

    // The chunk may end within a packet, whose beginning must outlive this call.
    incoming.copyUnread();
    this.link.setBacklog(this.#isBehind ? incoming.pendingBytes : 0);
  }

  /** null if the next packet has not arrived completely, or must wait for the next turn. */
  #nextPacket(): QuorumPacket | null {
    const { incoming } = this.link;
    this.#isBehind = incoming.pendingBytes > 0 && this.#options.hasTime?.() === false;
    return this.#isBehind ? null : incoming.next();
  }

  /** From the next byte on, the stream is a snapshot. */
  receiveSnapshot(sink: SnapshotSink, zxid: Zxid): void {
    this.#snapshot = { sink, zxid, trailer: Buffer.alloc(0) };
  }

  /** Gives up this leader: tells the peer chart, which ends the role. Later calls do nothing. */
  lost(reason: string): void {
    if (this.#isLost) return;
    this.#isLost = true;
    this.#options.event({ type: "LEADER_LOST", reason });
  }

  /** The role has ended; data that arrives later is ignored. */
  detach(): void {
    this.#isLost = true;
  }

  /**
   * Sends the first packet. The leader chooses an epoch above the `acceptedEpoch` of a quorum.
   * @param stored without it, the leader takes this learner for one of Apache's
   */
  introduce(
    packet: "FOLLOWERINFO" | "OBSERVERINFO",
    acceptedEpoch: Epoch,
    configVersion: number,
    stored?: StoredFacts,
  ): void {
    const writer = new JuteWriter(64);
    LearnerInfo.write(writer, {
      serverid: this.#options.self,
      protocolVersion: LEARNER_PROTOCOL_VERSION,
      configVersion,
    });
    if (stored !== undefined) {
      const { identity, lineage, secret, standing } = stored;
      const end = { ...lineage, periods: lineage.periods.slice(-1) };
      const lines = [
        standingLine(standing),
        lineageLine(end),
        secretLine(secret),
        identityLine(identity),
      ];
      writer.raw(Buffer.from(VERSION_LINE + lines.join("")));
    }

    this.link.send(PacketType[packet], makeZxid(acceptedEpoch, 0), writer.take());
  }

  /**
   * Promises to follow no leader of an earlier epoch, and tells how far this server's history goes.
   * @param currentEpoch -1 if this server had accepted the leader's epoch before
   * @param floorMs how long the leader must wait before the timeouts of sessions begin
   */
  ackEpoch(currentEpoch: number, lastZxid: Zxid, floorMs = 0): void {
    const writer = new JuteWriter(8);
    writer.int(currentEpoch);
    if (floorMs > 0) writer.int(floorMs);
    this.link.send(PacketType.ACKEPOCH, lastZxid, writer.take());
  }

  /** Acknowledges a proposal that is durable, or NEWLEADER with the first zxid of its epoch. */
  ack(zxid: Zxid): void {
    this.link.send(PacketType.ACK, zxid);
  }

  /** Forwards a client's write or sync. `zxid`: the last txn applied here, or -1. */
  request(request: ForwardedRequest, authInfo: readonly Id[] | null, zxid = -1): void {
    this.link.sendRequest(request, authInfo, zxid);
  }

  /** Handles one packet of the leader, which is valid only during this call. */
  packet(packet: QuorumPacket): void {
    const { traced } = this.link;
    if (traced !== null) traced.received(packetName(packet.type), packet.zxid);

    if (packet.zxid >= this.#nextEpochsZxid && WITH_TXNS.includes(packet.type)) {
      this.lost(
        `the leader sent ${packetName(packet.type)} with a zxid of a later epoch than its own`,
      );
      return;
    }

    const hot = HOT[packet.type];
    if (hot !== undefined) {
      this.#options.hot(hot, packet);
    } else {
      this.#handleRarePacket(packet);
    }
  }

  #handleRarePacket(packet: QuorumPacket): void {
    const { zxid, data } = packet;

    switch (packet.type) {
      case PacketType.LEADERINFO:
        this.#learnVersion(data);
        this.#nextEpochsZxid = Math.min(this.#nextEpochsZxid, (epochOf(zxid) + 1) * 2 ** 32);
        this.#options.event({
          type: "LEADERINFO",
          epoch: epochOf(zxid),
          checksWitnesses: this.version > FIRST_VERSION,
        });
        return;

      case PacketType.DIFF:
        this.#options.event({ type: "DIFF", zxid });
        return;

      case PacketType.TRUNC:
        this.#replaceHistory("TRUNC", packet);
        return;

      case PacketType.SNAP:
        this.#replaceHistory("SNAP", packet);
        return;

      case PacketType.NEWLEADER: {
        // The chart reacts by writing currentEpoch, which stores the id, the secret and the
        // configuration too. So they are taken first.
        const text = String(data);
        this.#learnVersion(data);
        this.identity = identityIn(text);
        this.secret = secretIn(text);
        this.floorMs = floorIn(text);
        if (data !== null) this.#options.leadersConfiguration(withoutFloor(withoutSecret(text)));
        this.#options.event({ type: "NEWLEADER", epoch: epochOf(zxid) });
        return;
      }

      case PacketType.UPTODATE:
        // Apache's leaders send no data here.
        this.recordsMoves = data?.indexOf(RECORDS_MOVES) === 0;
        this.preparesKeeperWrites = data?.includes(PREPARES_KEEPER_WRITES) ?? false;
        this.identity = identityIn(String(data));
        this.#options.event({ type: "UPTODATE" });
        return;

      case PacketType.COMMITANDACTIVATE:
        // The commit of a reconfig. The id of the next leader is kept only to pass it on to
        // observers: a normal election finds the leader.
        if (data?.length === LONG_BYTES) {
          this.designatedLeader = Number(data.readBigInt64BE()) as ServerId;
        }
        this.#options.hot("COMMIT", packet);
        return;

      case PacketType.INFORMANDACTIVATE:
        // The same for an observer: the id of the next leader, which is skipped, then the txn.
        this.#options.hot("INFORM", { ...packet, data: data?.subarray(LONG_BYTES) ?? null });
        return;

      default:
        this.lost(
          `the leader sent a packet of the type ${packetName(packet.type)}, which ` +
            "this server does not support",
        );
    }
  }

  /** The leader wants to remove txns from this server's history, or to replace all of it. */
  #replaceHistory(type: "TRUNC" | "SNAP", { zxid, data }: QuorumPacket): void {
    if (zxid < 0) {
      this.lost(`the leader sent ${type} with the negative zxid ${zxid}`);
      return;
    }

    this.#learnVersion(data);
    if (this.version !== APACHE) this.sender = decodeSender(data, zxid);
    this.#options.event({ type, zxid });
  }

  #learnVersion(data: Buffer | null): void {
    if (this.version === APACHE) this.version = versionOfPacket(data);
  }

  /**
   * Passes bytes to the snapshot that is arriving.
   * @returns the bytes after the snapshot and its signature; null if more data is needed, or if the
   * signature is wrong
   */
  #consumeSnapshot(chunk: Buffer): Buffer | null {
    const snapshot = this.#snapshot;
    if (snapshot === null) return chunk;

    if (!snapshot.sink.done) {
      snapshot.sink.push(chunk);
      if (!snapshot.sink.done) return null;
      snapshot.trailer = snapshot.sink.rest();
    } else {
      snapshot.trailer = Buffer.concat([snapshot.trailer, chunk]);
    }

    // The signature shows that both sides agree on where the snapshot ends.
    const { trailer } = snapshot;
    if (trailer.length < SIGNATURE_BYTES) return null;
    const isSigned =
      trailer.readInt32BE(0) === SNAP_SIGNATURE.length &&
      trailer.toString("latin1", LENGTH_BYTES, SIGNATURE_BYTES) === SNAP_SIGNATURE;
    if (!isSigned) {
      this.lost(
        "the leader's snapshot does not end with the expected signature, so it may be incomplete",
      );
      return null;
    }

    this.#snapshot = null;
    this.#options.event({ type: "SNAPSHOT_RECEIVED", zxid: snapshot.zxid });
    return trailer.subarray(SIGNATURE_BYTES);
  }
}
