/**
 * One end of a learner connection, which sends and receives quorum packets. Packets are collected
 * during a turn of the event loop and sent with one write.
 */
import type { Id } from "../../../spec/vocabulary.ts";
import { type Slab, SlabPool } from "../../common/io/slab.ts";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import {
  type ForwardedRequest,
  PacketType,
  packetName,
  QuorumPacketDecoder,
  writeQuorumPacket,
  writeRequestPacket,
} from "../../common/protocol/quorum/quorum-packet.ts";
import type { LinkTrace } from "../../common/telemetry/tracer.ts";
import { threshold } from "../../common/threshold.ts";

/**
 * Above this number of unsent bytes, bulk transfers (a snapshot, a range of the txn log) wait for
 * the peer.
 */
const BULK_HIGH_WATER = threshold("link backlog", 4 * 1024 * 1024, 600);

const drainAskedBytes = (): number => BULK_HIGH_WATER.value / 16;
const SLAB_BYTES = 64 * 1024;
/** 2 MB for each learner. */
const SLABS_KEPT = 32;
/** Type, zxid, a length and the number of ids; ids rarely need more space. */
const HEAD_BYTES = 256;

type Effects = {
  push(
    effect:
      | {
          readonly type: "socket.write";
          readonly socket: number;
          readonly bytes: Buffer;
          readonly slab: Slab | null;
        }
      | { readonly type: "socket.drain"; readonly socket: number },
  ): unknown;
};

export class PacketLink {
  readonly socket: number;
  readonly incoming = new QuorumPacketDecoder();
  /** Monotonic time in ms at which data last arrived. */
  lastHeardMs: number;
  /**
   * Trace of the sent packets; the owner of the link records the received ones. null: no trace. It
   * can be replaced at any time.
   */
  traced: LinkTrace | null;
  /** Monotonic time in ms. */
  readonly openedMs: number;
  /** Numbers of packets and of clients' requests among the received ones, for the operator. */
  readonly traffic = { sent: 0, received: 0, requests: 0 };
  readonly #out = new JuteWriter(new SlabPool(SLAB_BYTES, SLABS_KEPT));
  /** Data of this turn that precedes `#out`, in pieces of about one slab. */
  #pieces: Buffer[] = [];
  #pieceSlabs: (Slab | null)[] = [];
  #pieceBytes = 0;
  /** Live packets that must wait for the end of a bulk transfer. */
  #held: JuteWriter | null = null;
  /** Bytes passed to the socket that may not have been sent yet. */
  #unsent = 0;
  /**
   * Number of bytes that the answer to the last `socket.drain` will cover; 0 if none is pending.
   */
  #drainCovers = 0;

  constructor(socket: number, nowMs: number, traced: LinkTrace | null = null) {
    this.socket = socket;
    this.lastHeardMs = nowMs;
    this.openedMs = nowMs;
    this.traced = traced;
  }

  /** Sends a live packet, in order with all other live packets. */
  send(
    type: number,
    zxid: number,
    data: Buffer | null = null,
    authinfo: readonly Id[] | null = null,
  ): void {
    if (this.traced !== null) this.traced.sent(packetName(type), zxid);
    this.traffic.sent++;
    if (this.#held !== null) return writeQuorumPacket(this.#held, type, zxid, data, authinfo);
    this.#makeRoom(data);
    writeQuorumPacket(this.#out, type, zxid, data, authinfo);
  }

  /** Sends a client's write or sync to the leader. */
  sendRequest(request: ForwardedRequest, authinfo: readonly Id[] | null, zxid = -1): void {
    if (this.traced !== null) this.traced.sent(packetName(PacketType.REQUEST), zxid);
    if (this.#held === null) this.#makeRoom(request.body);
    writeRequestPacket(this.#held ?? this.#out, request, authinfo, zxid);
  }

  /** Sends a packet or bytes of a bulk transfer, before all held live packets. */
  sendBulk(type: number, zxid: number, data: Buffer | null = null): void {
    if (this.traced !== null) this.traced.sent(packetName(type), zxid);
    this.#makeRoom(data);
    writeQuorumPacket(this.#out, type, zxid, data, null);
  }

  sendRaw(bytes: Buffer): void {
    this.#makeRoom(bytes);
    this.#out.raw(bytes);
  }

  /** From now on, live packets wait until `release` is called. */
  hold(): void {
    this.#held ??= new JuteWriter(SLAB_BYTES);
  }

  release(): void {
    const held = this.#held;
    this.#held = null;
    if (held === null || held.offset === 0) return;
    this.#setAside();
    this.#addPiece(held.take(), null);
  }

  /** Number of bytes that may still be in this process. */
  get unsent(): number {
    return this.#unsent + this.#pieceBytes + this.#out.offset;
  }

  /** The same including live packets that wait for a bulk transfer. */
  get kept(): number {
    return this.unsent + (this.#held === null ? 0 : this.#held.offset);
  }

  get congested(): boolean {
    return this.unsent > BULK_HIGH_WATER.value;
  }

  /**
   * Passes the packets of this turn to the socket, and occasionally asks for a notification when
   * they have been sent.
   */
  flush(effects: Effects): void {
    const { socket } = this;
    this.#setAside();
    if (this.#pieceBytes === 0) return;
    for (let i = 0; i < this.#pieces.length; i++) {
      const slab = this.#pieceSlabs[i] as Slab | null;
      effects.push({ type: "socket.write", socket, bytes: this.#pieces[i] as Buffer, slab });
    }
    this.#pieces = [];
    this.#pieceSlabs = [];
    this.#unsent += this.#pieceBytes;
    this.#pieceBytes = 0;
    if (this.#drainCovers > 0 || this.#unsent < drainAskedBytes()) return;
    effects.push({ type: "socket.drain", socket });
    this.#drainCovers = this.#unsent;
  }

  /** Everything before the request for this notification has been sent. */
  drained(effects: Effects): void {
    this.#unsent -= this.#drainCovers;
    this.#drainCovers = 0;
    if (this.#unsent < drainAskedBytes()) return;
    effects.push({ type: "socket.drain", socket: this.socket });
    this.#drainCovers = this.#unsent;
  }

  /**
   * Starts a new slab if the packet does not fit into the present one, because the writer would
   * otherwise grow and copy.
   */
  #makeRoom(data: Buffer | null): void {
    const size = HEAD_BYTES + (data === null ? 0 : data.length);
    if (this.#out.offset > 0 && this.#out.offset + size > SLAB_BYTES) this.#setAside();
  }

  #setAside(): void {
    if (this.#out.offset > 0) this.#addPiece(this.#out.take(), this.#out.takenSlab);
  }

  #addPiece(bytes: Buffer, slab: Slab | null): void {
    this.#pieces.push(bytes);
    this.#pieceSlabs.push(slab);
    this.#pieceBytes += bytes.length;
  }
}
