/**
 * TCP in virtual time, with the same routes and wires as the proxies of a fault run have (../cluster/network). The end of
 * a connection travels behind its bytes, so a partition or a paused socket hides it too.
 *
 * Servers are the hosts `s1`, `s2`, …; each group of clients is a host `g1`, `g2`, …, and calls server 2 `g1.s2`.
 */
import { CLIENT_PORT } from "../../src/testing/ensemble-config.ts";
import type { Happening, VirtualClock } from "../../src/testing/host/clock.ts";
import type { Sockets, Stream, StreamEnd } from "../../src/testing/host/network.ts";
import type { Random } from "../../src/testing/random.ts";
import { Wire } from "../cluster/network/wire.ts";
import { type ClientRoutes, type LinkKind, PEER_PORTS, type Route, type Routes } from "../cluster/testbed.ts";

export const PORTS: Readonly<Record<LinkKind, number>> = { client: CLIENT_PORT, quorum: 2888, election: 3888 };

/** So many bytes fit into the buffers of a connection. */
const WINDOW_BYTES = 65_536;
const RETRANSMIT_MS = 200;
/** Share of the writes that arrive in two pieces. */
const SPLIT = 0.1;
/** With `sliceBytes`, the rest of a write arrives in one piece after so many. */
const MOST_SLICES = 24;
const RESET = "connection reset";

type Accept = (peer: string, stream: Stream) => StreamEnd;

interface Medium {
  readonly clock: VirtualClock;
  readonly random: Random;
  /** One-way delay without faults. */
  delayMs(): number;
  /** Hosts without power, which answer nothing. */
  readonly dark: Set<string>;
}

export class SimulatedNetwork implements Sockets, Routes {
  readonly peerLinks: SimulatedRoute[] = [];
  readonly #medium: Medium;
  readonly #ids: readonly number[];
  /** By "from to kind". */
  readonly #routes = new Map<string, SimulatedRoute>();
  readonly #groups = new Set<readonly SimulatedRoute[]>();
  readonly #listeners = new Map<string, Accept>();
  #lastGroup = 0;

