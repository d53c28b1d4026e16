import { expect, test, vi } from "vitest";
import { Fingerprinter } from "../../model-checker/fingerprint.ts";
import type { Words } from "../../model-checker/model.ts";
import { ZabState } from "./abstract.ts";
import { Ensemble } from "./ensemble.ts";
import type { ZabBounds } from "./layout.ts";
import { Oracle } from "./oracle.ts";
import { PartialOrderReduction } from "./partial-order-reduction.ts";
import { zabSymmetry } from "./symmetry.ts";
import { ALL_PROPERTIES } from "./zab-model.ts";
import { ONE_CRASH } from "./zab-searches.ts";

// Visits tens of thousands of states with all their steps, possibly on a busy machine.
vi.setConfig({ testTimeout: 120_000 });

/**
 * Visits every state of the search without any reduction. The reduced search replaces a state by
 * the one after its quiet steps. That state must look the same to all properties, and for each step
 * of the original state it must have a step with the same result, unless that was one of the quiet
 * steps. By induction, the reduced search covers everything.
 */
function compareSearches(
  bounds: ZabBounds,
  rules: new (...of: ConstructorParameters<typeof PartialOrderReduction>) => PartialOrderReduction,
) {
  const elections = new Oracle(bounds);
  const ensemble = new Ensemble({
    bounds,
    properties: ALL_PROPERTIES,
    everyTake: true,
    elections,
  });

  const { at, machines, states, actions } = ensemble;
  const quiet = new rules(machines, states);
  const fingerprinter = new Fingerprinter(at.width, zabSymmetry(machines, at));

  const keyOf = (words: Words): string => {
    fingerprinter.of(words);
    return `${fingerprinter.lo}.${fingerprinter.hi}`;
  };

  const afterQuietSteps = (words: Words): Words => {
    const after = words.slice();
    machines.takeQuietly(after, quiet);
    machines.renumber(after);
    return after;
  };

  const stepsOf = (words: Words): Words[] => {
    const steps: Words[] = [];
    actions.successors(words, (next) => steps.push(next.slice()));
    return steps;
  };

  const looks = (words: Words): number =>
    ensemble.read(words, new ZabState(states, at.servers)).number;

  const start = new Int32Array(at.width);
  ensemble.start(start);
  const seen = new Set([keyOf(start)]);
  const reduced = new Set<string>();
  const waiting: Words[] = [start];
  let missing = 0;

  for (let state = waiting.pop(); state !== undefined; state = waiting.pop()) {
    const instead = afterQuietSteps(state);
    const own = keyOf(instead);
    reduced.add(own);
    if (looks(instead) !== looks(state)) missing += 1;
    let known: Set<string> | null = null;
    for (const next of stepsOf(state)) {
      const key = keyOf(next);
      if (!seen.has(key)) waiting.push(next);
      seen.add(key);
      const wanted = keyOf(afterQuietSteps(next));
      if (wanted === own) continue;
      known ??= new Set(stepsOf(instead).map((step) => keyOf(afterQuietSteps(step))));
      if (!known.has(wanted)) missing += 1;
    }
  }

  return { states: seen.size, reduced: reduced.size, missing };
}

test.for([
  ["a crash", { ...ONE_CRASH }],
  ["a cut link", { ...ONE_CRASH, crashes: 0, breaks: 1 }],
] as const)("the search without the reduction finds no other states: %s", ([, bounds]) => {
  const { states, reduced, missing } = compareSearches(bounds, PartialOrderReduction);
  expect(missing).toBe(0);
  expect(reduced).toBeLessThan(states * 0.61);
});

/** Wrongly ignores acks that still count when their connection ends. */
class Hasty extends PartialOrderReduction {
  override isOver(): boolean {
    return true;
  }
}

test("a step that must not be reduced is detected", () => {
  expect(compareSearches(ONE_CRASH, Hasty).missing).toBeGreaterThan(0);
});
