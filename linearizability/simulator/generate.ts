/** Draws schedules. Each has few kinds of acts (swarm testing: Groce et al., ISSTA 2012). */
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
const upsets = (act: string) => [...CRASHES, ...UPHEAVALS, "wrong leader"].includes(act);
const REQUESTS = ["request", "all request", "pipeline"];
const ANY_NEMESIS = [...AIMABLE, ...NEMESES.map(({ name }) => name)];

/**
 * What a run is mostly about. Its episode has one act from each list. It is played again and again,
 * with variations.
 */
// biome-ignore format: one line per theme
const THEMES = {
  requests: { steps: 70, longestMs: [5, 30], acts: [["pipeline"], ["all request"], ["move", "close", "close", "request"], ["all request"], REQUESTS, ["snapshot", "pipeline", "pipeline", "all request", "kill-one"]] },
  sessions: { steps: 14, longestMs: [800, 1500], acts: [["steady requests"], [...DELAYS, "silence"], REQUESTS, ["silence", "forget the session", "late client", "move"], [...DELAYS, ...UPHEAVALS]] },
  moves: { steps: 44, longestMs: [30, 60, 300], acts: [[...DELAYS, "all request"], ["request"], ["move", "several moves"], [...DELAYS, "move", "move", "close", ...UPHEAVALS], ["request", "close", "close", "close", "kill-leader", "broken links"]] },
  failovers: { steps: 30, longestMs: [30, 100], acts: [[...DELAYS, "late input", "late disk"], ["all request"], [...UPHEAVALS, ...CRASHES], ["all request", "forget the session"], [...DELAYS, ...UPHEAVALS]] },
  leaders: { steps: 44, longestMs: [30, 100], acts: [["request", "late disk"], REQUESTS, [...CRASHES, "txn that nobody gets", "broken links"], [...UPHEAVALS, "wrong leader", "wrong leader", "wrong leader", "wrong leader"], [...CRASHES, ...CRASHES, ...CRASHES, ...EXACT, ...AIMABLE]] },
  members: { steps: 30, longestMs: [40, 300], acts: [[...DELAYS, "late disk", "request"], ["other roles", "transfer"], ["all request"], ["move", "transfer", "kill-one", "kill-one", "broken links", "late disk"]] },
  minorities: { steps: 8, longestMs: [5000], acts: [REQUESTS, ["kill-quorum", "kill-quorum", "partition-one"], ["steady requests"], ["steady requests"]] },
  files: { steps: 30, longestMs: [30, 150], acts: [["pipeline", "steady requests"], ["snapshot", "purge", "late disk", "late input"], CRASHES, REQUESTS, [BIT_ROT.name, BIT_ROT.name, "fsync-error", "full-disk", "broken links", ...CRASHES]] },
  outages: { steps: 10, longestMs: [1500, 6000], acts: [["steady requests"], ANY_NEMESIS, REQUESTS, ANY_NEMESIS, [...CRASHES, "kill-quorum", "partition-one"]] },
};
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
/** Where a theme has another share of a feature. */
const FEATURE_SHARES: Partial<Record<keyof typeof THEMES, Record<string, number>>> = {
  sessions: { "local sessions": 0.3, "syncLimit alone": 0.7 },
  moves: { "local sessions": 0.25, "sessions that stay local": 0.15 },
  leaders: { "syncLimit alone": 0.75, [PREFERS_SNAPSHOTS]: 0.6 },
  minorities: { "read-only mode": 0.9, "syncLimit alone": 0.7 },
};
const ENDING_SHARES = {
  calm: 0.04,
  files: 0.4,
  "clients vanish": 0.12,
  outage: 0.15,
  restore: 0.03,
};

/** Production's client gives up on these, and the history checker does not know them. */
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
 * With these, large values would take thousands of disk operations or round trips, and longer than
 * any timeout.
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

