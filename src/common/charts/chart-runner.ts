/**
 * Runs one xstate statechart (a "chart") without an actor, a clock or any I/O, so that production
 * and the simulator run it in the same deterministic way. The runner holds the chart's snapshot,
 * and passes what the chart asks for to callbacks: timers, and *effects*, which are the chart's
 * named actions as plain data.
 *
 * *Hot* events are frequent and never change the state, like a follower's ACK. They bypass the
 * interpreter: the caller looks up their handler in `hot` and calls it directly (hot-table.ts).
 *
 * A step for any other event has this order:
 * 1. The interpreter computes the next snapshot and the actions.
 * 2. That snapshot becomes the current one, and `onTransition` is called.
 * 3. Effects and timers are performed in the chart's order, so their code sees the new state.
 *
 * If an effect sends another event to the same chart, that event waits until all effects of the
 * current step have been performed (run to completion).
 */
import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  ContextFrom,
  EventFromLogic,
  EventObject,
  InputFrom,
  SnapshotFrom,
  StateMachine,
} from "xstate";
import { type HotParams, isEffect } from "../../../spec/chart-actions.ts";
import type { LeavesOf, StateOf, TagOf } from "../../../spec/chart-states.ts";
import { assert } from "../assert.ts";
import { type ChartAction, effectOf, initialStep, type StepResult, step } from "./chart-step.ts";
import { functionsIn, type HotFunctions } from "./hot-handlers.ts";
import { compileHotTable, type HotTable, type StateConfiguration } from "./hot-table.ts";

export interface ChartOptions<M extends AnyStateMachine, TEffect> {
  /** Unique within the server: "peer", "learner.3". It is the prefix of the chart's timer ids. */
  readonly name: string;

  /** xstate's input, from which the chart computes its initial context. `start` reads it. */
  readonly input?: InputFrom<M>;

  /** Performs an effect of the chart. */
  perform(effect: TEffect): void;

  /**
   * Functions for the chart's hot events, by the names that its states use (type it as
   * `HandlersOf`).
   */
  readonly handlers?: object;

  /**
   * Sets a timer, or clears it if `delayMs` is null. When the timer expires, the owner must call
   * `fire(id)`. Ids are `${name}:${xstate's id}`.
   */
  timer(id: string, delayMs: number | null): void;

  /**
   * Called for an event that no active state handles, or that came after the final state. A server
   * counts and logs such events; tests fail on them.
   */
  unexpected(state: LeavesOf<M>, event: string): void;
}

/** The chart's effects, as declared in its `setup` (see spec/chart-actions.ts). */
export type EffectOf<M extends AnyStateMachine> = AsEffect<
  Exclude<DeclaredIn<M>["actions"], { type: "hot" }>
>;

/** Extracts the types of a machine's actions and delays from xstate's type parameters. */
type DeclaredIn<M> =
  M extends StateMachine<
    infer _Context,
    infer _Event,
    infer _Children,
    infer _Actor,
    infer TAction,
    infer _Guard,
    infer TDelay,
    infer _StateValue,
    infer _Tag,
    infer _Input,
    infer _Output,
    infer _Emitted,
    infer _Meta,
    infer _Schema,
    infer _TM
  >
    ? { actions: TAction; delays: TDelay }
    : never;

/** Flattens an action `{ type, params }` into an effect `{ type, ...params }`. */
type AsEffect<Action> = Action extends { type: infer Type; params: infer Params }
  ? { readonly type: Type } & (Params extends undefined ? unknown : Params)
  : never;

/** A running chart. `Functions` gives the signature of its hot handlers, by event. */
export class ChartRunner<M extends AnyStateMachine, TEffect = EffectOf<M>, Functions = object> {
  /**
   * The handlers of the events that are hot in the current state, by event type. If an event has no
   * handler here, send it to the chart.
   */
  hot: HotFunctions<Functions> = {};

  /** Trace hook, called for every step before its effects are performed. */
  onTransition?: (from: string, event: EventObject, to: string) => void;

