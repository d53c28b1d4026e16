/**
 * Faults that last, such as slow disks, slow links and pauses, and under which an ensemble should
 * stay available, without needless elections or expired sessions. measure.ts runs them, on real
 * processes (compare.ts) and in the simulator (model-tests/availability).
 */

import type { Machine, PeerPort, Testbed } from "../../harness/processes/testbed.ts";
import type { Disturbance } from "../../src/testing/host/wire.ts";
import { Random } from "../../src/testing/random.ts";

/** What a scenario acts on. */
interface Stage {
  readonly cluster: Testbed;

  /** The roles at the beginning of the scenario. */
  readonly leader: Machine;
  readonly followers: readonly Machine[];
  readonly observers: readonly Machine[];
  readonly random: Random;

  /** Aborted when the faults must end. */
  readonly signal: AbortSignal;

  /** Waits, by default until the end of the scenario. Ends early with the signal. */
  rest(ms?: number): Promise<void>;
}

export interface Scenario {
  readonly name: string;
  readonly about: string;

  /**
   * Ends when the stage's signal is aborted, and leaves no fault behind except for stopped servers.
   */
  run(stage: Stage): Promise<unknown>;

  readonly needsSlowDisks?: boolean;

  /** The number of observers, beside the voters. Default 0. */
  readonly observers?: number;

  /** For an ensemble in the middle of a migration: which of its servers are Apache's. */
  isApache?(id: number, voters: number): boolean;

  /**
   * Whether the leader is silent for `zoetrope.suspectAfter` or longer, which nobody can tell from
   * the beginning of a freeze.
   */
  readonly silencesLeader?: boolean;

  /**
   * For the simulator: how long a read may wait, if that is less than the faults alone would
   * explain.
   */
  readonly maxReadWaitMs?: number;

  /** Whether no server stops, so that a reader without an ephemeral node must notice nothing. */
  readonly sparesReaders?: boolean;

  /** The clients' session timeout. Default 6000. */
  readonly sessionMs?: number;

  /** Size of the values that are written. Default 100. */
  readonly valueBytes?: number;

  /** Number of nodes of 1 KB that are created first. */
  readonly nodes?: number;
}

/** Keeps a fault on these servers until the scenario ends. */
type Fault = (stage: Stage, servers: readonly Machine[]) => Promise<unknown>;
type Range = readonly [min: number, max: number];

/**
 * Repeats something on each server, with that server's own random numbers, so that two runs have
 * the same schedule.
 */
const repeated =
  (once: (stage: Stage, server: Machine) => Promise<void>): Fault =>
  (stage, servers) =>
    Promise.all(
      servers.map(async (server) => {
        const random = new Random(stage.random.below(2 ** 30));
        while (!stage.signal.aborted && server.running) await once({ ...stage, random }, server);
      }),
    );

/** Slow syncs. With `forMs`, a new delay is drawn at this interval. */
const slowDisks = (syncMs: Range, forMs?: number): Fault =>
  repeated(async ({ cluster, random, rest }, server) => {
    const heal = await cluster.disks.slow(server, random.int(...syncMs));
    await rest(forMs);
    await heal();
  });

/** The servers run and pause in turns. */
const pauses = (pauseMs: Range, runMs: Range): Fault =>
  repeated(async ({ random, rest }, server) => {
    await rest(random.int(...runMs));
    server.pause();
    await rest(random.int(...pauseMs));
    server.resume();
  });

/** One disturbance on all links between these servers and others, or on one kind of port. */
const links =
  (draw: (random: Random) => Disturbance, only?: PeerPort): Fault =>
  async ({ cluster, random, rest }, servers) => {
    const disturbance = draw(random);
    const routes = cluster.network.peerLinks.filter(({ from, to }) =>
      servers.some(({ id }) => id === from || id === to),
    );

    const heals = routes
      .filter(({ kind }) => kind === (only ?? kind))
      .flatMap(({ forth, back }) => [forth.disturb(disturbance), back.disturb(disturbance)]);

    await rest();
    for (const heal of heals) heal();
  };

const thinLinks = links((random) => ({ bytesPerSecond: random.int(400_000, 1_000_000) }));

