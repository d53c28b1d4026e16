/** Random runs of a model, as traces. */

import { Random } from "../../../src/testing/random.ts";
import type { Model, Words } from "../../checker/model.ts";
import type { TraceStep } from "../../checker/trace.ts";

export function randomTrace(model: Model<unknown>, seed: number, steps: number): TraceStep[] {
  const random = new Random(seed);
  const initial: Words[] = [];
  model.initial((words) => initial.push(words.slice()));
  const trace: TraceStep[] = [{ action: null, words: random.pick(initial) }];
  while (trace.length <= steps) {
    const next: TraceStep[] = [];
    model.successors((trace.at(-1) as TraceStep).words, (words, action) => next.push({ action, words: words.slice() }));
    // There are many possible faults in every state, so other steps are preferred most of the time.
    const useful = next.filter(({ action }) => model.isFault?.(action as number) !== true);
    const pool = useful.length > 0 && random.chance(0.85) ? useful : next;
    const chosen = pool[random.below(pool.length)];
    if (chosen === undefined) break;
    trace.push(chosen);
  }
  return trace;
}
