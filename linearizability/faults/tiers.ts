/**
 * Plans the runs of `npm run faults`. A tier is a named set of runs, from a short smoke test to a
 * run for each nemesis. A plan also has floors: the least that a run must achieve, such as a number
 * of operations and of leader changes, before its history counts as evidence.
 */

import { argsOf } from "../../harness/processes/shell.ts";
import type { System } from "../../harness/processes/system.ts";
import type { Settings } from "../../harness/processes/zoo-cfg.ts";
import { commandOf } from "../../harness/tools.ts";
import { formatAddress } from "../../src/client/io.ts";
import { Random } from "../../src/testing/random.ts";
import type { Given } from "../given-ensemble/given-ensemble.ts";
import type { Floors } from "../history/format.ts";
import { EVERYTHING, NEMESES } from "../nemeses/index.ts";
import { loseAnswers } from "../nemeses/program.ts";
import { drawInnerSettings, drawThresholds } from "../steps/drawn-settings.ts";
import type { ProgramPlan } from "./program.ts";

/** Everything that decides one run. */
export interface RunPlan {
  readonly seed: number;

  /** The servers to start, or an ensemble that runs already. */
  readonly system: System | Given;
  readonly servers: number;
  readonly workloads: readonly string[];

  /** The program that is the load instead of workloads. */
  readonly program?: ProgramPlan | undefined;
  readonly nemeses: readonly string[];

  /** Lines of zoo.cfg that the seed has chosen. */
  readonly settings: Settings;

  /** Duration of the load phase. */
  readonly seconds: number;

  /** Duration of a fault, and the longest pause after it. */
  readonly holdMs: number;
  readonly restMs: number;

  /** Duration of the load without faults before the end. */
  readonly healMs: number;

  /** Factor for the rate of every workload. */
  readonly load: number;
  readonly floors: Floors;

  /** Command that repeats the schedule. */
  readonly command: string;
}

export type Tier = "smoke" | "standard" | "nightly";

export const TIERS: Readonly<Record<Tier, { readonly about: string }>> = {
  smoke: {
    about:
      "one run of two minutes: 3 servers; generated requests of every kind; twelve kinds of faults",
  },
  standard: {
    about:
      "20 runs, 24 minutes: 5 servers; " +
      "all workloads, each under kill, pause, partition and slow disk",
  },
  nightly: {
    about:
      "one run for each nemesis, and one with all of them concurrently, 45 minutes; " +
      "the seed chooses their workloads, and 3 or 5 servers",
  },
};

/**
 * A few workloads share an ensemble: together they produce enough load, and each remains small
 * enough for the search.
 */
const GROUPS: readonly (readonly string[])[] = [
  ["register", "queue", "handover"],
  ["lock", "election", "bank"],
  ["generated"],
  ["generated", "read-only"],
  ["register", "limits", "keeper"],
];

/**
 * Without the last group, whose low jute.maxbuffer would prevent some nemeses from writing what
 * they need. Besides, the checker copies the tree for each of Keeper's writes, so it must be small.
 */
const ALL = [...new Set(GROUPS.slice(0, -1).flat())];

/** The README's run. Each of its faults is just long enough for a silent leader to be replaced. */
const SMOKE = {
  servers: 3,
  seconds: 90,
  faultSeconds: 4,
  nemeses: [
    "kill-leader",
    "pause-leader",
    "partition-leader",
    "deposed-idle-leader",
    "silent-followers",
    "late-requests",
    "snapshots",
    "kill-all",
    "rolling-restart",
    "in-synchronization",
    "lost-proposals",
    "slow-disk-majority",
  ],
};

/** The shares of the runs that have read-only mode, and local sessions. */
const READ_ONLY_SHARE = 1 / 2;
const LOCAL_SESSIONS_SHARE = 1 / 3;

const STANDARD_NEMESES = ["kill-leader", "pause-leader", "partition-halves", "slow-disk-leader"];

/** What a tier does not determine. */
export type Subject = Pick<RunPlan, "seed" | "load" | "system">;

