/**
 * The simulated counterpart of src/host: one process that runs the production `Server` and performs
 * its effects on a virtual clock and a simulated network.
 */
import type { DiskEffect } from "../../common/io/disk-io.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import type { Effect, Effects, Input, ListenPort } from "../../common/io/inputs-and-effects.ts";
import type { Slab } from "../../common/io/slab.ts";
import type { HostFacts } from "../../server/admin/view.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import { Server } from "../../server/server.ts";
import type { Happening, VirtualClock } from "./clock.ts";
import type { Sockets, Stream, StreamEnd } from "./network.ts";
import { simCryptography } from "./sim-cryptography.ts";

/**
 * Hooks for memory that a server borrows or gives away. By default, the memory remains readable for
 * longer than guaranteed; the simulator's checks overwrite it at once to find code that still reads
 * it (src/testing/support/poisoned-memory.ts).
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

export interface SimHostOptions {
  /** Host name in the simulated network. */
  readonly name: string;
  readonly config: ServerConfig;
  readonly clock: Pick<VirtualClock, "nowMs" | "wallMs" | "after">;
  /** null: nothing listens or connects, and the caller passes the inputs of sockets itself. */
  readonly network: Sockets | null;
  readonly random: () => number;
  readonly memory?: MemoryRules | undefined;
  /** How far the wall clock is ahead of the virtual clock's. Default 0. */
  readonly aheadMs?: number;
  /** Starts a disk operation, whose result must be passed to `input`. */
  disk(effect: DiskEffect): void;
  logger?(logMessage: LogMessage): void;
  exit?(code: number, reason: string): void;
  /** Receives every input with the effects that it caused. */
  readonly observed?: ((input: Input, effects: readonly Effect[]) => void) | undefined;
  /** Receives the lines of the server's trace. */
  readonly traced?: ((line: string) => void) | undefined;
}

const NO_FACTS: HostFacts = {
  environment: () => [],
  lastSnapshot: () => null,
  dataDirSize: () => 0,
  logDirSize: () => 0,
  openFileDescriptors: () => -1,
  maxFileDescriptors: () => -1,
};

export class SimHost {
  readonly server: Server;
  /** Names of the peers by socket: `s2`, `c1`. */
  readonly peers = new Map<number, string>();
  /** Running timers by id. */
  readonly timers = new Map<string, Happening>();
  readonly #options: SimHostOptions;
  readonly #streams = new Map<number, Stream>();
  readonly #writes = new Map<number, SocketWrites>();
  readonly #listening = new Map<string, ListenPort>();
  #effects: Effects = [];
  #turnEndDue = false;
  #killed = false;
  /** Inputs that arrived during a pause; null if not paused. */
  #missed: Input[] | null = null;
  #nextAccepted = 1;

  /** The server begins to work with the input STARTED. */
  constructor(options: SimHostOptions) {
    const { config, clock, random, traced, aheadMs = 0 } = options;
    this.#options = options;
    this.server = new Server({
      config,
      host: NO_FACTS,
      ...(traced === undefined ? {} : { traced }),
      cryptography: simCryptography,
      environment: { monotonicMs: () => clock.nowMs, wallMs: () => clock.wallMs + aheadMs, random },
    });
    options.memory?.created(this.server);
  }

  /** Ends the process: its connections break, and it ignores all further inputs. */
  kill(): void {
    this.#killed = true;
    for (const timer of this.timers.values()) timer.cancelled = true;
    this.#streams.clear();
    this.#options.network?.crash(this.#options.name);
  }

  pause(): void {
    this.#missed ??= [];
  }

