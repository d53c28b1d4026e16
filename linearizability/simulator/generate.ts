/**
 * Generates the schedule of a simulated run (schedule.ts) from a seed.
 *
 * Each schedule has only a few kinds of acts, so that these meet each other often (swarm testing:
 * Groce et al., ISSTA 2012). A theme decides which kinds these are. The steps of the schedule
 * repeat an episode, a short sequence of these acts, with random variations.
 *
 * A value that occurs several times in a list is drawn more often. Any change to the order of the
 * draws changes the run of every seed.
 */
import { THRESHOLDS } from "../../src/common/threshold.ts";
import { Random } from "../../src/testing/random.ts";
import { BIT_ROT } from "../nemeses/damage.ts";
import { NEMESES } from "../nemeses/index.ts";
import { WORKLOADS } from "../workloads/index.ts";
import { EXACT_FAULTS, ORDINARY_ACTS } from "./acts.ts";
import {
  AIMABLE,
  CUES,
  ENDINGS,
  FEATURES,
  FUZZY_SNAPSHOTS,
  PHASES,
  PREFERS_SNAPSHOTS,
  type Schedule,
  type Step,
} from "./schedule.ts";

const EXACT = Object.keys(EXACT_FAULTS);

const CRASHES = [
  "kill-one",
  "power-one",
  "outage, after which only a quorum starts",
  "txn that nobody gets",
];

const DELAYS = [
  "late output",
  "late output",
  "late input",
  "late disks of the others",
  "pause-one",
  "pause-one",
  "late client",
];

/** Acts that tend to change the leader, or the followers that it has. */
const UPHEAVALS = [
  "kill-leader",
  "kill-leader",
  "broken links",
  "broken links",
  "transfer",
  "links that only the others give up",
  "other roles",
  "stop-one",
];

const REQUESTS = ["request", "all request", "pipeline"];
const ANY_NEMESIS = [...AIMABLE, ...NEMESES.map(({ name }) => name)];

const disruptsEnsemble = (act: string) => [...CRASHES, ...UPHEAVALS, "wrong leader"].includes(act);

/** What a run is mostly about. */
interface Theme {
  /** A run has about this many steps at most, and at least half as many. */
  readonly steps: number;

  /** The choices for `Schedule.longestMs`. */
  readonly longestMs: readonly number[];

  /** The episode of a run has one act from each of these lists. */
  readonly acts: readonly (readonly string[])[];
}

const THEMES = {
  requests: {
    steps: 70,
    longestMs: [5, 30],
    acts: [
      ["pipeline"],
      ["all request"],
      ["move", "close", "close", "request"],
      ["all request"],
      REQUESTS,
      ["snapshot", "pipeline", "pipeline", "all request", "kill-one"],
    ],
  },
  sessions: {
    steps: 14,
    longestMs: [800, 1500],
    acts: [
      ["steady requests"],
      [...DELAYS, "silence"],
      REQUESTS,
      ["silence", "forget the session", "late client", "move"],
      [...DELAYS, ...UPHEAVALS],
    ],
  },
  moves: {
    steps: 44,
    longestMs: [30, 60, 300],
    acts: [
      [...DELAYS, "all request"],
      ["request"],
      ["move", "several moves"],
      [...DELAYS, "move", "move", "close", ...UPHEAVALS],
      ["request", "close", "close", "close", "kill-leader", "broken links"],
    ],
  },
  failovers: {
    steps: 30,
    longestMs: [30, 100],
    acts: [
      [...DELAYS, "late input", "late disk"],
      ["all request"],
      [...UPHEAVALS, ...CRASHES],
      ["all request", "forget the session"],
      [...DELAYS, ...UPHEAVALS],
    ],
  },
  leaders: {
    steps: 44,
    longestMs: [30, 100],
    acts: [
      ["request", "late disk"],
      REQUESTS,
      [...CRASHES, "txn that nobody gets", "broken links"],
      [...UPHEAVALS, "wrong leader", "wrong leader", "wrong leader", "wrong leader"],
      [...CRASHES, ...CRASHES, ...CRASHES, ...EXACT, ...AIMABLE],
    ],
  },
  members: {
    steps: 30,
    longestMs: [40, 300],
    acts: [
      [...DELAYS, "late disk", "request"],
      ["other roles", "transfer"],
      ["all request"],
      ["move", "transfer", "kill-one", "kill-one", "broken links", "late disk"],
    ],
  },
  minorities: {
    steps: 8,
    longestMs: [5000],
    acts: [
      REQUESTS,
      ["kill-quorum", "kill-quorum", "partition-one"],
      ["steady requests"],
      ["steady requests"],
    ],
  },
  files: {
    steps: 30,
    longestMs: [30, 150],
    acts: [
      ["pipeline", "steady requests"],
      ["snapshot", "purge", "late disk", "late input"],
      CRASHES,
      REQUESTS,
      [BIT_ROT.name, BIT_ROT.name, "fsync-error", "full-disk", "broken links", ...CRASHES],
    ],
  },
  outages: {
    steps: 10,
    longestMs: [1500, 6000],
    acts: [
      ["steady requests"],
      ANY_NEMESIS,
      REQUESTS,
      ANY_NEMESIS,
      [...CRASHES, "kill-quorum", "partition-one"],
    ],
  },
} satisfies Record<string, Theme>;
type ThemeName = keyof typeof THEMES;

