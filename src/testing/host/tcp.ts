/**
 * One TCP connection in virtual time. Its end travels behind its bytes, so a partition or a paused
 * socket hides that too.
 */
import type { Random } from "../random.ts";
import type { Happening, VirtualClock } from "./clock.ts";
import type { Wire } from "./wire.ts";

export interface StreamEnd {
  /** The host that owns this end; faults are defined between hosts. */
  readonly host: string;
  connected(): void;
  data(chunk: Buffer): void;
  closed(error?: string): void;
}

/** One side of a connection. */
export interface Stream {
  write(bytes: Buffer): void;
  end(): void;
  destroy(): void;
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

export type Accept = (peer: string, stream: Stream) => StreamEnd;

/** What holds for all that one host sends to another. */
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
  readonly dark: Set<string>;
  /** One-way delay without faults. */
  delayMs(): number;
  direction(from: string, to: string): Direction;
}

/** The way from a host to one port of another, and back. */
export interface Path {
  readonly toHost: string;
  readonly port: number;
  readonly forth: Wire;
  readonly back: Wire;
  readonly open: Set<Connection>;
}

/** So many bytes fit into the buffers of a connection. */
const WINDOW_BYTES = 65_536;
const RETRANSMIT_MS = 200;
/** Share of the writes that arrive in two pieces. */
const SPLIT = 0.1;
/** With `sliceBytes`, the rest of a write arrives in one piece after so many. */
const MAX_SLICES = 24;
const RESET = "connection reset";

export class Connection {
  /** The socket that connects, and the one that accepts. */
  readonly near: Socket;
  readonly far: Socket;
  readonly #medium: Medium;
  readonly path: Path;
  readonly #listener: () => Accept | undefined;
  #isHalfOpen = false;
  isForgotten = false;

