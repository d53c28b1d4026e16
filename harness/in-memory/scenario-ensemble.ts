/**
 * A whole ensemble with clients in one process and in virtual time: production servers and clients
 * with a simulated network, disks and clock. All random decisions depend on the seed, so a run can
 * be repeated. The scenarios of this folder, the transcripts and the storage checks run on it.
 *
 * Time stands still unless a test advances it, with `run`, `until` or `get`.
 */

import { connect } from "../../src/client/connect.ts";
import type { SessionCredentials } from "../../src/client/connection/connection-options.ts";
import type { ClientObserver } from "../../src/client/observer.ts";
import type { ZooKeeper } from "../../src/client/zookeeper.ts";
import type { Effect, Input } from "../../src/common/io/inputs-and-effects.ts";
import { parseConfig, type ServerConfig, withMyId } from "../../src/server/config/config.ts";
import { CLIENT_PORT } from "../../src/testing/ensemble-config.ts";
import type { Transmission } from "../../src/testing/host/network.ts";
import { SimEnsemble } from "../../src/testing/host/sim-ensemble.ts";
import type { SimServer, SimServerOptions } from "../../src/testing/host/sim-server.ts";
import { poisonedMemory } from "../poisoned-memory.ts";

export interface ScenarioOptions extends Pick<SimServerOptions, "stopwatch" | "turnMs"> {
  readonly seed: number;
  /** Number of voters. Their ids begin at 1, and the observers' ids follow. */
  readonly servers: number;
  readonly observers?: number;
  /**
   * Number of voters in the initial configuration (1: a standalone server); the others start later.
   * Default: all.
   */
  readonly listed?: number;
  readonly tickTimeMs?: number;
  readonly initLimit?: number;
  readonly syncLimit?: number;
  /** Lines added to every server's configuration. */
  readonly config?: string;
  readonly network?: {
    readonly minDelayMs: number;
    readonly maxDelayMs: number;
    /** Whether a connection can break in the middle of a message. */
    readonly torn?: boolean;
    /** Receives everything that is sent. */
    readonly observed?: (transmission: Transmission) => void;
  };
  readonly disk?: { readonly minDelayMs: number; readonly maxDelayMs: number };
  /** Called for every input of every server, with the effects that the input caused. */
  readonly observed?: (server: SimServer, input: Input, effects: readonly Effect[]) => void;
  /** Receives the lines of every server's trace. */
  readonly traced?: (server: number, line: string) => void;
}

export interface ScenarioClientOptions {
  readonly timeoutMs?: number;
  /** The connect string; default: all servers. */
  readonly servers?: string;
  /** The client's host name in the simulated network; default: c1, c2, and so on. */
  readonly name?: string;
  readonly readOnly?: boolean;
  readonly observer?: ClientObserver;
  /** A session to continue. */
  readonly session?: SessionCredentials;
}

export class ScenarioEnsemble extends SimEnsemble {
  readonly #options: ScenarioOptions;
  #clientCount = 0;

  constructor(options: ScenarioOptions) {
    super(options.seed, options.network ?? { minDelayMs: 0.1, maxDelayMs: 1 });
    this.#options = options;

    const { observed, traced, disk = { minDelayMs: 0.1, maxDelayMs: 2 } } = options;
    const total = options.servers + (options.observers ?? 0);
    const initialMembers = Array.from({ length: options.listed ?? total }, (_, i) => i + 1);
    for (let id = 1; id <= total; id++) {
      // A server that joins later lists the initial members and itself.
      const members = initialMembers.includes(id) ? initialMembers : [...initialMembers, id];
      this.add({
        config: configOf(id, members, options),
        memory: poisonedMemory(this.clock, this.random, options.network?.torn === true),
        diskDelayMs: () =>
          disk.minDelayMs + this.random.next() * (disk.maxDelayMs - disk.minDelayMs),
        observed,
        traced,
        stopwatch: options.stopwatch,
        turnMs: options.turnMs,
      });
    }
  }