/** The relative frequency of each theme. */
const THEME_SHARES = {
  requests: 7,
  sessions: 2,
  moves: 3,
  failovers: 2.5,
  leaders: 2,
  members: 1.5,
  minorities: 0.5,
  files: 2,
  outages: 1,
};

/** The probability of a feature under a theme, where it differs from that in `FEATURES`. */
const FEATURE_SHARES: Partial<Record<ThemeName, Record<string, number>>> = {
  sessions: { "local sessions": 0.3, "syncLimit alone": 0.7 },
  moves: { "local sessions": 0.25, "sessions that stay local": 0.15 },
  leaders: { "syncLimit alone": 0.75, [PREFERS_SNAPSHOTS]: 0.6 },
  minorities: { "read-only mode": 0.9, "syncLimit alone": 0.7 },
};

/** The probability of each ending. */
const ENDING_SHARES = {
  calm: 0.04,
  files: 0.4,
  "clients vanish": 0.12,
  outage: 0.15,
  restore: 0.03,
};

/** Features with which production's client gives up, or that the history checker does not know. */
const NOT_WITH_WORKLOADS = [
  "sessions that stay local",
  "impatient throttle",
  "few connections",
  "few identities",
  "small records",
  "constant snapshots",
  "unused containers go",
];

/**
 * Features and lowered thresholds with which large values would take thousands of disk operations
 * or round trips, and so longer than any timeout.
 */
const NOT_WITH_LARGE = [
  FUZZY_SNAPSHOTS,
  "log chunk",
  "snapshot chunk",
  "scrubbed chunk",
  "link backlog",
  "sent nodes",
  "largest group",
];

interface ScheduleOptions {
  /** An act that the schedule must have. The ensemble then has three voters or more. */
  readonly focus?: string | undefined;

  /** Whether the schedule must have a workload, which runs production's client. */
  readonly withWorkload?: boolean;
}

