/**
 * Inspects the syntax trees of spec/proof: which names, constants and state variables occur in a
 * formula. A "name" is a logical variable, such as the server s. A "declaration" is a function: a
 * state variable if it has an initial value, and otherwise a constant.
 */
import type {
  Action,
  Declaration,
  Formula,
  Name,
  Protocol,
  Statements,
  Term,
} from "../../../spec/proof/logic.ts";

/** The term and all terms in it. */
export function* partsOf(term: Term): Generator<Term> {
  yield term;
  if (term.kind === "forAll") {
    yield* partsOf(term.body);
  } else if ("args" in term) {
    for (const arg of term.args) yield* partsOf(arg);
  }
}

/** The names that no quantifier binds. */
export function freeNames(term: Term): Name[] {
  const parts = [...partsOf(term)];
  const bound = parts.flatMap((part) => (part.kind === "forAll" ? part.names : []));
  return [...new Set(parts.filter((part) => part.kind === "name"))].filter(
    (name) => !bound.includes(name),
  );
}

/** The statement for all values of its names, except the `fixed` ones. */
export function closed(body: Formula, fixed: readonly Name[] = []): Formula {
  const names = freeNames(body).filter((name) => !fixed.includes(name));
  return names.length === 0 ? body : { kind: "forAll", sort: "Bool", names, body };
}

/** The constants and state variables that occur in these terms, each once. */
export function declarationsIn(terms: readonly Term[]): Declaration[] {
  const parts = terms.flatMap((term) => [...partsOf(term)]);
  return [...new Set(parts.flatMap((part) => (part.kind === "application" ? [part.of] : [])))];
}

/** The invariants or the theorems of all lemmas, by name. */
export const claimsOf = ({ proof }: Protocol, kind: "invariants" | "theorems"): Statements =>
  Object.fromEntries(proof.flatMap((lemma) => Object.entries(lemma[kind] ?? {})));

/**
 * All declarations of a protocol. Constants come first, because the initial values of variables
 * refer to them.
 */
export function declarationsOf(protocol: Protocol): Declaration[] {
  const { axioms, actions } = protocol;
  const terms = [
    ...[axioms, claimsOf(protocol, "invariants"), claimsOf(protocol, "theorems")].flatMap(
      (statements) => Object.values(statements),
    ),
    ...Object.values(actions).flatMap(({ guards, effects }) => [
      ...Object.values(guards),
      ...effects.flatMap(({ target, value }) => [target, value]),
    ]),
  ];

  const all = declarationsIn([
    ...terms,
    ...declarationsIn(terms).flatMap(({ initially }) => initially ?? []),
  ]);
  return [...all.filter((declaration) => !isVariable(declaration)), ...all.filter(isVariable)];
}

/** Whether the declaration is a state variable, and not a constant. */
export const isVariable = ({ initially }: Declaration): boolean => initially !== null;

/** Whether the action changes a variable that the formula reads. */
export function affects({ effects }: Action, formula: Formula): boolean {
  const read = declarationsIn([formula]);
  return effects.some(({ target }) => read.includes(target.of));
}

const guardsByParam = new WeakMap<Action, Formula[][]>();

/** The guards of an action, by the index of the last parameter that each of them reads. */
export function guardsOf(action: Action): Formula[][] {
  if (!guardsByParam.has(action)) {
    const params = Object.values(action.params);
    const lastParamOf = (guard: Formula) =>
      Math.max(0, ...freeNames(guard).map((name) => params.indexOf(name)));

    const guards = Object.values(action.guards);
    guardsByParam.set(
      action,
      params.map((_, index) => guards.filter((guard) => lastParamOf(guard) === index)),
    );
  }
  return guardsByParam.get(action)!;
}

/** All lists with one value from each domain. */
export function tuples<T>(domains: readonly (readonly T[])[]): T[][] {
  return domains.reduce<T[][]>(
    (heads, domain) => heads.flatMap((head) => domain.map((value) => [...head, value])),
    [[]],
  );
}
