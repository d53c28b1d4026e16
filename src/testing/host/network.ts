/**
 * The simulated network: TCP connections between named hosts, and the faults that tests inject.
 * Delays and the division into chunks depend on the seed.
 *
 * A fault concerns either everything that one host sends to another (a `Direction`), or only the
 * connections to one port (the two `Wire`s of a `Path`). tcp.ts simulates each connection.
 */
import {
  type Accept,
  Connection,
  type Direction,
  type Medium,
  type Path,
  type Stream,
  type StreamEnd,
} from "./tcp.ts";
import { Wire } from "./wire.ts";

export type { Stream, StreamEnd, Transmission } from "./tcp.ts";

/** What a simulated process needs of a network. Addresses are `host:port`. */
export interface Sockets {
  /** Returns false if the address is in use. */
  listen(address: string, host: string, accept: Accept): boolean;
  unlisten(address: string): void;
  connect(address: string, end: StreamEnd): Stream;
  /** The host has crashed: its listeners and connections end. */
  crash(host: string): void;
}

/**
 * Wraps the function that accepts a connection at this address, so that a check sees the bytes.
 * `order` numbers the connections in the order in which hosts began to open them.
 */
export type Tap = (address: string, order: number, accept: Accept) => Accept;

export interface NetworkOptions
  extends Pick<Medium, "clock" | "random" | "torn" | "lingers" | "observed"> {
  /** One-way delay in ms. */
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  readonly tap?: Tap;
}

/** All hosts of a simulation. A host exists as soon as its name is used. */
export class SimNetwork implements Sockets {
  readonly #medium: Medium;
  readonly #listeners = new Map<string, { readonly host: string; readonly accept: Accept }>();

  /** By `from>to:port`. */
  readonly #paths = new Map<string, Path>();

  /** By `from>to`. */
  readonly #directions = new Map<string, Direction>();

  readonly #tap: Tap;
  #connectionCount = 0;

  constructor(options: NetworkOptions) {
    const { random, minDelayMs, maxDelayMs } = options;
    this.#tap = options.tap ?? ((_address, _order, accept) => accept);
    this.#medium = {
      ...options,
      poweredOff: new Set(),
      delayMs: () => minDelayMs + random.next() * (maxDelayMs - minDelayMs),
      direction: (from, to) => this.#direction(from, to),
    };
  }

  listen(address: string, host: string, accept: Accept): boolean {
    if (this.#listeners.has(address)) return false;
    this.#medium.poweredOff.delete(host);
    this.#listeners.set(address, { host, accept });
    return true;
  }

  unlisten(address: string): void {
    this.#listeners.delete(address);
  }

  connect(address: string, end: StreamEnd): Stream {
    const colon = address.lastIndexOf(":");
    const path = this.path(end.host, address.slice(0, colon), Number(address.slice(colon + 1)));
    const order = ++this.#connectionCount;

    // The listener is looked up when the handshake arrives.
    const listener = (): Accept | undefined => {
      const accept = this.#listeners.get(address)?.accept;
      return accept && this.#tap(address, order, accept);
    };
    return new Connection(this.#medium, path, end, listener).near;
  }

  /** Both ends of each connection to this port. */
  *endsAt(port: number): Generator<Connection["near"]> {
    for (const path of this.#paths.values()) {
      if (path.port !== port) continue;
      for (const { near, far } of path.open) yield* [near, far];
    }
  }

  /**
   * The path from a host to a port of another. Its wires take the faults that concern this port.
   */
  path(from: string, toHost: string, port: number): Path {
    const key = `${from}>${toHost}:${port}`;
    const known = this.#paths.get(key);
    if (known !== undefined) return known;

    const path: Path = { toHost, port, forth: new Wire(), back: new Wire(), open: new Set() };
    for (const wire of [path.forth, path.back]) {
      wire.watch(() => {
        for (const connection of path.open) connection.wiresChanged();
      });
    }
    this.#paths.set(key, path);
    return path;
  }

  /** The host's kernel closes its connections, unless `powerOff` came first. */
  crash(host: string): void {
    for (const [address, listener] of this.#listeners) {
      if (listener.host === host) this.#listeners.delete(address);
    }
    for (const connection of this.#between(host)) connection.crash(host);
  }

  /**
   * Until the host listens again, it answers nothing, so nobody learns that its connections ended.
   */
  powerOff(host: string): void {
    this.#medium.poweredOff.add(host);
  }

  /**
   * Blocks traffic from `a` to `b` until `heal`. Streams stay open, since TCP would notice only
   * after minutes.
   */
  cut(a: string, b: string): void {
    this.#direction(a, b).isCut = true;
  }

  /**
   * Unblocks traffic between two hosts in both directions. Connections that have missed something
   * break.
   */
  join(a: string, b: string): void {
    this.#unblock(this.#between(a, b), [this.#direction(a, b), this.#direction(b, a)]);
  }

  /** Joins all hosts. */
  heal(): void {
    this.#unblock(this.#between(), this.#directions.values());
  }

  /** Delays what `a` sends to `b` until this time has passed. Nothing is lost. */
  stall(a: string, b: string, forMs: number): void {
    this.#direction(a, b).stalledUntilMs = this.#medium.clock.nowMs + forMs;
  }

  /** Breaks all connections between two hosts. */
  reset(a: string, b: string): void {
    for (const connection of this.#between(a, b)) connection.reset();
  }

  /** The connections between two hosts end at `a`, while `b` learns nothing of it for a while. */
  abandon(a: string, b: string, forMs = 5000): void {
    for (const { near, far } of this.#between(a, b)) {
      const socketOfA = near.host === a ? near : far;
      socketOfA.abandon(forMs);
    }
  }

  /**
   * Like a firewall that has lost its state: the open connections to this port, or those of one
   * host, carry nothing more.
   */
  forget(port: number, ...host: [string] | []): void {
    for (const connection of this.#between(...host)) {
      if (connection.path.port === port) connection.isForgotten = true;
    }
  }

  #unblock(connections: readonly Connection[], directions: Iterable<Direction>): void {
    for (const connection of connections) {
      if (connection.near.isInterrupted || connection.far.isInterrupted) connection.reset();
    }

    for (const direction of directions) direction.isCut = false;
    for (const connection of connections) connection.wiresChanged();
  }

  /** The open connections in which all these hosts take part. */
  #between(...hosts: string[]): Connection[] {
    return [...this.#paths.values()]
      .flatMap(({ open }) => [...open])
      .filter(({ near, far }) => hosts.every((host) => near.host === host || far.host === host));
  }

  #direction(from: string, to: string): Direction {
    const direction = this.#directions.get(`${from}>${to}`) ?? { isCut: false, stalledUntilMs: 0 };
    this.#directions.set(`${from}>${to}`, direction);
    return direction;
  }
}
