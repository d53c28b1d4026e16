/**
 * One TCP connection of the simulated network, in virtual time. Each of its two sockets has a queue
 * of the segments that are on their way to it. The end of a connection (FIN or a reset) is a
 * segment too, and travels behind the bytes. So a partition or a paused socket also hides that the
 * connection has ended.
 */
import type { Random } from "../random.ts";
import type { ScheduledEvent, VirtualClock } from "./clock.ts";
import type { Wire } from "./wire.ts";

/** The owner of a socket: the callbacks through which a process learns what happens. */
export interface StreamEnd {
  /** The host that owns this end; faults are defined between hosts. */
  readonly host: string;
  connected(): void;
  data(chunk: Buffer): void;
  /** The peer sends no more, but still reads. The owner closes the socket when it is done. */
  halfClosed?(): void;
  /** `error` is missing after an orderly end, and when the owner has closed the socket itself. */
  closed(error?: string): void;
}

/** A socket, as its owner uses it. */
export interface Stream {
  write(bytes: Buffer): void;
  /** Closes the connection in an orderly way, with FIN. */
  end(): void;
  /** Ends only this direction, as `nc -N` does. The owner still gets what the peer sends. */
  halfClose?(): void;
  /** Closes the connection with a reset. */
  destroy(): void;
  /** Stops or continues reading. */
  pause(paused: boolean): void;
  /** Calls back when the connection can take more. Without it, that is after a millisecond. */
  drain?(drained: () => void): void;
}

/** Bytes in transit between two hosts. */
export interface Transmission {
  readonly from: string;
  readonly to: string;
  /** Destination port of the connection, which determines the protocol. */
  readonly port: number;
  readonly bytes: Buffer;
  readonly sentMs: number;
  readonly arrivesMs: number;
}

/** A listener: it gets the connecting host's name and the new socket, and returns its owner. */
export type Accept = (peer: string, stream: Stream) => StreamEnd;

/** The faults that concern everything that one host sends to another. */
export interface Direction {
  isCut: boolean;
  /** Nothing that is sent now arrives before this time. */
  stalledUntilMs: number;
}

/** What all connections of a network share. */
export interface Medium {
  readonly clock: VirtualClock;
  readonly random: Random;
  /** Whether everything that was written before a connection is destroyed still arrives. */
  readonly lingers?: boolean;
  /** Whether a connection can break inside a message. Otherwise all bytes in transit are lost. */
  readonly torn?: boolean;
  /** Receives everything that is sent. It must not keep the bytes. */
  readonly observed?: (transmission: Transmission) => void;
  /** Hosts without power, which answer nothing. */
  readonly poweredOff: Set<string>;
  /** One-way delay without faults. */
  delayMs(): number;
  direction(from: string, to: string): Direction;
}

/** The way from a host to one port of another, with the faults of each direction. */
export interface Path {
  readonly toHost: string;
  readonly port: number;
  readonly forth: Wire;
  readonly back: Wire;
  readonly open: Set<Connection>;
}

/** The number of bytes that fit into the buffers of a connection. */
const WINDOW_BYTES = 65_536;

const RETRANSMIT_MS = 200;

/** The share of the writes that arrive in two pieces. */
const SPLIT_PROBABILITY = 0.1;

/** With the fault `sliceBytes`, the rest of a write arrives in one piece after this many slices. */
const MAX_SLICES = 24;

const RESET = "connection reset";

/** Two sockets, and the handshake that connects them. */
export class Connection {
  /** The socket that connects, and the one that accepts. */
  readonly near: Socket;
  readonly far: Socket;
  readonly path: Path;

  /** Whether a firewall has lost the connection's state, so that nothing arrives any more. */
  isForgotten = false;

  readonly #medium: Medium;
  readonly #listener: () => Accept | undefined;

  /** Whether the handshake has succeeded, although no listener has got the connection. */
  #isHalfOpen = false;

