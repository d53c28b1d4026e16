/**
 * Writes a protocol in SMT-LIB for one small finite interpretation, in which counterexample.ts
 * searches. Every quantifier is expanded into its instances. The solver decides such a question
 * quickly, and its answer can be read as a concrete state.
 */

import {
  type Cell,
  type Interpretation,
  State,
  type Value,
} from "../../linearizability/refinement/abstract-state/state.ts";
import { isVariable, tuples } from "../../linearizability/refinement/abstract-state/terms.ts";
import {
  type Declaration,
  type Name,
  named,
  type Protocol,
  type Sort,
  type Term,
} from "../../spec/proof/logic.ts";
import { call, define, list, real, SmtWriter } from "./smt.ts";

/** A value in SMT-LIB. An element of an enumerated sort is written like `Server_1`. */
function literal(sort: Sort, value: Value): string {
  if (typeof value === "boolean") return String(value);
  return sort === "Time" ? real(value) : `${sort}_${value}`;
}

/** Reads a value as the solver reports it. */
export function parse(text: string | undefined): Value | undefined {
  if (text === undefined) return undefined;
  if (text === "true" || text === "false") return text === "true";
  return Number(text.replace(/^\w+_/, ""));
}

/** Sorts are enumerations, and constants are tables. */
export class SmallSmtWriter extends SmtWriter {
  readonly #interpretation: Interpretation;

  constructor(protocol: Protocol, interpretation: Interpretation) {
    super(protocol);
    this.#interpretation = interpretation;
  }

  /** Each entry of a variable has a name of its own, under which the solver reports its value. */
  override anyState(): string[] {
    const tables = this.variables.flatMap((variable) => [
      ...this.choose(
        this.#argumentsOf(variable).map((args) => named(variable.sort, entryName(variable, args))),
      ),
      this.#table(variable, (args) => entryName(variable, args)),
    ]);
    return [...this.signature(), ...tables];
  }

  /** Times are reals, not an enumeration, so each time is restricted to the listed values. */
  override choose(names: readonly Name[]): string[] {
    const isListed = ({ name }: Name) =>
      list("or", ...this.#interpretation.domain("Time").map((time) => list("=", name, real(time))));
    return [
      ...super.choose(names),
      ...names.filter(({ sort }) => sort === "Time").map((name) => list("assert", isListed(name))),
    ];
  }

  /** The entries of the state in the solver's answer. */
  *cellsIn(values: ReadonlyMap<string, string>): Generator<Cell> {
    for (const variable of this.variables) {
      for (const args of this.#argumentsOf(variable)) {
        const value = parse(values.get(entryName(variable, args)));
        if (value !== undefined) yield [variable, args, value];
      }
    }
  }

  /** Soft assertions that each entry of the state has its initial value. */
  preferInitial(): string[] {
    const initial = new State(this.#interpretation);
    return this.variables.flatMap((variable) =>
      this.#argumentsOf(variable).map((args) =>
        list(
          "assert-soft",
          list(
            "=",
            entryName(variable, args),
            literal(variable.sort, initial.read(variable, args)),
          ),
        ),
      ),
    );
  }

  protected override term(term: Term, isNext = false): string {
    return textOf(term.sort, this.#ground(term, isNext, new Map()));
  }

  /** The value of the term if that is known, and otherwise its text. */
  #ground(term: Term, isNext: boolean, bound: Map<Name, number>): Value | string {
    if (term.kind === "name") return bound.get(term) ?? term.name;
    if (term.kind === "literal") return term.value;

    if (term.kind === "forAll") {
      const instances = tuples(term.names.map(({ sort }) => this.#interpretation.domain(sort))).map(
        (values) => {
          for (const [at, name] of term.names.entries()) bound.set(name, values[at]!);
          return this.#ground(term.body, isNext, bound);
        },
      );
      return junction("and", instances);
    }

    const args = term.args.map((arg) => this.#ground(arg, isNext, bound));
    const texts = () => args.map((arg, at) => textOf(term.args[at]!.sort, arg));
    if (term.kind === "operation") {
      if (term.operator === "and" || term.operator === "or") return junction(term.operator, args);
      if (term.operator === "not" && typeof args[0] === "boolean") return !args[0];
      return list(term.operator, ...texts());
    }

    // An application of a variable or a constant. It is looked up here if its arguments are known.
    const { of } = term;
    if (isNext && isVariable(of)) return call(`${of.name}.next`, texts());
    if (!args.every((arg) => typeof arg === "number")) return call(of.name, texts());
    return isVariable(of) ? entryName(of, args) : this.#interpretation.constants[of.name]!(...args);
  }

  protected override signature(): string[] {
    const { domain, constants } = this.#interpretation;
    return [
      ...this.sorts.map((sort) =>
        list(
          "declare-datatype",
          sort,
          list(...domain(sort).map((value) => list(literal(sort, value)))),
        ),
      ),
      ...this.constants.map((constant) =>
        this.#table(constant, (args) => literal(constant.sort, constants[constant.name]!(...args))),
      ),
    ];
  }

  #argumentsOf({ params }: Declaration): number[][] {
    return tuples(params.map(({ sort }) => this.#interpretation.domain(sort)));
  }

  /** Defines a function by cases: nested if-then-else over all values of its parameters. */
  #table(declaration: Declaration, valueAt: (args: number[]) => string): string {
    const choice = (args: number[]): string => {
      const param = declaration.params[args.length];
      if (param === undefined) return valueAt(args);

      const [first, ...others] = this.#interpretation.domain(param.sort);
      return others.reduce(
        (otherwise, value) =>
          list(
            "ite",
            list("=", param.name, literal(param.sort, value)),
            choice([...args, value]),
            otherwise,
          ),
        choice([...args, first!]),
      );
    };

    return define(declaration, choice([]));
  }
}

const entryName = ({ name }: Declaration, args: readonly number[]): string =>
  [name, "at", ...args].join(".");

const textOf = (sort: Sort, value: Value | string): string =>
  typeof value === "string" ? value : literal(sort, value);

/** A conjunction or disjunction, simplified by the parts whose truth is known. */
function junction(operator: "and" | "or", parts: readonly (Value | string)[]): Value | string {
  const decisive = operator === "or";
  if (parts.includes(decisive)) return decisive;

  const open = parts.filter((part) => typeof part === "string");
  return open.length > 1 ? list(operator, ...open) : (open[0] ?? !decisive);
}
