/** Writes a protocol in SMT-LIB. The state variable `x` is called `x.next` after an action. */
import type { Action, Declaration, Name, Protocol, Sort, Term } from "../../spec/proof/logic.ts";
import { declarationsOf, isVariable } from "./terms.ts";

export const list = (...items: readonly string[]): string => `(${items.join(" ")})`;
export const call = (name: string, args: readonly string[]): string =>
  args.length === 0 ? name : list(name, ...args);
export const real = (value: number): string =>
  value < 0 ? list("-", real(-value)) : value.toFixed(17);

const sortName = (sort: Sort): string => (sort === "Time" ? "Real" : sort);
const binders = (names: readonly Name[]): string =>
  list(...names.map(({ name, sort }) => list(name, sortName(sort))));

export const define = (
  { name, params, sort }: Omit<Declaration, "initially">,
  body: string,
): string => list("define-fun", name, binders(params), sortName(sort), body);

const declare = ({ name, params, sort }: Omit<Declaration, "initially">): string =>
  list("declare-fun", name, list(...params.map((param) => sortName(param.sort))), sortName(sort));

/** Each method returns commands. Sorts have any size here; small-smt.ts overrides that. */
export class SmtWriter {
  protected readonly constants: readonly Declaration[];
  protected readonly variables: readonly Declaration[];
  /** Those that SMT-LIB does not have. */
  protected readonly sorts: readonly Sort[];

  constructor(protocol: Protocol) {
    const all = declarationsOf(protocol);
    const sorts = all.flatMap(({ params, sort }) => [sort, ...params.map((param) => param.sort)]);
    this.constants = all.filter((it) => !isVariable(it));
    this.variables = all.filter(isVariable);
    this.sorts = [...new Set(sorts)].filter((sort) => sort !== "Bool" && sort !== "Time");
  }

  initialState(): string[] {
    return [...this.world(), ...this.variables.map((it) => define(it, this.term(it.initially!)))];
  }

  anyState(): string[] {
    return [...this.world(), ...this.variables.map(declare)];
  }

  /** The names get any values. */
  choose(names: readonly Name[]): string[] {
    return names.map((name) => declare({ ...name, params: [] }));
  }

  /** The action happens, with any parameters that its guards allow. */
  step({ params, guards, effects }: Action): string[] {
    const next = this.variables.map((variable) => {
      const at = variable.params.map((param, index) => ({ ...param, name: `at.${index}` }));
      const names = at.map(({ name }) => name);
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

  /** `isNext`: whether the formula is about the state after `step`. */
  assert(formula: Term, isNext = false): string {
    return list("assert", this.term(formula, isNext));
  }

  /** Sorts and constants. */
  protected world(): string[] {
    return [
      ...this.sorts.map((sort) => list("declare-sort", sort, "0")),
      ...this.constants.map(declare),
    ];
  }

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
