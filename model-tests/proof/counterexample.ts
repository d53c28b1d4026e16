/**
 * Finds counterexamples to the induction of the proof (spec/proof): a state in which all invariants
 * hold, and a step after which one does not. `npm run check -- proof` uses them to explain a failed
 * proof, and to show that every guard is needed.
 *
 * The solver looks for them in a small finite interpretation. The evaluator (state.ts) confirms
 * each one, so the two readings of the formulas check each other.
 */

import {
  describeBindings,
  describeCell,
} from "../../linearizability/refinement/abstract-state/describe.ts";
import {
  type Bindings,
  type Interpretation,
  State,
} from "../../linearizability/refinement/abstract-state/state.ts";
import {
  affects,
  claimsOf,
  closed,
  freeNames,
  guardsOf,
} from "../../linearizability/refinement/abstract-state/terms.ts";
import { type Action, and, not, type Protocol, type Statements } from "../../spec/proof/logic.ts";
import { assert } from "../../src/common/assert.ts";
import { parse, SmallSmtWriter } from "./small-smt.ts";
import type { Solve } from "./solver.ts";

/**
 * The first statement that does not hold, with the values for which it does not; null if all hold.
 */
export function findViolation(state: State, statements: Statements): string | null {
  for (const [name, statement] of Object.entries(statements)) {
    const bindings: Bindings = {};
    if (!state.evaluate(closed(statement), bindings)) {
      const values = describeBindings(state.interpretation, freeNames(statement), bindings);
      return `"${name}" for ${values}`;
    }
  }
  return null;
}

/**
 * Whether the action, without this guard, breaks an invariant in one of these states. Trying all
 * its arguments there is much faster than asking the solver.
 */
export function breaksInvariantWithout(
  guard: string,
  action: Action,
  states: readonly State[],
  invariants: Statements,
): boolean {
  const { [guard]: deleted, ...guards } = action.guards;
  const forbidden = { ...action, guards: { ...guards, [guard]: not(deleted!) } };
  const affected = Object.values(invariants)
    .filter((invariant) => affects(action, invariant))
    .map((invariant) => closed(invariant));

  return states.some((state) =>
    allowedArguments(state, forbidden).some((args) => {
      const after = new State(state.interpretation, state.cells);
      after.take(forbidden, args);
      return affected.some((invariant) => !after.evaluate(invariant));
    }),
  );
}

/** All arguments for which the guards hold. Each guard is evaluated as soon as it can be. */
function allowedArguments(state: State, action: Action): Bindings[] {
  let allowed: Bindings[] = [{}];
  for (const [index, { name, sort }] of Object.values(action.params).entries()) {
    const values = state.interpretation.domain(sort);
    allowed = allowed
      .flatMap((args) => values.map((value) => ({ ...args, [name]: value })))
      .filter((args) => guardsOf(action)[index]!.every((guard) => state.evaluate(guard, args)));
  }
  return allowed;
}

export class Counterexamples {
  readonly #solve: Solve;
  readonly #interpretation: Interpretation;
  readonly #smt: SmallSmtWriter;
  readonly #invariants: Statements;

  /** SMT-LIB commands that declare any state in which all invariants hold. */
  readonly #validState: readonly string[];

  constructor(solve: Solve, protocol: Protocol, interpretation: Interpretation) {
    const smt = new SmallSmtWriter(protocol, interpretation);
    this.#solve = solve;
    this.#interpretation = interpretation;
    this.#smt = smt;
    this.#invariants = claimsOf(protocol, "invariants");
    this.#validState = [
      ...smt.anyState(),
      ...Object.values(this.#invariants).map((invariant) => smt.assert(closed(invariant))),
    ];
  }

  /**
   * Looks for a step of this action that breaks an invariant.
   *
   * @param size the smallest one differs least from the initial state, and takes longer to find
   * @returns lines for a reader; null if the solver finds none
   */
  async find(name: string, action: Action, size: "any" | "smallest"): Promise<string[] | null> {
    const smt = this.#smt;
    const interpretation = this.#interpretation;
    const invariants = this.#invariants;

    // Only an invariant that reads a variable which the action writes can break.
    const affected = Object.values(invariants).filter((invariant) => affects(action, invariant));
    const anyIsBroken = not(and(...affected.map((invariant) => closed(invariant))));
    const commands = [
      ...this.#validState,
      ...smt.step(action),
      smt.assert(anyIsBroken, { afterStep: true }),
    ];
    const { verdict, values } = await this.#solve(
      commands,
      size === "smallest" ? smt.preferInitial() : [],
    );
    if (verdict !== "sat") return null;

    // The solver leaves out a parameter whose value does not matter.
    const params = Object.values(action.params);
    const args = Object.fromEntries(
      params.map(({ name, sort }) => [
        name,
        parse(values.get(name)) ?? interpretation.domain(sort)[0]!,
      ]),
    );

    // Repeat the step with the evaluator. `cells` is the state before the step.
    const state = new State(interpretation, smt.cellsIn(values));
    const { cells } = state;
    const isPossible =
      findViolation(state, invariants) === null && state.take(action, args) === null;
    const broken = findViolation(state, invariants);
    assert(isPossible && broken !== null, `The solver and the evaluator agree about ${name}.`);

    const variables = [...new Set(cells.map(([variable]) => variable))];
    const stateLines = variables.map((variable) => {
      const entries = cells.filter(([owner]) => owner === variable);
      return `          ${entries.map((cell) => describeCell(interpretation, cell)).join("; ")}`;
    });
    return [
      `state   as at the start${cells.length > 0 ? ", but" : ""}`,
      ...stateLines,
      `step    ${name}: ${describeBindings(interpretation, params, args)}`,
      `breaks  ${broken}`,
    ];
  }
}