/** Makes three scenarios of a fault: on a follower, on the leader, and on all servers. */
function everywhere({ name, about, ...rest }: Omit<Scenario, "run">, fault: Fault): Scenario[] {
  const at = (
    place: string,
    where: string,
    pick: (stage: Stage) => readonly Machine[],
  ): Scenario => ({
    ...rest,
    name: `${name}/${place}`,
    about: `${about}, ${where}`,
    run: (stage) => fault(stage, pick(stage)),
  });

  return [
    {
      ...at("follower", "at a follower", ({ followers }) => followers.slice(0, 1)),
      silencesLeader: false,
    },
    at("leader", "at the leader", ({ leader }) => [leader]),
    at("all", "at all servers", ({ leader, followers }) => [leader, ...followers]),
  ];
}

/** Acts five seconds into the scenario. */
async function later({ rest }: Stage, act: () => unknown): Promise<void> {
  await rest(5000);
  await act();
}

async function pauseFor({ rest }: Stage, server: Machine, ms?: number): Promise<void> {
  server.pause();
  await rest(ms);
  server.resume();
}

/** No packet passes between these servers and the others. Clients still reach all servers. */
async function cutOff({ cluster, rest }: Stage, servers: readonly Machine[]): Promise<void> {
  const isInside = (id: number) => servers.some((server) => server.id === id);
  const heals = cluster.network.peerLinks
    .filter(({ from, to }) => isInside(from) !== isInside(to))
    .flatMap(({ forth, back }) => [forth.disturb({ hold: true }), back.disturb({ hold: true })]);

  await rest();
  for (const heal of heals) heal();
}

/** The two ways in which a leader is replaced while it may still have clients. */
function losingTheLeader(
  name: string,
  where: string,
  ensemble: Pick<Scenario, "observers" | "isApache" | "sessionMs">,
): Scenario[] {
  const common = { silencesLeader: true, sessionMs: 4000, ...ensemble };
  return [
    {
      ...common,
      name: `${name}/frozen`,
      about: `the leader freezes, ${where}`,
      run: (stage) => pauseFor(stage, stage.leader),
    },
    {
      ...common,
      name: `${name}/cut-off`,
      about: `the leader is cut off from the other voters, and not from its clients, ${where}`,
      run: (stage) => cutOff(stage, [stage.leader, ...stage.observers]),
    },
  ];
}

/** An election is wanted here, and soon. */
export const FROZEN_LEADER: Scenario = {
  name: "frozen-leader",
  about: "the leader freezes on a healthy network",
  silencesLeader: true,
  run: (stage) => pauseFor(stage, stage.leader),
};

