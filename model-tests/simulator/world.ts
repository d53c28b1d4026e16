/**
 * A whole ensemble with clients in one process and in virtual time: production servers and clients with a simulated
 * network, disks and clock. All random decisions depend on the seed, so a run can be repeated.
 */

import { connect } from "../../src/client/connect.ts";
import type { ClientObserver } from "../../src/client/observer.ts";
import type { ZooKeeper } from "../../src/client/zookeeper.ts";
import type { Report } from "../../src/common/io/environment.ts";
import type { Effect, Input } from "../../src/common/io/inputs-and-effects.ts";
import { parseConfig, type ServerConfig, withMyId } from "../../src/server/config/config.ts";
import { clientWorld } from "../../src/testing/host/client-world.ts";
import { VirtualClock } from "../../src/testing/host/clock.ts";
import { FakeDisk } from "../../src/testing/host/fake-disk.ts";
import { SimNetwork } from "../../src/testing/host/network.ts";
import { SimServer } from "../../src/testing/host/sim-server.ts";
import { Random } from "../../src/testing/random.ts";
import { poisonedMemory } from "../../src/testing/support/poisoned-memory.ts";

export interface WorldOptions {
  readonly seed: number;
  /** Number of voters. */
  readonly servers: number;
  readonly observers?: number;
  /** Number of voters in the initial list (1: a standalone server); the others start later. Default: all. */
  readonly listed?: number;
  readonly tickTimeMs?: number;
  readonly initLimit?: number;
  readonly syncLimit?: number;
  /** Lines added to every server's configuration. */
  readonly config?: string;
  readonly network?: { readonly minDelayMs: number; readonly maxDelayMs: number; readonly torn?: boolean };
  readonly disk?: { readonly minDelayMs: number; readonly maxDelayMs: number };
  readonly observed?: (server: SimServer, input: Input, effects: readonly Effect[]) => void;
  /** Receives the lines of every server's trace (model-tests/conformance/traces). */
  readonly traced?: (server: number, line: string) => void;
}

export interface WorldClientOptions {
  readonly timeoutMs?: number;
  readonly servers?: string;
  readonly name?: string;
  readonly readOnly?: boolean;
  readonly observer?: ClientObserver;
}

const CLIENT_PORT = 2181;

export class World {
  readonly clock = new VirtualClock();
  readonly random: Random;
  readonly network: SimNetwork;
  readonly servers: readonly SimServer[];
  /** `s1:2181,s2:2181,…` */
  readonly connectString: string;
  readonly reports: { readonly atMs: number; readonly server: string; readonly report: Report }[] = [];
  readonly #options: WorldOptions;
  #clients = 0;

  constructor(options: WorldOptions) {
    this.#options = options;
    const random = new Random(options.seed);
    this.random = random;
    const { clock } = this;
    const network: NonNullable<WorldOptions["network"]> = options.network ?? { minDelayMs: 0.1, maxDelayMs: 1 };
    this.network = new SimNetwork({ clock, random, ...network });
    const total = options.servers + (options.observers ?? 0);
    const disk = options.disk ?? { minDelayMs: 0.1, maxDelayMs: 2 };
    const servers: SimServer[] = [];
    const first = Array.from({ length: options.listed ?? total }, (_, i) => i + 1);
    for (let id = 1; id <= total; id++) {
      servers.push(
        new SimServer({
          ...(options.listed === undefined ? {} : { name: `s${id}` }),
          config: configOf(id, first.includes(id) ? first : [...first, id], options),
          clock,
          network: this.network,
          disk: new FakeDisk({ random }),
          random,
          memory: poisonedMemory(clock, random, network.torn === true),
          diskDelayMs: () => disk.minDelayMs + random.next() * (disk.maxDelayMs - disk.minDelayMs),
          report: (server, report) => this.reports.push({ atMs: clock.nowMs, server: server.name, report }),
          ...(options.observed === undefined ? {} : { observed: options.observed }),
          ...(options.traced === undefined ? {} : { traced: options.traced }),
        }),
      );
    }
    this.servers = servers;
    this.connectString = servers.map((server) => `${server.name}:${CLIENT_PORT}`).join(",");
  }

