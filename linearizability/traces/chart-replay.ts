/**
 * Runs a production chart on the events that a server's trace has recorded, for the trace check
 * (life.ts). It provides the effects of each step, and counts the transitions that were taken.
 */
import type { AnyMachineSnapshot, AnyStateMachine, AnyStateNode, EventObject } from "xstate";
import { ChartCoverage } from "../../harness/chart-coverage.ts";
import type { StateOf, TagOf } from "../../spec/chart-states.ts";
import { charts } from "../../spec/charts.ts";
import {
  effectsIn,
  initialStep,
  type StepResult,
  step,
  watchTransitions,
} from "../../src/common/charts/chart-step.ts";
import { compileHotTable, type StateConfiguration } from "../../src/common/charts/hot-table.ts";

/** An effect that a chart requests, with its parameters. */
export interface AskedEffect {
  readonly type: string;
  readonly [key: string]: unknown;
}

const machines: ReadonlyMap<string, AnyStateMachine> = new Map(
  charts.map(({ machine }) => [machine.id, machine]),
);

/** How often each transition of each chart was taken. */
export class ReplayCoverage {
  readonly #charts = new Map<string, ChartCoverage>(
    [...machines.values()].map((machine) => [machine.id, new ChartCoverage(machine)]),
  );
  /** Hot events by configuration and type: counted here and added to the coverage at the end. */
  readonly #hot = new Map<
    StateConfiguration,
    Map<string, { snapshot: AnyMachineSnapshot; count: number }>
  >();

  /** Counts the transitions of all charts while `run` is executing. */
  during<T>(run: () => T): T {
    const watch = watchTransitions((transitions) => {
      const chart = transitions[0]?.source.machine.id;
      if (chart !== undefined) this.#charts.get(chart)?.record(transitions);
    });
    try {
      return run();
    } finally {
      watch.unsubscribe();
    }
  }

  /** Counts a hot event: one that is handled without a step of the interpreter. */
  hot(configuration: StateConfiguration, snapshot: AnyMachineSnapshot, type: string): void {
    let byType = this.#hot.get(configuration);
    if (byType === undefined) {
      byType = new Map();
      this.#hot.set(configuration, byType);
    }
    const known = byType.get(type);
    if (known === undefined) {
      byType.set(type, { snapshot, count: 1 });
    } else {
      known.count++;
    }
  }

  /**
   * Counts the transition that a chart without guards takes for an event in this innermost state.
   */
  inState(chart: string, state: string, event: string): void {
    let node: AnyStateNode | undefined = machines.get(chart)!.getStateNodeById(`${chart}.${state}`);
    while (node !== undefined && !node.transitions.has(event)) node = node.parent;
    this.#charts.get(chart)!.record(node?.transitions.get(event) ?? []);
  }

  /** Chart → transition ("path EVENT#index", as in the diagrams) → count. */
  get taken(): ReadonlyMap<string, ReadonlyMap<string, number>> {
    for (const byType of this.#hot.values()) {
      for (const [type, { snapshot, count }] of byType) {
        const { machine } = snapshot;
        const coverage = this.#charts.get(machine.id);
        const transitions = machine.getTransitionData(snapshot, { type }) ?? [];
        for (let i = 0; i < count; i++) coverage?.record(transitions);
      }
    }
    this.#hot.clear();
    return new Map([...this.#charts].map(([id, { taken }]) => [id, taken]));
  }
}

/** One instance of a chart, which the recorded events drive. */
export class ChartReplay<M extends AnyStateMachine = AnyStateMachine> {
  readonly machine: AnyStateMachine;
  readonly #coverage: ReplayCoverage;
  /** The event type of each running timer, by the timer's id. */
  readonly #armed = new Map<string, string>();
  #snapshot: AnyMachineSnapshot;
  #configuration: StateConfiguration;
  /** Effects of the last step, in order. */
  asked: readonly AskedEffect[] = [];

  constructor(id: string, input: unknown, coverage: ReplayCoverage) {
    const machine = machines.get(id);
    if (machine === undefined)
      throw new Error(`The trace names the statechart ${id}, which does not exist.`);
    this.machine = machine;
    this.#coverage = coverage;

    const first = initialStep(machine, input);
    this.#snapshot = first.snapshot as AnyMachineSnapshot;
    this.#configuration = compileHotTable(machine).of(this.#snapshot);
    this.#perform(first);
  }

  get state(): string {
    return this.#configuration.path;
  }

  /** The chart's context, whose type the caller knows. */
  get context(): Readonly<Record<string, unknown>> {
    return this.#snapshot.context;
  }

  matches(path: StateOf<M>): boolean {
    return this.#configuration.active.has(path);
  }

  hasTag(tag: TagOf<M>): boolean {
    return this.#configuration.tags.has(tag);
  }

  /** Whether an active state has a transition for this event type. */
  lists(event: string): boolean {
    return this.#snapshot.status === "active" && this.#configuration.hasTransitionFor(event);
  }

  /** Whether the state handles a hot event; if so, counts it. */
  hot(event: string): boolean {
    if (this.#configuration.handlerNames[event] === undefined) return false;
    this.#coverage.hot(this.#configuration, this.#snapshot, event);
    return true;
  }

  /** Only a running timer can have fired. */
  timerRuns(event: string): boolean {
    for (const armed of this.#armed.values()) if (armed === event) return true;
    return false;
  }

  step(event: EventObject): void {
    for (const [id, armed] of this.#armed) if (armed === event.type) this.#armed.delete(id);

    const next = step(this.machine, this.#snapshot as never, event as never);
    this.#snapshot = next.snapshot as AnyMachineSnapshot;
    this.#configuration = compileHotTable(this.machine).of(this.#snapshot);
    this.#perform(next);
  }

  /** Notes the timers and effects of a step. */
  #perform({ actions }: StepResult<AnyStateMachine>): void {
    for (const { type, params } of actions) {
      if (type === "xstate.raise") {
        const { event, id, delay } = params as unknown as {
          event: EventObject;
          id: string;
          delay: number | undefined;
        };
        if (delay !== undefined) this.#armed.set(id, event.type);
      } else if (type === "xstate.cancel") {
        this.#armed.delete((params as unknown as { sendId: string }).sendId);
      }
    }
    this.asked = effectsIn(actions);
  }
}
