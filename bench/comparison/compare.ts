/**
 * Compares two revisions: repeats passes (pass.ts) until every figure of speed has a verdict, or
 * the time is over.
 */
import { mean } from "d3-array";
import { HAS_USAGE } from "../load/process-usage.ts";
import { median } from "../measurement.ts";
import { Countdown } from "../report/progress.ts";
import type { Cause, Change, Estimate } from "../results.ts";
import { causeOf } from "./cause.ts";
import { cpuTime, type Figure, figuresOf, isStalled, limitOfGenerator } from "./figures.ts";
import type { Inspected } from "./inspection.ts";
import type { LoadName } from "./loads.ts";
import { describeLoad, isBusy } from "./machine.ts";
import { type Pass, type PassOptions, passesOf, type Sides } from "./pass.ts";
import { estimateOf, maxLossOf, verdictOf } from "./statistics.ts";

/** A confidence interval needs two passes, even if they take longer than the time limit. */
const MIN_PASSES = 2;

/** A few passes can agree by chance, so a comparison with time left does not end before these. */
const MIN_PASSES_TO_END_EARLY = 4;

/** After these passes, the rest of the time goes to the loads that are still undecided. */
const PASSES_WITH_ALL_LOADS = 6;

/**
 * V8 does not compile a program in the same way twice. So two ensembles of one revision differ by
 * about this share for as long as they live, which the spread of the passes cannot show.
 */
const PROCESS_VARIATION = 0.03;

/** With the time that npm and the compiler need, a comparison takes at most about five minutes. */
export const MINUTES = 4.75;

export interface CompareOptions extends PassOptions {
  readonly minutes: number;

  /** Whether the comparison may end although some figures are undecided. */
  readonly isEnough?: (changes: readonly Change[]) => boolean;
}

export interface Compared {
  readonly changes: readonly Change[];

  /** The share of the machine's CPU time that other programs have left free. */
  readonly freeShare: number;

  /** Why a figure is worse; null if none is. */
  readonly cause: Cause | null;
}

/** Shows its progress on standard error. Both sides must have the probe. */
export async function compare(sides: Sides, options: CompareOptions): Promise<Compared> {
  const { minutes, loads, isEnough } = options;
  const figures = figuresOf(loads);
  const passes: Pass[] = [];
  using countdown = new Countdown(minutes * 60_000);

  countdown.beginStep("starting the servers, a warm-up, and pass 1");
  let startedMs = performance.now();

  let cause: Cause | null = null;
  const maySkip = (load: LoadName) => maySkipLoad(load, passes, figures);
  const series = passesOf([sides.now, sides.before], { ...options, maySkip });
  for await (const { observed, freeShare, inspectUnder } of series) {
    passes.push({ now: observed[0]!, before: observed[1]!, freeShare });

    const passMs = performance.now() - startedMs;
    const hasTime = performance.now() + passMs <= countdown.endMs;
    if ((passes.length >= MIN_PASSES && !hasTime) || mayEndEarly(passes, figures, isEnough)) {
      cause = await findCause(passes, figures, (load) => {
        countdown.beginStep("something is slower, so both revisions are profiled for 20 s");
        return inspectUnder(load);
      });
      break;
    }

    countdown.beginStep(`pass ${passes.length + 1}${undecidedText(passes, figures)}`);
    startedMs = performance.now();
  }

  return { changes: changesOf(passes, figures), freeShare: freeShareOf(passes), cause };
}

/** Inspects the servers under the load of a figure that is worse; null if there is none. */
async function findCause(
  passes: readonly Pass[],
  figures: readonly Figure[],
  inspectUnder: (load: LoadName) => Promise<Inspected[]>,
): Promise<Cause | null> {
  const worse = figures.filter(
    (figure) => figure.load !== null && changesOf(passes, [figure])[0]!.verdict === "worse",
  );

  // The first figures are the throughputs, whose loads give a profiler the most samples.
  const figure = worse[0];
  if (figure?.load == null) return null;

  const cpu = HAS_USAGE ? changesOf(passes, [cpuTime(figure.load)])[0]! : null;
  const [now, before] = await inspectUnder(figure.load);
  return causeOf(figure.name, cpu, { now: now!, before: before! });
}

export function mayEndEarly(
  passes: readonly Pass[],
  figures: readonly Figure[],
  isEnough: (changes: readonly Change[]) => boolean = () => false,
): boolean {
  if (passes.length < MIN_PASSES_TO_END_EARLY) return false;

  const changes = changesOf(passes, figures);
  return isSpeedDecided(changes) || isEnough(changes);
}

