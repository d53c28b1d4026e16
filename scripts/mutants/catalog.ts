/**
 * The catalog of the check `mutants`. A mutant is a bug that is planted in the source by
 * replacing one piece of text. A check kills the mutant if it notices the bug. Each file in
 * `catalog/` is a group of mutants, one per line.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import * as S from "effect/Schema";
import { inCheckout } from "../../harness/checkout.ts";
import { NEMESES, NONE } from "../../linearizability/nemeses/index.ts";
import { WORKLOADS } from "../../linearizability/workloads/index.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import { decodeJson, readJsonFile } from "../../src/cli/json-files.ts";
import { readLines } from "../../src/cli/text-files.ts";

/** The schema of a string that is the name of one of these. */
const nameIn = (all: readonly { readonly name: string }[]) =>
  S.Literals(all.map(({ name }) => name));

const SourceMutant = S.Struct({
  name: S.String,

  /** The check that must kill it (checks.ts); default: simulator. */
  check: S.optional(S.String),

  /**
   * If that check is a search: the invariant that must fail, or the goal that must become
   * unreachable. The search then checks nothing else. Default: any invariant may fail.
   */
  breaks: S.optional(S.String),

  /**
   * A seed of the check that once killed it. It is tried first, and only saves time. The simulator
   * has saved schedules instead (killing-schedules.ts).
   */
  seed: S.optional(S.Int),

  /** In `file`, the text `before` is replaced by `after`. It must occur exactly once. */
  file: S.String,
  before: S.String,
  after: S.String,

  /**
   * More replacements, for a fault against which several rules protect. They are in the mutant's
   * file, unless they name another one.
   */
  also: S.optional(
    S.Array(S.Struct({ file: S.optional(S.String), before: S.String, after: S.String })),
  ),

  /** What goes wrong. */
  how: S.optional(S.String),

  /**
   * For the check `faults`: the run, and the ids of the properties of which one must be reported.
   */
  faults: S.optional(
    S.Struct({
      workloads: S.Array(nameIn(WORKLOADS)),
      nemesis: S.String.check(
        S.makeFilter((list) => list.split(",").every(S.is(nameIn([...NEMESES, { name: NONE }]))), {
          expected: "names of nemeses, separated by commas",
        }),
      ),
      seed: S.Int,
      breaks: S.Array(S.String),
    }),
  ),
});
export type SourceMutant = typeof SourceMutant.Type;

const FOLDER = inCheckout("scripts/mutants/catalog");

export const GROUPS = readdirSync(FOLDER).map((name) => name.replace(".jsonl", ""));

/** Reads mutants. `source` is the name of a group, or a file with a JSON array or JSON lines. */
export function mutantsOf(source: string): readonly SourceMutant[] {
  const file = GROUPS.includes(source) ? `${FOLDER}/${source}.jsonl` : source;
  if (!existsSync(file)) {
    throw new UsageError(`${source} is no file, and none of ${GROUPS.join(", ")}.`);
  }

  if (!file.endsWith(".jsonl")) return readJsonFile(S.Array(SourceMutant), file);
  return [...readLines(file)].map((line, at) => decodeJson(SourceMutant, line, file, at + 1));
}

/**
 * Returns the texts of the mutant's files with the bug in them, by their paths in the checkout.
 * @throws UsageError if the code has changed, so that the mutant no longer fits
 */
export function mutatedSources(mutant: SourceMutant): Map<string, string> {
  const { name, also = [] } = mutant;
  const sources = new Map<string, string>();

  for (const { file = mutant.file, before, after } of [mutant, ...also]) {
    if (!existsSync(inCheckout(file))) {
      throw new UsageError(`The mutant "${name}" is in ${file}, which does not exist.`);
    }

    const parts = (sources.get(file) ?? readFileSync(inCheckout(file), "utf8")).split(before);
    if (parts.length !== 2) {
      throw new UsageError(`The mutant "${name}" needs this exactly once in ${file}: ${before}`);
    }
    sources.set(file, parts.join(after));
  }
  return sources;
}
