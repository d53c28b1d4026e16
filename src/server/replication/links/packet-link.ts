/**
 * One end of the connection between a leader and a learner, which carries Zab's packets. Packets
 * are collected during a turn of the event loop, and `flush` passes them to the socket together.
 * They are written into reusable buffers, called slabs.
 *
 * There are two kinds of output. A "bulk transfer" is the history with which a learner is
 * synchronized. "Live packets" are all others, such as new proposals and commits. They can be held
 * back until a bulk transfer has ended, so that they arrive after it.
 */
import type { Id } from "../../../../spec/vocabulary.ts";
import { type Slab, slabPool } from "../../../common/io/slab.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import {
  type ForwardedRequest,
  PacketType,
  packetName,
  QuorumPacketDecoder,
  writeQuorumPacket,
  writeRequestPacket,
} from "../../../common/protocol/quorum/quorum-packet.ts";
import type { LinkTrace } from "../../../common/telemetry/tracer.ts";
import { threshold } from "../../../common/threshold.ts";

/**
 * Above this number of unsent bytes, bulk transfers (a snapshot, a range of the txn log) wait for
 * the peer.
 */
const BULK_HIGH_WATER = threshold("link backlog", 4 * 1024 * 1024, 600);

/** From this number of unsent bytes on, the socket is asked to report when it has sent them. */
const drainThresholdBytes = (): number => BULK_HIGH_WATER.value / 16;

const SLAB_BYTES = threshold("link slab", 64 * 1024, 1024);

/** Room for a packet apart from its data: type, zxid, length, and usually the client's ids. */
const HEAD_BYTES = 256;

/** The server's list of effects, as far as a link needs it. */
type Effects = {
  push(
    effect:
      | {
          readonly type: "socket.write";
          readonly socket: number;
          readonly bytes: Buffer;
          readonly slab: Slab | null;
        }
      | {
          readonly type: "socket.drain" | "socket.pause" | "socket.resume";
          readonly socket: number;
        },
  ): unknown;
};

export class PacketLink {
  readonly socket: number;
  readonly incoming = new QuorumPacketDecoder();

  /** Monotonic time in ms at which the link was opened. */
  readonly openedMs: number;

  /** For the operator: the numbers of packets, and of clients' requests among the received ones. */
  readonly traffic = { sent: 0, received: 0, requests: 0 };

  #lastActivityMs: number;
  #traced: LinkTrace | null;

  /** The slab that is being filled. */
  readonly #out = new JuteWriter(SLAB_BYTES.value, slabPool);

  /** Data of this turn that precedes `#out`, in pieces of about one slab. */
  #pieces: Buffer[] = [];
  #pieceSlabs: (Slab | null)[] = [];
  #pieceBytes = 0;

  /** Live packets that must wait for the end of a bulk transfer. */
  #held: JuteWriter | null = null;

  /** Bytes passed to the socket that may not have been sent yet. */
  #bytesInSocket = 0;

  /**
   * Number of bytes that the answer to the last `socket.drain` will cover; 0 if none is pending.
   */
  #drainCovers = 0;

  /** Whether the socket should be paused, and whether the host has been told so. */
  #wantsPause = false;
  #isPaused = false;

  constructor(socket: number, nowMs: number, traced: LinkTrace | null = null) {
    this.socket = socket;
    this.#lastActivityMs = nowMs;
    this.openedMs = nowMs;
    this.#traced = traced;
  }

  /** Monotonic time in ms of the other end's last sign of life. Time limits count from it. */
  get lastActivityMs(): number {
    return this.#lastActivityMs;
  }

  /** Whether this end has stopped reading, because it cannot keep up. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Lets the time limits count from `atMs`, usually because data has arrived. */
  markActive(atMs: number): void {
    this.#lastActivityMs = atMs;
  }

  /** The link records the sent packets here, and its owner the received ones. null: no trace. */
  get traced(): LinkTrace | null {
    return this.#traced;
  }

  /** Replaces the trace, which is possible at any time. */
  traceTo(trace: LinkTrace | null): void {
    this.#traced = trace;
  }

  resetTraffic(): void {
    this.traffic.sent = 0;
    this.traffic.received = 0;
    this.traffic.requests = 0;
  }

