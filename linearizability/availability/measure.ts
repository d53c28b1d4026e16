/**
 * Measures how much a lasting fault (scenarios.ts) disturbs an ensemble. Three clients start at
 * each server, and work through the fault: a writer and a reader that each hold a lock (an
 * ephemeral node), and a reader that holds none, and so needs no lease. The result counts
 * elections, lost connections, sessions and writes, the time in which a lock had two holders, and
 * the longest waits. It works on real processes and in the simulator.
 */
import { setMaxListeners } from "node:events";
import type { ClientRoutes, Machine, Testbed } from "../../harness/processes/testbed.ts";
import { epochOf, type Zxid } from "../../spec/vocabulary.ts";
import { connect } from "../../src/client/connect.ts";
import type { ZooKeeper } from "../../src/client/zookeeper.ts";
import { Random } from "../../src/testing/random.ts";
import type { Scenario } from "./scenarios.ts";

/** The settings of Apache's zoo_sample.cfg. */
export const USUAL_LIMITS = { tickTime: "2000", initLimit: "10", syncLimit: "5" };

/** All servers must serve within this time, before the fault and after it. */
const SERVE_LIMIT_MS = 90_000;

/**
 * The time from the start of the clients to the fault. Servers have exchanged heartbeats by then.
 */
const UNTIL_FAULT_MS = 2000;

const LOCKS = "/locks";
const BETWEEN_REQUESTS_MS = 100;

/** A writer of large values pauses longer, so that it stays below this rate. */
const WRITTEN_BYTES_PER_MS = 250;
const NODES_AT_ONCE = 500;

export interface Measurement {
  /** Number of new epochs. */
  readonly elections: number;
  readonly disconnections: number;

  /** The clients whose sessions have expired, such as "the writer of follower 1". */
  readonly expired: readonly string[];

  readonly failedRequests: number;

  /** Number of acknowledged writes that the tree lacks at the end. */
  readonly lostWrites: number;

  /**
   * The longest time for which the holder of a lock was told that it has the lock, after another
   * client had been told that the lock is free.
   */
  readonly twoHoldersMs: number;

  /** The longest time in which some reader without an ephemeral node got no answer. */
  readonly readWaitMs: number;

  /** The same for the readers that own an ephemeral node. */
  readonly ownersReadWaitMs: number;

  /** The longest time in which no write succeeded. */
  readonly writeWaitMs: number;
}

/**
 * Runs a scenario for `forMs`. The servers must have been started with `USUAL_LIMITS`.
 * @throws if they do not all serve after the faults
 */