/** What the user or a tier asks of one run. */
interface Asked extends Subject {
  readonly faultSeconds?: number | undefined;
  readonly program?: ProgramPlan | undefined;
  readonly servers: number;
  readonly seconds: number;
  readonly workloads: readonly string[];
  readonly nemeses: readonly string[];
}

/** The runs of a tier. Each has its own seed, counted up from that of the subject. */
export function tierPlans(tier: Tier, subject: Subject): readonly RunPlan[] {
  const plan = (
    index: number,
    servers: number,
    seconds: number,
    workloads: readonly string[],
    nemeses: readonly string[],
  ) => planRun({ ...subject, seed: subject.seed + index, servers, seconds, workloads, nemeses });

  switch (tier) {
    case "smoke": {
      const lacks = (name: string) =>
        NEMESES.find((nemesis) => nemesis.name === name)?.lacks?.({
          servers: SMOKE.servers,
          kind: subject.system.kind,
        });
      const nemeses = SMOKE.nemeses.filter((name) => !lacks(name));
      const hasReadOnly =
        subject.system.kind === "zoetrope" &&
        Random.of(subject.seed, "read-only mode").chance(READ_ONLY_SHARE);
      const workloads = hasReadOnly ? ["generated", "read-only"] : ["generated"];
      return [planRun({ ...subject, ...SMOKE, workloads, nemeses })];
    }

    case "standard":
      return GROUPS.flatMap((group, groupIndex) =>
        STANDARD_NEMESES.map((nemesis, nemesisIndex) =>
          plan(groupIndex * STANDARD_NEMESES.length + nemesisIndex, 5, 50, group, [nemesis]),
        ),
      );

    case "nightly": {
      const nemeses = NEMESES.filter(({ needs }) => needs !== "clocks");

      // The pairing shifts with the seed, so that a nemesis meets other workloads the next night.
      const singles = nemeses.map(({ name, lacks }, index) => {
        const turn = subject.seed + index;
        const worksOnThree = !lacks?.({ kind: "zoetrope", servers: 3 });
        const servers = worksOnThree && turn % 3 !== 0 ? 3 : 5;
        return plan(index, servers, 35, GROUPS[turn % GROUPS.length]!, [name]);
      });
      return [...singles, plan(singles.length, 5, 120, ALL, [EVERYTHING])];
    }
  }
}

/** The default duration of a fault. */
export const FAULT_SECONDS = 6.5;
const holdMsOf = ({ faultSeconds = FAULT_SECONDS }: Asked): number => faultSeconds * 1000;

/** The longest pause after a fault, and the time that it takes to see a recovery. */
const REST_MS = 7500;
const MIN_REST_MS = 3000;

/** The time without faults at the end. */
const HEAL_MS = 8000;

/** A program gets longer after its last lost answers, so that its watchdog can notice the harm. */
const WATCHDOG_MS = 30_000;

/**
 * Duration in ms of the fault-free start, during which the workloads' normal throughput is
 * measured. A program may end at any time, so it meets its first fault sooner.
 */
export function quietMsOf({ program }: Pick<Asked, "program">): number {
  return program === undefined ? 5000 : 1000;
}

/** A recording that lasts until the user ends it. No timer can wait much longer than this. */
export const ENDLESS_SECONDS = 2_000_000;

/** Completes what is asked for with durations, floors, and the command that repeats the run. */
export function planRun(asked: Asked): RunPlan {
  const { seed, load, system, servers, seconds, workloads: workload, nemeses: nemesis } = asked;
  const { program } = asked;
  const options = argsOf({
    seed,
    servers: system.kind === "given" ? undefined : servers,
    run: program?.command ?? undefined,
    listen: program?.listen && formatAddress(program.listen),
    "session-seconds": program?.sessionSeconds,
    seconds: seconds === ENDLESS_SECONDS ? undefined : seconds,
    workload: program ? undefined : workload,
    nemesis,
    "fault-seconds": asked.faultSeconds,
    load: load === 1 ? undefined : load,
  });

  return {
    ...asked,
    settings: drawSettings(asked),
    holdMs: holdMsOf(asked),
    restMs: REST_MS,
    healMs: nemesis.includes(loseAnswers.name) ? WATCHDOG_MS : HEAL_MS,
    floors: floorsOf(asked),
    command: commandOf("faults", ...options, ...system.args),
  };
}