/** Generates a schedule. The same seed and options always give the same schedule. */
export function scheduleOf(
  seed: number,
  { focus, withWorkload = false }: ScheduleOptions = {},
): Schedule {
  const random = Random.of(seed, "schedule");
  const name = withWorkload ? "outages" : random.weighted(THEME_SHARES);
  const theme = THEMES[name];
  const hasFewFaults = name === "requests";

  // The ensemble, and what its clients send.
  const voters = Math.max(
    focus ? 3 : 1,
    random.pick(hasFewFaults ? [1, 1, 1, 1, 3] : [...new Array<number>(14).fill(3), 5, 5, 4, 2, 1]),
  );
  const observers = voters === 1 ? 0 : random.pick([0, 0, 0, 0, 0, 1, 1, 1, 2]);
  const workloads =
    withWorkload || (name === "outages" && random.chance(0.1)) ? [random.pick(WORKLOADS).name] : [];
  const mix = workloads.length > 0 ? "simple" : drawMix(name, random);

  // The episode has the theme's acts, and up to three others, so that any two acts can meet.
  const others = [random.pick(Object.keys(ORDINARY_ACTS))];
  if (!hasFewFaults && random.chance(0.3)) others.push(random.pick(EXACT));
  if (!hasFewFaults && random.chance(0.15)) others.push(random.pick(NEMESES).name);
  const acts = compatible(
    [...(focus ? [focus] : []), ...theme.acts.map((list) => random.pick(list)), ...others],
    voters,
    observers,
  );

  // Some features and thresholds do not work with these acts and clients.
  const hasLargeValues = mix === "large" || workloads.length > 0 || acts.includes("slow-readers");
  const hasProductionClients =
    workloads.length > 0 ||
    NEMESES.some((nemesis) => nemesis.kind === "clients" && acts.includes(nemesis.name));
  const fits = (option: string) =>
    !(hasLargeValues && NOT_WITH_LARGE.includes(option)) &&
    !(hasProductionClients && NOT_WITH_WORKLOADS.includes(option)) &&
    (hasFewFaults || option !== "frequent removals") &&
    !(voters < 3 && option === "the leader serves no clients");

  const tickTimeMs =
    name === "sessions" ? 100 : random.pick(name === "outages" ? [200, 500, 2000] : [100, 200]);
  const loweredShare = random.pick([0, 0.15, 0.6]);
  const lastingShare = name === "outages" || acts.includes("other roles") ? 0.4 : 0.03;

  const schedule: Schedule = {
    seed,
    voters,
    observers,
    mix,
    workloads,
    acts,
    tickTimeMs,
    steps: [],
    longestMs: random.pick(theme.longestMs),
    beginsCold: !hasFewFaults && workloads.length === 0 && random.chance(0.08),
    lasting: voters > 2 && random.chance(lastingShare) ? random.pick(AIMABLE) : null,
    endings: ENDINGS.filter((ending) =>
      random.chance(ENDING_SHARES[ending] * (name === "files" && ending === "files" ? 2 : 1)),
    ),
    clients: name === "leaders" ? random.int(1, 2) : random.int(name === "moves" ? 1 : 2, 4),
    features: Object.keys(FEATURES).filter(
      (feature) =>
        random.chance(FEATURE_SHARES[name]?.[feature] ?? FEATURES[feature]![0]) && fits(feature),
    ),
    thresholds: [...THRESHOLDS.keys()]
      .sort()
      .filter((threshold) => random.chance(loweredShare) && fits(threshold)),
    syncLimitTicks: random.pick(name === "sessions" ? [5, 15] : [3, 5]),
    sessionMs: tickTimeMs * random.pick(name === "sessions" ? [3, 5] : [4, 10]),
    networkMs: random.pick(name === "outages" ? [0.3, 1, tickTimeMs / 100] : [0.3, 1]),
    diskMs: random.pick(diskDelaysMs(name, tickTimeMs)),
    checksTraces: random.chance(0.05),
  };

  // Only additional connections can reach the limit of this feature.
  if (schedule.features.includes("few connections")) acts.push("guests");
  return {
    ...schedule,
    steps: stepsOf(schedule, random.int(theme.steps / 2, theme.steps), random),
  };
}

function drawMix(theme: ThemeName, random: Random): Schedule["mix"] {
  const simpleShares: Partial<Record<ThemeName, number>> = { requests: 0, files: 2 };
  return random.weighted({ simple: simpleShares[theme] ?? 12, varied: 6, large: 1 });
}

/** The choices for `Schedule.diskMs`. */
function diskDelaysMs(theme: ThemeName, tickTimeMs: number): number[] {
  if (theme === "outages") return [0.3, 1, tickTimeMs / 100];
  if (theme === "requests") return [0.3, 2, 4];
  return [0.1, 0.3, 1];
}

/**
 * When a step begins: now, soon or later after the step before it; after some turns of the servers;
 * when a server enters a phase of Zab; or when the ensemble has recovered.
 */