export async function measure(
  cluster: Testbed,
  scenario: Scenario,
  seed: number,
  forMs: number,
): Promise<Measurement> {
  const { time } = cluster;
  await cluster.serves(SERVE_LIMIT_MS);
  const routes = await cluster.network.openClientLinks();
  await prepare(cluster, routes, scenario.nodes ?? 0);
  const first = await writeRoot(cluster, routes);

  const leader = await cluster.leader();
  const followers = cluster.voters.filter((server) => server !== leader);
  const observers = cluster.servers.filter((server) => !cluster.voters.includes(server));
  const homes = new Map([
    ["the leader", leader],
    ...followers.map((server, index) => [`follower ${index + 1}`, server] as const),
    ...observers.map((server, index) => [`observer ${index + 1}`, server] as const),
  ]);

  const sessionMs = scenario.sessionMs ?? 6000;
  const users = (kind: string) =>
    [...homes].map(
      ([place, home]) => new User(`${kind} of ${place}`, cluster, routes, home, sessionMs),
    );
  const readers = users("the reader");
  const owningReaders = users("the holder");
  const writers = users("the writer");
  const owners = [...owningReaders, ...writers];
  const all = [...readers, ...owners];
  await Promise.all([
    ...readers.map(({ zk }) => zk.connected()),
    ...owners.map(({ zk }, index) => zk.create(`${LOCKS}/${index}`, "", { ephemeral: true })),
  ]);

  await time.sleep(UNTIL_FAULT_MS);

  const startMs = time.nowMs();
  const value = Buffer.alloc(scenario.valueBytes ?? 100);
  const locks = owningReaders.map((holder, index) => new Lock(String(index), holder));
  const readLocks = async (user: User): Promise<void> => {
    const held = await user.zk.getChildren(LOCKS);
    for (const lock of locks) lock.seen(user, held, time.nowMs());
  };

  // Each write increases the version of the root by one.
  const versions: number[] = [];
  const write = async ({ zk }: User): Promise<void> => {
    const { version } = await zk.setData("/", value);
    versions.push(version);
  };

  const working = [
    ...[...readers, ...owningReaders].map((user) => user.repeat(readLocks, BETWEEN_REQUESTS_MS)),
    ...writers.map((user) =>
      user.repeat(write, BETWEEN_REQUESTS_MS + value.length / WRITTEN_BYTES_PER_MS),
    ),
  ];

  const ending = new AbortController();
  const { signal } = ending;
  setMaxListeners(0, signal);
  const rest = (ms = forMs) => time.sleep(ms, signal);
  const stage = {
    cluster,
    leader,
    followers,
    observers,
    signal,
    rest,
    random: Random.of(seed, scenario.name),
  };

  await Promise.all([time.sleep(forMs).then(() => ending.abort()), scenario.run(stage)]);

  // A client's last wait ends only with an answer, so the ensemble must recover first.
  for (const server of cluster.servers) if (!server.running) server.start();
  await cluster.serves(SERVE_LIMIT_MS);

  for (const user of all) user.isLeaving = true;
  await Promise.all(working);
  const last = await writeRoot(cluster, routes);
  await Promise.all(all.map(({ zk }) => zk.close()));

  // If a write is lost, a later write gets its version again, or no write reaches that version.
  const keptVersions = new Set(versions.filter((version) => version < last.version));

  const sum = (count: (user: User) => number) =>
    all.reduce((total, user) => total + count(user), 0);
  const longestWaitMs = (users: readonly User[]) =>
    Math.max(...users.map((user) => longestGap([startMs, ...user.answeredMs])));
  return {
    elections: last.epoch - first.epoch,
    disconnections: sum((user) => user.disconnections),
    expired: all.filter((user) => user.hasExpired).map((user) => user.name),
    failedRequests: sum((user) => user.failures),
    lostWrites: versions.length - keptVersions.size,
    twoHoldersMs: Math.max(...locks.map((lock) => lock.twoHoldersMs)),
    readWaitMs: longestWaitMs(readers),
    ownersReadWaitMs: longestWaitMs(owningReaders),
    writeWaitMs: longestGap([startMs, ...writers.flatMap((user) => user.answeredMs)]),
  };
}

/** A client for the work before and after the faults. */
function patientClient(cluster: Testbed, { addresses }: ClientRoutes): ZooKeeper {
  return connect(addresses, {
    sessionTimeoutMs: 40_000,
    runtime: cluster.clientRuntime(addresses),
  });
}

/** Creates the parent of the locks, and this number of further nodes. */
async function prepare(cluster: Testbed, routes: ClientRoutes, nodes: number): Promise<void> {
  const zk = patientClient(cluster, routes);
  await zk.create(LOCKS, "");

  const data = Buffer.alloc(1000);
  for (let done = 0; done < nodes; done += NODES_AT_ONCE) {
    await Promise.all(
      Array.from({ length: NODES_AT_ONCE }, (_, at) => zk.create(`/n${done + at}`, data)),
    );
  }
  await zk.close();
}

/** Writes to the root. Returns the epoch of that write, and the version that it gives the root. */
async function writeRoot(
  cluster: Testbed,
  routes: ClientRoutes,
): Promise<{ readonly epoch: number; readonly version: number }> {
  const zk = patientClient(cluster, routes);
  const { mzxid, version } = await zk.with({ retry: true }).setData("/", "");
  await zk.close();
  return { epoch: epochOf(Number(mzxid) as Zxid), version };
}

/** What the readers are told about one lock, whose holder never releases it. */
class Lock {
  readonly #name: string;
  readonly #holder: User;

  /** When the holder was last told that it has the lock, and anybody first that it is free. */
  #lastHeldMs = Number.NEGATIVE_INFINITY;
  #firstFreeMs = Number.POSITIVE_INFINITY;

