/**
 * Compares two revisions within a given time.
 *
 * A pass starts new servers of both revisions, and measures some figures on them. Two processes of
 * the same code can differ by chance, so no verdict rests on one pass. The passes are repeated
 * until every figure has a verdict, or the time is over.
 */

import { median } from "../measurement.ts";
import type { Change } from "../results.ts";
import { asCost, isSpeed, toleranceOf } from "./figures.ts";
import { HEADLINES } from "./headlines.ts";
import { type Measured, measureRequests, type PassOptions, type Sides } from "./in-turns.ts";
import { measureReadHeavy, READ_HEAVY_FIGURES } from "./read-heavy.ts";
import { measureStarts, START_FIGURES } from "./starts.ts";
import { awaitsConfirmation, combined, type Estimate, verdictOf } from "./statistics.ts";

type Figure = Pick<Change, "name" | "unit">;

/** A kind of pass. */
export interface Pass {
  /** What the progress bar says. */
  readonly title: string;

  readonly figures: readonly Figure[];

  /** Measures at least the `wanted` figures. It should end soon after `hasTimeLeft` is false. */
  readonly measure: (
    wanted: readonly string[],
    hasTimeLeft: PassOptions["hasTimeLeft"],
  ) => Promise<Measured[]>;

  /** Its share of the time, in ms. It takes longer only if it has no estimates by then. */
  readonly limitMs: number;
}

export interface CompareOptions {
  /** The clock, in ms. */
  readonly nowMs: () => number;

  /** When the time is over, by that clock. */
  readonly endMs: number;

  /** Called with the title of each pass when it begins. */
  readonly onPass: (title: string) => void;

  /** The names of the figures to compare; default: all. */
  readonly only?: readonly string[];
}

/** The passes of one round, in order. On a busy machine, five minutes suffice for two rounds. */
export function roundOf(sides: Sides, dataDir: string | null): Pass[] {
  const readHeavy: Pass = {
    title: "throughput and latency",
    figures: READ_HEAVY_FIGURES,
    measure: () => measureReadHeavy(sides, { dataDir }),
    limitMs: 45_000,
  };
  const requests: Pass = {
    title: "CPU time per request",
    figures: HEADLINES.map(({ name }) => ({ name, unit: "µs" })),
    measure: (wanted, hasTimeLeft) => {
      const headlines = HEADLINES.filter(({ name }) => wanted.includes(name));
      return measureRequests(headlines, sides, { dataDir, hasTimeLeft });
    },
    limitMs: 35_000,
  };
  const starts: Pass = {
    title: "start of a server",
    figures: START_FIGURES,
    measure: (_, hasTimeLeft) => measureStarts(sides, { dataDir, hasTimeLeft }),
    limitMs: 12_000,
  };

  // Throughput and latency matter most and vary most. While undecided, they get a second pass.
  return [
    readHeavy,
    requests,
    starts,
    { ...readHeavy, figures: readHeavy.figures.filter(isSpeed) },
  ];
}

/** Repeats the round, and returns the change of each figure with its verdict. */
export async function compare(
  round: readonly Pass[],
  { nowMs, endMs, onPass, only }: CompareOptions,
): Promise<Change[]> {
  const allFigures = [...new Set(round.flatMap(({ figures }) => figures))];
  const measured: Measured[] = [];
  const changesOf = (figures: readonly Figure[]): Change[] =>
    figures
      .filter(({ name }) => only?.includes(name) ?? true)
      .map((figure) => changeOf(figure, measured));

  for (let hasMeasured = true; hasMeasured; ) {
    hasMeasured = false;

    for (const pass of round) {
      const undecided = changesOf(pass.figures).filter(({ verdict }) => verdict === "undecided");
      if (undecided.length === 0) continue;

      // A likely change of throughput or latency gets the time of costs that show nothing.
      const isNeededElsewhere = changesOf(allFigures.filter(isSpeed)).some(awaitsConfirmation);
      const showsNothing = undecided.every(
        (change) => change.passes.length > 0 && !awaitsConfirmation(change),
      );
      if (isNeededElsewhere && showsNothing) continue;

      // The last pass may overrun the time, but not by its whole length.
      if (nowMs() + pass.limitMs / 3 > endMs) continue;

      const passEndMs = Math.min(nowMs() + pass.limitMs, endMs);
      const hasTimeLeft = (estimates: readonly Estimate[]): boolean =>
        nowMs() < passEndMs || !estimates.every(isKnown);

      onPass(pass.title);
      const wanted = undecided.map(({ name }) => name);
      measured.push(...(await pass.measure(wanted, hasTimeLeft)));
      hasMeasured = true;
    }
  }

  return changesOf(allFigures);
}

/** Combines what all passes have measured of one figure. */
function changeOf({ name, unit }: Figure, measured: readonly Measured[]): Change {
  const passes = measured.filter((pass) => pass.name === name && isKnown(pass));
  const { change, error } = combined(passes);

  // The median of "now" could contradict the estimated change, which compares the two revisions
  // moment by moment. The value that is shown for "now" is therefore derived from that change.
  const before = median(passes.map((pass) => pass.before));
  return {
    name,
    now: before * (1 + change),
    before,
    unit,
    change,
    error,
    verdict: verdictOf(passes.map(asCost), toleranceOf({ name })),
    passes: passes.map((pass) => ({ change: pass.change, error: pass.error })),
  };
}

function isKnown({ error }: Estimate): boolean {
  return Number.isFinite(error);
}