  server(id: number): SimServer {
    const server = this.servers[id - 1];
    if (server === undefined) throw new RangeError(`There is no server ${id}.`);
    return server;
  }

  start(): void {
    for (const server of this.servers.slice(0, this.#options.listed)) server.start();
  }

  /** Sets the server's list for its next start; a list with only itself makes it standalone. */
  relist(id: number, members: readonly number[]): void {
    this.server(id).configure(configOf(id, members, this.#options));
  }

  client(options: WorldClientOptions = {}): ZooKeeper {
    this.#clients++;
    const host = options.name ?? `c${this.#clients}`;
    const { clock, network, random } = this;
    const world = clientWorld({ clock, network, random, host: () => host });
    return connect(options.servers ?? this.connectString, {
      timeoutMs: options.timeoutMs ?? 10_000,
      readOnly: options.readOnly ?? false,
      shuffle: false,
      world,
      ...(options.observer === undefined ? {} : { observer: options.observer }),
    });
  }

  /** The serving leader with the highest epoch, if there is one. */
  leader(): SimServer | undefined {
    const leading = this.servers.filter((server) => server.server?.member.peer.matches("leading.broadcast"));
    return leading.sort((a, b) => epochOf(b) - epochOf(a))[0];
  }

  serving(): SimServer[] {
    return this.servers.filter(({ server }) => server !== null && server.view.mode() !== null);
  }

  /** Advances virtual time, and executes promise callbacks of clients in between. */
  async run(forMs: number): Promise<void> {
    await this.until(() => false, forMs);
  }

  /** @returns whether the condition became true in time */
  async until(condition: () => boolean, withinMs: number): Promise<boolean> {
    const endMs = this.clock.nowMs + withinMs;
    for (;;) {
      if (condition()) return true;
      if (!this.clock.next(endMs)) return condition();
      await settled();
    }
  }

  /** Waits for a promise while virtual time advances. @throws the promise's error, or an error if it takes longer */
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
    await this.until(() => outcome !== undefined, withinMs);
    if (outcome === undefined) throw new Error(`No answer within ${withinMs} simulated ms.`);
    if ("error" in outcome) throw outcome.error;
    return outcome.value;
  }

  /** Problems that the servers reported themselves: failed assertions, digest mismatches, unexpected events. */
  complaints(): string[] {
    return this.reports
      .filter(({ report }) => report.level === "error" || report.message.startsWith("an event that its chart"))
      .map(
        ({ atMs, server, report }) => `${atMs.toFixed(1)} ${server} ${report.message} ${JSON.stringify(report.data)}`,
      );
  }
}

/** Clients use microtasks; a few rounds are sufficient for chained promises. */
async function settled(): Promise<void> {
  for (let i = 0; i < 4; i++) await Promise.resolve();
}

function epochOf(server: SimServer): number {
  return server.server?.member.peer.context.newEpoch ?? 0;
}

function configOf(id: number, members: readonly number[], options: WorldOptions): ServerConfig {
  const lines = [
    `tickTime=${options.tickTimeMs ?? 2000}`,
    `initLimit=${options.initLimit ?? 5}`,
    `syncLimit=${options.syncLimit ?? 2}`,
    "dataDir=/data",
    `clientPort=${CLIENT_PORT}`,
    "standaloneEnabled=true",
    options.config ?? "",
  ];
  for (const other of members.length > 1 ? members : []) {
    const role = other > options.servers ? ":observer" : "";
    lines.push(`server.${other}=s${other}:2888:3888${role}`);
  }
  return withMyId(parseConfig(lines.join("\n"), "zoo.cfg"), String(id)).config;
}
