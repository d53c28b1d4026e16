/**
 * The language of the abstract protocols: first-order logic with sorts, in the manner of Ivy (Padon
 * et al., PLDI 2016). A formula is data. model-tests/proof hands it to the solver, and evaluates it
 * on the states of real servers.
 */

export type Sort =
  | "Bool"
  | "Time"
  | "Server"
  | "Servers"
  | "Epoch"
  | "History"
  | "Round"
  | "Session";

/** A parameter of an action, or a quantified variable. */
export interface Name<S extends Sort = Sort> {
  readonly kind: "name";
  readonly sort: S;
  readonly name: string;
}

export interface Application<S extends Sort = Sort> {
  readonly kind: "application";
  readonly sort: S;
  readonly of: Declaration;
  readonly args: readonly Term[];
}

/** As SMT-LIB writes them. */
export type Operator = "and" | "or" | "not" | "=" | "ite" | "<=" | "-" | "*";

export type Term<S extends Sort = Sort> =
  | Name<S>
  | Application<S>
  | { readonly kind: "literal"; readonly sort: S; readonly value: boolean | number }
  | {
      readonly kind: "operation";
      readonly sort: S;
      readonly operator: Operator;
      readonly args: readonly Term[];
    }
  | {
      readonly kind: "forAll";
      readonly sort: S;
      readonly names: readonly Name[];
      readonly body: Formula;
    };

export type Formula = Term<"Bool">;

export interface Declaration {
  readonly name: string;
  readonly params: readonly Name[];
  readonly sort: Sort;
  /**
   * The value of a state variable at the start, in terms of `params`; null for a function that
   * never changes.
   */
  readonly initially: Term | null;
}

/**
 * Formulas by name, or by the sentence that they express. Each holds for all values of the names in
 * it.
 */
export type Statements = Readonly<Record<string, Formula>>;

/** One atomic step. It can happen for any values of `params` for which all guards hold. */
export interface Action {
  readonly about: string;
  readonly params: Readonly<Record<string, Name>>;
  readonly guards: Statements;
  /** They happen at once: every term has the value from before the step. */
  readonly effects: readonly Assignment[];
}

export interface Assignment {
  readonly target: Application;
  readonly value: Term;
}

export type Actions = Readonly<Record<string, Action>>;

export interface Protocol<A extends Actions = Actions> {
  /** All that is assumed. No axiom may mention a state variable. */
  readonly axioms: Statements;
  readonly actions: A;
  readonly proof: readonly Lemma[];
}

/** A part of a proof. The solver is told nothing else, which keeps it fast. */
export interface Lemma {
  /** Axioms, and what earlier lemmas have proved. */
  readonly uses: readonly (Formula | Statements)[];
  /**
   * Names that stand for the same arbitrary value in all invariants, and throughout the induction.
   */
  readonly fixes?: readonly Name[];
  /** Together they hold at the start, and every action keeps them. */
  readonly invariants?: Statements;
  /** They follow without induction. */
  readonly theorems?: Statements;
}

export const named = <S extends Sort>(sort: S, name: string): Name<S> => ({
  kind: "name",
  sort,
  name,
});

type Arguments<Params extends readonly Name[]> = {
  readonly [I in keyof Params]: Term<Params[I]["sort"]>;
};

/** A function or relation that never changes. The solver knows only what axioms say about it. */
export function constant<const Params extends readonly Name[], S extends Sort>(
  name: string,
  params: Params,
  sort: S,
) {
  return declare<Params, S>({ name, params, sort, initially: null });
}

/** A part of the state, with one value for all values of `params`. */
export function variable<const Params extends readonly Name[], S extends Sort>(
  name: string,
  params: Params,
  initially: Term<S>,
) {
  return declare<Params, S>({ name, params, sort: initially.sort, initially });
}

function declare<Params extends readonly Name[], S extends Sort>(
  of: Declaration & { readonly sort: S },
) {
  const apply = (...args: Arguments<Params>): Application<S> => ({
    kind: "application",
    sort: of.sort,
    of,
    args,
  });
  return Object.assign(apply, { declaration: of });
}

export const set = <S extends Sort>(
  target: Application<S>,
  value: Term<NoInfer<S>>,
): Assignment => ({ target, value });

function operation<S extends Sort>(sort: S, operator: Operator, ...args: Term[]): Term<S> {
  return { kind: "operation", sort, operator, args };
}

export const TRUE: Formula = { kind: "literal", sort: "Bool", value: true };
export const FALSE: Formula = { kind: "literal", sort: "Bool", value: false };
export const and = (...parts: Formula[]): Formula => operation("Bool", "and", ...parts);
export const or = (...parts: Formula[]): Formula => operation("Bool", "or", ...parts);
export const not = (formula: Formula): Formula => operation("Bool", "not", formula);
export const equal = <S extends Sort>(a: Term<S>, b: Term<NoInfer<S>>): Formula =>
  operation("Bool", "=", a, b);

/** Implication: `given(a, b).holds(c, d)` says that c and d hold if a and b do. */
export const given = (...premises: Formula[]) => ({
  holds: (...conclusions: Formula[]): Formula => or(not(and(...premises)), and(...conclusions)),
});

export const ifElse = <S extends Sort>(
  condition: Formula,
  a: Term<S>,
  b: Term<NoInfer<S>>,
): Term<S> => operation(a.sort, "ite", condition, a, b);

let quantifiers = 0;

/** The name is new, so that it cannot capture one in the body. */
export function forAll<S extends Sort>(sort: S, body: (each: Name<S>) => Formula): Formula {
  const each = named(sort, `any${++quantifiers}`);
  return { kind: "forAll", sort: "Bool", names: [each], body: body(each) };
}

export const exists = <S extends Sort>(sort: S, body: (one: Name<S>) => Formula): Formula =>
  not(forAll(sort, (each) => not(body(each))));

// Times and durations are real numbers.

type Time = Term<"Time">;

export const time = (value: number): Time => ({ kind: "literal", sort: "Time", value });
export const notAfter = (a: Time, b: Time): Formula => operation("Bool", "<=", a, b);
export const minus = (a: Time, b: Time): Time => operation("Time", "-", a, b);
export const times = (factor: number, duration: Time): Time =>
  operation("Time", "*", time(factor), duration);