  /** Begins to connect. `end` owns the connecting socket. */
  constructor(medium: Medium, path: Path, end: StreamEnd, listener: () => Accept | undefined) {
    this.#medium = medium;
    this.path = path;
    this.#listener = listener;

    const towardsNear = medium.direction(path.toHost, end.host);
    const towardsFar = medium.direction(end.host, path.toHost);
    this.near = new Socket(medium, this, end.host, path.back, towardsNear);
    this.far = new Socket(medium, this, path.toHost, path.forth, towardsFar);
    this.near.owner = end;

    path.open.add(this);
    medium.clock.after(medium.delayMs() + path.forth.delayMs, () => this.#handshake(end));
  }

  peerOf(socket: Socket): Socket {
    return socket === this.near ? this.far : this.near;
  }

  /** A fault was added or removed, so segments that were held back may now arrive. */
  wiresChanged(): void {
    const { forth, back } = this.path;
    if (this.#isHalfOpen && !forth.halfOpen && !back.halfOpen) this.reset();

    this.near.scheduleArrival();
    this.far.scheduleArrival();
  }

  /** The network breaks the connection, and both owners learn of it. */
  reset(): void {
    this.near.resetByNetwork();
    this.far.resetByNetwork();
  }

  /** The process on this host has died. */
  crash(host: string): void {
    for (const socket of [this.near, this.far]) {
      if (socket.host === host && socket.owner !== null) socket.crash();
    }
  }

  /** Is called when a socket has lost its owner. Without any owner, the connection is gone. */
  removeIfUnowned(): void {
    if (this.near.owner === null && this.far.owner === null) this.path.open.delete(this);
  }

  /** The SYN is due at the far host. */
  #handshake(end: StreamEnd): void {
    const { clock, poweredOff } = this.#medium;
    const { forth, back } = this.path;
    if (this.near.owner === null || this.near.isEnding) return;

    // Without an answer, TCP tries again until the owner gives up.
    if (this.near.isCutOff || this.far.isCutOff || poweredOff.has(this.far.host)) {
      clock.after(RETRANSMIT_MS, () => this.#handshake(end));
      return;
    }

    const accept = this.#listener();
    if (forth.halfOpen || back.halfOpen) {
      this.#isHalfOpen = true;
      this.near.enqueue(CONNECTED);
    } else if (accept === undefined || forth.refuse || back.refuse) {
      this.near.enqueue("connection refused");
    } else {
      this.far.owner = accept(end.host, this.far);
      this.near.enqueue(CONNECTED);
    }
  }
}

const CONNECTED = Symbol("connected");
const FIN = Symbol("FIN");

/** The FIN of a socket that goes on reading. */
const HALF_CLOSE = Symbol("half close");

/** What travels to a socket. A string is the error with which the connection ends. */
type Segment = Buffer | typeof CONNECTED | typeof FIN | typeof HALF_CLOSE | string;

/** One end of a connection, with everything that is on its way to it. */
class Socket implements Stream {
  readonly host: string;

  /** null before the socket is accepted, and after it is closed. */
  owner: StreamEnd | null = null;

  /** Whether the end of the connection is on its way. */
  isEnding = false;

  readonly #medium: Medium;
  readonly #connection: Connection;

  /** The faults on the way that leads here. */
  readonly #wire: Wire;
  readonly #direction: Direction;

  /** What is on its way here, in order, and the number of bytes in it. */
  #segments: { readonly segment: Segment; readonly dueMs: number }[] = [];
  #queuedBytes = 0;

  /** When the last segment is due. No later one may overtake it. */
  #lastDueMs = 0;

  /** The clock's event that delivers the first segment. */
  #arrival: ScheduledEvent | null = null;

  #isPaused = false;
  #hasLostPower = false;

  /**
   * Whether the network has reset the connection. Such a reset arrives even through a partition.
   */
  #isReset = false;

  /**
   * For the fault `cutAfterBytes`: how many more bytes get through, as chosen for this generation
   * of the wire.
   */
  #cut = { generation: -1, afterBytes: 0 };

  /** The callbacks of the peer, which waits until this socket has room for more bytes. */
  #onRoom: (() => void)[] = [];

  constructor(
    medium: Medium,
    connection: Connection,
    host: string,
    wire: Wire,
    direction: Direction,
  ) {
    this.#direction = direction;
    this.#medium = medium;
    this.#connection = connection;
    this.host = host;
    this.#wire = wire;
  }

  /** Whether a partition keeps segments from arriving here. */
  get isCutOff(): boolean {
    return this.#wire.hold || this.#direction.isCut;
  }

  /** Whether a cut has kept something from arriving. */
  get isInterrupted(): boolean {
    return this.isCutOff && this.#segments.some(({ dueMs }) => dueMs <= this.#medium.clock.nowMs);
  }

  /** The time until all has arrived that is on its way here. */
  get backlogMs(): number {
    return this.#lastDueMs - this.#medium.clock.nowMs;
  }

  write(bytes: Buffer): void {
    if (this.owner !== null) this.#connection.peerOf(this).#enqueueBytes(Buffer.from(bytes));
  }

  end(): void {
    this.#close(FIN);
  }

  halfClose(): void {
    if (this.owner !== null) this.#connection.peerOf(this).enqueue(HALF_CLOSE);
  }

  destroy(): void {
    this.#close(RESET);
  }

  pause(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.scheduleArrival();
  }

  drain(drained: () => void): void {
    const peer = this.#connection.peerOf(this);
    peer.#onRoom.push(drained);
    this.#medium.clock.after(this.#medium.delayMs(), () => peer.#offerRoom());
  }

  /** The owner finds the connection closed, and its peer learns of that only after this time. */
  abandon(forMs: number): void {
    const { owner } = this;
    const peer = this.#connection.peerOf(this);
    this.owner = null;
    peer.#loseBytesInTransit();
    this.#connection.removeIfUnowned();

    this.#medium.clock.after(0, () => owner?.closed());
    this.#medium.clock.after(forMs, () => peer.enqueue(RESET));
  }

  /** The owner has died. Its kernel resets the connection, unless the machine has lost power. */
  crash(): void {
    this.#hasLostPower = this.#medium.poweredOff.has(this.host);
    this.owner = null;

    const peer = this.#connection.peerOf(this);
    peer.#loseBytesInTransit();
    if (!this.#hasLostPower) peer.enqueue(RESET);
    this.#connection.removeIfUnowned();
  }

  resetByNetwork(): void {
    if (this.#isReset) return;
    this.#isReset = true;

    // What is not lost arrives at once, ahead of the reset.
    this.#loseBytesInTransit();
    if (this.isCutOff || this.#connection.isForgotten) this.#segments = [];
    this.#segments = this.#segments.map(({ segment }) => ({
      segment,
      dueMs: this.#medium.clock.nowMs,
    }));

    this.#cancelArrival();
    this.isEnding = false;
    this.#lastDueMs = 0;
    this.enqueue(RESET);
  }

  /** Puts a segment on its way to this socket. */
  enqueue(segment: Segment): void {
    if (this.owner === null || this.isEnding) return;

    const bytes = Buffer.isBuffer(segment) ? segment.length : 0;
    this.#lastDueMs = this.#drawDueMs(bytes);
    this.#segments.push({ segment, dueMs: this.#lastDueMs });
    this.#queuedBytes += bytes;

    if (Buffer.isBuffer(segment)) {
      this.#medium.observed?.({
        from: this.#connection.peerOf(this).host,
        to: this.host,
        port: this.#connection.path.port,
        bytes: segment,
        sentMs: this.#medium.clock.nowMs,
        arrivesMs: this.#lastDueMs,
      });
    }

    // A write that waits for room fails, so even an owner that reads nothing learns of the end.
    this.isEnding = segment === FIN || typeof segment === "string";
    if (this.isEnding && this.#isPaused && this.#connection.peerOf(this).#onRoom.length > 0) {
      this.#segments = this.#segments.slice(-1);
      this.#isPaused = false;
    }

    this.scheduleArrival();
  }

