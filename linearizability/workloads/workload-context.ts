/**
 * What a workload is, and what it works with. A workload is what the clients do during a run with
 * faults, such as using registers or locks. It checks nothing itself: its clients record every
 * operation in the history, which the checker judges later.
 *
 * Most workloads nest three helpers: `crowd` starts several actors, `actor` gives each a new client
 * whenever its session has ended, and `paced` repeats an action at a given rate. Workloads run on
 * real processes and in the simulator.
 */
import { setMaxListeners } from "node:events";
import type { ServerKind } from "../../harness/processes/launch.ts";
import type { OptionalRequest } from "../../harness/processes/survey.ts";
import type { ClientRoutes, Testbed, Time } from "../../harness/processes/testbed.ts";
import type { Settings } from "../../harness/processes/zoo-cfg.ts";
import { ZooKeeperError } from "../../src/client/index.ts";
import { Random } from "../../src/testing/random.ts";
import { RecordedClient } from "../recording/recorded-client.ts";
import type { Recorder } from "../recording/recorder.ts";

export interface WorkloadContextOptions {
  readonly recorder: Recorder;
  readonly seed: number;

  /** Connect string of the links that all clients share. */
  readonly addresses: string;
  readonly cluster: Pick<Testbed, "time" | "network" | "clientRuntime" | "sandbox">;

  /**
   * The optional requests that the servers do not support. It is given only if the servers may be
   * other than Zoetrope's.
   */
  readonly missingRequests?: ReadonlySet<string> | undefined;

  /** Session timeout of clients that do not choose their own. */
  readonly sessionMs: number;

  /** Factor for the rate of every workload. */
  readonly load: number;

  /** Rate of all workloads together if `load` is 1 and answers arrive without delay. */
  readonly perSecond: number;

  /** Minimum rate that all clients together must reach. */
  readonly minPerSecond: number;
}

/** One client's own links to every server, which can be blocked or moved separately. */
export interface PrivateLinks {
  readonly addresses: string;

  /**
   * Resets its connections and refuses new ones for a while, so that the client changes its server.
   */
  move(forMs: number): void;

  /** Blocks all traffic until the returned function is called. */
  cutOff(): () => void;

  /** Limits the bytes per second to the client until the returned function is called. */
  trickle(bytesPerSecond: number): () => void;

  close(): Promise<void>;
}

/** Interval in ms at which a group of clients may grow. */
const JOIN_EVERY_MS = 1000;

/** `stir` always wakes a client with this rate or more, and a slower one only by chance. */
const BUSY_PER_SECOND = 10;

/** Shared by all workloads of a run. It opens their clients, paces them, and ends the load. */
export class WorkloadContext {
  readonly load: number;
  readonly sessionMs: number;
  readonly time: Time;

  /**
   * While a nemesis sets this, the generated load causes no txn through the servers with these
   * addresses. No session begins or ends then, and those with short timeouts are closed first.
   */
  quietServers: readonly string[] | null = null;

  readonly #options: WorkloadContextOptions;
  readonly #stop = new AbortController();
  readonly #clients = new Set<RecordedClient>();

  /**
   * For each paced client that waits for its next action: a function that wakes it, and its rate.
   */
  readonly #resting = new Map<() => void, number>();

