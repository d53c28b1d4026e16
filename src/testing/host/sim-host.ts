/**
 * The simulated counterpart of src/host: one process that runs the production `Server`. The server
 * does no I/O: it takes inputs, and returns effects as data. This host performs them on a virtual
 * clock and a simulated network, and passes the results back as inputs. Effects are collected, and
 * performed at the end of a "turn", which stands for a turn of Node's event loop.
 */
import type { DiskEffect } from "../../common/io/disk-io.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import type { Effect, Effects, Input, ListenPort } from "../../common/io/inputs-and-effects.ts";
import type { Slab } from "../../common/io/slab.ts";
import type { Stopwatch } from "../../common/time-slice.ts";
import type { HostFacts } from "../../server/admin/view.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import { Server } from "../../server/server.ts";
import type { ScheduledEvent, VirtualClock } from "./clock.ts";
import type { Sockets, Stream, StreamEnd } from "./network.ts";
import { simCryptography } from "./sim-cryptography.ts";

/**
 * Hooks for memory that a server borrows or gives away. By default, the memory remains readable for
 * longer than guaranteed; the simulator's checks overwrite it at once to find code that still reads
 * it (harness/poisoned-memory.ts).
 */
export interface MemoryRules {
  /** Is called with each new server, before its start. */
  created(server: Server): void;
  /** Returns the chunk that a server may read during one step. */
  lend(chunk: Buffer): Buffer;
  /** The step has ended, and the server must not read the chunk any more. */
  takeBack(chunk: Buffer): void;
  /** `taken` is called with the bytes when the simulated kernel accepts them, in order. */
  writes(taken: (bytes: Buffer) => void): SocketWrites;
}

/** The bytes that a server has written to one socket, on their way to the simulated kernel. */
export interface SocketWrites {
  /** `slab` is the pooled memory that contains the bytes, and is released when they are taken. */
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
  /** Decides where turns end. By default it stands still, so every turn has time for everything. */
  readonly stopwatch?: Stopwatch | undefined;
  /**
   * For how long the next turn takes inputs before its effects are performed. A real turn lasts up
   * to 100 ms while clients keep connecting. By default, a turn takes no time.
   */
  readonly turnMs?: (() => number) | undefined;
  readonly memory?: MemoryRules | undefined;
  /** How far this host's wall clock is ahead of the virtual one. Default 0. */
  readonly aheadMs?: number;
  /** Starts a disk operation, whose result must be passed to `input`. */
  disk(effect: DiskEffect): void;
  logger?(logMessage: LogMessage): void;
  /** The server has asked for the end of its process. */
  exit?(code: number, reason: string): void;
  /** Receives every input with the effects that it caused. */
  readonly observed?: ((input: Input, effects: readonly Effect[]) => void) | undefined;
  /** Receives the lines of the server's trace. */
  readonly traced?: ((line: string) => void) | undefined;
}

/** What monitoring commands learn about the machine: nothing. */
const NO_FACTS: HostFacts = {
  environment: () => [],
  listDataFiles: (done) => done(),
  dataFiles: () => ({ dataDirBytes: 0, logDirBytes: 0, lastSnapshot: null }),
  openFileDescriptors: () => -1,
  maxFileDescriptors: () => -1,
  memory: () => ({ usedBytes: 0, limitBytes: 0 }),
};

/** One run of a server's process, from its start to its death. */
export class SimHost {
  readonly server: Server;

  /** Names of the peers by socket: `s2`, `c1`. */
  readonly peers = new Map<number, string>();

  /** Running timers by id. */
  readonly timers = new Map<string, ScheduledEvent>();

  readonly #options: SimHostOptions;

  /** The open connections by socket. `#writes` is used only with `MemoryRules`. */
  readonly #streams = new Map<number, Stream>();
  readonly #writes = new Map<number, SocketWrites>();

  /** The sockets that the server has paused, and those whose peers have stopped sending. */
  readonly #paused = new Set<number>();
  readonly #halfClosed = new Set<number>();

  /** Which of the server's ports listens at each address. */
  readonly #listening = new Map<string, ListenPort>();

  /** The effects of the current turn. */
  #effects: Effects = [];
  #isTurnEndScheduled = false;
  #isKilled = false;

  /** Inputs that arrived during a pause; null if not paused. */
  #missed: Input[] | null = null;

  /** Accepted sockets get odd ids. The server chooses even ones for those that it connects. */
  #nextAccepted = 1;

  /** The server begins to work with the input STARTED. */
  constructor(options: SimHostOptions) {
    const { config, clock, random, traced, aheadMs = 0, stopwatch = () => 0 } = options;
    this.#options = options;
    this.server = new Server({
      config,
      host: NO_FACTS,
      ...(traced === undefined ? {} : { traced }),
      // Each process has other "random" bytes, so that two secrets of an ensemble would differ.
      cryptography: {
        ...simCryptography,
        randomBytes: (count) => Buffer.alloc(count, `${options.name} ${clock.nowMs} `),
      },
      stopwatch,
      environment: { monotonicMs: () => clock.nowMs, wallMs: () => clock.wallMs + aheadMs, random },
    });
    options.memory?.created(this.server);
  }

  /** Ends the process: its connections break, and it ignores all further inputs. */
  kill(): void {
    this.#isKilled = true;
    for (const timer of this.timers.values()) timer.cancelled = true;
    this.#streams.clear();
    this.#options.network?.crash(this.#options.name);
  }

  /** Like SIGSTOP: inputs are queued until `resume`. */
  pause(): void {
    this.#missed ??= [];
  }

