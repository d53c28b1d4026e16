/**
 * One server of a simulated ensemble: the production `Server` object, connected to a simulated network, disk and clock.
 */
import type { Report } from "../../common/io/environment.ts";
import type { Effect, Effects, Input, ListenPort } from "../../common/io/inputs-and-effects.ts";
import type { Slab } from "../../common/io/slab.ts";
import type { HostFacts } from "../../server/admin/view.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import { Server } from "../../server/server.ts";
import type { Random } from "../random.ts";
import type { Happening, VirtualClock } from "./clock.ts";
import { repeatable } from "./cryptography.ts";
import type { FakeDisk } from "./fake-disk.ts";
import type { SimNetwork, SimStream, StreamEnd } from "./network.ts";

/**
 * Hooks for memory that a server borrows or gives away. By default, the memory remains readable for longer than
 * guaranteed; the simulator's checks overwrite it at once to find code that still reads it
 * (src/testing/support/poisoned-memory.ts).
 */
export interface MemoryRules {
  created(server: Server): void;
  /** Returns the chunk that a server may read during one step. */
  lend(chunk: Buffer): Buffer;
  takeBack(chunk: Buffer): void;
  /** `taken` is called with the bytes when the simulated kernel accepts them, in order. */
  writes(taken: (bytes: Buffer) => void): SocketWrites;
}

export interface SocketWrites {
  write(bytes: Buffer, slab: Slab | null): void;
  /** Completes all writes that are still pending. */
  flush(): void;
}

export interface SimServerOptions {
  /** Host name in the simulated network; default `s` and the server's id. */
  readonly name?: string;
  /** Initial configuration; `configure` changes it. */
  readonly config: ServerConfig;
  readonly clock: VirtualClock;
  readonly network: SimNetwork;
  readonly disk: FakeDisk;
  readonly random: Random;
  readonly memory?: MemoryRules;
  /**
   * Time in ms by which each start of a server advances its wall clock. Session ids begin with the start time, so two
   * starts at the same virtual time would issue the same ids. Default 0.
   */
  readonly startMs?: number;
  /** Duration of one effect on this server's disk in ms. */
  diskDelayMs(): number;
  report(server: SimServer, report: Report): void;
  /** Receives all inputs and effects of a server, for transcripts and determinism checks. */
  observed?(server: SimServer, input: Input, effects: readonly Effect[]): void;
  /** Receives the lines of the server's trace. */
  traced?(server: number, line: string): void;
}

const NO_FACTS: HostFacts = {
  environment: () => [],
  lastSnapshot: () => null,
  dataDirSize: () => 0,
  logDirSize: () => 0,
  openFileDescriptors: () => -1,
  maxFileDescriptors: () => -1,
};

export class SimServer {
  readonly name: string;
  readonly disk: FakeDisk;
  readonly #options: SimServerOptions;
  #config: ServerConfig;
  #server: Server | null = null;
  /** Incremented at each start and crash; events scheduled in an earlier life are dropped. */
  #life = 0;
  #effects: Effects = [];
  #turnEndDue = false;
  #paused = false;
  #missed: Input[] = [];
  /** Names of the peers by socket: `s2`, `c1`. */
  readonly peers = new Map<number, string>();
  readonly #streams = new Map<number, SimStream>();
  readonly #writes = new Map<number, SocketWrites>();
  readonly #listening = new Map<string, ListenPort>();
  readonly #timers = new Map<string, Happening>();
  #nextAccepted = 1;
  #diskBusy = false;
  /** Why the server exited by itself, if it did. */
  exit: { readonly code: number; readonly reason: string } | null = null;
  readonly reports: Report[] = [];

  constructor(options: SimServerOptions) {
    this.#options = options;
    this.#config = options.config;
    this.disk = options.disk;
    this.name = options.name ?? `s${options.config.serverId}`;
  }

  get id(): number {
    return this.#config.serverId;
  }

  /** Sets the configuration for the next start. */
  configure(config: ServerConfig): void {
    this.#config = config;
  }

