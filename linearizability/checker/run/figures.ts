/**
 * Counts what happened in a run, and checks whether it was enough. A history in which hardly any
 * operation succeeded, or in which faults that aim at the leader caused no change of leader, proves
 * nothing and does not count as passed. The required minimums are the `floors` of the run's
 * manifest.
 */
import type { Program, RunManifest } from "../../history/format.ts";
import type { History } from "../../history/history.ts";
import { isOutOfBand, Op, type Operations, Outcome } from "../../history/operations.ts";
import { counted } from "../findings/describe.ts";
import type { Caveat, Doubt } from "../findings/violation.ts";
import { faultPeriodsOf, timesWithoutWrites } from "./fault-free-periods.ts";

/** The statistics of a run. */
export interface Figures {
  readonly operations: number;

  /** Number of operations by result. */
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;

  /** Number of elections after the first. */
  readonly leaderChanges: number;

  readonly faults: number;
  readonly seconds: number;

  /** Requests per second during the load phase. */
  readonly offeredPerSecond: number;

  /**
   * Share of operations with a known result, among those invoked outside of faults since the load
   * began.
   */
  readonly determinateShare: number;

  /**
   * For each fault: the longest time in ms without a successful write; null if no client wanted to
   * write.
   */
  readonly withoutWritesMs: readonly { readonly fault: string; readonly ms: number | null }[];

  /**
   * For each healed fault: time in ms until the required share of the initial throughput was
   * reached; null: never.
   */
  readonly recoveriesMs: readonly { readonly fault: string; readonly ms: number | null }[];
}

/** Answers are counted in buckets of this length to measure the throughput. */
export const BUCKET_US = 500_000;

/** Throughput is averaged over this many buckets to smooth bursts. */
const WINDOW_BUCKETS = 5;

// Defaults for floors that the manifest omits.
const DEFAULT_MIN_COMPLETED = 10;
const DEFAULT_RECOVERED_SHARE = 0.8;
const DEFAULT_RECOVERY_WITHIN_MS = 10_000;

/** Matches the names of nemeses (kinds of faults) that must cause a change of leader. */
const AIMS_AT_LEADERS =
  /(kill|pause|isolate|cut|partition)[\w-]*leader|leader[\w-]*(kill|pause|isolat|partition)/;

/**
 * Tells which operations count as evidence. With a program, those are its requests about znodes,
 * and not the run's own, which would make any run look busy.
 */
export function countsAsWork(
  { op, proc }: Operations,
  program: Pick<Program, "procs"> | null | undefined,
): (i: number) => boolean {
  if (!program) return () => true;

  const procs = new Set(program.procs);
  return (i) => procs.has(proc[i]!) && op[i] !== Op.closeSession && !isOutOfBand(op[i]!);
}

