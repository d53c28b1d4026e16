/**
 * What a model must provide for the model checker (explorer.ts) to search it: its initial states,
 * the successors of a state, and the properties to check.
 *
 * A state is a fixed tuple of 32-bit words: numbers, or ids of values in an intern pool. Only the
 * tuple is copied, hashed and queued; `decode` converts it for properties. An action is a number
 * whose meaning the model chooses.
 *
 * Traces rely on one rule: `initial` and `successors` emit in an order that depends only on the
 * state's content, never on an intern id.
 */

import type { StateValue } from "xstate";
import type { Coverage } from "../../harness/chart-coverage.ts";

/** An encoded state. */
export type Words = Int32Array;

/** The receiver copies `words`, so a model can reuse one tuple for everything that it emits. */
export type EmitInitial = (words: Words) => void;
export type EmitSuccessor = (words: Words, action: number) => void;

export interface Model<State> {
  readonly name: string;

  /** Number of words in a state. */
  readonly width: number;

  initial(emit: EmitInitial): void;

  /**
   * Emits every enabled step. If two steps lead to the same successor, it is emitted twice, which
   * is how TLC counts generated states.
   */
  successors(words: Words, emit: EmitSuccessor): void;

  /**
   * Decodes a tuple. `reuse` is an earlier result of this function that may be overwritten instead
   * of allocating a new object.
   */
  decode(words: Words, reuse: State | undefined): State;

  readonly properties: Properties<State>;
  readonly symmetry?: Symmetry;

  /** Names of the kinds of steps (`FollowerProcessPROPOSE`); the report counts each. */
  readonly actionKinds: readonly string[];

  /** Index into `actionKinds`. */
  kindOf(action: number): number;

  /**
   * Whether the action is a crash, a broken link or a timeout, which liveness properties must not
   * rely on.
   */
  isFault?(action: number): boolean;

  /** Transitions of the production charts taken so far, for the report. */
  coverage?(): Coverage;

  readonly display: TraceDisplay<State>;
}

/**
 * Renamings of interchangeable parts (servers) that leave the model unchanged. Number 0 is the
 * identity.
 */
export interface Symmetry {
  /** Number of renamings, including the identity. */
  readonly size: number;

  /** Writes the state after the renaming with this number to `into`. */
  permute(words: Words, permutation: number, into: Words): void;

  /**
   * Optional optimization: the renamings to try for this state, at least one. For all states of a
   * class, they must lead to the same set of states. Renamings that sort the parts by a property
   * that renaming does not change have this effect.
   */
  candidates?(words: Words): readonly number[];
}

export interface Properties<State> {
  /** Properties of every reachable state. */
  readonly always: readonly StateProperty<State>[];

  /** Properties that no step may have. */
  readonly neverStep: readonly StepProperty<State>[];

  /** Properties of at least one reachable state, which prevent vacuous success of `always`. */
  readonly sometimes: readonly StateProperty<State>[];

  /** Goals that must be reachable from every reachable state by steps that are not faults. */
  readonly reachable: readonly StateProperty<State>[];
}

// Methods instead of function-typed fields, so that a Model<S> can be assigned to Model<unknown>.

export interface StateProperty<State> {
  readonly name: string;
  holds(state: State): boolean;
  /**
   * For `reachable` properties: whether the goal must be reachable from this state. Default: from
   * every one.
   */
  applies?(state: State): boolean;
}

/** Something that must not happen in any step. */
export interface StepProperty<State> {
  readonly name: string;
  happens(before: State, after: State, action: number): boolean;
}

/** An invariant: it must hold in every reachable state. */
export function always<State>(
  name: string,
  holds: (state: State) => boolean,
): StateProperty<State> {
  return { name, holds };
}

/** A goal that at least one reachable state must meet. */
export function sometimes<State>(
  name: string,
  holds: (state: State) => boolean,
): StateProperty<State> {
  return { name, holds };
}

/** A goal that must remain reachable from every state, without the help of faults. */
export function reachable<State>(
  name: string,
  holds: (state: State) => boolean,
): StateProperty<State> {
  return { name, holds };
}

/** Something that must not happen in any step. */
export function neverStep<State>(
  name: string,
  happens: (before: State, after: State, action: number) => boolean,
): StepProperty<State> {
  return { name, happens };
}

/** How to display a trace. It may be slow, since it is used only for the states of one trace. */
export interface TraceDisplay<State> {
  /** Names of the lanes, one for each acting part, in display order. */
  readonly lanes: readonly string[];

  describe(action: number): ActionDescription;

  /** Named values of a state; each step shows those that changed. */
  facts(state: State): ReadonlyMap<string, string>;

  /** Packets in transit, oldest first; the arrows of a step are the packets it sent or received. */
  channels(state: State): readonly ChannelPicture[];

  /** The production charts that the model runs, the same ones in every state. */
  charts?(state: State): readonly ChartPicture[];

  /**
   * For a model in which much happens between two steps: all of it up to this state, line by line.
   */
  history?(state: State): readonly string[];
}

/** A step as a trace displays it. */
export interface ActionDescription {
  readonly text: string;
  /** Index of the acting lane; null for a step of the environment. */
  readonly lane: number | null;
}

/** The state of one running statechart, for display. */
export interface ChartPicture {
  /** Who runs it: "s1", "client 2". */
  readonly name: string;
  readonly lane: number;
  /** Id of the chart. */
  readonly chart: string;
  /** Its state as xstate has it, or a dotted path, or the last name of that path. */
  readonly value: StateValue;
}

/** The packets in transit from one lane to another, for display. */
export interface ChannelPicture {
  readonly from: number;
  readonly to: number;
  readonly packets: readonly string[];
}
