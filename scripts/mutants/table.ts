/**
 * The table of which check kills which mutant, in this folder's README.md. It is written from the
 * measurements of `npm run check -- mutants --record`, which are kept in a file beside that page.
 */
import { readFileSync, writeFileSync } from "node:fs";
import * as S from "effect/Schema";
import { inCheckout } from "../../harness/checkout.ts";
import { markdownTable, withGenerated } from "../../harness/doc-tables.ts";
import { decodeJson } from "../../src/cli/json-files.ts";
import { readLines } from "../../src/cli/text-files.ts";
import { GROUPS, mutantsOf } from "./catalog.ts";

export const TABLE_PAGE = "scripts/mutants/README.md";
const MEASUREMENTS_FILE = inCheckout("scripts/mutants/measurements.jsonl");

/** One run of one check on one mutant. */
const Measurement = S.Struct({
  mutant: S.String,
  check: S.String,
  cpuSeconds: S.Number,

  /** What the check has reported; null if the mutant has survived. */
  finding: S.NullOr(S.String),
});
type Measurement = typeof Measurement.Type;

const COLUMNS = ["simulator", "searches", "other checks"] as const;

/** The latest measurement of each check that was tried on each mutant. */
export function measurements(): Measurement[] {
  return [...readLines(MEASUREMENTS_FILE)].map((line, at) =>
    decodeJson(Measurement, line, MEASUREMENTS_FILE, at + 1),
  );
}

/**
 * Keeps the measurement in place of the earlier one, and writes the table again. Measurements of
 * mutants that are not in the catalog are dropped.
 */
export function record(latest: Measurement): void {
  const earlier = measurements().filter(
    ({ mutant, check }) => mutant !== latest.mutant || check !== latest.check,
  );
  const all = [...earlier, latest].sort((a, b) => a.check.localeCompare(b.check, "en"));

  // Both files have the order of the catalog.
  const byMutant = GROUPS.flatMap(mutantsOf)
    .map(({ name }) => all.filter(({ mutant }) => mutant === name))
    .filter((tried) => tried.length > 0);
  const lines = byMutant.flat().map((measurement) => `${JSON.stringify(measurement)}\n`);
  writeFileSync(MEASUREMENTS_FILE, lines.join(""));

  // The mutants on which checks were compared come first.
  const rows = byMutant.toSorted((a, b) => Number(b.length > 1) - Number(a.length > 1)).map(rowOf);
  const page = readFileSync(inCheckout(TABLE_PAGE), "utf8");
  const table = markdownTable([["mutant", ...COLUMNS], ...rows]);
  writeFileSync(inCheckout(TABLE_PAGE), withGenerated(page, table));
}

/** @param tried the measurements of one mutant */
function rowOf(tried: readonly Measurement[]): string[] {
  const cells = COLUMNS.map((column) => {
    const texts = tried.filter(({ check }) => columnOf(check) === column).map(textOf);
    return texts.length === 0 ? "not tried" : texts.join("; ");
  });
  return [tried[0]!.mutant, ...cells];
}

function columnOf(check: string): (typeof COLUMNS)[number] {
  if (check === "simulator") return "simulator";
  return /^(test |crowds |operators$|faults$)/.test(check) ? "other checks" : "searches";
}

function textOf({ check, cpuSeconds, finding }: Measurement): string {
  const cost = `${Math.ceil(cpuSeconds)} s`;
  const result = finding === null ? `misses (${cost})` : `**kills** (${cost})`;
  return check === "simulator" ? result : `\`${check}\` ${result}`;
}

/** Linux counts CPU time in hundredths of a second. */
const TICKS_PER_SECOND = 100;

/** The CPU time of this process, and of all its descendants that have ended. */
export function cpuSecondsSoFar(): number {
  // After the name in brackets, the fields 11 to 14 are utime, stime, cutime and cstime (proc(5)).
  const stat = readFileSync("/proc/self/stat", "latin1");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}
