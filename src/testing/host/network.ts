/**
 * A simulated network of byte streams between named hosts. A connection is FIFO and lossless until it breaks; then the
 * bytes in transit are lost from a random position on. Delays and the division into chunks depend on the seed.
 */

import type { Random } from "../random.ts";
import type { VirtualClock } from "./clock.ts";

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

/** What a simulated process needs of a network. Addresses are `host:port`. */
export interface Sockets {
  listen(address: string, host: string, accept: (peer: string, stream: Stream) => StreamEnd): boolean;
  unlisten(address: string): void;
  connect(address: string, end: StreamEnd): Stream;
  /** The host has crashed: its listeners and connections end. */
  crash(host: string): void;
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

interface Connection {
  readonly port: number;
  readonly ends: [StreamEnd, StreamEnd | null];
  /** Earliest time for the next arrival at each end, which keeps the stream in order. */
  readonly arrivesAfterMs: [number, number];
  open: boolean;
  readonly paused: [boolean, boolean];
  readonly held: [Buffer[], Buffer[]];
  /** Chunks in transit to each end, in order. */
  readonly wire: [Buffer[], Buffer[]];
}

export interface NetworkOptions {
  readonly clock: VirtualClock;
  readonly random: Random;
  /** One-way delay in ms. */
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /**
   * Whether streams are divided into chunks at random positions, and can break inside a message. Otherwise all bytes in
   * transit are lost when a connection breaks.
   */
  readonly torn?: boolean;
  /** Whether everything that was written before a connection is destroyed still arrives. */
  readonly lingers?: boolean;
  /** Receives everything that is sent. It must not keep the bytes. */
  readonly observed?: (transmission: Transmission) => void;
}

export class SimNetwork implements Sockets {
  readonly #options: NetworkOptions;
  readonly #listeners = new Map<
    string,
    { readonly host: string; readonly accept: (peer: string, stream: Stream) => StreamEnd }
  >();
  readonly #connections = new Set<Connection>();
  /** Pairs `from>to` of hosts whose traffic is blocked. */
  readonly #cut = new Set<string>();
  /** By pair `from>to`: the time before which nothing that is sent now arrives. */
  readonly #stalledUntilMs = new Map<string, number>();

  constructor(options: NetworkOptions) {
    this.#options = options;
  }

