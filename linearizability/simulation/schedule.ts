/**
 * Everything that decides a simulated run, and how fast-check draws it. Each schedule has its own ensemble, settings,
 * workloads and kinds of faults (swarm testing: Groce et al., ISSTA 2012).
 */
import * as S from "effect/Schema";
import fc from "fast-check";
import type { AnyStateNode } from "xstate";
import { charts } from "../../spec/charts.ts";
import { NEMESES } from "../nemeses/index.ts";
import { WORKLOADS } from "../workloads/index.ts";

/** A leader sends a snapshot where it would read its log, as it does if the missing txns are many. */
export const PREFERS_SNAPSHOTS = "snapshots instead of the log";

/** Snapshots take many turns, as those of large trees do, so that they contain parts of later txns. */
export const FUZZY_SNAPSHOTS = "fuzzy snapshots";

/** Lines of zoo.cfg that a schedule may have. */
export const FEATURES: Readonly<Record<string, readonly string[]>> = {
  "frequent snapshots": ["snapCount=40"],
  [FUZZY_SNAPSHOTS]: ["snapCount=60"],
  "short memory of commits": ["commitLogCount=3"],
  [PREFERS_SNAPSHOTS]: ["commitLogCount=1"],
  "observers learn from followers": ["observerMasterPort=2191"],
  "the leader serves no clients": ["leaderServes=no"],
  "local sessions": ["localSessionsEnabled=true", "localSessionsUpgradingEnabled=true"],
  "observers wait before they reconnect": ["observer.reconnectDelayMs=50", "observer.election.DelayMs=50"],
  "observers keep no log": ["syncEnabled=false"],
  "old files are purged": ["autopurge.purgeInterval=1"],
  "hasty suspicion": ["zoetrope.suspectAfter=150"],
  "syncLimit alone": ["zoetrope.suspectAfter=0"],
  "no digests": ["digest.enabled=false"],
  "gzip snapshots": ["snapshot.compression.method=gz", "snapCount=60"],
  "snappy snapshots": ["snapshot.compression.method=snappy", "snapCount=60"],
  "few outstanding requests": ["globalOutstandingLimit=5"],
};

/** These charts take their steps outside the server's trace, so that no fault can be aimed at their states. */
const UNTRACED = ["login", "session", "server-connection", "client-connection", "forwarded-write", "lease-renewal"];

/** Without the states that a chart only passes through within a step. */
function leavesOf({ states, always, path }: AnyStateNode): string[] {
  if (always?.some(({ guard, target }) => guard === undefined && target !== undefined)) return [];
  return Object.keys(states).length === 0 ? [path.join(".")] : Object.values(states).flatMap(leavesOf);
}

/** The states at which a fault can be aimed. */
export const STATES: readonly string[] = charts
  .filter(({ machine }) => !UNTRACED.includes(machine.id))
  .flatMap(({ machine }) => leavesOf(machine.root).map((leaf) => `${machine.id}: ${leaf}`));

export const AIMABLE: readonly string[] = NEMESES.filter(({ aimable }) => aimable).map(({ name }) => name);

const Natural = S.Int.pipe(S.nonNegative());
const oneOf = (names: readonly string[]) => S.Literal(...names);
const NemesisName = oneOf(NEMESES.map(({ name }) => name));

const Strike = S.Struct({
  /** Since the start of the load. */
  atMs: Natural,
  nemesis: NemesisName,
  holdMs: Natural,
  /** Decides the nemesis' own choices. */
  seed: Natural,
  /** With this, the strike waits from `atMs` on until a server enters the state, and then for `afterMs`. */
  when: S.optional(
    S.Struct({ state: oneOf(STATES), afterMs: Natural, target: S.Literal("that server", "its leader") }),
  ),
});
export type Strike = typeof Strike.Type;

export const Schedule = S.Struct({
  strikes: S.Array(Strike),
  /** After the strikes, this fault hits as many servers as a quorum can spare, and stays. */
  lasting: S.NullOr(oneOf(AIMABLE)),
  /** Whether a backup follows the run, from which all servers are restored at the end. */
  restores: S.Boolean,
  workloads: S.Array(oneOf(WORKLOADS.map(({ name }) => name))),
  features: S.Array(oneOf(Object.keys(FEATURES))),
  /** Duration of the load with strikes. */
  faultMs: Natural,
  voters: S.Int.pipe(S.positive()),
  observers: Natural,
  /** Factor for the rate of every workload. */
  load: S.Positive,
  tickTimeMs: Natural,
  syncLimitTicks: Natural,
  sessionMs: Natural,
  /** The longest one-way delay and the longest disk operation without faults. */
  networkMs: S.Positive,
  diskMs: S.Positive,
  /** Whether the servers' traces are replayed through the charts, which doubles the cost of a run. */
  checksTraces: S.Boolean,
  /** Decides delays, and the clients' choices. */
  seed: Natural,
});
export type Schedule = typeof Schedule.Type;

/** Mean time between two timed strikes, the time for which the longest lasts, and their number. */
const PACES = [
  { everyMs: 20, longestMs: 20, count: 200 },
  { everyMs: 60, longestMs: 100, count: 80 },
  { everyMs: 150, longestMs: 500, count: 50 },
  { everyMs: 500, longestMs: 4000, count: 30 },
  { everyMs: 1500, longestMs: 12_000, count: 20 },
] as const;
/** These add many clients, so they are in few schedules. */
const COSTLY = ["connection-storm", "slow-readers"];

