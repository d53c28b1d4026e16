/** The context of a workload: recorded clients, random numbers, and the end of the load. */
import { setMaxListeners } from "node:events";
import { setTimeout as wait } from "node:timers/promises";
import { ZooKeeperError } from "../../src/client/index.ts";
import { Random } from "../../src/testing/random.ts";
import type { Settings } from "../cluster/zoo-cfg.ts";
import { RecordedClient } from "../run/recorded-client.ts";
import type { Recorder } from "../run/recorder.ts";

export interface WorkloadContextOptions {
  readonly recorder: Recorder;
  readonly seed: number;
  /** Connect string of the links that all clients share. */
  readonly addresses: string;
  readonly serverOf: (address: string) => number;
  /** Opens links for a single client. */
  readonly openLinks: () => Promise<PrivateLinks>;
  /** Factor for the rate of every workload. */
  readonly load: number;
  /** Rate of all workloads together if `load` is 1 and answers arrive without delay. */
  readonly perSecond: number;
  /** Minimum rate that all clients together must reach. */
  readonly leastPerSecond: number;
}

/** One client's own links to every server, which can be blocked or moved separately. */
export interface PrivateLinks {
  readonly addresses: string;
  /** Resets its connections and refuses new ones for a while, so that the client changes its server. */
  move(forMs: number): void;
  /** Blocks all traffic until the returned function is called. */
  cutOff(): () => void;
  /** Limits the bytes per second to the client until the returned function is called. */
  trickle(bytesPerSecond: number): () => void;
  close(): Promise<void>;
}

/** Session timeout of clients in ms. A pause of a server that should outlast sessions must be longer. */
export const SESSION_MS = 3000;
/** Interval in ms at which a group of clients may grow. */
const JOIN_EVERY_MS = 1000;

export class WorkloadContext {
  readonly load: number;
  readonly #options: WorkloadContextOptions;
  readonly #stop = new AbortController();
  readonly #clients = new Set<RecordedClient>();

  constructor(options: WorkloadContextOptions) {
    this.#options = options;
    this.load = options.load;
    // Every waiting actor adds a listener.
    setMaxListeners(0, this.#stop.signal);
  }

  get running(): boolean {
    return !this.#stop.signal.aborted;
  }

  /** Ends the load; operations in progress are still awaited. */
  stop(): void {
    this.#stop.abort();
  }

  /** Aborted when the load ends. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  random(name: string): Random {
    return Random.of(this.#options.seed, name);
  }

  open(random: Random, { timeoutMs = SESSION_MS, addresses = this.#options.addresses } = {}): RecordedClient {
    const { recorder, serverOf } = this.#options;
    const client = new RecordedClient({ recorder, addresses, timeoutMs, random, serverOf });
    this.#clients.add(client);
    return client;
  }

  openLinks(): Promise<PrivateLinks> {
    return this.#options.openLinks();
  }

  async close(client: RecordedClient): Promise<void> {
    if (client.alive) await client.zk.close();
    this.#clients.delete(client);
  }

  /** The client has already ended in another way. */
  forget(client: RecordedClient): void {
    this.#clients.delete(client);
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.#clients].map((client) => this.close(client)));
  }

  /**
   * Starts `count` clients, or more if the workload must produce the whole load alone. Each client waits for its
   * answers, so further clients are added if answers take long on a busy machine.
   */
  async crowd(count: number, actor: (index: number) => Promise<void>): Promise<void> {
    const first = this.#crowdOf(count);
    await Promise.all([several(first, actor), this.#join(first, this.largestCrowdOf(count), actor)]);
  }

  async #join(present: number, most: number, actor: (index: number) => Promise<void>): Promise<void> {
    await this.sleep(JOIN_EVERY_MS);
    if (!this.running || present >= most) return;
    const { isQuiet, throughput } = this.#options.recorder.tally;
    const isShort = isQuiet && throughput < this.#options.leastPerSecond;
    const joining = isShort ? Math.min(Math.ceil(present / 5), most - present) : 0;
    const joined = several(joining, (index) => actor(present + index));
    await Promise.all([joined, this.#join(present + joining, most, actor)]);
  }

  largestCrowdOf(count: number): number {
    return 3 * this.#crowdOf(count);
  }

  #crowdOf(count: number): number {
    const { leastPerSecond, perSecond, load } = this.#options;
    return Math.ceil(count * Math.max(1, leastPerSecond / load / perSecond));
  }

  /** Waits; ends early when the load ends. */
  async sleep(ms: number): Promise<void> {
    await wait(ms, undefined, { signal: this.#stop.signal }).catch(() => {});
  }

  /**
   * Runs clients one after the other, each until its session ends. `life` is called repeatedly with the same client
   * until its session or the load ends.
   */
  async actor(name: string, life: (client: RecordedClient, random: Random) => Promise<void>): Promise<void> {
    const random = this.random(name);
    while (this.running) {
      const client = this.open(random);
      await attempt(() => client.zk.connected());
      while (this.running && client.alive) await attempt(() => life(client, random));
      await this.close(client);
    }
  }

  /** Calls `act` sequentially with an average rate of `perSecond`; time lost by a slow call is not made up for. */
  async paced(perSecond: number, random: Random, client: RecordedClient, act: () => Promise<void>): Promise<void> {
    const everyMs = 1000 / (perSecond * this.load);
    let nextMs = performance.now() + random.next() * everyMs;
    while (this.running && client.alive) {
      const lateMs = performance.now() - nextMs;
      if (lateMs < 0) await this.sleep(-lateMs);
      nextMs = Math.max(nextMs, performance.now() - everyMs) + everyMs * (0.5 + random.next());
      await attempt(act);
    }
  }
}

/** Ignores errors, since the history contains them. Returns null for every error of a server. */
export async function attempt<T>(act: () => Promise<T>): Promise<T | null> {
  try {
    return await act();
  } catch (error) {
    if (error instanceof ZooKeeperError) return null;
    throw error;
  }
}

/** Creates nodes before the load; existing ones are accepted. */
export async function prepare(
  client: RecordedClient,
  paths: readonly (readonly [path: string, data?: string])[],
): Promise<void> {
  await client.zk.connected();
  await Promise.all(paths.map(([path, data]) => attempt(() => client.zk.create(path, data ?? null))));
}

export interface Workload {
  readonly name: string;
  /** One sentence. */
  readonly about: string;
  /** Approximate number of operations per second without delays. */
  readonly perSecond: number;
  /** Lines of zoo.cfg that it needs. */
  readonly settings?: Settings;
  /** Called before the load, without faults. */
  setUp(context: WorkloadContext, client: RecordedClient): Promise<void>;
  /** Returns when the load has ended. */
  run(context: WorkloadContext): Promise<void>;
}

export function several(count: number, actor: (index: number) => Promise<void>): Promise<void> {
  return Promise.all(Array.from({ length: count }, (_, index) => actor(index))).then(() => {});
}
