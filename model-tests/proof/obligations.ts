/**
 * The proof by induction, as questions to the solver. Each asks for a counterexample, and must be
 * unsatisfiable.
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
  readonly commands: readonly string[];
}

/**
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
    const uses = lemma.uses.flatMap((it) => (isFormula(it) ? [it] : Object.values(it)));
    if (!uses.every((it) => known.has(it))) {
      throw new Error(`"${Object.keys(claims)[0]}" uses something that is not proved before it.`);
    }
    yield* obligationsOfLemma(protocol, lemma, uses);
    for (const claim of Object.values(claims)) known.add(claim);
  }
}

const isFormula = (it: Formula | Statements): it is Formula => typeof it["kind"] === "string";

function* obligationsOfLemma(
  protocol: Protocol,
  lemma: Lemma,
  uses: readonly Formula[],
): Generator<Obligation> {
  const { fixes = [], invariants = {}, theorems = {} } = lemma;
  const smt = new SmtWriter(protocol);
  const given = [...smt.choose(fixes), ...uses.map((it) => smt.assert(closed(it)))];
  const before = [
    ...smt.anyState(),
    ...given,
    ...Object.values(invariants).map((it) => smt.assert(closed(it, fixes))),
  ];
  for (const [claim, invariant] of Object.entries(invariants)) {
    const broken = not(closed(invariant, fixes));
    yield {
      group: "start",
      claim,
      commands: [...smt.initialState(), ...given, smt.assert(broken)],
    };
    for (const [group, action] of Object.entries(protocol.actions)) {
      if (affects(action, invariant)) {
        yield {
          group,
          claim,
          commands: [...before, ...smt.step(action), smt.assert(broken, true)],
        };
      }
    }
  }
  for (const [claim, theorem] of Object.entries(theorems)) {
    yield {
      group: "theorems",
      claim,
      commands: [...before, smt.assert(not(closed(theorem, fixes)))],
    };
  }
}