  constructor(ids: readonly number[], medium: Omit<Medium, "dark">) {
    this.#ids = ids;
    this.#medium = { ...medium, dark: new Set() };
    for (const from of ids)
      for (const to of ids.filter((id) => id !== from))
        for (const kind of PEER_PORTS) this.peerLinks.push(this.#route(`s${from}`, to, kind));
  }

  get clientLinks(): readonly Route[] {
    return [...this.#groups].flat();
  }

  async openClientLinks(): Promise<ClientRoutes> {
    const host = `g${++this.#lastGroup}`;
    const links = this.#ids.map((id) => this.#route(host, id, "client"));
    this.#groups.add(links);
    return {
      links,
      addresses: links.map(({ address }) => address).join(","),
      close: async () => {
        this.#groups.delete(links);
        for (const link of links) {
          link.forth.disturb({ refuse: true });
          link.reset();
        }
      },
    };
  }

  serverOf(address: string): number {
    return Number(/s(\d+):\d+$/.exec(address)?.[1] ?? 0);
  }

  listen(address: string, host: string, accept: Accept): boolean {
    if (this.#listeners.has(address)) return false;
    this.#medium.dark.delete(host);
    this.#listeners.set(address, accept);
    return true;
  }

  unlisten(address: string): void {
    this.#listeners.delete(address);
  }

  connect(address: string, end: StreamEnd): Stream {
    const [, to, port] = /s(\d+):(\d+)$/.exec(address)!;
    const kind = Number(port) === PORTS.client ? "client" : Number(port) === PORTS.election ? "election" : "quorum";
    const route = this.#route(end.host, Number(to), kind);
    return new Connection(this.#medium, route, end, () => this.#listeners.get(`s${to}:${port}`)).near;
  }

  /** The host's process has ended. Its kernel closes its connections, unless `powerOff` came first. */
  crash(host: string): void {
    for (const address of this.#listeners.keys()) if (address.startsWith(`${host}:`)) this.#listeners.delete(address);
    for (const route of this.#routes.values()) for (const connection of route.open) connection.crash(host);
  }

  /** Until the host listens again, nobody learns that its connections are gone. */
  powerOff(host: string): void {
    this.#medium.dark.add(host);
  }

  #route(from: string, to: number, kind: LinkKind): SimulatedRoute {
    const key = `${from} ${to} ${kind}`;
    const route = this.#routes.get(key) ?? new SimulatedRoute(from, to, kind);
    this.#routes.set(key, route);
    return route;
  }
}

class SimulatedRoute implements Route {
  readonly from: number;
  readonly to: number;
  readonly kind: LinkKind;
  readonly address: string;
  readonly forth = new Wire();
  readonly back = new Wire();
  readonly open = new Set<Connection>();

  constructor(host: string, to: number, kind: LinkKind) {
    this.from = host.startsWith("s") ? Number(host.slice(1)) : 0;
    this.to = to;
    this.kind = kind;
    this.address = `${host}.s${to}:${PORTS[kind]}`;
    const changed = (): void => {
      for (const connection of this.open) connection.wiresChanged();
    };
    this.forth.watch(changed);
    this.back.watch(changed);
  }

  get connections(): number {
    return this.open.size;
  }

  reset(): void {
    for (const connection of this.open) connection.reset();
  }

  forget(): () => void {
    const connections = [...this.open];
    for (const connection of connections) connection.isForgotten = true;
    return () => {
      for (const connection of connections) connection.reset();
    };
  }
}

class Connection {
  /** The socket that connects, and the one that accepts. */
  readonly near: Socket;
  readonly #far: Socket;
  readonly #medium: Medium;
  readonly #route: SimulatedRoute;
  readonly #listener: () => Accept | undefined;
  #isHalfOpen = false;
  isForgotten = false;

  constructor(medium: Medium, route: SimulatedRoute, end: StreamEnd, listener: () => Accept | undefined) {
    this.#medium = medium;
    this.#route = route;
    this.#listener = listener;
    this.near = new Socket(medium, this, end.host, route.back);
    this.#far = new Socket(medium, this, `s${route.to}`, route.forth);
    this.near.owner = end;
    route.open.add(this);
    medium.clock.after(medium.delayMs() + route.forth.delayMs, () => this.#handshake(end));
  }

  peerOf(socket: Socket): Socket {
    return socket === this.near ? this.#far : this.near;
  }

  wiresChanged(): void {
    const { forth, back } = this.#route;
    if (this.#isHalfOpen && !forth.halfOpen && !back.halfOpen) this.reset();
    this.near.receive();
    this.#far.receive();
  }

  reset(): void {
    this.near.resetByNetwork();
    this.#far.resetByNetwork();
  }

  crash(host: string): void {
    for (const socket of [this.near, this.#far]) if (socket.host === host && socket.owner !== null) socket.crash();
  }

  /** One of the sockets has lost its owner. */
  left(): void {
    if (this.near.owner === null && this.#far.owner === null) this.#route.open.delete(this);
  }

  #handshake(end: StreamEnd): void {
    const { clock, dark } = this.#medium;
    const { forth, back } = this.#route;
    if (this.near.owner === null || this.near.isEnding) return;
    if (forth.hold || back.hold || dark.has(this.#far.host))
      return void clock.after(RETRANSMIT_MS, () => this.#handshake(end));
    const accept = this.#listener();
    if (forth.halfOpen || back.halfOpen) this.#isHalfOpen = true;
    else if (accept === undefined || forth.refuse || back.refuse) return this.near.expect("connection refused");
    else this.#far.owner = accept(end.host, this.#far);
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

  constructor(medium: Medium, connection: Connection, host: string, wire: Wire) {
    this.#medium = medium;
    this.#connection = connection;
    this.host = host;
    this.#wire = wire;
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
    if (this.#wire.hold || this.#connection.isForgotten) this.#segments = [];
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
    const arrivesMs = clock.nowMs + delayMs() + moreMs + (jitterMs > 0 ? random.next() * jitterMs : 0);
    this.#lastDueMs = Math.max(this.#lastDueMs, arrivesMs) + (bytesPerSecond > 0 ? (bytes / bytesPerSecond) * 1000 : 0);
    this.#segments.push({ segment, dueMs: this.#lastDueMs });
    this.#queuedBytes += bytes;
    this.isEnding = segment === FIN || typeof segment === "string";
    this.receive();
  }

  /** Schedules the next arrival, unless something holds it back. */
  receive(): void {
    const next = this.#segments[0];
    if (next === undefined || this.#arrival !== null || this.#isHeld) return;
    this.#arrival = this.#medium.clock.after(next.dueMs - this.#medium.clock.nowMs, this.#arrive);
  }

  get #isHeld(): boolean {
    return this.#isPaused || ((this.#wire.hold || this.#connection.isForgotten) && !this.#isReset);
  }

  readonly #arrive = (): void => {
    this.#arrival = null;
    const { owner } = this;
    if (owner === null || this.#isHeld || this.#segments.length === 0) return;
    const { segment } = this.#segments.shift()!;
    if (segment === CONNECTED) owner.connected();
    else if (Buffer.isBuffer(segment)) {
      this.#queuedBytes -= segment.length;
      owner.data(segment);
      this.#offerRoom();
    } else {
      this.owner = null;
      this.#connection.peerOf(this).expect(RESET);
      this.#connection.left();
      owner.closed(segment === FIN ? undefined : segment);
    }
    this.receive();
  };

  #take(whole: Buffer): void {
    if (this.#hasLostPower) return this.#refuseWhenBack();
    const { random } = this.#medium;
    const { sliceBytes, cutAfterBytes, generation } = this.#wire;
    if (cutAfterBytes !== null && this.#cut.generation !== generation)
      this.#cut = { generation, afterBytes: cutAfterBytes() };
    let rest = cutAfterBytes === null ? whole : whole.subarray(0, Math.max(0, this.#cut.afterBytes));
    this.#cut.afterBytes -= rest.length;
    const size = sliceBytes > 0 ? sliceBytes : random.chance(SPLIT) ? 1 + random.below(rest.length) : rest.length;
    for (let slices = sliceBytes > 0 ? MOST_SLICES : 1; slices > 0 && rest.length > size; slices--) {
      this.expect(rest.subarray(0, size));
      rest = rest.subarray(size);
    }
    if (rest.length > 0) this.expect(rest);
    if (cutAfterBytes !== null && this.#cut.afterBytes <= 0) this.expect(RESET);
  }

  /** A machine that has started again answers the bytes of a connection that it does not know with a reset. */
  #refuseWhenBack(): void {
    const { clock, dark } = this.#medium;
    this.#hasLostPower = false;
    const retransmit = (): void => {
      if (dark.has(this.host) || this.#wire.hold) clock.after(RETRANSMIT_MS, retransmit);
      else this.#connection.peerOf(this).expect(RESET);
    };
    retransmit();
  }

  #close(how: typeof FIN | string): void {
    const { owner } = this;
    if (owner === null) return;
    this.owner = null;
    const peer = this.#connection.peerOf(this);
    // A kernel that closes a socket with unread bytes gives up what it has not sent.
    if (how !== FIN && this.#queuedBytes > 0) peer.#loseSome();
    peer.expect(how);
    this.#connection.left();
    this.#medium.clock.after(0, () => owner.closed());
  }

  /** Only a random prefix of the bytes on their way will arrive. */
  #loseSome(): void {
    if (this.#queuedBytes === 0) return;
    let left = this.#medium.random.below(this.#queuedBytes + 1);
    this.#queuedBytes = left;
    this.#segments = this.#segments.flatMap((queued) => {
      if (!Buffer.isBuffer(queued.segment)) return [queued];
      const segment = queued.segment.subarray(0, left);
      left -= segment.length;
      return segment.length === 0 ? [] : [{ ...queued, segment }];
    });
  }

  #offerRoom(): void {
    if (this.#onRoom.length > 0 && this.#queuedBytes < WINDOW_BYTES) for (const then of this.#onRoom.splice(0)) then();
  }
}