  constructor(medium: Medium, path: Path, end: StreamEnd, listener: () => Accept | undefined) {
    this.#medium = medium;
    this.path = path;
    this.#listener = listener;
    this.near = new Socket(
      medium,
      this,
      end.host,
      path.back,
      medium.direction(path.toHost, end.host),
    );
    this.far = new Socket(
      medium,
      this,
      path.toHost,
      path.forth,
      medium.direction(end.host, path.toHost),
    );
    this.near.owner = end;
    path.open.add(this);
    medium.clock.after(medium.delayMs() + path.forth.delayMs, () => this.#handshake(end));
  }

  peerOf(socket: Socket): Socket {
    return socket === this.near ? this.far : this.near;
  }

  wiresChanged(): void {
    const { forth, back } = this.path;
    if (this.#isHalfOpen && !forth.halfOpen && !back.halfOpen) this.reset();
    this.near.receive();
    this.far.receive();
  }

  reset(): void {
    this.near.resetByNetwork();
    this.far.resetByNetwork();
  }

  crash(host: string): void {
    for (const socket of [this.near, this.far]) {
      if (socket.host === host && socket.owner !== null) socket.crash();
    }
  }

  /** One of the sockets has lost its owner. */
  left(): void {
    if (this.near.owner === null && this.far.owner === null) this.path.open.delete(this);
  }

  #handshake(end: StreamEnd): void {
    const { clock, dark } = this.#medium;
    const { forth, back } = this.path;
    if (this.near.owner === null || this.near.isEnding) return;
    if (this.near.isCutOff || this.far.isCutOff || dark.has(this.far.host)) {
      return void clock.after(RETRANSMIT_MS, () => this.#handshake(end));
    }
    const accept = this.#listener();
    if (forth.halfOpen || back.halfOpen) {
      this.#isHalfOpen = true;
    } else if (accept === undefined || forth.refuse || back.refuse) {
      return this.near.expect("connection refused");
    } else {
      this.far.owner = accept(end.host, this.far);
    }
    this.near.expect(CONNECTED);
  }
}

const CONNECTED = Symbol("connected");
const FIN = Symbol("FIN");
/** A string is the error with which the connection ends. */
type Segment = Buffer | typeof CONNECTED | typeof FIN | string;

/** One end of a connection, with everything that is on its way to it. */
class Socket implements Stream {
  readonly host: string;
  /** null before the socket is accepted, and after it is closed. */
  owner: StreamEnd | null = null;
  /** Whether the end of the connection is on its way. */
  isEnding = false;
  readonly #medium: Medium;
  readonly #connection: Connection;
  /** The wire that leads here. */
  readonly #wire: Wire;
  readonly #direction: Direction;
  #segments: { readonly segment: Segment; readonly dueMs: number }[] = [];
  #queuedBytes = 0;
  #lastDueMs = 0;
  #arrival: Happening | null = null;
  #isPaused = false;
  #hasLostPower = false;
  /** A reset by the network overtakes a partition. */
  #isReset = false;
  #cut = { generation: -1, afterBytes: 0 };
  /** The writer waits for room. */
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
    if (this.owner !== null) this.#connection.peerOf(this).#take(Buffer.from(bytes));
  }

  end(): void {
    this.#close(FIN);
  }

  destroy(): void {
    this.#close(RESET);
  }

  pause(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.receive();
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
    peer.#loseSome();
    this.#connection.left();
    this.#medium.clock.after(0, () => owner?.closed());
    this.#medium.clock.after(forMs, () => peer.expect(RESET));
  }

  crash(): void {
    this.#hasLostPower = this.#medium.dark.has(this.host);
    this.owner = null;
    const peer = this.#connection.peerOf(this);
    peer.#loseSome();
    if (!this.#hasLostPower) peer.expect(RESET);
    this.#connection.left();
  }

  resetByNetwork(): void {
    if (this.#isReset) return;
    this.#isReset = true;
    this.#loseSome();
    if (this.isCutOff || this.#connection.isForgotten) this.#segments = [];
    this.#segments = this.#segments.map(({ segment }) => ({
      segment,
      dueMs: this.#medium.clock.nowMs,
    }));
    if (this.#arrival !== null) this.#arrival.cancelled = true;
    this.#arrival = null;
    this.isEnding = false;
    this.#lastDueMs = 0;
    this.expect(RESET);
  }

  /** Puts a segment on its way to this socket. */
  expect(segment: Segment): void {
    if (this.owner === null || this.isEnding) return;
    const { clock, random, delayMs } = this.#medium;
    const { delayMs: moreMs, jitterMs, bytesPerSecond } = this.#wire;
    const bytes = Buffer.isBuffer(segment) ? segment.length : 0;
    const arrivesMs =
      clock.nowMs + delayMs() + moreMs + (jitterMs > 0 ? random.next() * jitterMs : 0);
    this.#lastDueMs =
      Math.max(this.#lastDueMs, arrivesMs, bytes > 0 ? this.#direction.stalledUntilMs : 0) +
      (bytesPerSecond > 0 ? (bytes / bytesPerSecond) * 1000 : 0);
    this.#segments.push({ segment, dueMs: this.#lastDueMs });
    this.#queuedBytes += bytes;
    if (Buffer.isBuffer(segment)) {
      this.#medium.observed?.({
        from: this.#connection.peerOf(this).host,
        to: this.host,
        port: this.#connection.path.port,
        bytes: segment,
        sentMs: clock.nowMs,
        arrivesMs: this.#lastDueMs,
      });
    }
    this.isEnding = segment === FIN || typeof segment === "string";
    // A write that waits for room fails, so even an owner that reads nothing learns of the end.
    if (this.isEnding && this.#isPaused && this.#connection.peerOf(this).#onRoom.length > 0) {
      this.#segments = this.#segments.slice(-1);
      this.#isPaused = false;
    }
    this.receive();
  }

  /** Schedules the next arrival, unless something holds it back. */
  receive(): void {
    const next = this.#segments[0];
    if (next === undefined || this.owner === null || this.#arrival !== null || this.#isHeld) return;
    this.#arrival = this.#medium.clock.after(next.dueMs - this.#medium.clock.nowMs, this.#arrive);
  }

  get #isHeld(): boolean {
    return this.#isPaused || ((this.isCutOff || this.#connection.isForgotten) && !this.#isReset);
  }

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
    this.receive();
  };