  get running(): boolean {
    return this.#server !== null;
  }

  /** The production object; null while the process is down. */
  get server(): Server | null {
    return this.#server;
  }

  start(): void {
    const { clock, random, traced, startMs = 0 } = this.#options;
    const config = this.#config;
    this.#life++;
    const aheadMs = this.#life * startMs;
    this.exit = null;
    this.#server = new Server({
      config,
      host: NO_FACTS,
      ...(traced === undefined ? {} : { traced: (line) => traced(config.serverId, line) }),
      cryptography: repeatable,
      environment: {
        monotonicMs: () => clock.nowMs,
        wallMs: () => clock.wallMs + aheadMs,
        random: random.next,
      },
    });
    this.#options.memory?.created(this.#server);
    const life = this.#life;
    this.disk.attach((input) => {
      if (life === this.#life) this.input(input);
    });
    this.input({ type: "STARTED" });
  }

  /** Like kill -9. With `power`, the machine fails too, and unsynced data is lost from a random position on. */
  crash(power: boolean): void {
    if (this.#server === null) return;
    this.#server = null;
    this.#life++;
    this.#effects = [];
    this.#turnEndDue = false;
    this.#diskBusy = false;
    this.#paused = false;
    this.#missed = [];
    for (const timer of this.#timers.values()) timer.cancelled = true;
    this.#timers.clear();
    this.#streams.clear();
    this.#writes.clear();
    this.#listening.clear();
    this.peers.clear();
    if (power) this.disk.crash();
    else this.disk.kill();
    this.#options.network.crash(this.name);
  }

  /** Like SIGSTOP and SIGCONT: the server does nothing in between, and receives all pending inputs afterwards. */
  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    const missed = this.#missed.splice(0);
    for (const input of missed) this.input(input);
  }

  input(input: Input): void {
    const server = this.#server;
    if (server === null) return;
    if (this.#paused) {
      this.#missed.push(input);
      return;
    }
    const before = this.#effects.length;
    this.#step(server, input);
    this.#options.observed?.(this, input, this.#effects.slice(before));
    if (this.#turnEndDue) return;
    this.#turnEndDue = true;
    const life = this.#life;
    this.#options.clock.after(0, () => {
      if (life === this.#life) this.#endTurn();
    });
  }

  #step(server: Server, input: Input): void {
    const { memory } = this.#options;
    if (memory === undefined || input.type !== "SOCKET_DATA") return server.step(input, this.#effects);
    const lent = memory.lend(input.chunk);
    server.step({ ...input, chunk: lent }, this.#effects);
    memory.takeBack(lent);
  }

  #endTurn(): void {
    const server = this.#server;
    this.#turnEndDue = false;
    if (server === null) return;
    const before = this.#effects.length;
    server.step({ type: "TURN_ENDED" }, this.#effects);
    this.#options.observed?.(this, { type: "TURN_ENDED" }, this.#effects.slice(before));
    const effects = this.#effects;
    this.#effects = [];
    for (const effect of effects) if (this.#server === server) this.#perform(effect);
  }

  #perform(effect: Effect): void {
    const { clock, network } = this.#options;
    switch (effect.type) {
      case "socket.connect": {
        const { socket, host, port, timeoutMs } = effect;
        this.peers.set(socket, host);
        let answered = false;
        const end = this.#end(socket, () => {
          answered = true;
        });
        const stream = network.connect(`${host}:${port}`, end);
        this.#streams.set(socket, stream);
        clock.after(timeoutMs, () => {
          if (!answered && this.#streams.get(socket) === stream) stream.destroy();
        });
        return;
      }
      case "socket.write":
        return this.#write(effect.socket, effect.bytes, effect.slab ?? null);
      case "socket.drain": {
        const life = this.#life;
        clock.after(1, () => {
          if (life === this.#life && this.#streams.has(effect.socket)) {
            this.#writes.get(effect.socket)?.flush();
            this.input({ type: "SOCKET_DRAINED", socket: effect.socket });
          }
        });
        return;
      }
      case "socket.close":
        this.#writes.get(effect.socket)?.flush();
        return this.#streams.get(effect.socket)?.end();
      case "socket.destroy":
        return this.#streams.get(effect.socket)?.destroy();
      case "socket.pause":
        return this.#streams.get(effect.socket)?.pause(true);
      case "socket.resume":
        return this.#streams.get(effect.socket)?.pause(false);
      case "listen":
        return this.#listen(effect);
      case "unlisten": {
        for (const [address, port] of this.#listening) {
          if (port !== effect.port) continue;
          network.unlisten(address);
          this.#listening.delete(address);
        }
        return;
      }
      case "timer.set":
        return this.#setTimer(effect.id, effect.delayMs);
      case "timer.clear": {
        const timer = this.#timers.get(effect.id);
        if (timer !== undefined) timer.cancelled = true;
        this.#timers.delete(effect.id);
        return;
      }
      case "report":
        this.reports.push(effect.report);
        return this.#options.report(this, effect.report);
      case "process.exit":
        this.crash(false);
        this.exit = { code: effect.code, reason: effect.reason };
        return;
      default:
        this.disk.perform(effect);
        this.#driveDisk();
    }
  }

  #write(socket: number, bytes: Buffer, slab: Slab | null): void {
    const stream = this.#streams.get(socket);
    if (stream === undefined) return;
    const { memory } = this.#options;
    if (memory === undefined) {
      stream.write(bytes);
      slab?.release();
      return;
    }
    let writes = this.#writes.get(socket);
    if (writes === undefined) {
      writes = memory.writes((taken) => stream.write(taken));
      this.#writes.set(socket, writes);
    }
    writes.write(bytes, slab);
  }

  #driveDisk(): void {
    if (this.#diskBusy) return;
    this.#diskBusy = true;
    const life = this.#life;
    this.#options.clock.after(this.#options.diskDelayMs(), () => {
      // After a restart, the new life performs its own disk effects.
      if (life !== this.#life) return;
      this.#diskBusy = false;
      if (this.disk.step()) this.#driveDisk();
    });
  }

  #setTimer(id: string, delayMs: number): void {
    const earlier = this.#timers.get(id);
    if (earlier !== undefined) earlier.cancelled = true;
    const life = this.#life;
    const timer = this.#options.clock.after(delayMs, () => {
      this.#timers.delete(id);
      if (life !== this.#life || this.#effects.some((effect) => "id" in effect && effect.id === id)) return;
      this.input({ type: "TIMER", id });
    });
    this.#timers.set(id, timer);
  }

  #listen({ port, number }: Extract<Effect, { type: "listen" }>): void {
    const { network } = this.#options;
    const address = `${this.name}:${number}`;
    const life = this.#life;
    const listening = network.listen(address, this.name, (peer, stream) => {
      const socket = this.#nextAccepted;
      this.#nextAccepted += 2;
      this.#streams.set(socket, stream);
      this.peers.set(socket, peer);
      if (life === this.#life) {
        this.input({ type: "SOCKET_ACCEPTED", socket, port, remote: { host: "127.0.0.1", port: socket }, tls: null });
      }
      return this.#end(socket, () => {});
    });
    this.#listening.set(address, port);
    if (listening) this.input({ type: "LISTENING", port });
    else this.input({ type: "LISTEN_FAILED", port, error: "the port is in use" });
  }

  #end(socket: number, connected: () => void): StreamEnd {
    const life = this.#life;
    const alive = (): boolean => life === this.#life;
    return {
      host: this.name,
      connected: () => {
        connected();
        if (alive()) this.input({ type: "SOCKET_CONNECTED", socket });
      },
      data: (chunk) => {
        if (alive() && this.#streams.has(socket)) this.input({ type: "SOCKET_DATA", socket, chunk });
      },
      closed: (error) => {
        if (!alive() || !this.#streams.delete(socket)) return;
        this.#writes.delete(socket);
        this.input(error === undefined ? { type: "SOCKET_CLOSED", socket } : { type: "SOCKET_CLOSED", socket, error });
      },
    };
  }
}