/** `focus`: an act that every schedule has, among three voters or more. */
export function scheduleOf(
  seed: number,
  { focus, withWorkload = false }: { focus?: string | undefined; withWorkload?: boolean } = {},
): Schedule {
  const random = Random.of(seed, "schedule");
  const name = withWorkload ? "outages" : random.weighted(THEME_SHARES);
  const theme = THEMES[name];
  const isQuiet = name === "requests";
  const voters = Math.max(
    focus ? 3 : 1,
    random.pick(isQuiet ? [1, 1, 1, 1, 3] : [...new Array<number>(14).fill(3), 5, 5, 4, 2, 1]),
  );
  const observers = voters === 1 ? 0 : random.pick([0, 0, 0, 0, 0, 1, 1, 1, 2]);
  const workloads =
    withWorkload || (name === "outages" && random.chance(0.1)) ? [random.pick(WORKLOADS).name] : [];
  const mix =
    workloads.length > 0
      ? "simple"
      : random.weighted({ simple: isQuiet ? 0 : name === "files" ? 2 : 12, varied: 6, large: 1 });
  const others = [
    random.pick(Object.keys(ORDINARY_ACTS)),
    ...(!isQuiet && random.chance(0.3) ? [random.pick(EXACT)] : []),
    ...(!isQuiet && random.chance(0.15) ? [random.pick(NEMESES).name] : []),
  ];
  const acts = compatible(
    [...(focus ? [focus] : []), ...theme.acts.map((list) => random.pick(list)), ...others],
    voters,
    observers,
  );
  const hasLargeValues = mix === "large" || workloads.length > 0 || acts.includes("slow-readers");
  const hasCrowds =
    workloads.length > 0 || NEMESES.some((it) => it.kind === "clients" && acts.includes(it.name));
  const fits = (it: string) =>
    !(hasLargeValues && NOT_WITH_LARGE.includes(it)) &&
    !(hasCrowds && NOT_WITH_WORKLOADS.includes(it)) &&
    (isQuiet || it !== "frequent removals") &&
    !(voters < 3 && it === "the leader serves no clients");
  const tickTimeMs =
    name === "sessions" ? 100 : random.pick(name === "outages" ? [200, 500, 2000] : [100, 200]);
  const lowered = random.pick([0, 0.15, 0.6]);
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
    beginsCold: !isQuiet && workloads.length === 0 && random.chance(0.08),
    lasting:
      voters > 2 && random.chance(name === "outages" || acts.includes("other roles") ? 0.4 : 0.03)
        ? random.pick(AIMABLE)
        : null,
    endings: ENDINGS.filter((ending) =>
      random.chance(ENDING_SHARES[ending] * (name === "files" && ending === "files" ? 2 : 1)),
    ),
    clients: name === "leaders" ? random.int(1, 2) : random.int(name === "moves" ? 1 : 2, 4),
    features: Object.keys(FEATURES).filter(
      (feature) =>
        random.chance(FEATURE_SHARES[name]?.[feature] ?? FEATURES[feature]![0]) && fits(feature),
    ),
    thresholds: [...THRESHOLDS.keys()].sort().filter((it) => random.chance(lowered) && fits(it)),
    syncLimitTicks: random.pick(name === "sessions" ? [5, 15] : [3, 5]),
    sessionMs: tickTimeMs * random.pick(name === "sessions" ? [3, 5] : [4, 10]),
    networkMs: random.pick(name === "outages" ? [0.3, 1, tickTimeMs / 100] : [0.3, 1]),
    diskMs: random.pick(
      name === "outages" ? [0.3, 1, tickTimeMs / 100] : isQuiet ? [0.3, 2, 4] : [0.1, 0.3, 1],
    ),
    checksTraces: random.chance(0.05),
  };
  if (schedule.features.includes("few connections")) acts.push("guests");
  return {
    ...schedule,
    steps: stepsOf(schedule, random.int(theme.steps / 2, theme.steps), random),
  };
}

/**
 * An episode concerns one client. Most begin when the last one is over, because faults on top of
 * faults meet no requests.
 */
function stepsOf(
  { acts, longestMs, networkMs, diskMs, workloads }: Schedule,
  count: number,
  random: Random,
): Step[] {
  const rounded = (ms: number) => Math.round(ms * 100) / 100;
  const recovers = random.pick([0.3, 0.9, 0.9]);
  // Most can go wrong between a history and its currentEpoch.
  const phases = [PHASES, PHASES.filter((it) => /logging|persistingCurrent/i.test(it))].map((it) =>
    random.pick(it),
  );
  const steps: Step[] = [];
  while (steps.length < count) {
    const client = random.below(12);
    const aim = random.weighted({ "the leader": 1, "the client's server": 2 });
    const episode = (random.chance(0.3) ? random.shuffled(acts) : acts).filter(() =>
      random.chance(0.8),
    );
    for (const [at, act] of episode.entries()) {
      const pace =
        at > 0
          ? random.weighted({
              now: 2,
              soon: 4,
              turns: 3,
              later: 1,
              phase: upsets(act) && episode.slice(0, at).some(upsets) ? 7 : 0,
            })
          : random.chance(recovers)
            ? "recovery"
            : "later";
      const waitMs = {
        now: 0,
        soon: 4 * networkMs + diskMs,
        turns: longestMs / 2,
        later: longestMs,
        phase: 2 * longestMs,
        // A workload is never idle.
        recovery: workloads.length > 0 ? longestMs / 2 : 6 * longestMs,
      }[pace];
      steps.push({
        waitMs: rounded(waitMs * (pace === "recovery" ? 1 : random.next())),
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
          "the last to act": pace === "turns" ? 5 : pace === "phase" ? 15 : 0,
          "any server": 1,
          [aim]: 5,
        }) as Step["server"],
        holdMs: rounded(longestMs * Math.sqrt(random.next()) * random.pick([0.1, 1, 1, 1])),
      });
    }
  }
  return steps;
}

/** Leaves out the acts that do not fit the ensemble, or an earlier act. */
function compatible(acts: readonly string[], voters: number, observers: number): string[] {
  const nemesisOf = (act: string) => NEMESES.find(({ name }) => name === act);
  // Each of these relies on who the voters are, or on the others' files.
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