const CHANGE_VOTERS = ["reconfig", "resize"];

function draw<T>(arbitrary: fc.Arbitrary<T>, seed: number): T {
  return fc.sample(arbitrary, { seed, numRuns: 1, unbiased: true })[0]!;
}

/**
 * The same seed gives the same schedule, as long as the lists of nemeses, workloads and states are the same.
 * `focus`: a nemesis that takes the place of every fourth strike, among three voters or more that stay the same.
 */
export function scheduleOf(seed: number, focus?: string): Schedule {
  const names = NEMESES.map(({ name }) => name);
  const swarm = fc.record({
    pace: fc.constantFrom(...PACES),
    nemeses: fc.subarray(
      names.filter((name) => !COSTLY.includes(name)),
      { minLength: 1, maxLength: 10 },
    ),
    costly: fc.oneof({ weight: 15, arbitrary: fc.constant([]) }, { weight: 1, arbitrary: fc.subarray(COSTLY) }),
    // One kind of fault comes again and again. Most rare states are those of a change of the leader.
    upheaval: fc.constantFrom(
      "kill-leader",
      "kill-leader",
      "leadership-transfer",
      "lost-writes",
      "reset-one",
      "reconfig",
      "late-requests",
      "deposed-leader",
      "full-disk",
    ),
    aimed: fc.subarray([...AIMABLE], { minLength: 1, maxLength: 4 }),
  });
  const { pace, nemeses, costly, upheaval, aimed } = draw(swarm, ~seed);
  const faultMs = pace.everyMs * pace.count;
  const timing = {
    atMs: fc.nat(faultMs),
    holdMs: fc.oneof(fc.nat(pace.longestMs / 10), fc.nat(pace.longestMs)),
    seed: fc.nat(),
  };
  // An election takes a dozen delays, and must often fit between two strikes.
  const delays = fc.constantFrom(...[0.2, 1, 1, 5, 25].filter((ms) => ms <= pace.everyMs / 20));
  const timed = (...some: string[]) => fc.record({ ...timing, nemesis: fc.constantFrom(...some) });
  const when = fc.record({
    state: fc.constantFrom(...STATES),
    afterMs: fc.constantFrom(0, 0, 1, 3),
    target: fc.constantFrom(...(["that server", "that server", "its leader"] as const)),
  });
  const strike: fc.Arbitrary<Strike> = fc.oneof(
    timed(...nemeses, ...costly),
    timed(upheaval),
    fc.record({ ...timing, nemesis: fc.constantFrom(...aimed), when }),
  );
  const schedule = fc.record({
    strikes: fc.array(strike, { minLength: pace.count, maxLength: 2 * pace.count, size: "max" }),
    lasting: fc.constantFrom(null, ...AIMABLE),
    workloads: fc.subarray(
      WORKLOADS.map(({ name }) => name),
      { minLength: 1, maxLength: 3 },
    ),
    restores: fc.boolean(),
    features: fc.subarray(Object.keys(FEATURES), { maxLength: 5 }),
    faultMs: fc.constant(faultMs),
    observers: fc.constantFrom(0, 0, 0, 1, 2),
    voters: fc.constantFrom(3, 3, 3, 3, 3, 3, 5, 5, 4, 2, 1),
    load: fc.constantFrom(...[1, 2, 8].map((factor) => (factor * 200) / faultMs)),
    tickTimeMs: fc.constantFrom(100, 200, 500, 2000),
    syncLimitTicks: fc.constantFrom(5, 10),
    sessionMs: fc.constantFrom(1500, 3000, 10_000),
    networkMs: delays,
    diskMs: delays,
    checksTraces: fc.constantFrom(false, false, false, false, true),
  });
  const drawn = draw(schedule, seed);
  // Whether a snapshot is read again, and by whom, depends on other features, so this one must be frequent.
  const features = [...new Set([...(draw(fc.boolean(), seed ^ 1) ? [FUZZY_SNAPSHOTS] : []), ...drawn.features])];
  const strikes = drawn.strikes.toSorted((a, b) => a.atMs - b.atMs);
  if (focus === undefined) return { ...drawn, seed, features, strikes };
  const focused = strikes.map((one, at) =>
    at % 4 === 0 || CHANGE_VOTERS.includes(one.nemesis) ? { ...one, nemesis: focus } : one,
  );
  return { ...drawn, seed, features, strikes: focused, voters: Math.max(3, drawn.voters) };
}

/** One line for the ensemble and its load, and one for each strike. */
export function describeSchedule(schedule: Schedule): string[] {
  const { voters, observers, workloads, features, strikes, lasting, tickTimeMs, syncLimitTicks, sessionMs } = schedule;
  const settings = [
    `tickTime ${tickTimeMs}`,
    `syncLimit ${syncLimitTicks}`,
    `sessions of ${sessionMs} ms`,
    ...features,
  ];
  const steps = strikes.map(({ atMs, nemesis, holdMs, when }) => {
    const aim = when === undefined ? "" : `when a server next enters ${when.state}, on ${when.target}: `;
    return `${String(atMs).padStart(6)} ms  ${aim}${nemesis} for ${holdMs} ms`;
  });
  const end = lasting === null ? "" : `, and ${lasting} stays on a minority`;
  return [
    `${voters} voters, ${observers} observers; ${settings.join(", ")}; workloads: ${workloads.join(", ")}`,
    ...steps,
    `${String(schedule.faultMs).padStart(6)} ms  the faults end${end}${schedule.restores ? "; then a backup is restored" : ""}`,
  ];
}