  /** Schedules the next arrival, unless something holds it back. */
  scheduleArrival(): void {
    const next = this.#segments[0];
    if (next === undefined || this.owner === null || this.#arrival !== null || this.#isHeld) return;

    this.#arrival = this.#medium.clock.after(next.dueMs - this.#medium.clock.nowMs, this.#arrive);
  }

  #cancelArrival(): void {
    if (this.#arrival !== null) this.#arrival.cancelled = true;
    this.#arrival = null;
  }

  /**
   * When a segment of this size that is sent now arrives: after its delay, and after all others.
   */
  #drawDueMs(bytes: number): number {
    const { clock, random, delayMs } = this.#medium;
    const { delayMs: extraDelayMs, jitterMs, bytesPerSecond } = this.#wire;

    const arrivesMs =
      clock.nowMs + delayMs() + extraDelayMs + (jitterMs > 0 ? random.next() * jitterMs : 0);
    const stalledUntilMs = bytes > 0 ? this.#direction.stalledUntilMs : 0;
    const transferMs = bytesPerSecond > 0 ? (bytes / bytesPerSecond) * 1000 : 0;
    return Math.max(this.#lastDueMs, arrivesMs, stalledUntilMs) + transferMs;
  }

  get #isHeld(): boolean {
    return this.#isPaused || ((this.isCutOff || this.#connection.isForgotten) && !this.#isReset);
  }

