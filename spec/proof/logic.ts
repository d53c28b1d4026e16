/**
 * The language in which the abstract protocols and their proofs are written: first-order logic with
 * sorts, in the manner of Ivy (Padon et al., PLDI 2016).
 *
 * The functions of this file evaluate nothing. They build syntax trees, so that the same definition
 * serves twice: the proof hands it to the SMT solver, and the refinement check evaluates it on the
 * states of real servers. For example:
 *
 *     const s = named("Server", "s");                    // a logical variable
 *     const leading = variable("leading", [s], FALSE);   // state: one boolean per server
 *     const guard = not(leading(s));                     // a formula
 *     const effect = set(leading(s), TRUE);              // an assignment
 */

/** The types of the logic. "Servers" is a set of servers. */
export type Sort =
  "Bool" | "Time" | "Server" | "Servers" | "Epoch" | "History" | "Phase" | "Round" | "Session";

/** A logical variable: a parameter of an action, or a quantified variable. */
export interface Name<S extends Sort = Sort> {
  readonly kind: "name";
  readonly sort: S;
  readonly name: string;
}

/** A constant or a state variable, applied to arguments: `leading(s)`. */
export interface Application<S extends Sort = Sort> {
  readonly kind: "application";
  readonly sort: S;
  readonly of: Declaration;
  readonly args: readonly Term[];
}

/** The built-in operators, as SMT-LIB writes them. "ite" is if-then-else. */
export type Operator = "and" | "or" | "not" | "=" | "ite" | "<=" | "-" | "*";

/** An expression whose value has the sort S. */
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

/** A term that is true or false. */
export type Formula = Term<"Bool">;

/** A function from `params` to a value of `sort`: either a constant or a state variable. */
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
 * Formulas by name, or by the sentence that they express. Each is meant for all values of the
 * logical variables in it.
 */
export type Statements = Readonly<Record<string, Formula>>;

/** One atomic step. It can happen for any values of `params` for which all guards hold. */
export interface Action {
  /** What the step means, as a sentence for readers. */
  readonly about: string;
  readonly params: Readonly<Record<string, Name>>;
  readonly guards: Statements;
  /** The assignments happen at once: every term in them has its value from before the step. */
  readonly effects: readonly Assignment[];
}

/** Changes a state variable at the arguments of `target`, and nowhere else. */
export interface Assignment {
  readonly target: Application;
  readonly value: Term;
}

/** Actions by name. */
export type Actions = Readonly<Record<string, Action>>;

/** A state machine, with its assumptions and its proof. */
export interface Protocol<A extends Actions = Actions> {
  /** All that is assumed. No axiom may mention a state variable. */
  readonly axioms: Statements;
  readonly actions: A;
  /** The lemmas in order. A theorem rests only on what comes before it. */
  readonly proof: readonly Lemma[];
}

/** A part of a proof. The solver is given only what the lemma `uses`, which keeps it fast. */
export interface Lemma {
  /** Axioms, and what earlier lemmas have proved. */
  readonly uses: readonly (Formula | Statements)[];

  /**
   * The names of invariants and theorems of later lemmas, which may be assumed in the state before
   * a step. That is no circle, because the invariants of all lemmas form one induction: if all hold
   * before a step, then all hold after it.
   */
  readonly usesBeforeStep?: readonly string[];

  /**
   * Logical variables that stand for the same arbitrary value in all invariants, and throughout the
   * induction.
   */
  readonly fixes?: readonly Name[];

  /** Proved by induction: together they hold at the start, and every action preserves them. */
  readonly invariants?: Statements;

  /**
   * Proved within one state: from the invariants, from what the lemma uses, and from the theorems
   * that precede each one.
   */
  readonly theorems?: Statements;

  /**
   * An epoch over which the theorems are proved by induction: the proof for this epoch may assume
   * the last theorem of the lemma for all earlier epochs.
   */
  readonly inductionOver?: Name<"Epoch">;
}

/** Creates a logical variable. */
export function named<S extends Sort>(sort: S, name: string): Name<S> {
  return { kind: "name", sort, name };
}

/** One term for each parameter, of that parameter's sort. */
type Arguments<Params extends readonly Name[]> = {
  readonly [I in keyof Params]: Term<Params[I]["sort"]>;
};

/** Declares a function or relation that never changes. The solver knows only its axioms. */
export function constant<const Params extends readonly Name[], S extends Sort>(
  name: string,
  params: Params,
  sort: S,
) {
  return declare<Params, S>({ name, params, sort, initially: null });
}

/** Declares a part of the state, which has a value for each combination of `params`. */
export function variable<const Params extends readonly Name[], S extends Sort>(
  name: string,
  params: Params,
  initially: Term<S>,
) {
  return declare<Params, S>({ name, params, sort: initially.sort, initially });
}

/** Returns a function that applies the declaration to arguments. */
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

/** An effect of an action: `target` gets the value `value`. */
export function set<S extends Sort>(target: Application<S>, value: Term<NoInfer<S>>): Assignment {
  return { target, value };
}

function operation<S extends Sort>(sort: S, operator: Operator, ...args: Term[]): Term<S> {
  return { kind: "operation", sort, operator, args };
}

// --- Connectives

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

/** The value `a` if the condition holds, and otherwise `b`. */
export const ifElse = <S extends Sort>(
  condition: Formula,
  a: Term<S>,
  b: Term<NoInfer<S>>,
): Term<S> => operation(a.sort, "ite", condition, a, b);

// --- Quantifiers

/** Number of quantifiers built so far, from which their variables get unique names. */
let quantifiers = 0;

/**
 * The body holds for every value of the sort. The variable is new, so it cannot capture another.
 */
export function forAll<S extends Sort>(sort: S, body: (bound: Name<S>) => Formula): Formula {
  quantifiers++;
  const bound = named(sort, `any${quantifiers}`);
  return { kind: "forAll", sort: "Bool", names: [bound], body: body(bound) };
}

/** The body holds for at least one value of the sort. */
export function exists<S extends Sort>(sort: S, body: (bound: Name<S>) => Formula): Formula {
  return not(forAll(sort, (bound) => not(body(bound))));
}

// --- Times and durations, which are real numbers

type Time = Term<"Time">;

/** A literal. */
export const time = (value: number): Time => ({ kind: "literal", sort: "Time", value });

/** a <= b. */
export const notAfter = (a: Time, b: Time): Formula => operation("Bool", "<=", a, b);

/** a - b. */
export const minus = (a: Time, b: Time): Time => operation("Time", "-", a, b);

/** factor * duration. The factor is a plain number, which keeps the arithmetic linear. */
export const times = (factor: number, duration: Time): Time =>
  operation("Time", "*", time(factor), duration);