  listen(address: string, host: string, accept: (peer: string, stream: Stream) => StreamEnd): boolean {
    if (this.#listeners.has(address)) return false;
    this.#listeners.set(address, { host, accept });
    return true;
  }

  unlisten(address: string): void {
    this.#listeners.delete(address);
  }

  connect(address: string, end: StreamEnd): Stream {
    const connection: Connection = {
      port: Number(address.slice(address.lastIndexOf(":") + 1)),
      ends: [end, null],
      arrivesAfterMs: [0, 0],
      open: true,
      paused: [false, false],
      held: [[], []],
      wire: [[], []],
    };
    this.#connections.add(connection);
    const { clock } = this.#options;
    const handshake = (): void => {
      if (!connection.open) return;
      const listener = this.#listeners.get(address);
      // If the link is blocked, nothing answers the handshake. It is repeated until the caller's timeout ends the attempt.
      if (listener !== undefined && this.#isCut(end.host, listener.host))
        return void clock.after(SYN_RETRY_MS, handshake);
      if (listener === undefined) {
        this.#break(connection, "connection refused");
        return;
      }
      connection.ends[1] = listener.accept(end.host, new SimStream(this, connection, 1));
      clock.after(this.#delay(), () => {
        if (connection.open) end.connected();
      });
    };
    clock.after(this.#delay(), handshake);
    return new SimStream(this, connection, 0);
  }

  /** Blocks traffic from `a` to `b` until `heal`. Streams stay open, since TCP would notice only after minutes. */
  cut(a: string, b: string): void {
    this.#cut.add(`${a}>${b}`);
  }

  /** Delays what `a` sends to `b` until this time has passed. Nothing is lost. */
  stall(a: string, b: string, forMs: number): void {
    this.#stalledUntilMs.set(`${a}>${b}`, this.#options.clock.nowMs + forMs);
  }

  /** The connections between two hosts end at `a`, while `b` learns nothing of it for seconds. */
  abandon(a: string, b: string): void {
    for (const connection of [...this.#connections]) {
      const hosts = connection.ends.map((end) => end?.host);
      if (hosts.includes(a) && hosts.includes(b)) this.destroy(connection, hosts.indexOf(a) as 0 | 1, true);
    }
  }

  /** Like a firewall that has lost its state: the open connections to this port, or those of one host, carry nothing more. */
  forget(port: number, host?: string): void {
    for (const connection of this.#connections) {
      if (connection.port === port && (host === undefined || connection.ends.some((end) => end?.host === host)))
        connection.paused.fill(true);
    }
  }

  /** Unblocks traffic between two hosts in both directions. */
  join(a: string, b: string): void {
    this.#cut.delete(`${a}>${b}`);
    this.#cut.delete(`${b}>${a}`);
    this.#breakInterrupted((hosts) => hosts.includes(a) && hosts.includes(b));
  }

  heal(): void {
    this.#cut.clear();
    this.#breakInterrupted(() => true);
  }

  #breakInterrupted(concerns: (hosts: readonly (string | undefined)[]) => boolean): void {
    for (const connection of [...this.#connections]) {
      if (!concerns(connection.ends.map((end) => end?.host))) continue;
      // Bytes sent while the link was blocked are lost, so these streams break now.
      if (connection.held[0].length > 0 || connection.held[1].length > 0) this.#break(connection, "connection reset");
    }
  }

  crash(host: string): void {
    for (const [address, listener] of this.#listeners) if (listener.host === host) this.#listeners.delete(address);
    for (const connection of [...this.#connections]) {
      const [a, b] = connection.ends;
      if (a.host === host || b?.host === host) this.#break(connection, "connection reset", host);
    }
  }

  /** Breaks all connections between two hosts. */
  reset(a: string, b: string): void {
    for (const connection of [...this.#connections]) {
      const hosts = connection.ends.map((end) => end?.host);
      if (hosts.includes(a) && hosts.includes(b)) this.#break(connection, "connection reset");
    }
  }

  send(connection: Connection, from: 0 | 1, bytes: Buffer): void {
    const to = from === 0 ? 1 : 0;
    const { clock, random } = this.#options;
    for (const part of cutAnywhere(bytes, random, this.#options.torn === true)) {
      const copy = Buffer.from(part);
      const { ends, port } = connection;
      const stalledUntilMs = this.#stalledUntilMs.get(`${ends[from]?.host}>${ends[to]?.host}`) ?? 0;
      const at = Math.max(connection.arrivesAfterMs[to], stalledUntilMs, clock.nowMs + this.#delay());
      connection.arrivesAfterMs[to] = at;
      connection.wire[to].push(copy);
      if (this.#options.observed !== undefined && ends[0] !== null && ends[1] !== null) {
        this.#options.observed({
          from: (ends[from] as StreamEnd).host,
          to: (ends[to] as StreamEnd).host,
          port,
          bytes: copy,
          sentMs: clock.nowMs,
          arrivesMs: at,
        });
      }
      clock.after(at - clock.nowMs, () => this.#arrive(connection, to));
    }
  }

  /** Closes gracefully: everything sent before arrives first. */
  end(connection: Connection, from: 0 | 1): void {
    const to = from === 0 ? 1 : 0;
    const { clock } = this.#options;
    const at = Math.max(connection.arrivesAfterMs[to], clock.nowMs + this.#delay());
    clock.after(at - clock.nowMs, () => this.#break(connection));
  }

  destroy(connection: Connection, from: 0 | 1, unnoticed = false): void {
    if (!connection.open) return;
    connection.open = false;
    this.#connections.delete(connection);
    const own = connection.ends[from];
    const other = connection.ends[from === 0 ? 1 : 0];
    const { clock } = this.#options;
    clock.after(0, () => own?.closed());
    if (other !== null && own !== null && !unnoticed && !this.#isCut(own.host, other.host)) {
      this.#tear(connection, from === 0 ? 1 : 0, this.#options.lingers);
      clock.after(this.#delay(), () => other.closed("connection reset"));
    } else if (other !== null) {
      // The other side is notified when the network permits it, simulated as a late reset.
      clock.after(LATE_RESET_MS, () => other.closed("connection reset"));
    }
  }

  pause(connection: Connection, side: 0 | 1, paused: boolean): void {
    connection.paused[side] = paused;
    if (paused) return;
    this.#options.clock.after(0, () => this.#release(connection, side));
  }

  #arrive(connection: Connection, to: 0 | 1): void {
    if (!connection.open) return;
    const chunk = connection.wire[to].shift() as Buffer;
    const end = connection.ends[to];
    const from = connection.ends[to === 0 ? 1 : 0];
    if (end === null || from === null) return;
    if (connection.held[to].length > 0 || connection.paused[to] || this.#isCut(from.host, end.host)) {
      connection.held[to].push(chunk);
    } else end.data(chunk);
  }

  #release(connection: Connection, side: 0 | 1): void {
    const end = connection.ends[side];
    const held = connection.held[side];
    while (connection.open && end !== null && held.length > 0 && !connection.paused[side])
      end.data(held.shift() as Buffer);
  }

  #break(connection: Connection, error?: string, without?: string): void {
    if (!connection.open) return;
    connection.open = false;
    this.#connections.delete(connection);
    for (const [side, end] of connection.ends.entries()) {
      if (end === null || end.host === without) continue;
      this.#tear(connection, side as 0 | 1);
      this.#options.clock.after(this.#delay(), () => end.closed(error));
    }
  }

  /** Breaks a stream: a random prefix of the bytes in transit to this end still arrives, or the `whole`. */
  #tear(connection: Connection, to: 0 | 1, whole = false): void {
    const end = connection.ends[to];
    const from = connection.ends[to === 0 ? 1 : 0];
    const bytes = Buffer.concat(connection.wire[to].splice(0));
    if (!(whole || this.#options.torn) || bytes.length === 0 || end === null || from === null) return;
    if (connection.held[to].length > 0 || connection.paused[to] || this.#isCut(from.host, end.host)) return;
    const { clock, random } = this.#options;
    const left = whole ? bytes : bytes.subarray(0, random.below(bytes.length + 1));
    if (left.length > 0) clock.after(0, () => end.data(left));
  }

  #isCut(from: string, to: string): boolean {
    return this.#cut.has(`${from}>${to}`);
  }

  #delay(): number {
    const { random, minDelayMs, maxDelayMs } = this.#options;
    return minDelayMs + random.next() * (maxDelayMs - minDelayMs);
  }
}

const SYN_RETRY_MS = 1000;
const LATE_RESET_MS = 5000;
const CUT = 0.2;
const SHREDDED = 0.05;
const SHREDS = 6;

/**
 * Divides a message into chunks at random positions: mostly not at all, often once, sometimes into many small pieces.
 */
function cutAnywhere(bytes: Buffer, random: Random, torn: boolean): Buffer[] {
  const luck = bytes.length > 1 ? random.next() : 1;
  if (luck >= CUT) return [bytes];
  const parts: Buffer[] = [];
  let rest = bytes;
  for (let cuts = torn && luck < SHREDDED ? SHREDS : 1; cuts > 0 && rest.length > 1; cuts--) {
    const at = 1 + random.below(rest.length - 1);
    parts.push(rest.subarray(0, at));
    rest = rest.subarray(at);
  }
  return [...parts, rest];
}

class SimStream implements Stream {
  readonly #network: SimNetwork;
  readonly #connection: Connection;
  readonly #side: 0 | 1;

  constructor(network: SimNetwork, connection: Connection, side: 0 | 1) {
    this.#network = network;
    this.#connection = connection;
    this.#side = side;
  }

  write(bytes: Buffer): void {
    if (this.#connection.open) this.#network.send(this.#connection, this.#side, bytes);
  }

  end(): void {
    this.#network.end(this.#connection, this.#side);
  }

  destroy(): void {
    this.#network.destroy(this.#connection, this.#side);
  }

  pause(paused: boolean): void {
    this.#network.pause(this.#connection, this.#side, paused);
  }
}
