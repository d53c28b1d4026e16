/**
 * Lets a model use a production statechart as one of its parts. Each state of the chart gets a
 * number (it is interned) and each step is memoised, so xstate's interpreter runs only once for
 * each pair of state and event. The steps are computed by the same functions as in production
 * (`src/common/charts`: chart-step.ts, hot-table.ts).
 *
 * Time is abstract: a running timer can fire at any moment, so delays are not part of the state.
 */

import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  EventFromLogic,
  EventObject,
  InputFrom,
  SnapshotFrom,
  StateValue,
} from "xstate";
import { ChartCoverage } from "../../harness/chart-coverage.ts";
import { isEffect } from "../../spec/chart-actions.ts";
import type { LeavesOf, StateOf, TagOf } from "../../spec/chart-states.ts";
import type { EffectOf } from "../../src/common/charts/chart-runner.ts";
import {
  type ChartAction,
  effectOf,
  initialStep,
  type StepResult,
  step,
  watchTransitions,
} from "../../src/common/charts/chart-step.ts";
import {
  compileHotTable,
  type HotTable,
  type StateConfiguration,
} from "../../src/common/charts/hot-table.ts";
import { LocalMachine, type LocalStep } from "./local-machine.ts";

/** The part of a chart's snapshot that belongs to a model's state: plain data. */
export interface ChartState {
  readonly value: StateValue;
  readonly context: unknown;
  /** The timers that are running, sorted by id. */
  readonly armed: readonly ArmedTimer[];
}

/** A delayed transition that is waiting, and the event that it will send to the chart. */
export interface ArmedTimer {
  readonly id: string;
  readonly event: EventObject;
}

/** What a step of a chart asks its model to do. */
export type ChartOutput<TEffect> =
  | { readonly type: "effect"; readonly effect: TEffect }
  /** A frequent ("hot") event: the chart does not change, and the named function handles it. */
  | { readonly type: "hot"; readonly handler: string }
  /** No active state handles the event. Most models forbid this (NoUnexpectedMessage). */
  | { readonly type: "unexpected"; readonly state: string; readonly event: string };

/** The event with which a model fires the armed timer with this id. */
export interface TimerFired {
  readonly type: "TIMER_FIRED";
  readonly id: string;
}

/** The id of a chart's initial state, and the effects of its entry actions. */
interface InitialStep<TEffect> {
  readonly state: number;
  readonly outputs: readonly ChartOutput<TEffect>[];
}

export class ChartMachine<M extends AnyStateMachine, TEffect = EffectOf<M>> {
  readonly coverage: ChartCoverage;

  /** Takes the steps. Every id of a state in this class is an id in `parts.snapshots`. */
  readonly parts: LocalMachine<ChartState, EventFromLogic<M> | TimerFired, ChartOutput<TEffect>>;

  readonly #machine: M;
  readonly #table: HotTable;

  /** By the JSON of the chart's input. */
  readonly #initialSteps = new Map<string, InitialStep<TEffect>>();

  /** By id of the state. */
  readonly #configurations: StateConfiguration[] = [];

  /**
   * The interpreter's own snapshots. Those of states that a model has made itself are resolved on
   * first use.
   */
  readonly #snapshots = new WeakMap<ChartState, SnapshotFrom<M>>();

  constructor(machine: M) {
    this.#machine = machine;
    this.#table = compileHotTable(machine);
    this.coverage = new ChartCoverage(machine);
    this.parts = new LocalMachine({
      name: machine.id,
      snapshotKey: JSON.stringify,
      eventKey: JSON.stringify,
      step: (state, event) => this.#step(state, event),
    });
  }

