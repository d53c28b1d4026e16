/**
 * Turns the proof in spec/proof into questions for the SMT solver. Each question (an "obligation")
 * asks for a counterexample to one claim, so the claim is proved if the solver answers "unsat".
 *
 * The invariants of all lemmas form one induction: they hold at the start, and if all of them hold
 * before a step, then each holds after it. Theorems follow from the invariants and from earlier
 * theorems, within one state. The division into lemmas only keeps each question small.
 */

import {
  affects,
  claimsOf,
  closed,
  declarationsIn,
  isVariable,
} from "../../linearizability/refinement/abstract-state/terms.ts";
import { below } from "../../spec/proof/axioms.ts";
import {
  equal,
  type Formula,
  given,
  type Lemma,
  type Name,
  named,
  not,
  type Protocol,
  type Statements,
} from "../../spec/proof/logic.ts";
import { SmtWriter } from "./smt.ts";

export interface Obligation {
  /** "start", the name of an action, or "theorems". */
  readonly group: string;
  /** The name of an invariant or theorem. */
  readonly claim: string;
  /** The question in SMT-LIB. */
  readonly commands: readonly string[];
}

/**
 * All obligations, lemma by lemma.
 *
 * @throws Error if the proof assumes something about the state, or uses what it does not prove
 */
export function* obligationsOf(protocol: Protocol): Generator<Obligation> {
  const known = new Set(Object.values(protocol.axioms));
  const assumed = declarationsIn([...known]).find(isVariable);
  if (assumed !== undefined) {
    throw new Error(`An axiom mentions the state variable ${assumed.name}.`);
  }

  for (const lemma of protocol.proof) {
    const claims = { ...lemma.invariants, ...lemma.theorems };
    const uses = lemma.uses.flatMap((used) => (isFormula(used) ? [used] : Object.values(used)));
    if (!uses.every((formula) => known.has(formula))) {
      throw new Error(`"${Object.keys(claims)[0]}" uses something that is not proved before it.`);
    }

    const obligations = [
      ...obligationsOfInvariants(protocol, lemma, uses),
      ...obligationsOfTheorems(protocol, lemma, uses),
    ];
    for (const { commands, ...names } of obligations) {
      yield { ...names, commands: withoutUnused(commands) };
    }
    for (const claim of Object.values(claims)) known.add(claim);
  }
}

/**
 * Leaves out the declarations and definitions that no assertion needs. They cannot change the
 * answer, but they change the solver's search. So a new variable could break an unrelated lemma.
 */
function withoutUnused(commands: readonly string[]): string[] {
  const used = new Set<string>();

  // A name is declared before the commands that use it.
  const needed = commands.toReversed().filter((command) => {
    const words = command.match(/[^\s()]+/g)!;
    const [kind, name] = words;
    if (kind !== "assert" && !used.has(name!)) return false;

    for (const word of words) used.add(word);
    return true;
  });

  // The numbers of quantified names depend on the order of imports, and change the search too.
  const numbers = new Map<string, number>();
  const renumber = (name: string): string => {
    if (!numbers.has(name)) numbers.set(name, numbers.size);
    return `any${numbers.get(name)}`;
  };
  return needed.reverse().map((command) => command.replaceAll(/\bany\d+\b/g, renumber));
}

const isFormula = (used: Formula | Statements): used is Formula => typeof used["kind"] === "string";

/** The commands that declare any state in which `facts` and the lemma's invariants hold. */
function stateWith(smt: SmtWriter, lemma: Lemma, facts: readonly Formula[]): string[] {
  const { fixes = [], invariants = {} } = lemma;

  // The names that the lemma fixes keep one arbitrary value throughout; all others are quantified.
  return [
    ...smt.anyState(),
    ...smt.choose(fixes),
    ...facts.map((fact) => smt.assert(closed(fact))),
    ...Object.values(invariants).map((invariant) => smt.assert(closed(invariant, fixes))),
  ];
}

function* obligationsOfInvariants(
  protocol: Protocol,
  lemma: Lemma,
  uses: readonly Formula[],
): Generator<Obligation> {
  const { fixes = [], invariants = {}, usesBeforeStep = [] } = lemma;
  const smt = new SmtWriter(protocol);

  const claims = { ...claimsOf(protocol, "invariants"), ...claimsOf(protocol, "theorems") };
  const later = usesBeforeStep.map((name) => {
    if (!Object.hasOwn(claims, name)) throw new Error(`No lemma proves "${name}".`);
    return claims[name]!;
  });

  // What earlier lemmas say of the initial state is proved from the axioms, and from nothing later.
  const start = [
    ...smt.initialState(),
    ...smt.choose(fixes),
    ...uses.map((fact) => smt.assert(closed(fact))),
  ];
  const beforeStep = stateWith(smt, lemma, [...uses, ...later]);

  for (const [claim, invariant] of Object.entries(invariants)) {
    const broken = not(closed(invariant, fixes));
    yield { group: "start", claim, commands: [...start, smt.assert(broken)] };

    // An action cannot break an invariant whose variables it does not write.
    for (const [group, action] of Object.entries(protocol.actions)) {
      if (!affects(action, invariant)) continue;

      const afterStep = smt.assert(broken, { afterStep: true });
      yield { group, claim, commands: [...beforeStep, ...smt.step(action), afterStep] };
    }
  }
}

function* obligationsOfTheorems(
  protocol: Protocol,
  lemma: Lemma,
  uses: readonly Formula[],
): Generator<Obligation> {
  const { fixes = [], theorems = {}, inductionOver } = lemma;
  const smt = new SmtWriter(protocol);

  const known = stateWith(smt, lemma, uses);
  const fixed = inductionOver === undefined ? fixes : [...fixes, inductionOver];
  if (inductionOver !== undefined) {
    known.push(...inductionHypothesis(smt, Object.values(theorems).at(-1)!, inductionOver));
  }

  for (const [claim, theorem] of Object.entries(theorems)) {
    const statement = closed(theorem, fixed);
    yield { group: "theorems", claim, commands: [...known, smt.assert(not(statement))] };
    known.push(smt.assert(statement));
  }
}

/**
 * The commands that choose any value for the name `epoch`, and assume the theorem for all earlier
 * epochs. That is sound because epochs are natural numbers: if the theorem failed at all, there
 * would be a first epoch for which it fails.
 */
function inductionHypothesis(smt: SmtWriter, theorem: Formula, epoch: Name<"Epoch">): string[] {
  // Inside the hypothesis, a quantifier binds `epoch` anew. So the chosen value needs a second
  // name.
  const chosen = named("Epoch", "chosenEpoch");
  return [
    ...smt.choose([epoch, chosen]),
    smt.assert(equal(epoch, chosen)),
    smt.assert(closed(given(below(epoch, chosen)).holds(theorem), [chosen])),
  ];
}
