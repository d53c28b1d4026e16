/**
 * `npm run check:proof`: proves the invariants and theorems of spec/proof by induction, with the
 * SMT solver Z3.
 *
 * A proof about a protocol in which nothing can happen would be worthless. So the command also
 * shows that the axioms have a model, that one run has every action, that two known bugs of Apache
 * ZooKeeper break a theorem, and that the induction fails without any one guard.
 */
import type { Actions } from "../../spec/proof/logic.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { Counterexamples, findViolation, withoutGuard } from "./counterexample.ts";
import { interpret, smallStructure } from "./interpretation.ts";
import { obligationsOf } from "./obligations.ts";
import { KNOWN_BUGS, play, TOUR } from "./runs.ts";
import { type Solve, withSolver } from "./solver.ts";
import { State } from "./state.ts";
import { claimsOf } from "./terms.ts";

const actions: Actions = PROTOCOL.actions;

// Fixed runs are evaluated with four epochs. The solver looks for counterexamples with three.
const interpretation = interpret(smallStructure([0, 1, 2, 3]));
const smallerInterpretation = interpret(smallStructure([0, 1, 2]));

const command = commandLine(
  "npm run check:proof --",
  `Proves the protocol in spec/proof with Z3, for any number of servers, epochs, txns and crashes.
  Then shows that the proof is not empty: the axioms have a model, every action can occur, and every
  guard is needed.

  Exit code: 0 all of that holds, 1 something does not or the solver cannot tell, 2 wrong usage.`,
)
  .option("--quick", "do not delete the guards")
  .option(
    "--why <name>",
    "only print what goes wrong without each guard of this action, or in this known bug",
  )
  .addHelpText(
    "after",
    `\nActions: ${Object.keys(actions).join(", ")}\n` +
      `Known bugs: ${Object.keys(KNOWN_BUGS).join(", ")}`,
  );

let failures = 0;

/** Prints the result of one check, and counts it if it has failed. */
function printResult(isGood: boolean, text: string, details: readonly string[] = []): void {
  if (!isGood) failures++;
  console.log([`${isGood ? "ok    " : "FAILED"}  ${text}`, ...details].join("\n          "));
}

/** Gives the solver every obligation of the induction. Stops at the first that is not proved. */
async function prove(solve: Solve): Promise<void> {
  const obligations = [...obligationsOf(PROTOCOL)];

  for (const { group, claim, commands } of obligations) {
    const { verdict } = await solve(commands);
    if (verdict === "unsat") continue;

    // If the obligation is about an action, a small counterexample shows what goes wrong.
    const action = actions[group];
    const lines =
      action === undefined
        ? null
        : await new Counterexamples(solve, PROTOCOL, smallerInterpretation).find(
            group,
            action,
            "smallest",
          );
    printResult(
      false,
      `${group}: "${claim}" is not proved; the solver says ${verdict}`,
      lines ?? [],
    );
    return;
  }

  const invariants = Object.keys(claimsOf(PROTOCOL, "invariants"));
  printResult(
    true,
    `${invariants.length} invariants are inductive (${obligations.length} queries)`,
  );
  for (const theorem of Object.keys(claimsOf(PROTOCOL, "theorems"))) {
    printResult(true, `proved: ${theorem}`);
  }
}

/** Checks that the axioms do not contradict each other, and that every action can occur. */
function checkModel(): void {
  const wrong = findViolation(new State(interpretation), PROTOCOL.axioms);
  printResult(
    wrong === null,
    `the ${Object.keys(PROTOCOL.axioms).length} axioms have a model`,
    wrong === null ? [] : [wrong],
  );

  const { lines, refused, broken } = play(TOUR, interpretation);
  const missing = Object.keys(actions).filter(
    (name) => !TOUR.steps.some(([taken]) => taken === name),
  );
  const problems = [...missing, refused && `${lines.at(-1)} needs: ${refused}`, broken].filter(
    (problem) => problem !== null,
  );
  printResult(
    problems.length === 0,
    `one run has all ${Object.keys(actions).length} actions`,
    problems,
  );
}

/** Checks that the run of a known bug breaks a theorem, and that the real guards prevent it. */
function checkBug(name: string, { isVerbose }: { isVerbose: boolean }): void {
  const run = KNOWN_BUGS[name]!;
  const { lines, broken } = play(run, interpretation);
  const { refused } = play({ steps: run.steps }, interpretation);

  const faultyActions = run.withoutDiskGuard?.join(" and ");
  const text = `${name}: ${faultyActions} without "${refused}" breaks ${broken}`;
  printResult(broken !== null && refused !== null, text, isVerbose ? lines : []);
}

/** Checks for each guard of these actions that the induction fails without it. */
async function checkGuards(
  solve: Solve,
  names: readonly string[],
  { isVerbose }: { isVerbose: boolean },
): Promise<void> {
  const counterexamples = new Counterexamples(solve, PROTOCOL, smallerInterpretation);
  for (const name of names) {
    for (const guard of Object.keys(actions[name]!.guards)) {
      const lines = await counterexamples.find(
        name,
        withoutGuard(actions[name]!, guard),
        isVerbose ? "smallest" : "any",
      );
      printResult(lines !== null, `${name} needs "${guard}"`, isVerbose ? (lines ?? []) : []);
    }
  }
}

await runTool(command, async ({ quick, why }) => {
  if (why === undefined) {
    await withSolver(async (solve) => {
      await prove(solve);
      if (failures > 0) return;

      checkModel();
      for (const name of Object.keys(KNOWN_BUGS)) checkBug(name, { isVerbose: false });
      if (!quick) await checkGuards(solve, Object.keys(actions), { isVerbose: false });
    });
  } else if (Object.hasOwn(KNOWN_BUGS, why)) {
    checkBug(why, { isVerbose: true });
  } else if (!Object.hasOwn(actions, why)) {
    throw new UsageError(`There is no action or known bug ${why}; --help lists them.`);
  } else if (Object.keys(actions[why]!.guards).length === 0) {
    console.log(`${why} has no guard: it can happen at any time.`);
  } else {
    await withSolver((solve) => checkGuards(solve, [why], { isVerbose: true }));
  }

  return failures === 0 ? 0 : 1;
});