  /** Delivers the first segment, and all that are due at the same time. */
  readonly #arrive = (): void => {
    const untilMs = this.#segments[0]?.dueMs ?? 0;
    while (
      this.owner !== null &&
      !this.#isHeld &&
      (this.#segments[0]?.dueMs ?? Number.NaN) <= untilMs
    ) {
      this.#deliver(this.owner, this.#segments.shift()!.segment);
    }

    this.#arrival = null;
    this.scheduleArrival();
  };

  #deliver(owner: StreamEnd, segment: Segment): void {
    if (segment === CONNECTED) {
      owner.connected();
    } else if (segment === HALF_CLOSE) {
      owner.halfClosed?.();
    } else if (Buffer.isBuffer(segment)) {
      this.#queuedBytes -= segment.length;
      owner.data(segment);
      this.#offerRoom();
    } else {
      this.owner = null;
      this.#connection.peerOf(this).enqueue(RESET);
      this.#connection.removeIfUnowned();
      owner.closed(segment === FIN ? undefined : segment);
    }
  }

  /** Puts a write of the peer on its way, as one or more segments. */
  #enqueueBytes(whole: Buffer): void {
    if (this.#hasLostPower) {
      this.#resetAfterReboot();
      return;
    }

    // With the fault `cutAfterBytes`, only a number of bytes get through, and a reset follows them.
    const { sliceBytes, cutAfterBytes, generation } = this.#wire;
    if (cutAfterBytes !== null && this.#cut.generation !== generation) {
      this.#cut = { generation, afterBytes: cutAfterBytes() };
    }
    let rest =
      cutAfterBytes === null ? whole : whole.subarray(0, Math.max(0, this.#cut.afterBytes));
    this.#cut.afterBytes -= rest.length;

    // TCP does not preserve the boundaries of writes, and receivers must cope with that.
    const size = sliceBytes > 0 ? sliceBytes : this.#drawFirstPieceBytes(rest.length);
    const maxSlices = sliceBytes > 0 ? MAX_SLICES : 1;
    for (let slices = 0; slices < maxSlices && rest.length > size; slices++) {
      this.enqueue(rest.subarray(0, size));
      rest = rest.subarray(size);
    }
    if (rest.length > 0) this.enqueue(rest);

    if (cutAfterBytes !== null && this.#cut.afterBytes <= 0) this.enqueue(RESET);
  }

  /** Usually a write stays in one piece. */
  #drawFirstPieceBytes(length: number): number {
    const { random } = this.#medium;
    return random.chance(SPLIT_PROBABILITY) ? 1 + random.below(length) : length;
  }

  /**
   * A machine that has started again answers the bytes of a connection that it does not know with a
   * reset.
   */
  #resetAfterReboot(): void {
    const { clock, poweredOff } = this.#medium;
    this.#hasLostPower = false;

    const retransmit = (): void => {
      if (poweredOff.has(this.host) || this.isCutOff) {
        clock.after(RETRANSMIT_MS, retransmit);
      } else {
        this.#connection.peerOf(this).enqueue(RESET);
      }
    };
    retransmit();
  }

  #close(lastSegment: typeof FIN | string): void {
    const { owner } = this;
    if (owner === null) return;
    this.owner = null;

    const peer = this.#connection.peerOf(this);

    // A kernel that closes a socket with unread bytes gives up what it has not sent.
    const isAbortive = lastSegment !== FIN && this.#queuedBytes > 0;
    if (isAbortive && !this.#medium.lingers) peer.#loseBytesInTransit();

    peer.enqueue(lastSegment);
    this.#connection.removeIfUnowned();
    this.#medium.clock.after(0, () => owner.closed());
  }

  /**
   * The bytes on their way here are lost; if the medium is `torn`, a random prefix still arrives.
   */
  #loseBytesInTransit(): void {
    if (this.#queuedBytes === 0) return;

    let survivingBytes = this.#medium.torn ? this.#medium.random.below(this.#queuedBytes + 1) : 0;
    this.#queuedBytes = survivingBytes;
    this.#segments = this.#segments.flatMap((queued) => {
      if (!Buffer.isBuffer(queued.segment)) return [queued];

      const segment = queued.segment.subarray(0, survivingBytes);
      survivingBytes -= segment.length;
      return segment.length === 0 ? [] : [{ ...queued, segment }];
    });

    if (this.#segments.length === 0) {
      this.#lastDueMs = 0;
      this.#cancelArrival();
    }
  }

  /** Tells a peer that waits for room if there is some. */
  #offerRoom(): void {
    if (this.#onRoom.length > 0 && this.#queuedBytes < WINDOW_BYTES) {
      for (const drained of this.#onRoom.splice(0)) drained();
    }
  }
}