  readonly name: string;
  readonly #machine: M;
  readonly #options: ChartOptions<M, TEffect>;
  readonly #table: HotTable;

  /**
   * The value of `hot` for each combination of active states, computed when it is first entered.
   */
  readonly #functions = new Map<StateConfiguration, HotFunctions<Functions>>();
  /** Running timers with the events that they send. */
  readonly #timerEvents = new Map<string, EventObject>();
  /** Events that effects have sent during the current step. */
  readonly #queuedEvents: EventFromLogic<M>[] = [];

  #snapshot: AnyMachineSnapshot | undefined;
  /** What the table knows about the states that are active in `#snapshot`. */
  #configuration: StateConfiguration = NOT_STARTED;
  #isStepping = false;

  constructor(machine: M, options: ChartOptions<M, TEffect>) {
    this.name = options.name;
    this.#machine = machine;
    this.#options = options;
    this.#table = compileHotTable(machine);
  }

  /** Enters the initial state and performs its entry actions. */
  start(): void {
    assert(this.#snapshot === undefined, `The statechart ${this.name} is started only once.`);

    this.#isStepping = true;
    try {
      const { input } = this.#options;
      // The same as xstate's own first event, so that a trace can be replayed from the start.
      this.#applyStep(
        { type: "xstate.init", input } as EventObject,
        initialStep(this.#machine, input),
      );
      this.#processQueuedEvents();
    } finally {
      this.#isStepping = false;
    }
  }

  /** Processes a chart event. Hot events must not be sent here; look them up in `hot` first. */
  send(event: EventFromLogic<M>): void {
    if (this.#isStepping) {
      this.#queuedEvents.push(event);
      return;
    }

    this.#isStepping = true;
    try {
      this.#step(event);
      this.#processQueuedEvents();
    } finally {
      this.#isStepping = false;
    }
  }

  /**
   * The owner reports that a timer has expired. Timers that were cleared or replaced, and the ids
   * of other charts, are ignored.
   */
  fire(timerId: string): void {
    assert(!this.#isStepping, "No timer of a statechart fires while the chart is taking a step.");

    const event = this.#timerEvents.get(timerId);
    if (event === undefined) return;

    this.#timerEvents.delete(timerId);
    this.send(event as EventFromLogic<M>);
  }

  get snapshot(): SnapshotFrom<M> {
    assert(
      this.#snapshot !== undefined,
      `The statechart ${this.name} is started before it is used.`,
    );
    return this.#snapshot as SnapshotFrom<M>;
  }

  get context(): ContextFrom<M> {
    assert(
      this.#snapshot !== undefined,
      `The statechart ${this.name} is started before it is used.`,
    );
    return this.#snapshot.context;
  }

  /**
   * The path of the active leaf, for people and traces: "following.discovery.connecting". Code
   * should ask `hasTag` or `matches` instead.
   */
  get state(): LeavesOf<M> {
    return this.#configuration.path as LeavesOf<M>;
  }

  /** Description of the innermost active state that has one. */
  get description(): string {
    let innermost:
      | { readonly path: readonly string[]; readonly description?: string | undefined }
      | undefined;
    for (const node of this.#snapshot?._nodes ?? []) {
      const isDeepest = node.path.length >= (innermost?.path.length ?? 0);
      if (node.description !== undefined && isDeepest) innermost = node;
    }

    return innermost?.description ?? "";
  }

  /** Whether the chart has reached its final state and ignores further events. */
  get done(): boolean {
    return this.#snapshot !== undefined && this.#snapshot.status !== "active";
  }

  /** Whether the state with this dotted path is active, as a leaf or as an ancestor of one. */
  matches(path: StateOf<M>): boolean {
    return this.#configuration.active.has(path);
  }

  /** Whether an active state has this tag. */
  hasTag(tag: TagOf<M>): boolean {
    return this.#configuration.tags.has(tag);
  }

  /** Whether an active state has a transition for the event. A guard may still prevent it. */
  accepts(type: EventFromLogic<M>["type"]): boolean {
    return !this.done && this.#configuration.hasTransitionFor(type);
  }

  /** Whether the timer with this id belongs to the named delay of the chart. */
  isTimerOf(timerId: string, delay: DeclaredIn<M>["delays"]): boolean {
    return timerId.startsWith(`${this.name}:xstate.after.${delay}.`);
  }

  #functionsOf(configuration: StateConfiguration): HotFunctions<Functions> {
    const cached = this.#functions.get(configuration);
    if (cached !== undefined) return cached;

    const handlers = (this.#options.handlers ?? {}) as Record<string, unknown>;
    const functions = functionsIn<Functions>(configuration, handlers);
    this.#functions.set(configuration, functions);
    return functions;
  }

  #step(event: EventFromLogic<M>): void {
    const snapshot = this.#snapshot;
    assert(snapshot !== undefined, `The statechart ${this.name} is started before it is used.`);

    const { type } = event as EventObject;
    if (snapshot.status !== "active" || !this.#configuration.hasTransitionFor(type)) {
      this.#options.unexpected(this.state, type);
      return;
    }

    this.#applyStep(event as EventObject, step(this.#machine, snapshot as SnapshotFrom<M>, event));
  }

  #processQueuedEvents(): void {
    // Effects may add more events to this array while earlier ones are processed.
    for (let i = 0; i < this.#queuedEvents.length; i++) {
      this.#step(this.#queuedEvents[i] as EventFromLogic<M>);
    }
    this.#queuedEvents.length = 0;
  }

