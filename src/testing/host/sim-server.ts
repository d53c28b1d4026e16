/**
 * One machine of a simulated ensemble: a disk, and a server process that can crash and start again.
 * Each start creates a new `SimHost` with a new production `Server`; only the disk remains.
 */
import type { LogMessage } from "../../common/io/environment.ts";
import type { Effect, Input } from "../../common/io/inputs-and-effects.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import type { Server } from "../../server/server.ts";
import type { Random } from "../random.ts";
import { FakeDisk } from "./fake-disk.ts";
import { SimHost, type SimHostOptions } from "./sim-host.ts";

export interface SimServerOptions
  extends Pick<
    SimHostOptions,
    "name" | "config" | "clock" | "network" | "memory" | "stopwatch" | "turnMs"
  > {
  readonly random: Random;
  /**
   * Time in ms by which each start of a server advances its wall clock. Session ids begin with the
   * start time, so two starts at the same virtual time would issue the same ids. Default 0.
   */
  readonly startMs?: number;
  /** Duration of one effect on this server's disk in ms. */
  diskDelayMs(): number;
  logger(logMessage: LogMessage): void;
  /** Receives all inputs and effects of a server, for transcripts and determinism checks. */
  readonly observed?:
    | ((server: SimServer, input: Input, effects: readonly Effect[]) => void)
    | undefined;
  /** Receives the lines of the server's trace. */
  readonly traced?: ((server: number, line: string) => void) | undefined;
}

/** A machine, whose process is down until `start`. */
export class SimServer {
  readonly name: string;
  readonly disk: FakeDisk;
  readonly logMessages: LogMessage[] = [];

  /** Why the server exited by itself, if it did. */
  exit: { readonly code: number; readonly reason: string } | null = null;

  /** While this is true, the disk completes nothing. */
  isDiskStalled = false;

  /**
   * An additional delay for the result of each sync that begins from now on. Unlike with
   * `diskDelayMs`, operations on other files do not wait for it.
   */
  syncDelayMs = 0;

  readonly #options: SimServerOptions;
  #config: ServerConfig;

  /** The running process, if any. */
  #host: SimHost | null = null;
  #starts = 0;
  #isPaused = false;

  /** Whether the disk's next step is scheduled. */
  #isDiskBusy = false;

  constructor(options: SimServerOptions) {
    this.#options = options;
    this.#config = options.config;
    this.disk = new FakeDisk({ random: options.random });
    this.name = options.name;
  }

  get id(): number {
    return this.#config.serverId;
  }

  /** Sets the configuration for the next start. */
  configure(config: ServerConfig): void {
    this.#config = config;
  }

  get running(): boolean {
    return this.#host !== null;
  }

  /** The production object; null while the process is down. */
  get server(): Server | null {
    return this.#host?.server ?? null;
  }

  /** Names of the peers by socket: `s2`, `c1`. */
  get peers(): ReadonlyMap<number, string> {
    return this.#host?.peers ?? new Map();
  }

  /** Starts a new process on the machine's disk. */
  start(): void {
    const { random, observed, traced, startMs = 0 } = this.#options;
    const config = this.#config;
    this.#starts++;

    /** The additional delays of pending syncs, by the id of their effect. */
    const syncDelays = new Map<number, number>();

    const host = new SimHost({
      ...this.#options,
      config,
      random: random.next,
      aheadMs: this.#starts * startMs,
      disk: (effect) => {
        const isSync =
          effect.type === "disk.rename" || (effect.type === "disk.write" && effect.sync);
        if (isSync && this.syncDelayMs > 0) syncDelays.set(effect.id, this.syncDelayMs);
        this.disk.perform(effect);
        this.#driveDisk();
      },
      logger: (logMessage) => {
        this.logMessages.push(logMessage);
        this.#options.logger(logMessage);
      },
      exit: (code, reason) => {
        this.crash({ losesPower: false });
        this.exit = { code, reason };
      },
      observed: observed && ((input, effects) => observed(this, input, effects)),
      traced: traced && ((line) => traced(config.serverId, line)),
    });

    this.#host = host;
    this.exit = null;

    this.disk.attach((input) => {
      const delayMs = syncDelays.get(input.id);
      if (delayMs === undefined) {
        host.input(input);
      } else {
        syncDelays.delete(input.id);
        this.#options.clock.after(delayMs, () => host.input(input));
      }
    });

    if (this.#isPaused) host.pause();
    host.input({ type: "STARTED" });
  }

  /**
   * Like kill -9. With `losesPower`, the machine fails too, and unsynced data is lost from a random
   * position on.
   */
  crash({ losesPower }: { readonly losesPower: boolean }): void {
    if (this.#host === null) return;

    if (losesPower) {
      this.disk.crash();
    } else {
      this.disk.kill();
    }

    this.#host.kill();
    this.#host = null;
    this.#isDiskBusy = false;
    this.#isPaused = false;
  }

  /** Like SIGSTOP: the server does nothing until `resume`. */
  pause(): void {
    this.#isPaused = true;
    this.#host?.pause();
  }

  /** Like SIGCONT: the server receives the inputs that it has missed, in the order of `reorder`. */
  resume(reorder?: (missed: Input[]) => Input[]): void {
    this.#isPaused = false;
    this.#host?.resume(reorder);
  }

  /** Passes an input to the server, if it runs. */
  input(input: Input): void {
    this.#host?.input(input);
  }

  /** Performs the disk's pending effects, one after each `diskDelayMs`. */
  #driveDisk(): void {
    if (this.#isDiskBusy) return;
    this.#isDiskBusy = true;

    const host = this.#host;
    this.#options.clock.after(this.#options.diskDelayMs(), () => {
      // After a restart, the new process drives the disk.
      if (host !== this.#host) return;

      this.#isDiskBusy = false;
      if (this.isDiskStalled || this.disk.step()) this.#driveDisk();
    });
  }
}
