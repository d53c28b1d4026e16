/**
 * One step of an xstate statechart (a "chart") as a pure function: from a snapshot and an event to
 * the next snapshot and the actions to perform. No action is executed here.
 *
 * This is equivalent to xstate's public `transition()`, but avoids the temporary actor that
 * `transition()` creates on every call (10–26 µs): one inert actor scope serves all charts. That
 * depends on xstate's internals. Therefore xstate's version is pinned, and
 * model-tests/conformance/compiled-charts compares both functions on every chart.
 */
import {
  type AnyActorScope,
  type AnyStateMachine,
  type AnyTransitionDefinition,
  createEmptyActor,
  type EventFromLogic,
  type ExecutableActionObject,
  type InputFrom,
  type SnapshotFrom,
  type Subscription,
} from "xstate";
import { isEffect } from "../../../spec/chart-actions.ts";

/**
 * An action of a step. It is an effect (a request to the chart's owner, as data), the marker `hot`
 * (see hot-table.ts), or one of xstate's built-in `xstate.raise` and `xstate.cancel`.
 */
export type ChartAction = ExecutableActionObject;

export interface StepResult<M extends AnyStateMachine> {
  readonly snapshot: SnapshotFrom<M>;
  readonly actions: readonly ChartAction[];
}

/** The effect that an action asks for: its name and its params. */
export function effectOf<TEffect>({ type, params }: ChartAction): TEffect {
  return { type, ...(params as object | undefined) } as TEffect;
}

/** The effects among the actions of a step, in order. */
export function effectsIn<TEffect>(actions: readonly ChartAction[]): TEffect[] {
  return actions.filter(({ type }) => isEffect(type)).map(effectOf<TEffect>);
}

const NO_ACTIONS: readonly ChartAction[] = [];

// The actions of the step that is being computed. A step runs to its end without calling other
// code, so two steps never use this array at the same time.
let collected: ChartAction[] = [];

const scope = inertScope();

/** An actor scope that collects actions instead of executing them, and ignores everything else. */
function inertScope(): AnyActorScope {
  // Charts never spawn or invoke, so `self` is unused: the interpreter only passes it on to
  // actions.
  const self = createEmptyActor();

  return {
    self,
    system: self.system,
    id: "",
    sessionId: "",
    logger: doNothing,
    defer: doNothing,
    emit: doNothing,
    stopChild: doNothing,
    actionExecutor: (action) => {
      collected.push(action);
    },
  };
}

function doNothing(): void {}

/** Returns the collected actions, and leaves an empty array for the next step. */
function takeCollected(): readonly ChartAction[] {
  if (collected.length === 0) return NO_ACTIONS;

  const actions = collected;
  collected = [];
  return actions;
}

/**
 * Reports the transitions that any chart takes from now on, including eventless ones. Used for
 * coverage; it slows charts down.
 */
export function watchTransitions(
  watch: (transitions: readonly AnyTransitionDefinition[]) => void,
): Subscription {
  return scope.system.inspect((event) => {
    if (event.type === "@xstate.microstep") watch(event._transitions);
  });
}

/**
 * The step into the initial state. Throws errors of context factories, guards and params functions.
 */
export function initialStep<M extends AnyStateMachine>(
  machine: M,
  input?: InputFrom<M>,
): StepResult<M> {
  const snapshot = machine.getInitialSnapshot(scope, input);
  const actions = takeCollected();

  // xstate stores an initial failure in the snapshot; here it is treated like any other programming
  // error.
  if (snapshot.status === "error") throw snapshot.error;

  return { snapshot: snapshot as SnapshotFrom<M>, actions };
}

/**
 * One macrostep: the event, the events it raises, and eventless transitions until the chart is
 * stable.
 */
export function step<M extends AnyStateMachine>(
  machine: M,
  snapshot: SnapshotFrom<M>,
  event: EventFromLogic<M>,
): StepResult<M> {
  try {
    const next = machine.transition(snapshot, event, scope);
    return { snapshot: next as SnapshotFrom<M>, actions: takeCollected() };
  } catch (error) {
    // The actions of the failed step must not appear in the next one.
    takeCollected();
    throw error;
  }
}