type Pace = "now" | "soon" | "later" | "turns" | "phase" | "recovery";

/**
 * Draws episodes until there are at least `count` steps. An episode concerns one client. Most
 * episodes begin only when the ensemble has recovered from the one before, because faults on top of
 * faults would meet no requests.
 */
function stepsOf(
  { acts, longestMs, networkMs, diskMs, workloads }: Schedule,
  count: number,
  random: Random,
): Step[] {
  const rounded = (ms: number) => Math.round(ms * 100) / 100;
  const recoveryShare = random.pick([0.3, 0.9, 0.9]);

  // Most can go wrong between logging a history and storing its currentEpoch, so one of the two
  // phases at which this run aims is from there.
  const riskyPhases = PHASES.filter((phase) => /logging|persistingCurrent/i.test(phase));
  const phases = [random.pick(PHASES), random.pick(riskyPhases)];

  const drawPace = (act: string, earlierActs: readonly string[]): Pace => {
    if (earlierActs.length === 0) return random.chance(recoveryShare) ? "recovery" : "later";

    // Servers go through the phases of Zab only after a disruption.
    const canAimAtPhase = disruptsEnsemble(act) && earlierActs.some(disruptsEnsemble);
    return random.weighted({ now: 2, soon: 4, turns: 3, later: 1, phase: canAimAtPhase ? 7 : 0 });
  };
  const maxWaitsMs: Record<Pace, number> = {
    now: 0,
    soon: 4 * networkMs + diskMs,
    turns: longestMs / 2,
    later: longestMs,
    phase: 2 * longestMs,
    // A workload is never idle.
    recovery: workloads.length > 0 ? longestMs / 2 : 6 * longestMs,
  };

  // A step that has waited for a server to do something should mostly hit that server.
  const lastToActShares: Partial<Record<Pace, number>> = { turns: 5, phase: 15 };

  const steps: Step[] = [];
  while (steps.length < count) {
    const client = random.below(12);
    const aim = random.weighted({ "the leader": 1, "the client's server": 2 });
    const episode = (random.chance(0.3) ? random.shuffled(acts) : acts).filter(() =>
      random.chance(0.8),
    );

    for (const [index, act] of episode.entries()) {
      const pace = drawPace(act, episode.slice(0, index));
      steps.push({
        waitMs: rounded(maxWaitsMs[pace] * (pace === "recovery" ? 1 : random.next())),
        ...(pace === "recovery" && { until: pace }),
        ...(pace === "phase" && { until: random.pick(phases) }),
        ...(pace === "turns" && { until: random.int(1, random.pick([4, 20, 70])) }),
        ...(DELAYS.includes(act) &&
          random.chance(0.5) && {
            endsAt: random.pick([...Object.keys(CUES), "the end of a session"]),
          }),
        act,
        client,
        seed: random.below(2 ** 31),
        server: random.weighted({
          "the leader": 1,
          "the last to act": lastToActShares[pace] ?? 0,
          "any server": 1,
          [aim]: 5,
        }) as Step["server"],
        holdMs: rounded(longestMs * Math.sqrt(random.next()) * random.pick([0.1, 1, 1, 1])),
      });
    }
  }

  return steps;
}

/** Leaves out the acts that cannot run on this ensemble, or together with an earlier act. */
function compatible(acts: readonly string[], voters: number, observers: number): string[] {
  const nemesisOf = (act: string) => NEMESES.find(({ name }) => name === act);

  // Each of these acts relies on who the voters are, or on the files of the other servers. So a run
  // has at most one of them.
  const rivals = acts.filter(
    (act) =>
      nemesisOf(act)?.exclusive ||
      [BIT_ROT.name, "reconfig", "other roles", "wrong leader"].includes(act),
  );

  return acts.filter((act) => {
    if (rivals.includes(act) && (act !== rivals[0] || voters === 1)) return false;
    return (
      !nemesisOf(act)?.lacks?.({ kind: "zoetrope", servers: voters }) &&
      (act !== "resize" || observers === 0)
    );
  });
}
