/**
 * Writes a protocol in SMT-LIB for one small world, without quantifiers. The solver decides such a
 * question quickly.
 */
import {
  type Declaration,
  type Name,
  named,
  type Protocol,
  type Sort,
  type Term,
} from "../../spec/proof/logic.ts";
import { call, define, list, real, SmtWriter } from "./smt.ts";
import { type Cell, type Interpretation, State, type Value } from "./state.ts";
import { isVariable, tuples } from "./terms.ts";

const literal = (sort: Sort, value: Value): string =>
  typeof value === "boolean" ? String(value) : sort === "Time" ? real(value) : `${sort}_${value}`;

/** A value as the solver reports it. */
export function parse(text: string | undefined): Value | undefined {
  if (text === undefined) return undefined;
  return text === "true" || text === "false" ? text === "true" : Number(text.replace(/^\w+_/, ""));
}

/** Sorts are enumerations, and constants are tables. */
export class SmallSmtWriter extends SmtWriter {
  readonly #world: Interpretation;

  constructor(protocol: Protocol, world: Interpretation) {
    super(protocol);
    this.#world = world;
  }

  /** Each entry of a variable has a name of its own, under which the solver reports its value. */
  override anyState(): string[] {
    const tables = this.variables.flatMap((variable) => [
      ...this.choose(
        this.#argumentsOf(variable).map((args) => named(variable.sort, entryName(variable, args))),
      ),
      this.#table(variable, (args) => entryName(variable, args)),
    ]);
    return [...this.world(), ...tables];
  }

  override choose(names: readonly Name[]): string[] {
    const isListed = ({ name }: Name) =>
      list("or", ...this.#world.domain("Time").map((it) => list("=", name, real(it))));
    return [
      ...super.choose(names),
      ...names.filter(({ sort }) => sort === "Time").map((it) => list("assert", isListed(it))),
    ];
  }

  *cellsIn(values: ReadonlyMap<string, string>): Generator<Cell> {
    for (const variable of this.variables) {
      for (const args of this.#argumentsOf(variable)) {
        const value = parse(values.get(entryName(variable, args)));
        if (value !== undefined) yield [variable, args, value];
      }
    }
  }

  /** The entries of the state should have their initial values. */
  preferInitial(): string[] {
    const initial = new State(this.#world);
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
      const instances = tuples(term.names.map(({ sort }) => this.#world.domain(sort))).map(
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
      return term.operator === "not" && typeof args[0] === "boolean"
        ? !args[0]
        : list(term.operator, ...texts());
    }
    const { of } = term;
    if (isNext && isVariable(of)) return call(`${of.name}.next`, texts());
    if (!args.every((arg) => typeof arg === "number")) return call(of.name, texts());
    return isVariable(of) ? entryName(of, args) : this.#world.constants[of.name]!(...args);
  }

  protected override world(): string[] {
    const { domain, constants } = this.#world;
    return [
      ...this.sorts.map((sort) =>
        list("declare-datatype", sort, list(...domain(sort).map((it) => list(literal(sort, it))))),
      ),
      ...this.constants.map((it) =>
        this.#table(it, (args) => literal(it.sort, constants[it.name]!(...args))),
      ),
    ];
  }

  #argumentsOf({ params }: Declaration): number[][] {
    return tuples(params.map(({ sort }) => this.#world.domain(sort)));
  }

  #table(declaration: Declaration, valueAt: (args: number[]) => string): string {
    const choice = (args: number[]): string => {
      const param = declaration.params[args.length];
      if (param === undefined) return valueAt(args);
      const [first, ...others] = this.#world.domain(param.sort);
      return others.reduce(
        (otherwise, it) =>
          list(
            "ite",
            list("=", param.name, literal(param.sort, it)),
            choice([...args, it]),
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

function junction(operator: "and" | "or", parts: readonly (Value | string)[]): Value | string {
  const decisive = operator === "or";
  if (parts.includes(decisive)) return decisive;
  const open = parts.filter((part) => typeof part === "string");
  return open.length > 1 ? list(operator, ...open) : (open[0] ?? !decisive);
}
