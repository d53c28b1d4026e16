/**
 * Measures how much a lasting fault (scenarios.ts) disturbs an ensemble. Three clients start at
 * each voter, and work through the fault: a writer and a reader that each own an ephemeral node,
 * and a reader that owns none, and so needs no lease. The result counts elections, lost connections
 * and sessions, and the longest waits. It works on real processes and in the simulator.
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
const UNTIL_ASLEEP_MS = 2000;
const BETWEEN_REQUESTS_MS = 100;

/** A writer of large values pauses longer, so that it stays below this rate. */
const WRITTEN_BYTES_PER_MS = 250;
const NODES_AT_ONCE = 500;

export interface Measurement {
  /** Number of new epochs. */
  readonly elections: number;
  readonly disconnections: number;
  readonly expiredSessions: number;
  readonly failedRequests: number;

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
  const firstEpoch = await write(cluster, routes, scenario.nodes ?? 0);

  const leader = await cluster.leader();
  const followers = cluster.voters.filter((server) => server !== leader);
  const users = () =>
    [leader, ...followers].map(
      (home) => new User(cluster, routes, home, scenario.sessionMs ?? 6000),
    );
  const readers = users();
  const owningReaders = users();
  const writers = users();
  const owners = [...owningReaders, ...writers];
  const all = [...readers, ...owners];
  await Promise.all([
    ...readers.map(({ zk }) => zk.connected()),
    ...owners.map(({ zk }, index) => zk.create(`/lock${index}`, "", { ephemeral: true })),
  ]);

  // A fault usually meets servers that are asleep (decision 13).
  await time.sleep(UNTIL_ASLEEP_MS);

  const startMs = time.nowMs();
  const value = Buffer.alloc(scenario.valueBytes ?? 100);
  const working = [
    ...[...readers, ...owningReaders].map((user) =>
      user.repeat((zk) => zk.exists("/"), BETWEEN_REQUESTS_MS),
    ),
    ...writers.map((user) =>
      user.repeat(
        (zk) => zk.setData("/", value),
        BETWEEN_REQUESTS_MS + value.length / WRITTEN_BYTES_PER_MS,
      ),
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
    signal,
    rest,
    random: Random.of(seed, scenario.name),
  };

  await Promise.all([time.sleep(forMs).then(() => ending.abort()), scenario.run(stage)]);

  // A client's last wait ends only with an answer, so the ensemble must recover first.
  for (const server of cluster.servers) if (!server.running) server.start();
  await cluster.serves(SERVE_LIMIT_MS);
  const lastEpoch = await write(cluster, routes, 0);

  for (const user of all) user.isLeaving = true;
  await Promise.all(working);
  await Promise.all(all.map(({ zk }) => zk.close()));

  const sum = (count: (user: User) => number) =>
    all.reduce((total, user) => total + count(user), 0);
  const longestWaitMs = (users: readonly User[]) =>
    Math.max(...users.map((user) => longestGap([startMs, ...user.answeredMs])));
  return {
    elections: lastEpoch - firstEpoch,
    disconnections: sum((user) => user.disconnections),
    expiredSessions: sum((user) => Number(user.hasExpired)),
    failedRequests: sum((user) => user.failures),
    readWaitMs: longestWaitMs(readers),
    ownersReadWaitMs: longestWaitMs(owningReaders),
    writeWaitMs: longestGap([startMs, ...writers.flatMap((user) => user.answeredMs)]),
  };
}

/** Creates this number of nodes, and then writes to the root. Returns the epoch of that write. */
async function write(
  cluster: Testbed,
  { addresses }: ClientRoutes,
  nodes: number,
): Promise<number> {
  const zk = connect(addresses, {
    sessionTimeoutMs: 40_000,
    runtime: cluster.clientRuntime(addresses),
  });

  const data = Buffer.alloc(1000);
  for (let done = 0; done < nodes; done += NODES_AT_ONCE) {
    await Promise.all(
      Array.from({ length: NODES_AT_ONCE }, (_, at) => zk.create(`/n${done + at}`, data)),
    );
  }

  const { mzxid } = await zk.with({ retry: true }).setData("/", "");
  await zk.close();
  return epochOf(Number(mzxid) as Zxid);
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
  readonly zk: ZooKeeper;

  /** When a request has succeeded, or the client has learned that none will. */
  readonly answeredMs: number[] = [];

  disconnections = 0;
  failures = 0;
  hasExpired = false;

  /** Set to end `repeat` after the next answer. */
  isLeaving = false;
  readonly #cluster: Testbed;

  constructor(cluster: Testbed, { links }: ClientRoutes, home: Machine, sessionTimeoutMs: number) {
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
    this.#cluster = cluster;
  }

  /** Sends the request again and again, until the session expires or the user leaves. */
  async repeat(request: (zk: ZooKeeper) => Promise<unknown>, pauseMs: number): Promise<void> {
    const { time } = this.#cluster;
    let isDone = false;

    while (!isDone) {
      const hasSucceeded = await request(this.zk).then(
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
 * cannot be avoided, and the second happens only after half of syncLimit.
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
  if (ours.expiredSessions > theirs.expiredSessions) {
    problems.push(`${ours.expiredSessions} expired sessions instead of ${theirs.expiredSessions}`);
  }
  return problems;
}
