/**
 * One end of the connection between a leader and a learner, which carries Zab's packets. Packets
 * are collected during a turn of the event loop, and `flush` passes them to the socket together.
 *
 * There are two kinds of output. A "bulk transfer" is the history with which a learner is
 * synchronized. "Live packets" are all others, such as new proposals and commits. They can be held
 * back until a bulk transfer has ended, so that they arrive after it.
 */
import type { Id } from "../../../../spec/vocabulary.ts";
import type { Slab } from "../../../common/io/slab.ts";
import { GatherWriter } from "../../../common/protocol/jute/gather-writer.ts";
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

  /** The output of this turn. */
  readonly #out = new GatherWriter(SLAB_BYTES.value);

  /** Live packets that must wait for the end of a bulk transfer. */
  #held: GatherWriter | null = null;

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

    writePacket(this.#held ?? this.#out, type, zxid, data, authinfo);
  }

  /** Sends a client's write or sync to the leader. */
  sendRequest(request: ForwardedRequest, authinfo: readonly Id[] | null, zxid = -1): void {
    if (this.#traced !== null) this.#traced.sent(packetName(PacketType.REQUEST), zxid);

    const out = this.#held ?? this.#out;
    out.makeRoom(request.body.length);
    writeRequestPacket(out.fields, request, authinfo, zxid, out);
  }

  /** Sends a packet of a bulk transfer, ahead of the live packets that are held back. */
  sendBulk(type: number, zxid: number, data: Buffer | null = null): void {
    if (this.#traced !== null) this.#traced.sent(packetName(type), zxid);

    writePacket(this.#out, type, zxid, data, null);
  }

  /** Sends bytes of a bulk transfer that are not a packet: a part of a snapshot. */
  sendRaw(bytes: Buffer): void {
    this.#out.makeRoom(bytes.length);
    this.#out.raw(bytes);
  }

  /** From now on, live packets wait until `release` is called. */
  hold(): void {
    this.#held ??= new GatherWriter(SLAB_BYTES.value);
  }

  /** The bulk transfer has ended: sends the live packets that were held back. */
  release(): void {
    if (this.#held !== null) this.#out.append(this.#held);
    this.#held = null;
  }

  /** So many received bytes wait for a later turn. While they are many, no more are read. */
  setBacklog(bytes: number): void {
    this.#wantsPause = bytes > BULK_HIGH_WATER.value;
  }

  /** Number of bytes that may still be in this process. */
  get unsentBytes(): number {
    return this.#bytesInSocket + this.#out.length;
  }

  /** `unsentBytes`, and the bytes of the live packets that are held back. */
  get bufferedBytes(): number {
    return this.unsentBytes + (this.#held === null ? 0 : this.#held.length);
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

    if (this.#out.length === 0) return;

    this.#bytesInSocket += this.#out.length;
    for (const { bytes, slab } of this.#out.take()) {
      effects.push({ type: "socket.write", socket, bytes, slab });
    }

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
}

function writePacket(
  out: GatherWriter,
  type: number,
  zxid: number,
  data: Buffer | null,
  authinfo: readonly Id[] | null,
): void {
  out.makeRoom(data === null ? 0 : data.length);
  writeQuorumPacket(out.fields, type, zxid, data, authinfo, out);
}
