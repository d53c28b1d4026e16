/** What the model checker reports about one search of a model, as data and as lines of text. */

import type { Coverage } from "../../harness/chart-coverage.ts";
import { formatRow } from "../../src/cli/table.ts";
import type { Counterexample } from "./trace.ts";

export interface Report {
  readonly model: string;
  /** Whether every reachable state within the model's bounds was expanded. */
  readonly complete: boolean;
  /** Number of different states that were found. */
  readonly distinct: number;
  /** Number of initial states and successors, including repeated ones. */
  readonly generated: number;
  /** Number of levels in the breadth-first search, including that of the initial states. */
  readonly depth: number;
  /** Number of states that were found but not expanded; 0 if complete. */
  readonly queue: number;
  /** Number of states without a successor. */
  readonly terminal: number;
  readonly seconds: number;
  /** Generated states per second. */
  readonly statesPerSecond: number;
  /** Whether states that differ only by a renaming of servers counted as one. */
  readonly symmetry: boolean;
  /** Memory for the visited states and their parents. */
  readonly bytes: number;
  /** How many steps of each kind were generated. */
  readonly actions: readonly { readonly name: string; readonly taken: number }[];
  /** The goals that at least one state should meet. */
  readonly sometimes: readonly { readonly name: string; readonly reached: boolean }[];
  /** The statechart transitions that were taken; null if the model does not count them. */
  readonly coverage: Coverage | null;
  /** At most one per property, in the order in which they were found. */
  readonly violations: readonly Counterexample[];
}

export type Verdict = "holds" | "violated" | "vacuous" | "incomplete";

/**
 * `vacuous`: nothing failed, but a `sometimes` goal was never reached, so the bounds are too small
 * to prove anything.
 */
export function verdictOf(report: Report): Verdict {
  if (report.violations.length > 0) return "violated";
  if (!report.complete) return "incomplete";
  return report.sometimes.every(({ reached }) => reached) ? "holds" : "vacuous";
}

/** The summary of a search in one line. */
export function summaryLine(report: Report, name: string, bounds: string, verdict: string): string {
  const { sometimes, coverage } = report;
  const goals = sometimes.filter(({ reached }) => reached).length;
  const cells = [
    name,
    bounds,
    `distinct ${formatCount(report.distinct)}`,
    `generated ${formatCount(report.generated)}`,
    `depth ${report.depth}`,
    `${report.seconds.toFixed(1)} s`,
    `${formatCount(report.statesPerSecond)}/s`,
    sometimes.length === 0 ? "" : `goals ${goals} of ${sometimes.length}`,
    coverage === null ? "" : `chart transitions ${coverage.fired} of ${coverage.total}`,
    verdict,
  ].filter((part) => part !== "");
  return formatRow(cells, [36]);
}

/** The details of a search in a few lines. */
export function detailLines(report: Report): string[] {
  const lines: string[] = [];

  const mode = report.symmetry ? "symmetry; " : "";
  const perState = report.distinct === 0 ? 0 : report.bytes / report.distinct;
  lines.push(
    `  ${mode}queue ${formatCount(report.queue)}; ` +
      `states without successor ${formatCount(report.terminal)}; ` +
      `${Math.round(report.bytes / 2 ** 20)} MiB, ${perState.toFixed(1)} bytes a state; ` +
      `chance of a fingerprint collision ${collisionChance(report.distinct).toExponential(1)}`,
  );

  const unmet = report.sometimes.filter(({ reached }) => !reached);
  if (report.sometimes.length > 0) {
    lines.push(
      `  sometimes: ${report.sometimes.length - unmet.length} of ${report.sometimes.length} ` +
        `goals reached${listed(unmet)}`,
    );
  }

  const idle = report.actions.filter(({ taken }) => taken === 0);
  lines.push(
    `  actions: ${report.actions.length - idle.length} of ` +
      `${report.actions.length} taken${listed(idle)}`,
  );

  if (report.coverage !== null) {
    const { fired, total, missing } = report.coverage;
    lines.push(
      `  chart transitions: ${fired} of ${total} fired${listed(missing.map((name) => ({ name })))}`,
    );
  }

  return lines;
}

/** Upper bound for the probability that two of n states have the same 64-bit fingerprint. */
function collisionChance(states: number): number {
  return (states * states) / 2 ** 65;
}

/** Rounds a number and groups its digits: "1,234,567". */
export function formatCount(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}

/** The end of a line that names the items that were missed; empty if there are none. */
function listed(items: readonly { readonly name: string }[]): string {
  return items.length === 0 ? "" : `; not: ${items.map(({ name }) => name).join(", ")}`;
}