export const SCENARIOS: readonly Scenario[] = [
  ...everywhere(
    {
      name: "slow-disk",
      about: "syncs take 0.5 to 4 s",
      maxReadWaitMs: 500,
      needsSlowDisks: true,
    },
    slowDisks([500, 4000], 8000),
  ),
  ...everywhere(
    { name: "delay", about: "packets take 50 to 300 ms", sparesReaders: true },
    links((random) => ({ delayMs: random.int(50, 200), jitterMs: 100 })),
  ),
  ...everywhere(
    {
      name: "long-delay",
      about: "packets take 0.6 to 1.5 s",
      sessionMs: 40_000,
      silencesLeader: true,
    },
    links((random) => ({ delayMs: random.int(600, 1500) })),
  ),
  ...everywhere(
    {
      name: "thin-link",
      about: "values of 500 KB at 0.4 to 1 MB/s",
      valueBytes: 500_000,
      sparesReaders: true,
    },
    thinLinks,
  ),
  ...everywhere(
    { name: "throttled", about: "a tenth of the CPU time, in slices" },
    pauses([100, 350], [15, 35]),
  ),
  ...everywhere(
    { name: "pauses", about: "a pause of 1 to 4 s every few seconds", silencesLeader: true },
    pauses([1000, 4000], [2000, 6000]),
  ),
  {
    name: "pauses/each-leader",
    about: "a pause of 1 to 4 s every few seconds, at whichever server leads",
    silencesLeader: true,
    run: async (stage) => {
      while (!stage.signal.aborted) {
        await pauseFor(stage, await stage.cluster.leader(30_000), stage.random.int(1000, 4000));
        await stage.rest(9000);
      }
    },
  },
  {
    name: "pauses/long",
    about: "all servers pause for 8 s; the leader wakes up first, and hears no client yet",
    sessionMs: 4000,
    run: async (stage) => {
      const { cluster, leader } = stage;
      const heals = cluster.network.clientLinks.map(({ forth }) => forth.disturb({ hold: true }));
      await Promise.all(
        cluster.servers.map((server) => pauseFor(stage, server, server === leader ? 7500 : 8000)),
      );
      for (const heal of heals) heal();
    },
  },
  {
    name: "long-delay/txns",
    about: "packets on the quorum ports wait in a queue for 2.8 to 3.5 s",
    sparesReaders: true,
    sessionMs: 40_000,
    run: (stage) =>
      links((random) => ({ delayMs: random.int(2800, 3500) }), "quorum")(
        stage,
        stage.cluster.servers,
      ),
  },
  {
    name: "blackouts",
    about: "all links carry nothing for 2 s every few seconds, and return one by one",
    sparesReaders: true,
    run: async ({ cluster, random, rest, signal }) => {
      while (!signal.aborted) {
        const blackouts = cluster.network.peerLinks.map(async ({ forth, back }) => {
          const heals = [forth.disturb({ hold: true }), back.disturb({ hold: true })];
          await rest(random.int(2000, 3500));
          for (const heal of heals) heal();
        });
        await Promise.all(blackouts);
        await rest(5000);
      }
    },
  },
  {
    name: "large-tree",
    about: "a follower of a tree of 20 MB restarts, at 0.4 to 1 MB/s",
    nodes: 20_000,
    run: (stage) =>
      Promise.all([
        thinLinks(stage, stage.cluster.servers),
        stage.followers[0]!.kill().then(() => later(stage, () => stage.followers[0]!.start())),
      ]),
  },
  {
    name: "last-follower",
    about: "just a quorum runs, and a follower pauses for 8.5 s",
    sessionMs: 4000,
    run: async (stage) => {
      for (const server of stage.followers.slice(stage.cluster.quorum - 1)) await server.kill();
      await later(stage, () => pauseFor(stage, stage.followers[0]!, 8500));
    },
  },
  {
    name: "slow-move",
    about: "syncs take 1.5 s, and a follower is killed",
    maxReadWaitMs: 3500,
    needsSlowDisks: true,
    run: (stage) =>
      Promise.all([
        slowDisks([1500, 1500])(stage, stage.cluster.servers),
        later(stage, () => stage.followers[0]!.kill()),
      ]),
  },
  {
    name: "slow-election",
    about: "syncs take 1.5 s, and the leader pauses for 3 s",
    needsSlowDisks: true,
    run: (stage) =>
      Promise.all([
        slowDisks([1500, 1500])(stage, stage.cluster.servers),
        later(stage, () => pauseFor(stage, stage.leader, 3000)),
      ]),
  },
  FROZEN_LEADER,
  {
    name: "cut-off/leader",
    about: "the leader is cut off from the other servers, and not from its clients",
    silencesLeader: true,
    sessionMs: 4000,
    run: (stage) => cutOff(stage, [stage.leader]),
  },
  {
    name: "cut-off/follower",
    about: "a follower is cut off from the other servers, with sessions just above syncLimit",
    sessionMs: 11_000,
    // The clients work first. A session that has been idle for 2 s is at risk with Apache too.
    run: (stage) => later(stage, () => cutOff(stage, stage.followers.slice(0, 1))),
  },
  ...losingTheLeader("observer", "with an observer", { observers: 1 }),
  ...losingTheLeader("apache-observer", "with an observer that is Apache's", {
    observers: 1,
    isApache: (id, voters) => id > voters,
  }),
  {
    name: "apache-observer/wakes-cut-off",
    about: "the leader freezes, and wakes up cut off, with an observer that is Apache's",
    observers: 1,
    isApache: (id, voters) => id > voters,
    silencesLeader: true,
    run: async (stage) => {
      const { leader, observers, rest } = stage;
      await Promise.all([
        pauseFor(stage, leader, 8500),
        rest(1500).then(() => cutOff(stage, [leader, ...observers])),
      ]);
    },
  },

  // Among servers with equal histories, the highest id of a quorum is elected.
  ...losingTheLeader("apache-follower", "with a follower that is Apache's", {
    isApache: (id) => id === 1,
  }),

  // An Apache leader that is cut off tells clients with short sessions that these have expired. It
  // is chance which clients come to it, whatever the other servers are.
  ...losingTheLeader("apache-leader", "and only one server is ours", {
    isApache: (id) => id > 1,
    sessionMs: 20_000,
  }),
];
