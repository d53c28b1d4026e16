/**
 * The history of `npm run bench`: a folder with a small file for each run. Two histories are joined
 * by copying their files into one folder.
 */
import { globSync, mkdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { sort } from "d3-array";
import * as S from "effect/Schema";
import { pick } from "effect/Struct";
import { readJsonFile, writeJsonFile } from "../../src/cli/json-files.ts";
import { Change, Figure, Machine } from "../results.ts";

const Commit = S.Struct({
  hash: S.String,

  /** When it was committed, in ISO 8601 and UTC. */
  date: S.String,
});
export type Commit = typeof Commit.Type;

const PastFigure = S.Struct({
  ...Figure.fields,

  /** Missing if the run had nothing to compare with. */
  compared: S.optionalKey(Change.mapFields(pick(["before", "change", "low", "high", "verdict"]))),
});
export type PastFigure = typeof PastFigure.Type;

const PastRun = S.Struct({
  date: S.String,
  machine: Machine,

  /** Whether other programs competed for the machine. */
  wasBusy: S.Boolean,

  /** null outside a git repository. */
  commit: S.NullOr(Commit),

  /** Whether the servers were not that commit's: files had changed, or a slowdown was planted. */
  wasChanged: S.Boolean,

  /** The hash of the commit that ran beside it; null if there was none. */
  comparedWith: S.NullOr(S.String),
  figures: S.Array(PastFigure),
});
export type PastRun = typeof PastRun.Type;

/**
 * Returns the runs, oldest first. A folder that does not exist has none.
 * @throws FileFormatError
 */
export function readHistory(folder: string): PastRun[] {
  const files = globSync("*.json", { cwd: folder });
  const runs = files.map((name) => readJsonFile(PastRun, join(folder, name)));
  return sort(runs, ({ date }) => date);
}

export function addToHistory(folder: string, run: PastRun): void {
  const file = join(folder, `${run.date.replaceAll(":", "-")}.json`);

  // Half a file would stop all later runs.
  mkdirSync(folder, { recursive: true });
  writeJsonFile(PastRun, `${file}.part`, run, 1);
  renameSync(`${file}.part`, file);
}

/** What the history keeps of a compared figure. */
export function pastFigureOf(figure: Change): PastFigure {
  const { name, unit, now, before, change, low, high, verdict } = figure;
  return { name, unit, value: now, compared: { before, change, low, high, verdict } };
}

/** Runs with the same name count as being from one machine. Updates that only fix bugs keep it. */
export function nameOfMachine({ cpu, cores, kernel, node }: Machine): string {
  const series = (version: string, parts: number) => version.split(".", parts).join(".");
  return `${cpu}, ${cores} cores, kernel ${series(kernel, 2)}, Node ${series(node, 1)}`;
}
