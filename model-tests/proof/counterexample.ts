/**
 * Counterexamples to the induction: a state in which all invariants hold, and a step after which
 * one does not. The solver looks for them in a small world, and state.ts confirms each, so the two
 * readings of the formulas check each other.
 */
import { type Action, and, not, type Protocol, type Statements } from "../../spec/proof/logic.ts";
import { assert } from "../../src/common/assert.ts";
import { describeBindings, describeCell } from "./describe.ts";
import { parse, SmallSmtWriter } from "./small-smt.ts";
import type { Solve } from "./solver.ts";
import { type Bindings, type Interpretation, State } from "./state.ts";
import { affects, claimsOf, closed, freeNames } from "./terms.ts";

export const withoutGuard = (action: Action, guard: string): Action => {
  const { [guard]: _, ...guards } = action.guards;
  return { ...action, guards };
};

/**
 * The first statement that does not hold, with the values for which it does not; null if all hold.
 */
export function violation(state: State, statements: Statements): string | null {
  for (const [name, statement] of Object.entries(statements)) {
    const bindings: Bindings = {};
    if (!state.evaluate(closed(statement), bindings)) {
      return `"${name}" for ${describeBindings(state.interpretation, freeNames(statement), bindings)}`;
    }
  }
  return null;
}

export class Counterexamples {
  readonly #solve: Solve;
  readonly #world: Interpretation;
  readonly #smt: SmallSmtWriter;
  readonly #invariants: Statements;
  readonly #goodState: readonly string[];

  constructor(solve: Solve, protocol: Protocol, world: Interpretation) {
    const smt = new SmallSmtWriter(protocol, world);
    this.#solve = solve;
    this.#world = world;
    this.#smt = smt;
    this.#invariants = claimsOf(protocol, "invariants");
    this.#goodState = [
      ...smt.anyState(),
      ...Object.values(this.#invariants).map((it) => smt.assert(closed(it))),
    ];
  }

  /**
   * @param size the smallest one differs least from the initial state, and takes longer to find
   * @returns lines for a reader; null if the solver finds none
   */
  async find(name: string, action: Action, size: "any" | "smallest"): Promise<string[] | null> {
    const smt = this.#smt;
    const world = this.#world;
    const invariants = this.#invariants;
    const affected = Object.values(invariants).filter((it) => affects(action, it));
    const commands = [
      ...this.#goodState,
      ...smt.step(action),
      smt.assert(not(and(...affected.map((it) => closed(it)))), true),
    ];
    const { verdict, values } = await this.#solve(
      commands,
      size === "smallest" ? smt.preferInitial() : [],
    );
    if (verdict !== "sat") return null;
    const params = Object.values(action.params);
    const args = Object.fromEntries(
      params.map(({ name, sort }) => [name, parse(values.get(name)) ?? world.domain(sort)[0]!]),
    );
    const state = new State(world, smt.cellsIn(values));
    const { cells } = state;
    const isPossible = violation(state, invariants) === null && state.take(action, args) === null;
    const broken = violation(state, invariants);
    assert(isPossible && broken !== null, `The solver and the evaluator agree about ${name}.`);
    const variables = [...new Set(cells.map(([variable]) => variable))];
    return [
      `state   as at the start${cells.length > 0 ? ", but" : ""}`,
      ...variables.map(
        (variable) =>
          `          ${cells
            .filter(([it]) => it === variable)
            .map((cell) => describeCell(world, cell))
            .join("; ")}`,
      ),
      `step    ${name}: ${describeBindings(world, params, args)}`,
      `breaks  ${broken}`,
    ];
  }
}