  /** Sends a live packet, in order with all other live packets. */
  send(
    type: number,
    zxid: number,
    data: Buffer | null = null,
    authinfo: readonly Id[] | null = null,
  ): void {
    if (this.#traced !== null) this.#traced.sent(packetName(type), zxid);
    this.traffic.sent++;

    if (this.#held === null) this.#makeRoom(data);
    writeQuorumPacket(this.#held ?? this.#out, type, zxid, data, authinfo);
  }

  /** Sends a client's write or sync to the leader. */
  sendRequest(request: ForwardedRequest, authinfo: readonly Id[] | null, zxid = -1): void {
    if (this.#traced !== null) this.#traced.sent(packetName(PacketType.REQUEST), zxid);

    if (this.#held === null) this.#makeRoom(request.body);
    writeRequestPacket(this.#held ?? this.#out, request, authinfo, zxid);
  }

  /** Sends a packet of a bulk transfer, ahead of the live packets that are held back. */
  sendBulk(type: number, zxid: number, data: Buffer | null = null): void {
    if (this.#traced !== null) this.#traced.sent(packetName(type), zxid);

    this.#makeRoom(data);
    writeQuorumPacket(this.#out, type, zxid, data, null);
  }

  /** Sends bytes of a bulk transfer that are not a packet: a part of a snapshot. */
  sendRaw(bytes: Buffer): void {
    this.#makeRoom(bytes);
    this.#out.raw(bytes);
  }

  /** From now on, live packets wait until `release` is called. */
  hold(): void {
    this.#held ??= new JuteWriter(SLAB_BYTES.value);
  }

  /** The bulk transfer has ended: sends the live packets that were held back. */
  release(): void {
    const held = this.#held;
    this.#held = null;
    if (held === null || held.offset === 0) return;

    this.#finishPiece();
    this.#addPiece(held.take(), null);
  }

  /** So many received bytes wait for a later turn. While they are many, no more are read. */
  setBacklog(bytes: number): void {
    this.#wantsPause = bytes > BULK_HIGH_WATER.value;
  }

  /** Number of bytes that may still be in this process. */
  get unsentBytes(): number {
    return this.#bytesInSocket + this.#pieceBytes + this.#out.offset;
  }

  /** `unsentBytes`, and the bytes of the live packets that are held back. */
  get bufferedBytes(): number {
    return this.unsentBytes + (this.#held === null ? 0 : this.#held.offset);
  }

  /** Whether a bulk transfer should pause until the socket has drained. */
  get congested(): boolean {
    return this.unsentBytes > BULK_HIGH_WATER.value;
  }

  /**
   * Passes the packets of this turn to the socket, and occasionally asks for a notification when
   * they have been sent.
   */
  flush(effects: Effects): void {
    const { socket } = this;
    if (this.#wantsPause !== this.#isPaused) {
      this.#isPaused = this.#wantsPause;
      effects.push({ type: this.#isPaused ? "socket.pause" : "socket.resume", socket });
    }

    this.#finishPiece();
    if (this.#pieceBytes === 0) return;

    for (let i = 0; i < this.#pieces.length; i++) {
      const slab = this.#pieceSlabs[i] as Slab | null;
      effects.push({ type: "socket.write", socket, bytes: this.#pieces[i] as Buffer, slab });
    }
    this.#pieces = [];
    this.#pieceSlabs = [];
    this.#bytesInSocket += this.#pieceBytes;
    this.#pieceBytes = 0;

    if (this.#drainCovers === 0) this.#askForDrain(effects);
  }

  /** The socket has sent everything that it had been given before the last `socket.drain`. */
  drained(effects: Effects): void {
    this.#bytesInSocket -= this.#drainCovers;
    this.#drainCovers = 0;
    this.#askForDrain(effects);
  }

  /** A notification for every write would be too costly, so small backlogs are not followed. */
  #askForDrain(effects: Effects): void {
    if (this.#bytesInSocket < drainThresholdBytes()) return;

    effects.push({ type: "socket.drain", socket: this.socket });
    this.#drainCovers = this.#bytesInSocket;
  }

  /**
   * Starts a new slab if the packet does not fit into the current one, because the writer would
   * otherwise grow and copy.
   */
  #makeRoom(data: Buffer | null): void {
    const size = HEAD_BYTES + (data === null ? 0 : data.length);
    if (this.#out.offset > 0 && this.#out.offset + size > SLAB_BYTES.value) this.#finishPiece();
  }

  /** Moves what is in the current slab to the pieces that the next `flush` sends. */
  #finishPiece(): void {
    if (this.#out.offset > 0) this.#addPiece(this.#out.take(), this.#out.takenSlab);
  }

  #addPiece(bytes: Buffer, slab: Slab | null): void {
    this.#pieces.push(bytes);
    this.#pieceSlabs.push(slab);
    this.#pieceBytes += bytes.length;
  }
}