  /** Starts the servers of the initial configuration. */
  start(): void {
    for (const server of this.servers.slice(0, this.#options.listed)) server.start();
  }

  /**
   * Sets the server's configuration for its next start; a configuration with only itself makes it
   * standalone.
   */
  relist(id: number, members: readonly number[]): void {
    this.server(id).configure(configOf(id, members, this.#options));
  }

  /** Creates a client that tries the servers in order, and never replaces an expired session. */
  client(options: ScenarioClientOptions = {}): ZooKeeper {
    this.#clientCount++;
    const host = options.name ?? `c${this.#clientCount}`;
    return connect(options.servers ?? this.connectString, {
      renewSession: false,
      localExpiry: false,
      sessionTimeoutMs: options.timeoutMs ?? 10_000,
      readOnly: options.readOnly ?? false,
      shuffle: false,
      runtime: this.clientRuntime({ host: () => host }),
      ...(options.observer === undefined ? {} : { observer: options.observer }),
      ...(options.session === undefined ? {} : { session: options.session }),
    });
  }

  /** Advances virtual time, and executes promise callbacks of clients in between. */
  async run(forMs: number): Promise<void> {
    await this.untilOrTimeout(() => false, forMs);
  }

  /**
   * Advances virtual time until the condition holds.
   *
   * @param detail is added to the error, for example to tell the rounds of a loop apart
   * @throws Error if the condition does not hold within the time
   */
  async until(condition: () => boolean, withinMs: number, detail?: string): Promise<void> {
    if (await this.untilOrTimeout(condition, withinMs)) return;

    const run = `seed ${this.#options.seed}${detail === undefined ? "" : `, ${detail}`}`;
    const summary =
      `This condition did not become true within ${withinMs} ms of simulated time ` +
      `(${run}): ${String(condition)}`;
    throw new Error([summary, ...this.complaints()].join("\n"));
  }

  /**
   * Like `until`, for a test in which the condition may stay false, or must.
   *
   * @returns whether the condition became true in time
   */
  async untilOrTimeout(condition: () => boolean, withinMs: number): Promise<boolean> {
    const endMs = this.clock.nowMs + withinMs;
    for (;;) {
      if (condition()) return true;
      if (!this.clock.next(endMs)) return condition();
      await drainPromiseCallbacks();
    }
  }

  /**
   * Waits for a promise while virtual time advances.
   * @throws the promise's error, or an error if it takes longer
   */
  async get<T>(promise: Promise<T>, withinMs = 60_000): Promise<T> {
    let outcome: { readonly value: T } | { readonly error: unknown } | undefined;
    promise.then(
      (value) => {
        outcome = { value };
      },
      (error: unknown) => {
        outcome = { error };
      },
    );

    await this.untilOrTimeout(() => outcome !== undefined, withinMs);
    if (outcome === undefined)
      throw new Error(
        `The promise was neither resolved nor rejected within ${withinMs} ms of simulated time.`,
      );
    if ("error" in outcome) throw outcome.error;
    return outcome.value;
  }

  /**
   * Problems that the servers reported themselves: failed assertions, digest mismatches, unexpected
   * events.
   */
  complaints(): string[] {
    return this.logMessages
      .filter(
        ({ logMessage }) =>
          logMessage.level === "error" || logMessage.message.startsWith("an event that its chart"),
      )
      .map(
        ({ atMs, server, logMessage }) =>
          `${atMs.toFixed(1)} s${server} ${logMessage.message} ${JSON.stringify(logMessage.data)}`,
      );
  }
}

/**
 * Resolves when all pending promise callbacks have run, and all those that they queue in turn. Node
 * runs a callback that a promise callback passes to nextTick only when no promise callback is left.
 */
async function drainPromiseCallbacks(): Promise<void> {
  await Promise.resolve();
  await new Promise((resolve) => process.nextTick(resolve));
}

/** The configuration of server `id` with these members. A single member is a standalone server. */
export function configOf(
  id: number,
  members: readonly number[],
  options: Omit<ScenarioOptions, "seed">,
): ServerConfig {
  const lines = [
    `tickTime=${options.tickTimeMs ?? 2000}`,
    `initLimit=${options.initLimit ?? 5}`,
    `syncLimit=${options.syncLimit ?? 2}`,
    "dataDir=/data",
    `clientPort=${CLIENT_PORT}`,
    "standaloneEnabled=true",
    // A scenario is too short for the scrubber's usual pause.
    "zoetrope.scrubInterval=0",
    options.config ?? "",
  ];

  for (const other of members.length > 1 ? members : []) {
    const role = other > options.servers ? ":observer" : "";
    lines.push(`server.${other}=s${other}:2888:3888${role}`);
  }

  return withMyId(parseConfig(lines.join("\n"), "zoo.cfg"), String(id)).config;
}