export function maySkipLoad(
  load: LoadName,
  passes: readonly Pass[],
  figures: readonly Figure[],
): boolean {
  if (passes.length < PASSES_WITH_ALL_LOADS) return false;

  // A load that looks worse goes on, so that a false alarm can still be taken back.
  const own = changesOf(
    passes,
    figures.filter((figure) => figure.load === load),
  );
  return isSpeedDecided(own) && own.every(({ verdict }) => verdict !== "worse");
}

/** The costs are measured along with the speed, and get no time of their own. */
function isSpeedDecided(changes: readonly Change[]): boolean {
  return undecidedSpeeds(changes).length === 0;
}

export function undecidedSpeeds(changes: readonly Change[]): Change[] {
  return changes.filter(({ group, verdict }) => group !== "Costs" && verdict === "undecided");
}

function undecidedText(passes: readonly Pass[], figures: readonly Figure[]): string {
  if (passes.length < MIN_PASSES) return "";

  const names = undecidedSpeeds(changesOf(passes, figures)).map(({ name }) => name);
  return names.length === 0 ? "" : `, still undecided: ${names.join("; ")}`;
}

function freeShareOf(passes: readonly Pass[]): number {
  return mean(passes, ({ freeShare }) => freeShare) ?? 1;
}

/** Judges each figure by at least two passes. */
export function changesOf(all: readonly Pass[], figures: readonly Figure[]): Change[] {
  return figures.map((figure) => {
    const { name, group, unit, load, read } = figure;
    const passes = all.filter(({ now }) => load === null || now.turns[load] !== undefined);
    const ratios = passes.map(({ now, before }) => read(now) / read(before));
    const estimate = estimateOf(ratios, PROCESS_VARIATION);

    // The median of "now" could contradict the estimate, which compares the revisions pass by pass.
    const before = median(passes.map((pass) => read(pass.before)));
    const now = before * (1 + estimate.change);

    const judged = judge(estimate, figure, passes);
    return { name, group, unit, now, before, ...estimate, ...judged, ratios };
  });
}

function judge(
  estimate: Estimate,
  figure: Figure,
  passes: readonly Pass[],
): Pick<Change, "verdict" | "doubt" | "maxLoss"> {
  const verdict = verdictOf(estimate, figure);
  const maxLoss = maxLossOf(estimate, figure.unit);

  // A change that shows in spite of the generator's limit is real, but may be larger.
  const limitOn = (side: keyof Sides) =>
    limitOfGenerator(
      figure,
      passes.map((pass) => pass[side]),
    );
  const limit = limitOn("before") ?? limitOn("now");
  if (verdict === "worse" || verdict === "better") return { verdict, doubt: limit, maxLoss };

  const hidden = whatHidesChange(figure, passes) ?? limit;
  if (hidden !== null) return { verdict: "undecided", doubt: hidden, maxLoss: null };

  if (verdict === "not-worse") return { verdict, doubt: null, maxLoss };

  const why = whyTooWide(estimate, figure, passes.length);
  const remedy = isBusy(freeShareOf(passes)) ? "A quiet machine" : "More --minutes";
  const advice =
    figure.group === "Costs"
      ? "This is not a failure: the bench does not run longer only to decide a cost."
      : `${remedy} may decide it.`;
  return { verdict, doubt: `${why} ${advice}`, maxLoss };
}

/** Why this run could have missed a change of the figure; null if there is no such reason. */
function whatHidesChange(figure: Figure, passes: readonly Pass[]): string | null {
  const freeShare = freeShareOf(passes);
  if (figure.group !== "Costs" && isBusy(freeShare)) {
    return (
      `The machine is too busy: ${describeLoad(freeShare)}. ` +
      "A server that waits for a core anyway can hide a new delay. Repeat this on a quiet machine."
    );
  }

  if (!figure.isTail) return null;

  const stalledShareOf = (side: keyof Sides): number => {
    const turns = passes.flatMap((pass) => pass[side].turns.latency ?? []);
    return turns.filter(isStalled).length / turns.length;
  };
  const stalledShare = Math.max(stalledShareOf("now"), stalledShareOf("before"));
  if (stalledShare < 1 / 2) return null;

  return (
    "This p99 mostly measures the machine, not the servers: the load generator had to wait " +
    `for a core in ${Math.round(100 * stalledShare)} % of the measured periods. Repeat this ` +
    "on a quieter or faster machine."
  );
}

function whyTooWide({ low, high }: Estimate, { tolerance }: Figure, passes: number): string {
  const limit = `${tolerance * 100} %`;
  const hasMoved = low > 0 || high < 0;
  return hasMoved
    ? "It is probably worse, but the measurement is too imprecise to show a loss of more than " +
        `${tolerance * 50} %, or to rule out one of ${limit}.`
    : `The ${passes} passes differ too much to rule out a loss of ${limit}.`;
}
