/**
 * A running chart: a snapshot that is changed by events and whose effects are returned as data. It
 * has no actor and no clock.
 *
 * Order within a step: the interpreter computes the next snapshot and the actions; the snapshot
 * becomes the current one; `onTransition` is called; then effects and timers are performed in the
 * chart's order, so their code sees the new state. If an effect leads to another event for the same
 * chart, that event waits until all effects of this step have been performed (run to completion).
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
  /** Prefix of timer ids, unique within the server: "peer", "learner.3". */
  readonly name: string;
  readonly input?: InputFrom<M>;
  perform(effect: TEffect): void;
  /**
   * Functions for the chart's hot events, by the names that its states use (type it as
   * `HandlersOf`).
   */
  readonly handlers?: object;
  /**
   * Sets (milliseconds) or clears (null) a timer. When it expires, call `fire(id)`. Ids are
   * `${name}:${xstate's id}`.
   */
  timer(id: string, delayMs: number | null): void;
  /**
   * Called for an event that no active state handles or that came after the final state: counted,
   * logged, asserted in tests.
   */
  unexpected(state: LeavesOf<M>, event: string): void;
}

/** The chart's effects, as declared in its `setup` (see spec/chart-actions.ts). */
export type EffectOf<M extends AnyStateMachine> = AsEffect<
  Exclude<DeclaredIn<M>["actions"], { type: "hot" }>
>;

// biome-ignore format: one line per fact
type DeclaredIn<M> = M extends StateMachine<infer _C, infer _E, infer _Ch, infer _Ac, infer TAction, infer _G, infer TDelay, infer _V,
  infer _T, infer _I, infer _O, infer _Em, infer _M, infer _S, infer _TM> ? { actions: TAction; delays: TDelay } : never;
type AsEffect<Action> = Action extends { type: infer Type; params: infer Params }
  ? { readonly type: Type } & (Params extends undefined ? unknown : Params)
  : never;

/** `Functions`: signature of the handlers by hot event. */
export class ChartRunner<M extends AnyStateMachine, TEffect = EffectOf<M>, Functions = object> {
  /**
   * The functions for hot events in the current state. This is one property read per event;
   * undefined: send the event to the chart.
   */
  hot: HotFunctions<Functions> = {};

  /** Trace hook, called for every step before its effects are performed. */
  onTransition?: (from: string, event: EventObject, to: string) => void;

  readonly name: string;
  readonly #machine: M;
  readonly #options: ChartOptions<M, TEffect>;
  readonly #table: HotTable;
  /** Handlers by configuration, compiled when it is first entered. */
  readonly #functions = new Map<StateConfiguration, HotFunctions<Functions>>();
  /** Running timers with the events that they send. */
  readonly #timerEvents = new Map<string, EventObject>();
  readonly #queuedEvents: EventFromLogic<M>[] = [];
  #snapshot: AnyMachineSnapshot | undefined;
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
    assert(this.#snapshot === undefined, `Chart ${this.name} starts once.`);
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
   * Called when a timer expired. Ignores timers that were cleared or replaced, and ids of other
   * charts.
   */
  fire(timerId: string): void {
    assert(!this.#isStepping, "Timers go off between steps.");
    const event = this.#timerEvents.get(timerId);
    if (event === undefined) return;
    this.#timerEvents.delete(timerId);
    this.send(event as EventFromLogic<M>);
  }

  get snapshot(): SnapshotFrom<M> {
    assert(this.#snapshot !== undefined, `Chart ${this.name} has started.`);
    return this.#snapshot as SnapshotFrom<M>;
  }

  get context(): ContextFrom<M> {
    assert(this.#snapshot !== undefined, `Chart ${this.name} has started.`);
    return this.#snapshot.context;
  }

  /** For people and traces: "following.discovery.connecting". Code asks `hasTag` or `matches`. */
  get state(): LeavesOf<M> {
    return this.#configuration.path as LeavesOf<M>;
  }

  /** Description of the innermost active state that has one. */
  get description(): string {
    let innermost:
      | { readonly path: readonly string[]; readonly description?: string | undefined }
      | undefined;
    for (const node of this.#snapshot?._nodes ?? []) {
      if (node.description !== undefined && node.path.length >= (innermost?.path.length ?? 0)) {
        innermost = node;
      }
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

  /** Whether an active state lists the event. */
  accepts(type: EventFromLogic<M>["type"]): boolean {
    return !this.done && this.#configuration.hasTransitionFor(type);
  }

  /** Whether the timer with this id belongs to the named delay of the chart. */
  isTimerOf(timerId: string, delay: DeclaredIn<M>["delays"]): boolean {
    return timerId.startsWith(`${this.name}:xstate.after.${delay}.`);
  }

  #functionsOf(configuration: StateConfiguration): HotFunctions<Functions> {
    let functions = this.#functions.get(configuration);
    if (functions === undefined) {
      functions = functionsIn<Functions>(
        configuration,
        (this.#options.handlers ?? {}) as Record<string, unknown>,
      );
      this.#functions.set(configuration, functions);
    }
    return functions;
  }

  #step(event: EventFromLogic<M>): void {
    const snapshot = this.#snapshot;
    assert(snapshot !== undefined, `Chart ${this.name} has started.`);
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
          `${handler} is a core's work: ` +
            `look the event up in \`hot\` before sending it to the chart.`,
        );
        return;
      }
      default:
        assert(
          isEffect(action.type),
          "Of xstate's own actions, charts use only assign and timers.",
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

interface CancelParams {
  readonly sendId: string;
}

interface RaiseParams {
  readonly event: EventObject;
  readonly id: string;
  readonly delay: number | undefined;
}

const NOT_STARTED: StateConfiguration = {
  path: "",
  handlerNames: {},
  active: new Set(),
  tags: new Set(),
  hasTransitionFor: () => false,
};
