/**
 * `npm run check -- proof`: proves the invariants and theorems of spec/proof by induction, with the
 * SMT solver Z3, and checks that production's choice of DIFF, TRUNC or SNAP obeys the guards.
 *
 * A proof about a protocol in which nothing can happen would be worthless. So the command also
 * shows that the axioms have a model, that every action can occur, that well-known mistakes break
 * a theorem, and that the induction fails without any one guard.
 */
import { isDeepStrictEqual } from "node:util";
import { EMPTY } from "../../linearizability/refinement/abstract-state/histories.ts";
import {
  interpret,
  isIn,
  smallStructure,
} from "../../linearizability/refinement/abstract-state/interpretation.ts";
import { State } from "../../linearizability/refinement/abstract-state/state.ts";
import { claimsOf } from "../../linearizability/refinement/abstract-state/terms.ts";
import type { ActionName } from "../../spec/abstract-actions.ts";
import type { Actions, Statements } from "../../spec/proof/logic.ts";
import { PROTOCOL, RESULTS, ZAB_RESULTS } from "../../spec/proof/protocol.ts";
import { ZAB_ACTIONS } from "../../spec/proof/zab.ts";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { breaksInvariantWithout, Counterexamples, findViolation } from "./counterexample.ts";
import { MISTAKES, withChanges } from "./mistakes.ts";
import { type Obligation, obligationsOf } from "./obligations.ts";
import { findRun } from "./random-runs.ts";
import { type Solve, withSolver } from "./solver.ts";
import { checkSyncPlans } from "./sync-plans.ts";
import { problemsOfTour, statesNearTour } from "./tour.ts";

const actions: Actions = PROTOCOL.actions;
const zabActions: Actions = ZAB_ACTIONS;

/** Three servers and three epochs, for the tour and for counterexamples to the induction. */
const structure = smallStructure([0, 1, 2]);
const interpretation = interpret(structure);

/**
 * The same, but s2 begins with twice the weight of the others. Among three equal voters, enough
 * witnesses are always a quorum, so a leader would seem to need only the witnesses.
 */
const weighted = interpret({
  ...structure,
  isQuorumOf: (config, set) =>
    structure.isQuorumOf(config, set) && (config !== EMPTY || isIn(2, set)),
});

/** The most random runs that are tried for one counterexample. They take about a minute. */
const RUNS = 6000;

const command = commandLine(
  "npm run check -- proof",
  `Proves the theorems in spec/proof with Z3, for any number of servers, epochs, transactions and
  crashes, and prints their names. docs/proof.md says what each means, and which of them hold across
  reconfigs. Checks the plans of spec/ensemble/sync-plan.ts against the protocol's guards. Then
  shows that the proof is not vacuous: the axioms have a model, every action can occur, well-known
  mistakes break a theorem, and every guard is needed. If the proof fails, looks for a run that
  shows why.

  Exit code: 0 all of that holds, 1 something does not or the solver cannot tell, 2 wrong usage.`,
)
  .option("--quick", "do not try the mistakes, and do not delete the guards")
  .option(
    "--why <name>",
    "only print what goes wrong without each guard of this action, or with this mistake",
  )
  .addHelpText(
    "after",
    `\nActions: ${Object.keys(actions).join(", ")}\n` +
      `Mistakes: ${Object.keys(MISTAKES).join(", ")}`,
  );

let failures = 0;

const INDENT = "\n          ";

/** Prints the result of one check, and counts it if it has failed. */
function printResult(isGood: boolean, text: string, details: readonly string[] = []): void {
  if (!isGood) failures++;
  console.log([`${isGood ? "ok    " : "FAILED"}  ${text}`, ...details].join(INDENT));
}

/** Prints lines below the last result. */
function printDetails(lines: readonly string[]): void {
  console.log(["", ...lines].join(INDENT).slice(1));
}

/** Checks production's plans of synchronization against the guards that the proof relies on. */
function checkPlans(): void {
  const { cases, counterexample } = checkSyncPlans();
  if (counterexample === null) {
    printResult(true, `sync-plan.ts chooses a plan that the guards allow, in ${cases} small cases`);
  } else {
    printResult(false, "sync-plan.ts chooses a plan that the proof does not allow", counterexample);
  }
}

/** Gives the solver every obligation of the induction. Stops at the first that is not proved. */
async function prove(solve: Solve): Promise<void> {
  const obligations = [...obligationsOf(PROTOCOL)];
  console.log(`        asking the solver ${obligations.length} questions`);

  for (const obligation of obligations) {
    const { verdict } = await solve(obligation.commands);
    if (verdict === "unsat") continue;

    printResult(false, `${obligation.group}: "${obligation.claim}" is not proved`);
    await explainFailure(solve, obligation);
    return;
  }

  const invariants = Object.keys(claimsOf(PROTOCOL, "invariants"));
  printResult(true, `${invariants.length} invariants are inductive`);
  for (const theorem of Object.keys(RESULTS)) printResult(true, `proved: ${theorem}`);
}

