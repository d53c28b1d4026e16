/** `npm run check:proof` */
import type { Actions } from "../../spec/proof/logic.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { Counterexamples, violation, withoutGuard } from "./counterexample.ts";
import { interpret, smallWorld } from "./interpretation.ts";
import { obligationsOf } from "./obligations.ts";
import { KNOWN_BUGS, play, TOUR } from "./runs.ts";
import { type Solve, withSolver } from "./solver.ts";
import { State } from "./state.ts";
import { claimsOf } from "./terms.ts";

const actions: Actions = PROTOCOL.actions;
const world = interpret(smallWorld([0, 1, 2, 3]));
const smallerWorld = interpret(smallWorld([0, 1, 2]));

const command = commandLine(
  "npm run check:proof --",
  `Proves the protocol in spec/proof with Z3, for any number of servers, epochs, txns and crashes. Then shows that the proof is not empty: the axioms have a model, every action can occur, and every guard is needed.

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

function report(isGood: boolean, text: string, details: readonly string[] = []): void {
  if (!isGood) failures++;
  console.log([`${isGood ? "ok    " : "FAILED"}  ${text}`, ...details].join("\n          "));
}

async function prove(solve: Solve): Promise<void> {
  const obligations = [...obligationsOf(PROTOCOL)];
  for (const { group, claim, commands } of obligations) {
    const { verdict } = await solve(commands);
    if (verdict === "unsat") continue;
    const action = actions[group];
    const lines =
      action === undefined
        ? null
        : await new Counterexamples(solve, PROTOCOL, smallerWorld).find(group, action, "smallest");
    return report(
      false,
      `${group}: "${claim}" is not proved; the solver says ${verdict}`,
      lines ?? [],
    );
  }
  const invariants = Object.keys(claimsOf(PROTOCOL, "invariants"));
  report(true, `${invariants.length} invariants are inductive (${obligations.length} queries)`);
  for (const theorem of Object.keys(claimsOf(PROTOCOL, "theorems"))) {
    report(true, `proved: ${theorem}`);
  }
}

function checkModel(): void {
  const wrong = violation(new State(world), PROTOCOL.axioms);
  report(
    wrong === null,
    `the ${Object.keys(PROTOCOL.axioms).length} axioms have a model`,
    wrong === null ? [] : [wrong],
  );
  const { lines, refused, broken } = play(TOUR, world);
  const missing = Object.keys(actions).filter(
    (name) => !TOUR.steps.some(([taken]) => taken === name),
  );
  const problems = [...missing, refused && `${lines.at(-1)} needs: ${refused}`, broken].filter(
    (it) => it !== null,
  );
  report(problems.length === 0, `one run has all ${Object.keys(actions).length} actions`, problems);
}

function checkBug(name: string, isVerbose: boolean): void {
  const run = KNOWN_BUGS[name]!;
  const { lines, broken } = play(run, world);
  const { refused } = play({ steps: run.steps }, world);
  const text = `${name}: ${run.hasty?.join(" and ")} without "${refused}" breaks ${broken}`;
  report(broken !== null && refused !== null, text, isVerbose ? lines : []);
}

async function checkGuards(
  solve: Solve,
  names: readonly string[],
  isVerbose: boolean,
): Promise<void> {
  const counterexamples = new Counterexamples(solve, PROTOCOL, smallerWorld);
  for (const name of names) {
    for (const guard of Object.keys(actions[name]!.guards)) {
      const lines = await counterexamples.find(
        name,
        withoutGuard(actions[name]!, guard),
        isVerbose ? "smallest" : "any",
      );
      report(lines !== null, `${name} needs "${guard}"`, isVerbose ? (lines ?? []) : []);
    }
  }
}

await runTool(command, async ({ quick, why }) => {
  if (why === undefined) {
    await withSolver(async (solve) => {
      await prove(solve);
      if (failures > 0) return;
      checkModel();
      for (const name of Object.keys(KNOWN_BUGS)) checkBug(name, false);
      if (!quick) await checkGuards(solve, Object.keys(actions), false);
    });
  } else if (Object.hasOwn(KNOWN_BUGS, why)) {
    checkBug(why, true);
  } else if (!Object.hasOwn(actions, why)) {
    throw new UsageError(`There is no action or known bug ${why}; --help lists them.`);
  } else if (Object.keys(actions[why]!.guards).length === 0) {
    console.log(`${why} has no guard: it can happen at any time.`);
  } else {
    await withSolver((solve) => checkGuards(solve, [why], true));
  }
  return failures === 0 ? 0 : 1;
});
