/**
 * The two ends of a link between servers in the Zab model. They stand in for PacketLink
 * (src/server/replication): a packet that a role sends is converted to a plain value and becomes an
 * output of the server's step. ../links.ts holds the packets in transit.
 */

import { epochOf, type ServerId, type Zxid } from "../../../../spec/vocabulary.ts";
import { PacketType } from "../../../../src/common/protocol/quorum/quorum-packet.ts";
import type { PacketLink } from "../../../../src/server/replication/links/packet-link.ts";
import type { Slot } from "./outputs.ts";
import { type DownPacket, treeOf, txnOf, type UpPacket } from "./values.ts";

/** The fields of Apache at the start of the data of FOLLOWERINFO. */
const LEARNER_INFO_BYTES = 20;

/** Common base of all links in the model; they have no delays. */
abstract class ModelLink {
  readonly socket: number;
  readonly lastActivityMs = 0;
  readonly congested = false;
  readonly traced = null;
  /** Packets always arrive complete. */
  readonly incoming = { limit: 0 };

  constructor(socket: number) {
    this.socket = socket;
  }

  abstract send(type: number, zxid: Zxid, data?: Buffer | null): void;
  abstract get closing(): object;

  /** The model measures no time. */
  markActive(): void {}

  /** With the type that the roles expect. */
  get asPacketLink(): PacketLink {
    return this as unknown as PacketLink;
  }
}

/** The learner's link to its leader. */
export class LeaderLink extends ModelLink {
  readonly leader: ServerId;
  readonly #out: (packet: UpPacket) => void;

  constructor(leader: ServerId, out: (packet: UpPacket) => void) {
    super(leader);
    this.leader = leader;
    this.#out = out;
  }

  send(type: number, zxid: Zxid, data: Buffer | null = null): void {
    if (type === PacketType.FOLLOWERINFO) {
      this.#out({
        type: "FOLLOWERINFO",
        acceptedEpoch: epochOf(zxid),
        lines: data!.toString("latin1", LEARNER_INFO_BYTES),
      });
    } else if (type === PacketType.ACK) {
      this.#out({ type: "ACK", zxid });
    } else if (type === PacketType.ACKEPOCH) {
      this.#out({ type: "ACKEPOCH", currentEpoch: (data as Buffer).readInt32BE(), lastZxid: zxid });
    }
  }

  /** The output that closes this end. */
  get closing() {
    return { type: "learnerCloses", leader: this.leader } as const;
  }
}

/**
 * Socket number of a leader's link. A server can have two links to it, an old one and a new one.
 */
export const socketOf = (from: ServerId, slot: Slot): number => from * 2 + slot;

/** The leader's link to one learner. */
export class LearnerLink extends ModelLink {
  readonly from: ServerId;
  readonly slot: Slot;
  readonly #out: (packet: DownPacket) => void;

  /** Live packets wait until the snapshot before them was sent (`release`). */
  #held: DownPacket[] | null = null;

  constructor(from: ServerId, slot: Slot, out: (packet: DownPacket) => void) {
    super(socketOf(from, slot));
    this.from = from;
    this.slot = slot;
    this.#out = out;
  }

  send(type: number, zxid: Zxid, data: Buffer | null = null): void {
    // Pings only matter for timeouts, which the model does not measure.
    if (type === PacketType.PING) return;

    const packet = downPacket(type, zxid, data);
    if (this.#held === null) {
      this.#out(packet);
    } else {
      this.#held.push(packet);
    }
  }

  sendBulk(type: number, zxid: Zxid, data: Buffer | null = null): void {
    this.#out(downPacket(type, zxid, data));
  }

  sendRaw(bytes: Buffer): void {
    const tree = treeOf(bytes);
    if (tree !== undefined) this.#out({ type: "SNAPSHOT", tree });
  }

  hold(): void {
    this.#held ??= [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const packet of held) this.#out(packet);
  }

  /** The output that closes this end. */
  get closing() {
    return { type: "leaderCloses", learner: this.from, slot: this.slot } as const;
  }
}

function downPacket(type: number, zxid: Zxid, data: Buffer | null): DownPacket {
  const lines = () => data?.toString("latin1") ?? "";

  switch (type) {
    case PacketType.PROPOSAL:
      return { type: "PROPOSAL", txn: txnOf(zxid, data as Buffer) };
    case PacketType.COMMIT:
    // COMMITANDACTIVATE also names the next leader, which the learner ignores.
    case PacketType.COMMITANDACTIVATE:
      return { type: "COMMIT", zxid };
    case PacketType.DIFF:
      return { type: "DIFF", zxid };
    case PacketType.TRUNC:
      return { type: "TRUNC", zxid, lines: lines() };
    case PacketType.LEADERINFO:
      return { type: "LEADERINFO", epoch: epochOf(zxid), lines: lines() };
    case PacketType.NEWLEADER:
      return { type: "NEWLEADER", epoch: epochOf(zxid), lines: lines() };
    case PacketType.UPTODATE:
      return { type: "UPTODATE", lines: lines() };
    default:
      return { type: "SNAP", zxid, lines: lines() };
  }
}
