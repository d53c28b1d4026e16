/**
 * Turns the proof in spec/proof into questions for the SMT solver. The proof is a list of lemmas,
 * each an induction: its invariants hold at the start, every action preserves them, and they imply
 * its theorems. Each question (an "obligation") asks for a counterexample to one of these claims,
 * so the claim is proved if the solver answers "unsat".
 */
import {
  type Formula,
  type Lemma,
  not,
  type Protocol,
  type Statements,
} from "../../spec/proof/logic.ts";
import { SmtWriter } from "./smt.ts";
import { affects, closed, declarationsIn, isVariable } from "./terms.ts";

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
 * @throws Error if the proof assumes something about the state, or uses what it has not proved yet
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

    yield* obligationsOfLemma(protocol, lemma, uses);
    for (const claim of Object.values(claims)) known.add(claim);
  }
}

const isFormula = (used: Formula | Statements): used is Formula => typeof used["kind"] === "string";

function* obligationsOfLemma(
  protocol: Protocol,
  lemma: Lemma,
  uses: readonly Formula[],
): Generator<Obligation> {
  const { fixes = [], invariants = {}, theorems = {} } = lemma;
  const smt = new SmtWriter(protocol);

  // The names that the lemma fixes keep one arbitrary value throughout; all others are quantified.
  const given = [...smt.choose(fixes), ...uses.map((formula) => smt.assert(closed(formula)))];

  // The induction hypothesis: any state in which the lemma's invariants hold.
  const before = [
    ...smt.anyState(),
    ...given,
    ...Object.values(invariants).map((invariant) => smt.assert(closed(invariant, fixes))),
  ];

  for (const [claim, invariant] of Object.entries(invariants)) {
    const broken = not(closed(invariant, fixes));

    // The base case.
    yield {
      group: "start",
      claim,
      commands: [...smt.initialState(), ...given, smt.assert(broken)],
    };

    // The inductive step. An action cannot break an invariant whose variables it does not write.
    for (const [group, action] of Object.entries(protocol.actions)) {
      if (affects(action, invariant)) {
        yield {
          group,
          claim,
          commands: [...before, ...smt.step(action), smt.assert(broken, { afterStep: true })],
        };
      }
    }
  }

  // A theorem must follow from the invariants in the same state.
  for (const [claim, theorem] of Object.entries(theorems)) {
    yield {
      group: "theorems",
      claim,
      commands: [...before, smt.assert(not(closed(theorem, fixes)))],
    };
  }
}
