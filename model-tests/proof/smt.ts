/**
 * Translates the formulas and actions of spec/proof into SMT-LIB, the solver's input language. A
 * state variable is a function of its parameters, and the variable `x` is called `x.next` after an
 * action. The proof trusts this translation.
 */

import {
  declarationsOf,
  isVariable,
} from "../../linearizability/refinement/abstract-state/terms.ts";
import type { Action, Declaration, Name, Protocol, Sort, Term } from "../../spec/proof/logic.ts";

/** An S-expression. */
export const list = (...items: readonly string[]): string => `(${items.join(" ")})`;

/** The application of a function. Without arguments, SMT-LIB has no parentheses. */
export const call = (name: string, args: readonly string[]): string =>
  args.length === 0 ? name : list(name, ...args);

/** A real number. SMT-LIB has no negative literals. */
export const real = (value: number): string =>
  value < 0 ? list("-", real(-value)) : value.toFixed(17);

const sortName = (sort: Sort): string => (sort === "Time" ? "Real" : sort);
const binders = (names: readonly Name[]): string =>
  list(...names.map(({ name, sort }) => list(name, sortName(sort))));

/** The command that defines a function with this body. */
export const define = (
  { name, params, sort }: Omit<Declaration, "initially">,
  body: string,
): string => list("define-fun", name, binders(params), sortName(sort), body);

/** The command that declares a function about which nothing is known. */
const declare = ({ name, params, sort }: Omit<Declaration, "initially">): string =>
  list("declare-fun", name, list(...params.map((param) => sortName(param.sort))), sortName(sort));

/** Each method returns commands. Sorts have any size here; small-smt.ts overrides that. */
export class SmtWriter {
  protected readonly constants: readonly Declaration[];
  protected readonly variables: readonly Declaration[];

  /** The sorts that must be declared, because SMT-LIB does not have them. */
  protected readonly sorts: readonly Sort[];

  constructor(protocol: Protocol) {
    const all = declarationsOf(protocol);
    const sorts = all.flatMap(({ params, sort }) => [sort, ...params.map((param) => param.sort)]);

    this.constants = all.filter((declaration) => !isVariable(declaration));
    this.variables = all.filter(isVariable);
    this.sorts = [...new Set(sorts)].filter((sort) => sort !== "Bool" && sort !== "Time");
  }

  /** Every variable has its initial value. */
  initialState(): string[] {
    return [
      ...this.signature(),
      ...this.variables.map((variable) => define(variable, this.term(variable.initially!))),
    ];
  }

  /** The solver may choose the value of every variable. */
  anyState(): string[] {
    return [...this.signature(), ...this.variables.map(declare)];
  }

  /** The solver may choose the values of these names. */
  choose(names: readonly Name[]): string[] {
    return names.map((name) => declare({ ...name, params: [] }));
  }

  /** The action happens, with any parameters that its guards allow. */
  step({ params, guards, effects }: Action): string[] {
    const next = this.variables.map((variable) => {
      const at = variable.params.map((param, index) => ({ ...param, name: `at.${index}` }));
      const names = at.map(({ name }) => name);

      // An entry keeps its value, unless an effect assigns to the entry with these arguments.
      const value = effects
        .filter(({ target }) => target.of === variable)
        .reduce(
          (otherwise, { target, value }) => {
            const same = target.args.map((arg, index) => list("=", names[index]!, this.term(arg)));
            return list("ite", list("and", "true", ...same), this.term(value), otherwise);
          },
          call(variable.name, names),
        );
      return define({ name: `${variable.name}.next`, params: at, sort: variable.sort }, value);
    });

    return [
      ...this.choose(Object.values(params)),
      ...Object.values(guards).map((guard) => this.assert(guard)),
      ...next,
    ];
  }

  /** With `afterStep`, the formula is about the state after `step`. */
  assert(formula: Term, { afterStep = false } = {}): string {
    return list("assert", this.term(formula, afterStep));
  }

  /** Declares the sorts and constants. */
  protected signature(): string[] {
    return [
      ...this.sorts.map((sort) => list("declare-sort", sort, "0")),
      ...this.constants.map(declare),
    ];
  }

  /** The text of a term. With `isNext`, it reads the variables after the step. */
  protected term(term: Term, isNext = false): string {
    const args = "args" in term ? term.args.map((arg) => this.term(arg, isNext)) : [];
    switch (term.kind) {
      case "name":
        return term.name;
      case "literal":
        return typeof term.value === "number" ? real(term.value) : String(term.value);
      case "application":
        return call(isNext && isVariable(term.of) ? `${term.of.name}.next` : term.of.name, args);
      case "operation":
        return list(term.operator, ...args);
      case "forAll":
        return list("forall", binders(term.names), this.term(term.body, isNext));
    }
  }
}