  constructor(name: string, holder: User) {
    this.#name = name;
    this.#holder = holder;
  }

  /** A reader has been told that these locks are held. */
  seen(reader: User, held: readonly string[], nowMs: number): void {
    if (!held.includes(this.#name)) {
      this.#firstFreeMs = Math.min(this.#firstFreeMs, nowMs);
    } else if (reader === this.#holder) {
      this.#lastHeldMs = nowMs;
    }
  }

  get twoHoldersMs(): number {
    return Math.max(0, Math.round(this.#lastHeldMs - this.#firstFreeMs));
  }
}

/** The longest interval between two neighbours among these times, which it sorts. */
function longestGap(timesMs: number[]): number {
  timesMs.sort((a, b) => a - b);

  let longestMs = 0;
  for (let index = 1; index < timesMs.length; index++) {
    longestMs = Math.max(longestMs, timesMs[index]! - timesMs[index - 1]!);
  }
  return Math.round(longestMs);
}

/** One session, which begins at `home` and may move to any server. */
class User {
  readonly name: string;
  readonly zk: ZooKeeper;

  /** When a request has succeeded, or the client has learned that none will. */
  readonly answeredMs: number[] = [];

  disconnections = 0;
  failures = 0;
  hasExpired = false;

  /** Set to end `repeat` after the next answer. */
  isLeaving = false;
  readonly #cluster: Testbed;

  constructor(
    name: string,
    cluster: Testbed,
    { links }: ClientRoutes,
    home: Machine,
    sessionTimeoutMs: number,
  ) {
    const first = links.findIndex(({ to }) => to === home.id);
    const addresses = [...links.slice(first), ...links.slice(0, first)]
      .map(({ address }) => address)
      .join(",");

    let wasConnected = false;
    const stateChanged = (state: string): void => {
      if (wasConnected && state === "disconnected") this.disconnections++;
      wasConnected = state === "connected";
      this.hasExpired ||= state === "expired";
    };

    const oneSession = { renewSession: false, localExpiry: false, shuffle: false };
    const runtime = cluster.clientRuntime(addresses);
    this.zk = connect(addresses, {
      ...oneSession,
      sessionTimeoutMs,
      runtime,
      observer: { stateChanged },
    });
    this.name = name;
    this.#cluster = cluster;
  }

  /** Sends the request again and again, until the session expires or the user leaves. */
  async repeat(request: (user: User) => Promise<void>, pauseMs: number): Promise<void> {
    const { time } = this.#cluster;
    let isDone = false;

    while (!isDone) {
      const hasSucceeded = await request(this).then(
        () => true,
        () => false,
      );
      if (!hasSucceeded) this.failures++;
      if (hasSucceeded || this.hasExpired) this.answeredMs.push(time.nowMs());

      isDone = this.hasExpired || (hasSucceeded && this.isLeaving);
      await time.sleep(pauseMs);
    }
  }
}

/**
 * The elections that are forgiven if the leader falls silent for a while. The first false alarm
 * cannot be avoided, and the second happens only after twice `suspectAfter`.
 */
const FALSE_ALARMS = 1;

/**
 * Compares `ours` with `theirs`, the measurement of an ensemble that detects failures by syncLimit
 * alone. Returns a sentence for each way in which ours is worse.
 */
export function needlessDisturbances(
  { silencesLeader }: Scenario,
  ours: Measurement,
  theirs: Measurement,
): string[] {
  const problems: string[] = [];
  const forgiven = silencesLeader ? FALSE_ALARMS : 0;
  if (ours.elections > theirs.elections + forgiven) {
    problems.push(`${ours.elections} elections instead of ${theirs.elections}`);
  }

  const lost = ours.expired.filter((name) => !theirs.expired.includes(name));
  if (lost.length > 0) {
    problems.push(`the session has expired for ${lost.join(", ")}`);
  }

  if (ours.lostWrites > theirs.lostWrites) {
    problems.push(`${ours.lostWrites} lost writes instead of ${theirs.lostWrites}`);
  }
  if (ours.twoHoldersMs > 0 && theirs.twoHoldersMs === 0) {
    problems.push(`a lock has had two holders for ${ours.twoHoldersMs} ms`);
  }
  return problems;
}