  /** Id of the initial state, and the effects of its entry actions. */
  initial(input?: InputFrom<M>): InitialStep<TEffect> {
    const key = JSON.stringify(input) ?? "";
    const known = this.#initialSteps.get(key);
    if (known !== undefined) return known;

    const { next, outputs } = this.#withCoverage(() =>
      this.#toLocalStep([], initialStep(this.#machine, input)),
    );
    const first = { state: this.parts.snapshots.intern(next), outputs };
    this.#initialSteps.set(key, first);
    return first;
  }

  state(id: number): ChartState {
    return this.parts.snapshots.get(id);
  }

  /** Returns the pool's own copy of an equal state. A new state is added to the pool. */
  own(state: ChartState): ChartState {
    return this.state(this.parts.snapshots.intern(state));
  }

  /** The dotted path of the active leaf state, such as "following.discovery.connecting". */
  path(id: number): LeavesOf<M> {
    return this.#configuration(id).path as LeavesOf<M>;
  }

  /** Whether the state with this dotted path is active, as a leaf or as an ancestor of one. */
  matches(id: number, path: StateOf<M>): boolean {
    return this.#configuration(id).active.has(path);
  }

  /** Whether an active state has a transition for events of this type. */
  accepts(id: number, type: string): boolean {
    return this.#configuration(id).hasTransitionFor(type);
  }

  hasTag(id: number, tag: TagOf<M>): boolean {
    return this.#configuration(id).tags.has(tag);
  }

  /** Names of the hot handlers in the state, by event. */
  admitted(id: number): Readonly<Record<string, string | undefined>> {
    return this.#configuration(id).handlerNames;
  }

  /** Whether the chart has ended. */
  isDone(id: number): boolean {
    return (this.#snapshotOf(this.state(id)) as AnyMachineSnapshot).status !== "active";
  }

  #configuration(id: number): StateConfiguration {
    const known = this.#configurations[id];
    if (known !== undefined) return known;

    const configuration = this.#table.of(this.#snapshotOf(this.state(id)));
    this.#configurations[id] = configuration;
    return configuration;
  }

  #step(
    state: ChartState,
    event: EventFromLogic<M> | TimerFired,
  ): LocalStep<ChartState, ChartOutput<TEffect>> {
    const { type } = event as EventObject;
    if (type !== "TIMER_FIRED") return this.#send(state, state.armed, event as EventFromLogic<M>);

    // The timer may have been cleared in the meantime, which is normal.
    const timer = state.armed.find(({ id }) => id === (event as TimerFired).id);
    if (timer === undefined) return { next: state, outputs: [] };

    const stillArmed = state.armed.filter((other) => other !== timer);
    return this.#send(state, stillArmed, timer.event as EventFromLogic<M>);
  }

  #send(state: ChartState, armed: readonly ArmedTimer[], event: EventFromLogic<M>) {
    const snapshot = this.#snapshotOf(state);
    const { type } = event as EventObject;
    const { path, handlerNames, hasTransitionFor } = this.#table.of(snapshot);

    // A hot event bypasses the interpreter, as in production, so its transition is counted here.
    const handler = handlerNames[type];
    if (handler !== undefined) {
      this.coverage.record(this.#machine.getTransitionData(snapshot, event) ?? []);
      return { next: state, outputs: [{ type: "hot" as const, handler }] };
    }

    if ((snapshot as AnyMachineSnapshot).status !== "active" || !hasTransitionFor(type)) {
      return { next: state, outputs: [{ type: "unexpected" as const, state: path, event: type }] };
    }

    return this.#withCoverage(() => this.#toLocalStep(armed, step(this.#machine, snapshot, event)));
  }

  /** Converts the interpreter's result into the next state, with its timers, and the effects. */
  #toLocalStep(
    armedBefore: readonly ArmedTimer[],
    { snapshot, actions }: StepResult<M>,
  ): LocalStep<ChartState, ChartOutput<TEffect>> {
    const armed = new Map(armedBefore.map((timer) => [timer.id, timer]));
    const outputs: ChartOutput<TEffect>[] = [];
    for (const action of actions) this.#perform(action, armed, outputs);

    // The timers are sorted so that equal states have equal keys.
    const sorted = [...armed.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    const { value, context } = snapshot as AnyMachineSnapshot;
    const next: ChartState = { value, context, armed: sorted };
    this.#snapshots.set(next, snapshot);
    return { next, outputs };
  }

  #perform(
    action: ChartAction,
    armed: Map<string, ArmedTimer>,
    outputs: ChartOutput<TEffect>[],
  ): void {
    const { type, params } = action;
    if (isEffect(type)) {
      outputs.push({ type: "effect", effect: effectOf(action) });
    } else if (type === "xstate.raise") {
      const { event, id, delay } = params as unknown as {
        event: EventObject;
        id: string;
        delay: number | undefined;
      };
      // A raised event without a delay was processed within the step.
      if (delay !== undefined) armed.set(id, { id, event });
    } else if (type === "xstate.cancel") {
      armed.delete((params as unknown as { sendId: string }).sendId);
    }
  }

  /** Calls `run`, and counts the transitions that the interpreter takes meanwhile. */
  #withCoverage<T>(run: () => T): T {
    const watch = watchTransitions((transitions) => this.coverage.record(transitions));
    try {
      return run();
    } finally {
      watch.unsubscribe();
    }
  }

  #snapshotOf(state: ChartState): SnapshotFrom<M> {
    const known = this.#snapshots.get(state);
    if (known !== undefined) return known;

    const restored = this.#machine.resolveState({
      value: state.value,
      context: state.context,
    }) as SnapshotFrom<M>;
    this.#snapshots.set(state, restored);
    return restored;
  }
}
