/**
 * A concrete state of the abstract protocol (spec/proof), in which formulas are evaluated and
 * actions are taken without a solver. The refinement check keeps such a state beside a simulated
 * run, and `npm run check -- proof` uses one for its fixed runs and to confirm counterexamples.
 */
import type { Action, Declaration, Operator, Sort, Term } from "../../../spec/proof/logic.ts";

/** Everything but a truth value is a number; interpretation.ts says which. */
export type Value = number | boolean;

/** The values of logical variables and of an action's parameters, by name. */
export type Bindings = Record<string, Value>;

/** The meaning of sorts and constants. */
export interface Interpretation {
  /** What a quantifier ranges over. */
  domain(sort: Sort): readonly number[];
  readonly constants: Readonly<Record<string, (...args: number[]) => Value>>;
  show(sort: Sort, value: Value): string;
}

/** One entry of a state variable. */
export type Cell = readonly [variable: Declaration, args: readonly number[], value: Value];

export class State {
  readonly interpretation: Interpretation;
  readonly #tables = new Map<Declaration, Map<string | number, Cell>>();

  /** Every entry that is not among `cells` has its initial value. */
  constructor(interpretation: Interpretation, cells: Iterable<Cell> = []) {
    this.interpretation = interpretation;
    for (const cell of cells) this.#store(cell);
  }

  /** The entries that differ from the initial state. */
  get cells(): Cell[] {
    // The model checker asks for this at every step, so it makes no lists in between.
    const cells: Cell[] = [];
    for (const table of this.#tables.values()) {
      for (const cell of table.values()) {
        if (cell[2] !== this.#initial(cell[0], cell[1])) cells.push(cell);
      }
    }
    return cells;
  }

  read(variable: Declaration, args: readonly number[]): Value {
    return this.#tables.get(variable)?.get(keyOf(args))?.[2] ?? this.#initial(variable, args);
  }

  write(variable: Declaration, args: readonly number[], value: Value): void {
    this.#store([variable, args, value]);
  }

  #store(cell: Cell): void {
    const [variable, args] = cell;
    let table = this.#tables.get(variable);
    if (table === undefined) {
      table = new Map();
      this.#tables.set(variable, table);
    }
    table.set(keyOf(args), cell);
  }

  evaluate(term: Term, bindings: Bindings = {}): Value {
    return compiled(term)(this, bindings);
  }

  /** The name of the first guard that does not hold; null if the step is possible. */
  refusal({ guards }: Action, args: Bindings): string | null {
    for (const sentence in guards) if (!this.evaluate(guards[sentence]!, args)) return sentence;
    return null;
  }

  /** Takes the step and returns null, or changes nothing and returns the step's `refusal`. */
  take(action: Action, args: Bindings): string | null {
    const refusal = this.refusal(action, args);
    if (refusal !== null) return refusal;

    // The effects are simultaneous, so all are evaluated before the first is written.
    for (const cell of this.#writtenBy(action, args)) this.#store(cell);
    return null;
  }

  /** Whether the effects of the step would change anything. Its guards are not evaluated. */
  changes(action: Action, args: Bindings): boolean {
    return this.#writtenBy(action, args).some(
      ([variable, indices, value]) => this.read(variable, indices) !== value,
    );
  }

  #writtenBy({ effects }: Action, args: Bindings): Cell[] {
    return effects.map(({ target, value }) => [
      target.of,
      target.args.map((arg) => this.evaluate(arg, args) as number),
      this.evaluate(value, args),
    ]);
  }

  #initial({ initially, params }: Declaration, args: readonly number[]): Value {
    // Most variables begin with a literal or a constant, which needs no bindings.
    if (initially?.kind === "literal") return initially.value;
    if (initially?.kind === "application" && initially.args.length === 0) {
      return this.interpretation.constants[initially.of.name]!();
    }

    const bindings: Bindings = {};
    for (const [at, { name }] of params.entries()) bindings[name] = args[at]!;
    return this.evaluate(initially!, bindings);
  }
}

/** The key of an entry in its variable's table. Arguments are integers below 2^26. */
const keyOf = (args: readonly number[]): string | number =>
  args.length > 2 ? args.join() : (args[0] ?? 0) * 2 ** 26 + (args[1] ?? 0);

/** A term as a closure, so that its syntax tree is walked only once. */
type Compiled = (state: State, bindings: Bindings) => Value;

const cache = new WeakMap<Term, Compiled>();

function compiled(term: Term): Compiled {
  let known = cache.get(term);
  if (known === undefined) {
    known = compile(term);
    cache.set(term, known);
  }
  return known;
}

function compile(term: Term): Compiled {
  switch (term.kind) {
    case "name":
      return (_, bindings) => bindings[term.name]!;

    case "literal":
      return () => term.value;

    case "operation":
      return operation(term.operator, term.args.map(compile));

    case "application": {
      const args = term.args.map(compile);
      const { of } = term;
      return (state, bindings) => {
        const values = args.map((arg) => arg(state, bindings) as number);
        return of.initially === null
          ? state.interpretation.constants[of.name]!(...values)
          : state.read(of, values);
      };
    }

    case "forAll":
      // If the result is false, the bindings keep the values for which it is.
      return term.names.reduce<Compiled>(
        (body, { name, sort }) =>
          (state, bindings) =>
            state.interpretation.domain(sort).every((value) => {
              bindings[name] = value;
              return body(state, bindings);
            }),
        compile(term.body),
      );
  }
}

function operation(operator: Operator, args: readonly Compiled[]): Compiled {
  const [a, b, c] = args as [Compiled, Compiled, Compiled];
  switch (operator) {
    case "and":
      return (state, bindings) => args.every((arg) => arg(state, bindings));
    case "or":
      return (state, bindings) => args.some((arg) => arg(state, bindings));
    case "not":
      return (state, bindings) => !a(state, bindings);
    case "=":
      return (state, bindings) => a(state, bindings) === b(state, bindings);
    case "ite":
      return (state, bindings) => (a(state, bindings) ? b : c)(state, bindings);
    case "<=":
      return (state, bindings) => a(state, bindings) <= b(state, bindings);
    case "-":
      return (state, bindings) => Number(a(state, bindings)) - Number(b(state, bindings));
    case "*":
      return (state, bindings) => Number(a(state, bindings)) * Number(b(state, bindings));
  }
}