  /** Makes the result of a step the current state, and then performs the step's actions. */
  #applyStep(event: EventObject, { snapshot, actions }: StepResult<M>): void {
    const from = this.#configuration.path;

    if (snapshot !== this.#snapshot) {
      this.#snapshot = snapshot;
      this.#configuration = this.#table.of(snapshot);
      this.hot = this.#functionsOf(this.#configuration);
    }

    this.onTransition?.(from, event, this.#configuration.path);
    for (const action of actions) this.#perform(action);
  }

  #perform(action: ChartAction): void {
    switch (action.type) {
      // xstate expresses an `after` transition as a delayed `raise` on entry and a `cancel` on
      // exit.
      case "xstate.raise": {
        const { event, id, delay } = action.params as RaiseParams;
        // A raised event without a delay has already been processed within this step.
        if (delay !== undefined) this.#setTimer(id, event, delay);
        return;
      }

      case "xstate.cancel":
        this.#clearTimer((action.params as CancelParams).sendId);
        return;

      case "hot": {
        const { handler } = action.params as HotParams;
        assert(
          false,
          `An event for the handler ${handler} is not sent to the statechart: the caller ` +
            "looks it up in `hot` and calls the handler itself.",
        );
        return;
      }

      default:
        assert(
          isEffect(action.type),
          "A statechart uses no built-in actions of xstate other than assign and timers.",
        );
        this.#options.perform(effectOf(action));
    }
  }

  #setTimer(id: string, event: EventObject, delayMs: number): void {
    const timerId = `${this.name}:${id}`;
    this.#timerEvents.set(timerId, event);
    this.#options.timer(timerId, delayMs);
  }

  #clearTimer(id: string): void {
    const timerId = `${this.name}:${id}`;
    // xstate cancels timers on every exit, even if the timer itself caused it.
    if (this.#timerEvents.delete(timerId)) this.#options.timer(timerId, null);
  }
}

/** The params of xstate's built-in action `xstate.cancel`. */
interface CancelParams {
  readonly sendId: string;
}

/** The params of xstate's built-in action `xstate.raise`. */
interface RaiseParams {
  readonly event: EventObject;
  readonly id: string;
  readonly delay: number | undefined;
}

/** Before `start`, no state is active. */
const NOT_STARTED: StateConfiguration = {
  chart: "",
  path: "",
  handlerNames: {},
  active: new Set(),
  tags: new Set(),
  hasTransitionFor: () => false,
};
