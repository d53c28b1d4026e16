/**
 * `npm run check:mutants`: tests the checks. It plants one known bug (a mutant) after the other in
 * a copy of the checkout, and prints whether the check that should notice the bug kills it, and at
 * what cost.
 */
import { availableParallelism } from "node:os";
import { atLeast, commandLine, integer, runTool, UsageError } from "../../src/cli/command-line.ts";
import { GROUPS, mutantsOf, mutatedSource } from "./catalog.ts";
import { CheckoutCopy, compiled } from "./checkout-copy.ts";
import { killedBy } from "./checks.ts";

const command = commandLine(
  "npm run check:mutants --",
  `Plants bugs in a copy of the source, one at a time, and runs on each the check that must kill it.
  Prints a line for each: verdict, check, seconds, mutant, finding. A file of your own has a JSON
  array of {"name", "file", "before", "after"}.
  The wrong variants of models are run by: npm run check:model-mutants

  Exit code: 0 all were killed, 1 one has survived, 2 wrong usage.`,
)
  .argument("[sources...]", `files, or our groups: ${GROUPS.join(", ")}`, ["rules"])
  .option("--only <texts...>", "only the mutants whose names or checks contain one of these")
  .option(
    "--check <names...>",
    'runs these instead: simulator, operators, faults, "test FILE NAME", ' +
      "or a search of check:models",
  )
  .option("--seconds <n>", "CPU time of the simulator for each mutant", atLeast(1), 120)
  .option(
    "--from <n>",
    "its first seed (default: one that has killed the mutant before, or else a random one)",
    integer(0),
  )
  .option("--jobs <n>", "number of mutants at the same time", integer(1), availableParallelism());

/** The conventional exit code after SIGINT. */
const INTERRUPTED = 130;

/** @param finding what the check has reported, null if nothing, or the error that stopped it */
function verdictOf(finding: string | Error | null): "killed" | "SURVIVED" | "NO VERDICT" {
  if (finding === null) return "SURVIVED";
  return finding instanceof Error ? "NO VERDICT" : "killed";
}

await runTool(command, async (sources, { only = [""], check: checks, seconds, from, jobs }) => {
  const mutants = sources
    .flatMap(mutantsOf)
    .filter(({ name, check = "simulator" }) =>
      only.some((text) => name.includes(text) || check.includes(text)),
    );
  if (mutants.length === 0) throw new UsageError("There is no such mutant.");

  // A mutant that no longer fits the source is reported before any check has taken its time.
  for (const mutant of mutants) compiled(mutant.file, mutatedSource(mutant));

  // A normal exit lets each copy remove its directory.
  process.once("SIGINT", () => process.exit(INTERRUPTED));

  // Each worker has its own copy, and takes the next mutant from the shared iterator.
  const queue = mutants.values();
  const survivors = new Set(mutants);
  const work = async (): Promise<void> => {
    const copy = new CheckoutCopy();
    for (const mutant of queue) {
      for (const check of checks ?? [mutant.check ?? "simulator"]) {
        const firstSeed = from ?? mutant.seed;
        const options = [
          `--seconds=${seconds}`,
          ...(firstSeed === undefined ? [] : [`--from=${firstSeed}`]),
        ];

        const startMs = performance.now();
        const finding = await copy
          .with(mutant, () => killedBy(check, { directory: copy.directory, mutant, options }))
          .catch((error: Error) => error);
        const elapsedSeconds = Math.ceil((performance.now() - startMs) / 1000);

        const verdict = verdictOf(finding);
        if (verdict === "killed") survivors.delete(mutant);
        console.log([verdict, check, elapsedSeconds, mutant.name, finding ?? ""].join("\t"));
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(jobs, mutants.length) }, work));

  console.log(`${mutants.length - survivors.size} of ${mutants.length} mutants are killed.`);
  return survivors.size === 0 ? 0 : 1;
});