  constructor(options: WorkloadContextOptions) {
    this.#options = options;
    this.load = options.load;
    this.sessionMs = options.sessionMs;
    this.time = options.cluster.time;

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

  /** Whether the servers support the request whose opcode has this name. */
  has(request: string): boolean {
    return !this.#options.missingRequests?.has(request);
  }

  /** Whether the servers are known to be Zoetrope's. */
  get hasZoetrope(): boolean {
    return this.#options.missingRequests === undefined;
  }

  /** Whether the ensemble has other users too. */
  get isShared(): boolean {
    return this.#options.cluster.sandbox !== undefined;
  }

  /** For each server, the connect string of a client that uses no other. */
  get serverAddresses(): string[] {
    return this.#options.addresses.split(",");
  }

  /** The random numbers for the part of the run with this name. */
  random(name: string): Random {
    return Random.of(this.#options.seed, name);
  }

  /** Opens a client that records its operations. It connects in the background. */
  open(
    random: Random,
    {
      timeoutMs = this.sessionMs,
      addresses = this.#options.addresses,
      readOnly = false,
      isOutside = false,
    } = {},
  ): RecordedClient {
    const { recorder, cluster } = this.#options;
    const client = new RecordedClient({
      recorder,
      cluster,
      addresses,
      timeoutMs,
      readOnly,
      isOutside,
      random,
    });
    this.#clients.add(client);
    return client;
  }

  async openLinks(): Promise<PrivateLinks> {
    return privateLinks(await this.#options.cluster.network.openClientLinks(), this.time);
  }

  async close(client: RecordedClient): Promise<void> {
    if (client.alive) await client.zk.close();
    this.#clients.delete(client);
  }

  /** Forgets a client that has already ended in another way, so that `closeAll` skips it. */
  forget(client: RecordedClient): void {
    this.#clients.delete(client);
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.#clients].map((client) => this.close(client)));
  }

  /**
   * Starts `count` clients, or more if the workload must produce the whole load alone. Each client
   * waits for its answers, so further clients are added if answers take long on a busy machine.
   */
  async crowd(count: number, actor: (index: number) => Promise<void>): Promise<void> {
    const first = this.#crowdOf(count);
    await Promise.all([
      several(first, actor),
      this.#join(first, this.largestCrowdOf(count), actor),
    ]);
  }

  /** Adds a fifth more actors each second while the throughput without faults is too low. */
  async #join(
    size: number,
    maxSize: number,
    actor: (index: number) => Promise<void>,
  ): Promise<void> {
    await this.sleep(JOIN_EVERY_MS);
    if (!this.running || size >= maxSize) return;

    const { isQuiet, throughput } = this.#options.recorder.tally;
    const isTooSlow = isQuiet && throughput < this.#options.minPerSecond;
    const joining = isTooSlow ? Math.min(Math.ceil(size / 5), maxSize - size) : 0;
    const joined = several(joining, (index) => actor(size + index));
    await Promise.all([joined, this.#join(size + joining, maxSize, actor)]);
  }

  /** The number of actors to which `crowd(count, …)` can grow. */
  largestCrowdOf(count: number): number {
    return 3 * this.#crowdOf(count);
  }

  #crowdOf(count: number): number {
    const { minPerSecond, perSecond, load } = this.#options;
    return Math.ceil(count * Math.max(1, minPerSecond / load / perSecond));
  }

  /** Waits; ends early when the load ends. */
  sleep(ms: number): Promise<void> {
    return this.time.sleep(ms, this.#stop.signal);
  }

  /**
   * Runs clients one after the other, each until its session ends. `life` is called repeatedly with
   * the same client until its session or the load ends.
   */
  async actor(
    name: string,
    life: (client: RecordedClient, random: Random) => Promise<void>,
  ): Promise<void> {
    const random = this.random(name);

    while (this.running) {
      const client = this.open(random);
      await attempt(() => client.zk.connected());
      while (this.running && client.alive) await attempt(() => life(client, random));
      await this.close(client);
    }
  }

  /**
   * Calls `act` sequentially with an average rate of `perSecond`; time lost by a slow call is not
   * made up for.
   */
  async paced(
    perSecond: number,
    random: Random,
    client: RecordedClient,
    act: () => Promise<void>,
  ): Promise<void> {
    const everyMs = 1000 / (perSecond * this.load);
    let nextMs = this.time.nowMs() + random.next() * everyMs;

    while (this.running && client.alive) {
      const lateMs = this.time.nowMs() - nextMs;
      if (lateMs < 0) await this.#rest(-lateMs, perSecond);

      // The next interval counts from when this action was due, but at most one interval ago.
      const nowMs = this.time.nowMs();
      const fromMs = Math.min(nowMs, Math.max(nextMs, nowMs - everyMs));
      nextMs = fromMs + everyMs * (0.5 + random.next());
      await attempt(act);
    }
  }

  /**
   * Wakes up to `count` paced clients, preferably busy ones, so that a fault meets requests even
   * under a light load.
   */
  stir(random: Random, count: number): void {
    for (const [wake, perSecond] of random.shuffled([...this.#resting]).slice(0, count)) {
      if (random.chance(perSecond / BUSY_PER_SECOND)) wake();
    }
  }

  #rest(ms: number, perSecond: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#resting.delete(wake);
        resolve();
      };
      this.#resting.set(wake, perSecond);
      void this.sleep(ms).then(wake);
    });
  }
}

function privateLinks(group: ClientRoutes, time: Time): PrivateLinks {
  const { links } = group;

  const healAll = (heals: readonly (() => void)[]) => (): void => {
    for (const heal of heals) heal();
  };

  return {
    addresses: group.addresses,
    move: (forMs) => {
      // Only the link in use is blocked, so that the client reconnects through the others.
      const used = links.filter((link) => link.connections > 0);
      const heal = healAll(used.map((link) => link.forth.disturb({ refuse: true })));
      for (const link of used) link.reset();
      void time.sleep(forMs).then(heal);
    },
    cutOff: () =>
      healAll(
        links.flatMap((link) => [
          link.forth.disturb({ hold: true }),
          link.back.disturb({ hold: true }),
        ]),
      ),
    trickle: (bytesPerSecond) =>
      healAll(links.map((link) => link.back.disturb({ bytesPerSecond, sliceBytes: 4096 }))),
    close: () => group.close(),
  };
}

/**
 * Returns null in place of a ZooKeeperError. Such errors are normal under faults, and the history
 * has them.
 */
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
  await Promise.all(
    paths.map(([path, data]) => attempt(() => client.zk.create(path, data ?? null))),
  );
}

export interface Workload {
  /** Command lines and saved schedules refer to the workload by this name. */
  readonly name: string;

  /** One sentence, for `npm run faults -- --list`. */
  readonly about: string;

  /** Approximate number of operations per second without delays. */
  readonly perSecond: number;

  /** Whether so many clients compete for its znodes that the checker's search may give up. */
  readonly isContended?: true;

  /** Lines of zoo.cfg that it needs. */
  readonly settings?: Settings;

  /** A request that not all servers support, and without which the workload cannot run. */
  readonly uses?: OptionalRequest;

  /** Returns a sentence that says why it cannot run with this kind of servers; null if it can. */
  readonly lacks?: (kind: ServerKind | "given") => string | null;

  /** Called before the load, without faults. */
  setUp(context: WorkloadContext, client: RecordedClient): Promise<void>;

  /** Returns when the load has ended. */
  run(context: WorkloadContext): Promise<void>;

  /** Called after the load, when all servers serve again. */
  finish?(): Promise<void>;
}

/** Runs `count` actors at the same time, and waits for all of them. */
export function several(count: number, actor: (index: number) => Promise<void>): Promise<void> {
  return Promise.all(Array.from({ length: count }, (_, index) => actor(index))).then(() => {});
}
