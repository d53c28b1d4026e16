/**
 * ZooKeeper's protocol specification, Zab.tla, as a model for our explorer. It runs none of
 * production's code. Its purpose is to test the explorer, which must find the numbers of states
 * that TLC finds (zab-counts.ts), and must catch the mutants of zab-mutants.ts.
 */

import type { Model, StateProperty } from "../../checker/model.ts";
import { initialState, successors } from "./zab-actions.ts";
import { ZAB_GOALS, ZAB_INVARIANTS } from "./zab-invariants.ts";
import { ZabLayout, ZabState } from "./zab-layout.ts";
import { SPECIFIED, type ZabRules } from "./zab-rules.ts";
import { ACTION_KINDS, kindOf, type ZabBounds, ZabStep } from "./zab-step.ts";
import { zabSymmetry } from "./zab-symmetry.ts";
import { zabStoryboard } from "./zab-trace-display.ts";
import { ZabValues } from "./zab-values.ts";

/** Default of MaxEpoch. */
export const MAX_EPOCH = 3;

export interface ZabModelOptions {
  readonly bounds: ZabBounds;
  readonly rules?: ZabRules;
  readonly invariants?: readonly StateProperty<ZabState>[];
}

export function boundsText({ servers, txns, timeouts, restarts, epochs }: ZabBounds): string {
  return (
    `${servers} servers, ${txns} txns, ${timeouts} timeouts, ${restarts} restarts, ` +
    `${epochs} epochs`
  );
}

export function createModel({
  bounds,
  rules = SPECIFIED,
  invariants = ZAB_INVARIANTS,
}: ZabModelOptions): Model<ZabState> {
  const values = new ZabValues();
  const layout = new ZabLayout(bounds.servers);
  const step = new ZabStep(layout, values, bounds, rules);

  return {
    name: "zab-tla",
    width: layout.width,
    initial: (emit) => emit(initialState(step)),
    successors: (words, emit) => successors(step, words, emit),
    decode: (words, reuse) => (reuse ?? new ZabState(layout, values)).load(words),
    properties: { always: invariants, neverStep: [], sometimes: ZAB_GOALS, reachable: [] },
    symmetry: zabSymmetry(layout, values, bounds),
    actionKinds: ACTION_KINDS,
    kindOf,
    isFault: (action) => FAULTS.has(kindOf(action)),
    storyboard: zabStoryboard(layout),
  };
}

const FAULTS = new Set([ACTION_KINDS.indexOf("Timeout"), ACTION_KINDS.indexOf("Restart")]);