/** Whether the run draws its settings from its seed, and has the workload "extremes". */
export function isWide({ system, workloads }: Pick<Asked, "system" | "workloads">): boolean {
  return system.kind === "zoetrope" && workloads.includes("generated");
}

/** The generated load suits local sessions, because only some of its sessions are upgraded. */
function drawSettings(asked: Asked): Settings {
  if (!isWide(asked)) return {};

  const hasLocalSessions = Random.of(asked.seed, "local sessions").chance(LOCAL_SESSIONS_SHARE);
  return {
    ...drawInnerSettings(Random.of(asked.seed, "settings")),
    "zoetrope.thresholds": drawThresholds(Random.of(asked.seed, "thresholds")),
    ...(hasLocalSessions && {
      localSessionsEnabled: "true",
      localSessionsUpgradingEnabled: "true",
    }),
  };
}

/** Number of faults, each followed by a pause, that fit into a run. */
export function faultsIn(asked: Asked): number {
  return Math.floor((asked.seconds * 1000 - quietMsOf(asked)) / (holdMsOf(asked) + REST_MS));
}

/**
 * The same if the throughput recovers at once after each fault. That of a program is not watched.
 */
export function mostFaultsIn(asked: Asked): number {
  if (asked.program !== undefined) return faultsIn(asked);
  return Math.floor((asked.seconds * 1000 - quietMsOf(asked)) / (holdMsOf(asked) + MIN_REST_MS));
}

/**
 * Workloads with many unknown results, because they break connections themselves or lose many
 * requests with each broken connection. That leaves a quarter of their results unknown, and more on
 * a slow machine. So their evidence is the count of known results, and half of all are enough.
 */
const UNCERTAIN = ["generated", "keeper", "limits"];

function floorsOf(asked: Asked): Floors {
  // A program decides by itself how much it does, and for how long. Its report says what it has
  // met.
  if (asked.program !== undefined) return { completed: 1, leaderChanges: 0 };

  const { seconds, workloads, nemeses, load, system } = asked;
  const everything = nemeses.includes(EVERYTHING);
  const leaderNemeses = nemeses.filter((name) =>
    NEMESES.some((nemesis) => nemesis.name === name && nemesis.changesLeader === true),
  );

  // Nemeses alternate, so at least this many faults affect a leader; one of them may fall into an
  // election.
  const share = leaderNemeses.length / Math.max(1, nemeses.length);
  const expected = everything ? seconds / 60 : Math.floor(faultsIn(asked) * share) - 1;
  const aimsAtLeaders = everything || leaderNemeses.length > 0;

  // Another system may work and recover as slowly as it likes.
  if (system.kind !== "zoetrope") {
    return {
      completed: Math.ceil(10 * seconds * load),
      leaderChanges: Number(leaderNemeses.length > 0),
    };
  }

  // Clients wait for each answer, so they send no requests while a fault stops the service.
  const calmShare = everything
    ? 0.4
    : 1 - (mostFaultsIn(asked) * holdMsOf(asked)) / (seconds * 1000);
  return {
    completed: Math.floor(Math.max(100, 300 * calmShare) * seconds * load),
    determinateShare: workloads.some((name) => UNCERTAIN.includes(name)) ? 0.5 : 0.95,
    // Always present, even if 0, so that the checker need not derive it from the names.
    leaderChanges: aimsAtLeaders ? Math.max(1, Math.floor(expected)) : 0,
    ...(everything ? {} : { recoveredShare: 0.8, recoveryWithinMs: 10_000 }),
  };
}
