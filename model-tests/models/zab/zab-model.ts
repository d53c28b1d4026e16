/**
 * The Zab model: production's servers, the links between them, a limited number of faults, and an
 * oracle for elections. zab-searches.ts runs it with various bounds.
 */

import { coverageOf } from "../../../harness/chart-coverage.ts";
import { counted } from "../../../linearizability/checker/findings/describe.ts";
import { REFINEMENT } from "../../../linearizability/refinement/actor.ts";
import {
  ZAB_GOALS,
  ZAB_INVARIANTS,
  ZAB_STEP_INVARIANTS,
} from "../../../spec/invariants/zab.invariants.ts";
import {
  always,
  type EmitInitial,
  type EmitSuccessor,
  type Model,
  type Words,
} from "../../model-checker/model.ts";
import { type ZabProperties, ZabState } from "./abstract.ts";
import { AbstractSteps } from "./abstract-steps.ts";
import { Ensemble } from "./ensemble.ts";
import { isFault, kindOfAction, ORACLE_KINDS, type ZabBounds, ZabLayout } from "./layout.ts";
import { Oracle } from "./oracle.ts";
import { zabSymmetry } from "./symmetry.ts";
import { zabTraceDisplay } from "./trace-display.ts";

export interface ZabModelOptions {
  readonly bounds: ZabBounds;
  readonly properties?: ZabProperties;

  /**
   * Whether every receipt of a packet is a separate step, even if its timing makes no difference
   * (partial-order-reduction.ts). Default false.
   */
  readonly everyTake?: boolean;

  /**
   * Whether each step must be one of spec/proof. That needs a start without txns, and no emptied
   * disk. Default false.
   */
  readonly refines?: boolean;
}

/** A committedLog that keeps every txn in memory, so that learners get DIFF whenever possible. */
export const WHOLE_LOG = 500;

export const ALL_PROPERTIES: ZabProperties = {
  always: ZAB_INVARIANTS,
  neverStep: ZAB_STEP_INVARIANTS,
  sometimes: ZAB_GOALS,
};

export function zabModel({
  bounds,
  properties = ALL_PROPERTIES,
  everyTake = false,
  refines = false,
}: ZabModelOptions): Model<ZabState> {
  // The refinement check keeps the state of spec/proof in one more word.
  const width = new ZabLayout(bounds.servers).width + Number(refines);
  const ensemble = new Ensemble({
    bounds,
    properties,
    everyTake,
    width,
    elections: new Oracle(bounds),
  });
  const { at, machines, states, actions } = ensemble;
  const scratch = new Int32Array(width);

  const abstract = refines ? new AbstractSteps(machines.servers) : null;
  machines.abstract = abstract;
  const wrongStep = ({ words }: ZabState): string | null =>
    abstract?.failure(words[at.width]!) ?? null;
  const refinement = refines
    ? [always<ZabState>(REFINEMENT, (state) => wrongStep(state) === null)]
    : [];

  return {
    name: "zab",
    width,
    initial: (emit: EmitInitial): void => {
      ensemble.start(scratch);
      if (abstract !== null) scratch[at.width] = abstract.start(scratch.subarray(0, at.servers));
      ensemble.bringUp(scratch);
      emit(scratch);
    },
    successors: (words: Words, emit: EmitSuccessor) => actions.successors(words, emit),
    decode: (words, reuse) => ensemble.read(words, reuse ?? new ZabState(states, at.servers)),
    properties: { ...states.properties, always: [...refinement, ...states.properties.always] },
    symmetry: zabSymmetry(machines, at, bounds.membership),
    actionKinds: ORACLE_KINDS,
    kindOf: kindOfAction,
    isFault,
    coverage: () => {
      const { peer, handler, reconfig } = machines.charts;
      return coverageOf([
        peer.coverage,
        handler.coverage,
        ...(bounds.membership ? [reconfig.coverage] : []),
      ]);
    },
    display: {
      ...zabTraceDisplay(machines, at),
      history: (state) => [wrongStep(state) ?? []].flat(),
    },
  };
}

/** Describes the bounds for reports. */
export function boundsText(bounds: ZabBounds): string {
  const { servers, txns, crashes, breaks, wipes, epochs, history, serving, committedLog, oracle } =
    bounds;
  const extra = [
    ...(wipes === 0 ? [] : [counted(wipes, bounds.repairs ? "damaged log" : "empty disk")]),
    ...(history === 0 ? [] : [`${counted(history, "txn")} at the start`]),
    ...(serving === 0 ? [] : [`${serving} serving at the start`]),
    ...(committedLog === WHOLE_LOG ? [] : [`${counted(committedLog, "txn")} kept in memory`]),
    ...(oracle === "best" ? [] : ["any leader"]),
  ];

  return [
    counted(servers, "server"),
    counted(txns, "txn"),
    counted(crashes, "crash", "crashes"),
    counted(breaks, "break"),
    counted(epochs, "epoch"),
    ...extra,
  ].join(", ");
}
