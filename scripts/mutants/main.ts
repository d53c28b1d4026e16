/**
 * `npm run check:mutants`: plants one bug after the other, and prints which check kills it at what
 * cost.
 */
import { availableParallelism } from "node:os";
import { atLeast, commandLine, integer, runTool, UsageError } from "../../src/cli/command-line.ts";
import { GROUPS, mutantsOf, mutatedSource } from "./catalog.ts";
import { CheckoutCopy, compiled } from "./checkout-copy.ts";
import { killedBy } from "./checks.ts";

const command = commandLine(
  "npm run check:mutants --",
  `Plants bugs in a copy of the source, one at a time, and runs on each the check that must kill it. Prints a line for each:
  verdict, check, seconds, mutant, finding. A file of your own has a JSON array of {"name", "file", "before", "after"}.
  The wrong variants of models are run by: npm run check:model-mutants

  Exit code: 0 all were killed, 1 one has survived, 2 wrong usage.`,
)
  .argument("[sources...]", `files, or our groups: ${GROUPS.join(", ")}`, ["rules"])
  .option("--only <texts...>", "only the mutants whose names or checks contain one of these")
  .option(
    "--check <names...>",
    'runs these instead: simulator, faults, "test FILE NAME", or a search of check:models',
  )
  .option("--seconds <n>", "CPU time of the simulator for each mutant", atLeast(1), 120)
  .option(
    "--from <n>",
    "its first seed (default: one that has killed the mutant before, or else a random one)",
    integer(0),
  )
  .option("--jobs <n>", "number of mutants at the same time", integer(1), availableParallelism());

await runTool(command, async (sources, { only = [""], check: checks, seconds, from, jobs }) => {
  const mutants = sources
    .flatMap(mutantsOf)
    .filter(({ name, check = "simulator" }) =>
      only.some((text) => name.includes(text) || check.includes(text)),
    );
  if (mutants.length === 0) throw new UsageError("There is no such mutant.");
  for (const mutant of mutants) compiled(mutant.file, mutatedSource(mutant));
  process.once("SIGINT", () => process.exit(130));
  const queue = mutants.values();
  const survivors = new Set(mutants);
  const work = async (): Promise<void> => {
    const copy = new CheckoutCopy();
    for (const mutant of queue) {
      for (const check of checks ?? [mutant.check ?? "simulator"]) {
        const first = from ?? mutant.seed;
        const options = [
          `--seconds=${seconds}`,
          ...(first === undefined ? [] : [`--from=${first}`]),
        ];
        const startMs = performance.now();
        const finding = await copy
          .with(mutant, () => killedBy(check, { directory: copy.directory, mutant, options }))
          .catch((error: Error) => error);
        const verdict =
          finding === null ? "SURVIVED" : finding instanceof Error ? "NO VERDICT" : "killed";
        if (verdict === "killed") survivors.delete(mutant);
        console.log(
          [
            verdict,
            check,
            Math.ceil((performance.now() - startMs) / 1000),
            mutant.name,
            finding ?? "",
          ].join("\t"),
        );
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(jobs, mutants.length) }, work));
  console.log(`${mutants.length - survivors.size} of ${mutants.length} mutants are killed.`);
  return Math.sign(survivors.size);
});
