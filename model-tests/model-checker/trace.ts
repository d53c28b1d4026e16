/**
 * Traces and counterexamples of the model checker. A search does not keep the states that it has
 * passed. It keeps only "ordinals": which of the initial states it took, and then which successor
 * at each step. This file runs the model again along these choices to get the states back.
 */

import { assert } from "../../src/common/assert.ts";
import type { Model, Words } from "./model.ts";

export interface TraceStep {
  /** The action that led to this state; null for the initial state. */
  readonly action: number | null;
  readonly words: Words;
}

/** A run of a model in which the property with this name fails. */
export interface Counterexample {
  readonly property: string;
  readonly kind: "always" | "neverStep" | "reachable";
  /** The choices along the trace, from which `traceOf` reconstructs it. */
  readonly ordinals: readonly number[];
  /**
   * Starts with the initial state. A state property fails in the last state, a step property in the
   * last step.
   */
  readonly trace: readonly TraceStep[];
}

/** The counterexample that ends in the state to which `ordinals` lead. */
export function counterexampleAt<State>(
  model: Model<State>,
  property: string,
  kind: Counterexample["kind"],
  ordinals: readonly number[],
): Counterexample {
  return { property, kind, ordinals, trace: traceOf(model, ordinals) };
}

/** Executes the model along `ordinals`: the index of the initial state, then of each successor. */
function traceOf<State>(model: Model<State>, ordinals: readonly number[]): TraceStep[] {
  const trace: TraceStep[] = [];

  for (const ordinal of ordinals) {
    const last = trace.at(-1);
    let count = 0;
    let step: TraceStep | undefined;
    const emit = (words: Words, action: number | null) => {
      if (count === ordinal) step = { action, words: words.slice() };
      count += 1;
    };

    if (last === undefined) {
      model.initial((words) => emit(words, null));
    } else {
      model.successors(last.words, emit);
    }

    assert(
      step !== undefined,
      "A trace follows successors that exist: the model must emit in an order of its own.",
    );
    trace.push(step);
  }

  return trace;
}