export function figuresOf(history: History, { floors }: RunManifest, program?: Program): Figures {
  const { operations, servers, phases, faults } = history;
  const bands = faultPeriodsOf(history);
  const [loadFrom, loadTo] = loadPhase(history);

  const counts = countsAsWork(operations, program);
  let total = 0;
  let ok = 0;
  let failed = 0;
  let offered = 0;
  let outside = 0;
  let determinate = 0;
  let band = 0;
  let bandEnd = Number.NEGATIVE_INFINITY;
  const answers = new Float64Array(Math.floor(history.endedAt / BUCKET_US) + 1);

  for (let i = 0; i < operations.count; i++) {
    if (!counts(i)) continue;
    total++;

    const outcome = operations.outcome[i]!;
    const at = operations.invoked[i]!;
    if (outcome === Outcome.ok) {
      ok++;
    } else if (outcome === Outcome.fail) {
      failed++;
    }
    if (operations.isAnswered(i)) answers[Math.floor(operations.completed[i]! / BUCKET_US)]!++;

    if (at < loadFrom) continue;
    if (at <= loadTo) offered++;

    // Requests and faults are both sorted by time, so one pass finds the requests outside faults.
    for (; band < bands.length && bands[band]!.from <= at; band++) {
      bandEnd = Math.max(bandEnd, bands[band]!.to);
    }
    if (at <= bandEnd) continue;
    outside++;
    if (outcome !== Outcome.info) determinate++;
  }

  const seconds = Math.max(loadTo - loadFrom, 1) / 1e6;
  return {
    operations: total,
    ok,
    failed,
    unknown: total - ok - failed,
    leaderChanges: Math.max(0, servers.filter(({ state }) => state === "leading").length - 1),
    faults: faults.filter(({ action }) => action === "inject" || action === "point").length,
    seconds: history.endedAt / 1e6,
    offeredPerSecond: phases.length === 0 && offered === 0 ? 0 : offered / seconds,
    determinateShare: outside === 0 ? 1 : determinate / outside,
    withoutWritesMs: timesWithoutWrites(history, bands, endOfLoad(history)).map((us, i) => ({
      fault: bands[i]!.fault,
      ms: us === null ? null : Math.round(us / 1000),
    })),
    recoveriesMs: recoveries(
      bands,
      answers,
      loadFrom,
      endOfLoad(history),
      floors.recoveredShare || DEFAULT_RECOVERED_SHARE,
    ),
  };
}

/** On a busy machine, a mere restart can take the whole pause between two faults. */
export function caveatsOf({ busyShare }: RunManifest): Caveat[] {
  const leftOut = "how soon the throughput returns after a fault (busy machine)";
  return busyShare === undefined ? [] : [{ concerns: ["C7 servers catch up"], leftOut }];
}

/** Returns one doubt for each floor that the run has not reached. */
export function doubtsOf(history: History, manifest: RunManifest, figures: Figures): Doubt[] {
  const { floors } = manifest;
  const doubts: Doubt[] = [];
  const addDoubt = (summary: string): void => {
    doubts.push({ reason: "too little happened", summary });
  };

  const withoutDigest = manifest.servers.filter(
    (id) => !history.digests.some(({ server }) => server === id),
  );
  if (withoutDigest.length > 0 && manifest.promises !== "zookeeper") {
    addDoubt(`The final digest of the tree is missing for server ${withoutDigest.join(", ")}.`);
  }

  const completed = figures.ok + figures.failed;
  const minCompleted = floors.completed ?? DEFAULT_MIN_COMPLETED;
  if (manifest.hasProgram && figures.operations === 0) {
    addDoubt("The program did not read or write any znode.");
    return doubts;
  }
  if (manifest.hasProgram && figures.faults === 0 && !manifest.nemeses.includes("none")) {
    addDoubt("The program ended before the first fault. Let it run longer, or use --nemesis none.");
  }

  if (completed < minCompleted) {
    addDoubt(
      `Only ${completed} operations got a response; a verdict needs at least ${minCompleted}.`,
    );
  }

  // A small program may have lost the answers to all its successful writes.
  if (figures.ok === 0 && !manifest.hasProgram) addDoubt("Not one operation succeeded.");

  const minLeaderChanges =
    floors.leaderChanges ?? (manifest.nemeses.some((name) => AIMS_AT_LEADERS.test(name)) ? 1 : 0);
  if (figures.leaderChanges < minLeaderChanges) {
    addDoubt(
      `The leader changed ${figures.leaderChanges} times; with these faults, a ` +
        `verdict needs at least ${minLeaderChanges}.`,
    );
  }

  const {
    determinateShare = 0,
    recoveredShare = 0,
    recoveryWithinMs = DEFAULT_RECOVERY_WITHIN_MS,
  } = floors;
  if (figures.determinateShare < determinateShare) {
    const share = percent(figures.determinateShare);
    const floor = percent(determinateShare);
    addDoubt(
      `Outside the faults, only ${share} of the operations have a known result; a ` +
        `verdict needs at least ${floor}.`,
    );
  }

  const judgedRecoveries = recoveredShare > 0 ? figures.recoveriesMs : [];
  for (const { fault, ms } of judgedRecoveries) {
    if (ms !== null && ms <= recoveryWithinMs) continue;
    const took = ms === null ? "was not regained" : `took ${ms} ms to be regained`;
    addDoubt(
      `After ${fault} was healed, ${percent(recoveredShare)} of the throughput ${took}; ` +
        `${recoveryWithinMs} ms is the limit.`,
    );
  }

  return doubts;
}

