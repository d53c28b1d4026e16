/**
 * Finds out which ingredients of a schedule (operations, swarm profile, features and so on; see
 * generate.ts) lead to a place in the code. Such a list of ingredients is an aim.
 */
import type { Reach } from "../campaign.ts";
import { INGREDIENTS, ingredientsOf } from "../generate.ts";
import type { Schedule } from "../schedule.ts";

/** A run that has ended. */
export interface CountedRun extends Reach {
  /** Indexes in `INGREDIENTS`. With names, the aims of all places would take minutes. */
  readonly ingredients: readonly number[];
}

export function countedRun(schedule: Schedule, reach: Reach): CountedRun {
  const ingredients = ingredientsOf(schedule).map((name) => INGREDIENTS.indexOf(name));
  return { ...reach, ingredients };
}

/** More ingredients would leave too little to chance. */
const MAX_INGREDIENTS = 4;

/** An ingredient must make a place this many times as frequent. */
const MIN_GAIN = 1.25;

/** The log-likelihood ratio below which a gain counts as chance. */
const MIN_EVIDENCE = 4.5;

/**
 * The ingredients with which runs reach the place with this index most often for their cost, the
 * most important one first. Empty if none helps, or if no run has reached the place.
 */
export function aimAt(place: number, allRuns: readonly CountedRun[]): string[] {
  const aim: string[] = [];
  let runs = allRuns;

  while (aim.length < MAX_INGREDIENTS) {
    const best = bestIngredient(place, runs);
    if (best === null) break;

    aim.push(INGREDIENTS[best]!);
    runs = runs.filter(({ ingredients }) => ingredients.includes(best));
  }
  return aim;
}

/** The ingredient with the best evidence that it helps (a G-test); null if there is none. */
function bestIngredient(place: number, runs: readonly CountedRun[]): number | null {
  // With square roots, a few long runs do not outweigh all others.
  const total = { executions: 0, cost: 0 };
  const executionsWith = new Float64Array(INGREDIENTS.length);
  const costWith = new Float64Array(INGREDIENTS.length);
  let reachingRuns = 0;
  for (const { counts, costMs, ingredients } of runs) {
    const executions = Math.sqrt(counts[place]!);
    const cost = Math.sqrt(costMs);
    if (executions > 0) reachingRuns++;
    total.executions += executions;
    total.cost += cost;

    for (let at = 0; at < ingredients.length; at++) {
      executionsWith[ingredients[at]!]! += executions;
      costWith[ingredients[at]!]! += cost;
    }
  }

  // An ingredient without an effect has the same share of the executions as of the cost.
  const term = (found: number, expected: number) =>
    found > 1e-9 ? found * Math.log(found / expected) : 0;
  let best: number | null = null;
  let bestEvidence = MIN_EVIDENCE;
  for (const [ingredient, executions] of executionsWith.entries()) {
    const found = executions / total.executions;
    const expected = costWith[ingredient]! / total.cost;
    const evidence = reachingRuns * (term(found, expected) + term(1 - found, 1 - expected));
    if (found >= MIN_GAIN * expected && evidence > bestEvidence) {
      best = ingredient;
      bestEvidence = evidence;
    }
  }
  return best;
}