  /**
   * `reorder`: the order in which the process finds what it has missed; default: that of the
   * arrival.
   */
  resume(reorder = (missed: Input[]) => missed): void {
    const missed = reorder(this.#missed ?? []);
    this.#missed = null;
    for (const input of missed) this.input(input);
  }

  /** Passes an input. The turn ends after the events that are already due on the clock. */
  input(input: Input): void {
    if (this.#killed) return;
    if (this.#missed !== null) {
      this.#missed.push(input);
      return;
    }
    this.#step(input);
    if (this.#turnEndDue) return;
    this.#turnEndDue = true;
    this.#options.clock.after(0, () => this.endTurn());
  }

  /** Performs the effects of all inputs of this turn. */
  endTurn(): void {
    if (this.#killed) return;
    this.#turnEndDue = false;
    this.#step({ type: "TURN_ENDED" });
    const effects = this.#effects;
    this.#effects = [];
    for (const effect of effects) if (!this.#killed) this.#perform(effect);
  }

  /** Accepts a connection, whose outgoing bytes go to `stream`. @returns its socket */
  accept(port: ListenPort, peer: string, stream: Stream | null): number {
    const socket = this.#nextAccepted;
    this.#nextAccepted += 2;
    if (stream !== null) this.#streams.set(socket, stream);
    this.peers.set(socket, peer);
    this.input({
      type: "SOCKET_ACCEPTED",
      socket,
      port,
      remote: { host: "127.0.0.1", port: socket },
      tls: null,
    });
    return socket;
  }

  #step(input: Input): void {
    const { memory, observed } = this.#options;
    const before = this.#effects.length;
    if (memory !== undefined && input.type === "SOCKET_DATA") {
      const lent = memory.lend(input.chunk);
      this.server.step({ ...input, chunk: lent }, this.#effects);
      memory.takeBack(lent);
    } else {
      this.server.step(input, this.#effects);
    }
    observed?.(input, this.#effects.slice(before));
  }

  #perform(effect: Effect): void {
    const { clock, network } = this.#options;
    switch (effect.type) {
      case "socket.connect": {
        if (network === null) return;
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
      case "socket.drain":
        return this.#drain(effect.socket);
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
          network?.unlisten(address);
          this.#listening.delete(address);
        }
        return;
      }
      case "timer.set":
        return this.#setTimer(effect.id, effect.delayMs);
      case "timer.clear": {
        const timer = this.timers.get(effect.id);
        if (timer !== undefined) timer.cancelled = true;
        this.timers.delete(effect.id);
        return;
      }
      case "logger.write":
        return this.#options.logger?.(effect.logMessage);
      case "process.exit":
        return this.#options.exit?.(effect.code, effect.reason);
      default:
        this.#options.disk(effect);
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

  #drain(socket: number): void {
    const drained = (): void => {
      if (!this.#streams.has(socket)) return;
      this.#writes.get(socket)?.flush();
      this.input({ type: "SOCKET_DRAINED", socket });
    };
    const stream = this.#streams.get(socket);
    if (stream?.drain === undefined) {
      this.#options.clock.after(1, drained);
    } else {
      stream.drain(drained);
    }
  }

  #setTimer(id: string, delayMs: number): void {
    const earlier = this.timers.get(id);
    if (earlier !== undefined) earlier.cancelled = true;
    const timer = this.#options.clock.after(delayMs, () => {
      this.timers.delete(id);
      if (this.#effects.some((effect) => "id" in effect && effect.id === id)) return;
      this.input({ type: "TIMER", id });
    });
    this.timers.set(id, timer);
  }

  #listen({ port, number }: Extract<Effect, { type: "listen" }>): void {
    const { network, name } = this.#options;
    if (network === null) return;
    const address = `${name}:${number}`;
    const listening = network.listen(address, name, (peer, stream) =>
      this.#end(this.accept(port, peer, stream), () => {}),
    );
    this.#listening.set(address, port);
    if (listening) {
      this.input({ type: "LISTENING", port });
    } else {
      this.input({ type: "LISTEN_FAILED", port, error: "the port is in use" });
    }
  }

  #end(socket: number, connected: () => void): StreamEnd {
    return {
      host: this.#options.name,
      connected: () => {
        connected();
        this.input({ type: "SOCKET_CONNECTED", socket });
      },
      data: (chunk) => {
        if (this.#streams.has(socket)) this.input({ type: "SOCKET_DATA", socket, chunk });
      },
      closed: (error) => {
        if (!this.#streams.delete(socket)) return;
        this.#writes.delete(socket);
        this.input(
          error === undefined
            ? { type: "SOCKET_CLOSED", socket }
            : { type: "SOCKET_CLOSED", socket, error },
        );
      },
    };
  }
}