function loadPhase({ phases, endedAt }: History): readonly [from: number, to: number] {
  const from = phases.find(({ phase }) => phase === "load")?.t ?? 0;
  const to = phases.find(({ phase, t }) => phase !== "load" && t > from)?.t ?? endedAt;
  return [from, to];
}

/** The time at which the clients stop their load. The load continues while the last fault heals. */
function endOfLoad({ phases, endedAt }: History): number {
  return phases.find(({ phase }) => phase === "final")?.t ?? endedAt;
}

/**
 * Measures how long after each heal the throughput takes to reach `share` of its average before the
 * first fault. A heal is not judged if another fault, or the end of the run, follows too soon.
 * `answers` has the number of answers per bucket.
 */
function recoveries(
  bands: ReturnType<typeof faultPeriodsOf>,
  answers: Float64Array,
  from: number,
  to: number,
  share: number,
): Figures["recoveriesMs"] {
  const rate = (first: number, count: number): number => {
    return answers.subarray(first, first + count).reduce((sum, one) => sum + one, 0) / count;
  };

  const begin = Math.ceil(from / BUCKET_US) + 1;
  const baseline = rate(begin, Math.max(1, Math.floor((bands[0]?.from ?? to) / BUCKET_US) - begin));
  if (baseline === 0) return [];

  const recovered: { fault: string; ms: number | null }[] = [];
  for (const band of bands) {
    const endsDuringAnother = bands.some((other) => other.from < band.to && other.to > band.to);
    if (endsDuringAnother) continue;

    // Moves the window forward until its average is high enough, or it reaches the next fault.
    const later = bands.filter((other) => other.from >= band.to && other !== band);
    const calmUntil = Math.min(to, ...later.map((other) => other.from));
    let at = Math.ceil(band.to / BUCKET_US);
    while (
      (at + WINDOW_BUCKETS) * BUCKET_US <= calmUntil &&
      rate(at, WINDOW_BUCKETS) < baseline * share
    )
      at++;

    const fault = `${band.fault} (${band.nemesis})`;
    const isPointFault = band.to <= band.from;
    const minCalmUs = isPointFault
      ? DEFAULT_RECOVERY_WITHIN_MS * 1000
      : (WINDOW_BUCKETS + 2) * BUCKET_US;
    if ((at + WINDOW_BUCKETS) * BUCKET_US <= calmUntil) {
      // A burst at the end of the window can lift its average, so the first good bucket counts.
      const first =
        at +
        answers.subarray(at, at + WINDOW_BUCKETS).findIndex((count) => count >= baseline * share);
      recovered.push({ fault, ms: (first * BUCKET_US - band.to) / 1000 });
    } else if (calmUntil - band.to > minCalmUs) {
      recovered.push({ fault, ms: null });
    }
  }
  return recovered;
}

/** Summarizes the figures in one line. */
export function describeFigures(figures: Figures): string {
  const { operations, ok, failed, unknown } = figures;
  const format = (count: number): string => count.toLocaleString("en");
  const outcomes = `${format(ok)} ok, ${format(failed)} failed, ${format(unknown)} unknown`;

  // A history from another tool says nothing of faults and leaders, which does not mean none.
  const { faults, leaderChanges } = figures;
  const events = `; ${counted(faults, "fault")}, ${counted(leaderChanges, "leader change")}`;
  const knownEvents = faults + leaderChanges > 0 ? events : "";
  return `${counted(operations, "operation")}: ${outcomes}${knownEvents}`;
}

function percent(share: number): string {
  return `${(share * 100).toFixed(1)} %`;
}
