/**
 * `npm run check:model-mutants`: searches faulty variants of the models. Each variant must violate
 * the invariant that is assigned to it, which shows that the searches can find bugs.
 */
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { runMutants } from "../checker/run-mutants.ts";
import type { Mutant } from "../checker/search.ts";
import { counterexamplePrinter, DIAGRAMS_HELP } from "../checker/show-counterexample.ts";
import { FAMILIES, killersOf } from "../suite/killers.ts";
import { MUTANTS } from "../suite/searches.ts";

const PAGE_REMARK =
  "This is a mutant's trace. Charts are shown as in production, without its change.";

const command = commandLine(
  "npm run check:model-mutants --",
  `Searches wrong variants of the models, each of which must violate its invariant. Prints a line
  for each. For mutants that are chosen by name, it also prints the counterexample.

  Exit code: 0 all were killed, 1 one has survived, 2 wrong usage.`,
)
  .argument("[names...]", "names of mutants, or their beginnings; default: all")
  .option("--list", "show the names")
  .option("--diagrams <dir>", DIAGRAMS_HELP);

await runTool(command, async (names, options) => {
  const runsAll = names.length === 0;
  const mutants = MUTANTS.filter(
    ({ name }) => runsAll || names.some((beginning) => name.startsWith(beginning)),
  );
  if (mutants.length === 0) {
    throw new UsageError(
      `No mutant's name begins with ${names.join(" or ")}; --list shows the names.`,
    );
  }

  if (options.list) {
    for (const { name } of mutants) console.log(name);
    return 0;
  }

  const show = await counterexamplePrinter(options.diagrams);
  const showsTraces = !runsAll || options.diagrams !== undefined;
  const killed = await runMutants(mutants, console.log, ({ mutant, model, counterexample }) => {
    if (showsTraces && counterexample !== null) {
      show(mutant.name, model, counterexample, PAGE_REMARK);
    }
  });

  if (runsAll && !everyInvariantIsTested(killed)) return 1;
  return killed.size === mutants.length ? 0 : 1;
});

/**
 * Prints which mutants each invariant has killed. An invariant that kills none may be vacuous, so
 * the result is false unless it has a written reason.
 */
function everyInvariantIsTested(killed: ReadonlySet<Mutant>): boolean {
  const { lines, unaccounted } = killersOf(FAMILIES, (mutant) => killed.has(mutant));

  console.log();
  for (const line of lines) console.log(line);
  console.log(
    unaccounted.length === 0
      ? `all ${lines.length} invariants accounted for`
      : `no mutant violates ${unaccounted.join(", ")}`,
  );

  return unaccounted.length === 0;
}