  /**
   * Passes the inputs that arrived during the pause. `reorder` can change their order, which by
   * default is that of their arrival.
   */
  resume(reorder = (missed: Input[]) => missed): void {
    const missed = reorder(this.#missed ?? []);
    this.#missed = null;
    for (const input of missed) this.input(input);
  }

  /** Passes an input. The turn ends after the events that are already due on the clock. */
  input(input: Input): void {
    if (this.#isKilled) return;
    if (this.#missed !== null) {
      this.#missed.push(input);
      return;
    }

    this.#step(input);
    this.#askForTurn();
  }

  #askForTurn(): void {
    if (this.#isTurnEndScheduled) return;
    this.#isTurnEndScheduled = true;
    this.#options.clock.after(this.#options.turnMs?.() ?? 0, () => this.endTurn());
  }

  /** Performs the effects of all inputs of this turn. */
  endTurn(): void {
    if (this.#isKilled) return;

    this.#isTurnEndScheduled = false;
    this.#step({ type: "TURN_ENDED" });

    // An effect can cause new inputs, whose effects belong to the next turn, or end the process.
    const effects = this.#effects;
    this.#effects = [];
    for (const effect of effects) {
      if (!this.#isKilled) this.#perform(effect);
    }

    // As in the real host, a peer that has stopped sending still gets the output of this turn.
    for (const socket of this.#halfClosed) {
      if (!this.#paused.has(socket)) this.#close(socket);
    }
  }

  /** Accepts a connection whose outgoing bytes go to `stream`, and returns the id of its socket. */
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
    switch (effect.type) {
      case "socket.connect":
        return this.#connect(effect);
      case "socket.write":
        return this.#write(effect.socket, effect.bytes, effect.slab ?? null);
      case "socket.drain":
        return this.#drain(effect.socket);
      case "socket.close":
        return this.#close(effect.socket);
      case "socket.destroy":
        return this.#streams.get(effect.socket)?.destroy();
      case "socket.pause":
        this.#paused.add(effect.socket);
        return this.#streams.get(effect.socket)?.pause(true);
      case "socket.resume":
        this.#paused.delete(effect.socket);
        return this.#streams.get(effect.socket)?.pause(false);
      case "listen":
        return this.#listen(effect);
      case "unlisten":
        return this.#unlisten(effect.port);
      case "timer.set":
        return this.#setTimer(effect.id, effect.delayMs);
      case "timer.clear":
        return this.#clearTimer(effect.id);
      case "logger.write":
        return this.#options.logger?.(effect.logMessage);
      case "process.exit":
        return this.#options.exit?.(effect.code, effect.reason);
      default:
        this.#options.disk(effect);
    }
  }

  #connect({ socket, host, port, timeoutMs }: Extract<Effect, { type: "socket.connect" }>): void {
    const { clock, network } = this.#options;
    if (network === null) return;

    let isConnected = false;
    const end = this.#streamEnd(socket, () => {
      isConnected = true;
    });
    this.peers.set(socket, host);
    const stream = network.connect(`${host}:${port}`, end);
    this.#streams.set(socket, stream);

    clock.after(timeoutMs, () => {
      if (!isConnected && this.#streams.get(socket) === stream) stream.destroy();
    });
  }

  #close(socket: number): void {
    this.#writes.get(socket)?.flush();
    this.#streams.get(socket)?.end();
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

  /** Tells the server when the socket can take more bytes. */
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

      // In this turn the server may have set or cleared the timer, with an effect that is not
      // performed yet.
      if (this.#effects.some((effect) => "id" in effect && effect.id === id)) return;
      this.input({ type: "TIMER", id });
    });
    this.timers.set(id, timer);
  }

  #clearTimer(id: string): void {
    const timer = this.timers.get(id);
    if (timer !== undefined) timer.cancelled = true;
    this.timers.delete(id);
  }

  #listen({ port, number }: Extract<Effect, { type: "listen" }>): void {
    const { network, name } = this.#options;
    if (network === null) return;

    const address = `${name}:${number}`;
    const isListening = network.listen(address, name, (peer, stream) =>
      this.#streamEnd(this.accept(port, peer, stream), () => {}),
    );

    if (isListening) {
      this.#listening.set(address, port);
      this.input({ type: "LISTENING", port });
    } else {
      this.input({ type: "LISTEN_FAILED", port, error: "the port is in use" });
    }
  }

  #unlisten(port: ListenPort): void {
    for (const [address, listeningPort] of this.#listening) {
      if (listeningPort !== port) continue;

      this.#options.network?.unlisten(address);
      this.#listening.delete(address);
    }
  }

  /** The callbacks that turn the events of a connection into inputs of the server. */
  #streamEnd(socket: number, onConnected: () => void): StreamEnd {
    return {
      host: this.#options.name,
      connected: () => {
        onConnected();
        this.input({ type: "SOCKET_CONNECTED", socket });
      },
      data: (chunk) => {
        if (this.#streams.has(socket)) this.input({ type: "SOCKET_DATA", socket, chunk });
      },
      halfClosed: () => {
        this.#halfClosed.add(socket);
        if (this.#missed === null) this.#askForTurn();
      },
      closed: (error) => {
        if (!this.#streams.delete(socket)) return;
        this.#writes.delete(socket);
        this.#paused.delete(socket);
        this.#halfClosed.delete(socket);
        this.input(
          error === undefined
            ? { type: "SOCKET_CLOSED", socket }
            : { type: "SOCKET_CLOSED", socket, error },
        );
      },
    };
  }
}