  #deliver(owner: StreamEnd, segment: Segment): void {
    if (segment === CONNECTED) {
      owner.connected();
    } else if (Buffer.isBuffer(segment)) {
      this.#queuedBytes -= segment.length;
      owner.data(segment);
      this.#offerRoom();
    } else {
      this.owner = null;
      this.#connection.peerOf(this).expect(RESET);
      this.#connection.left();
      owner.closed(segment === FIN ? undefined : segment);
    }
  }

  #take(whole: Buffer): void {
    if (this.#hasLostPower) return this.#refuseWhenBack();
    const { random } = this.#medium;
    const { sliceBytes, cutAfterBytes, generation } = this.#wire;
    if (cutAfterBytes !== null && this.#cut.generation !== generation) {
      this.#cut = { generation, afterBytes: cutAfterBytes() };
    }
    let rest =
      cutAfterBytes === null ? whole : whole.subarray(0, Math.max(0, this.#cut.afterBytes));
    this.#cut.afterBytes -= rest.length;
    const size =
      sliceBytes > 0
        ? sliceBytes
        : random.chance(SPLIT)
          ? 1 + random.below(rest.length)
          : rest.length;
    for (let slices = sliceBytes > 0 ? MAX_SLICES : 1; slices > 0 && rest.length > size; slices--) {
      this.expect(rest.subarray(0, size));
      rest = rest.subarray(size);
    }
    if (rest.length > 0) this.expect(rest);
    if (cutAfterBytes !== null && this.#cut.afterBytes <= 0) this.expect(RESET);
  }

  /**
   * A machine that has started again answers the bytes of a connection that it does not know with a
   * reset.
   */
  #refuseWhenBack(): void {
    const { clock, dark } = this.#medium;
    this.#hasLostPower = false;
    const retransmit = (): void => {
      if (dark.has(this.host) || this.isCutOff) {
        clock.after(RETRANSMIT_MS, retransmit);
      } else {
        this.#connection.peerOf(this).expect(RESET);
      }
    };
    retransmit();
  }

  #close(how: typeof FIN | string): void {
    const { owner } = this;
    if (owner === null) return;
    this.owner = null;
    const peer = this.#connection.peerOf(this);
    // A kernel that closes a socket with unread bytes gives up what it has not sent.
    if (how !== FIN && this.#queuedBytes > 0 && !this.#medium.lingers) peer.#loseSome();
    peer.expect(how);
    this.#connection.left();
    this.#medium.clock.after(0, () => owner.closed());
  }

  /** Only a random prefix of the bytes on their way will arrive. */
  #loseSome(): void {
    if (this.#queuedBytes === 0) return;
    let left = this.#medium.torn ? this.#medium.random.below(this.#queuedBytes + 1) : 0;
    this.#queuedBytes = left;
    this.#segments = this.#segments.flatMap((queued) => {
      if (!Buffer.isBuffer(queued.segment)) return [queued];
      const segment = queued.segment.subarray(0, left);
      left -= segment.length;
      return segment.length === 0 ? [] : [{ ...queued, segment }];
    });
    if (this.#segments.length > 0) return;
    this.#lastDueMs = 0;
    if (this.#arrival !== null) this.#arrival.cancelled = true;
    this.#arrival = null;
  }

  #offerRoom(): void {
    if (this.#onRoom.length > 0 && this.#queuedBytes < WINDOW_BYTES) {
      for (const then of this.#onRoom.splice(0)) then();
    }
  }
}