/** Looks for a run that breaks a theorem, and failing that for a step that breaks an invariant. */
async function explainFailure(solve: Solve, { group }: Obligation): Promise<void> {
  printDetails([`Trying up to ${RUNS} random runs of three servers.`]);
  const run = findRun(ZAB_ACTIONS, ZAB_RESULTS, RUNS);
  if (run !== null) {
    printDetails([
      "The protocol is wrong. This run begins in the initial state:",
      ...run.explain(),
    ]);
    return;
  }

  const action = actions[group];
  const counterexamples = new Counterexamples(solve, PROTOCOL, interpretation);
  const step = action === undefined ? null : await counterexamples.find(group, action, "smallest");
  printDetails(
    step === null
      ? ["No counterexample was found. The protocol may be right: see docs/proof.md."]
      : [
          "None of these runs breaks a theorem, but a rarer one may.",
          "This step breaks the induction, if the state before it can occur:",
          ...step,
        ],
  );
}

/** Checks that the axioms do not contradict each other, and that every action can occur. */
function checkModel(): void {
  const wrong = findViolation(new State(interpretation), PROTOCOL.axioms);
  printResult(
    wrong === null,
    `the ${Object.keys(PROTOCOL.axioms).length} axioms have a model`,
    wrong === null ? [] : [wrong],
  );

  const problems = problemsOfTour(interpretation);
  const text = `a run with two endings has all ${Object.keys(actions).length} actions`;
  printResult(problems.length === 0, text, problems);
}

/** Checks that a well-known mistake leads to a run that breaks its theorem. */
function checkMistake(name: string, { isVerbose }: { isVerbose: boolean }): void {
  const { about, changes, breaks, seed: firstSeed = 1 } = MISTAKES[name]!;
  const theorems: Statements = { [breaks]: ZAB_RESULTS[breaks]! };
  const run = findRun(withChanges(ZAB_ACTIONS, changes), theorems, RUNS, { firstSeed });

  const outcome =
    run === null ? `None of ${RUNS} runs breaks ${breaks}.` : `Run ${run.seed} breaks ${breaks}.`;
  printResult(run !== null, `${name}: ${about}. ${outcome}`, isVerbose ? run?.explain() : []);
}

/** Whether one of the mistakes does nothing but delete this guard. */
function isDeletedByMistake(action: ActionName, guard: string): boolean {
  return Object.values(MISTAKES).some(({ changes }) =>
    isDeepStrictEqual(changes, [[action, guard]]),
  );
}

/** Checks for each guard of every action that the induction fails without it. */
async function checkGuards(solve: Solve): Promise<void> {
  const counterexamples = new Counterexamples(solve, PROTOCOL, interpretation);
  const usualStates = statesNearTour(interpretation);
  const invariants = claimsOf(PROTOCOL, "invariants");

  for (const name of Object.keys(actions) as ActionName[]) {
    const states = name === "win" ? [...usualStates, ...statesNearTour(weighted)] : usualStates;

    for (const guard of Object.keys(actions[name]!.guards)) {
      const weaker = withChanges(actions, [[name, guard]])[name]!;

      // The solver comes last, because it takes seconds for each guard.
      const isNeeded =
        isDeletedByMistake(name, guard) ||
        breaksInvariantWithout(guard, actions[name]!, states, invariants) ||
        (await counterexamples.find(name, weaker, "any")) !== null;
      printResult(isNeeded, `${name} needs "${guard}"`);
    }
  }
}

/** Prints for each guard of the action a run that goes wrong without it, or else a single step. */
async function explainGuards(solve: Solve, name: ActionName): Promise<void> {
  const counterexamples = new Counterexamples(solve, PROTOCOL, interpretation);

  for (const guard of Object.keys(actions[name]!.guards)) {
    const changes = [[name, guard]] as const;
    // Random runs have neither elections nor sessions.
    const isOfZab = zabActions[name]?.guards[guard] !== undefined;
    const run = isOfZab ? findRun(withChanges(ZAB_ACTIONS, changes), ZAB_RESULTS, RUNS / 20) : null;

    const weaker = withChanges(actions, changes)[name]!;
    const lines = run?.explain() ?? (await counterexamples.find(name, weaker, "smallest"));
    printResult(lines !== null, `${name} needs "${guard}"`, lines ?? []);
  }
}

await runTool(command, async ({ quick, why }) => {
  if (why === undefined) {
    checkPlans();
    if (failures > 0) return 1;

    await withSolver(async (solve) => {
      await prove(solve);
      if (failures > 0) return;

      checkModel();
      if (quick) return;

      for (const name of Object.keys(MISTAKES)) checkMistake(name, { isVerbose: false });
      if (failures === 0) await checkGuards(solve);
    });
  } else if (Object.hasOwn(MISTAKES, why)) {
    checkMistake(why, { isVerbose: true });
  } else if (!Object.hasOwn(actions, why)) {
    throw new UsageError(`There is no action or mistake ${why}; --help lists them.`);
  } else if (Object.keys(actions[why]!.guards).length === 0) {
    console.log(`${why} has no guard: it can happen at any time.`);
  } else {
    await withSolver((solve) => explainGuards(solve, why as ActionName));
  }

  return failures === 0 ? 0 : 1;
});
