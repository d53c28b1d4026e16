/**
 * Creates the running statecharts ("charts") of one server, and connects each to the server's
 * timers, trace and log. The code that owns a chart, such as a leader or the storage, then only has
 * to provide the chart's input and to perform its effects.
 */
import type { AnyStateMachine, InputFrom } from "xstate";
import type { Timers } from "../io/timers.ts";
import { ChartRunner } from "./chart-runner.ts";
import type { ChartStepListener } from "./chart-trace.ts";

/** A running chart: `ChartRunner`, or the model checker's version with memoised steps. */
export type RunningChart<M extends AnyStateMachine, Functions = object> = Pick<
  ChartRunner<M, never, Functions>,
  | "hot"
  | "state"
  | "description"
  | "context"
  | "done"
  | "matches"
  | "hasTag"
  | "accepts"
  | "start"
  | "send"
  | "fire"
>;

/** What the owner of a chart provides. */
export interface ChartOwner<M extends AnyStateMachine, TEffect> {
  /** Unique within the server: "peer", "learner.3". */
  readonly name: string;
  /** The input from which the chart computes its initial context. Called when the chart starts. */
  input(): InputFrom<M>;
  /** Performs an effect, which is one of the chart's named actions as plain data. */
  perform(effect: TEffect): void;
  /**
   * The functions for hot events, which are frequent and bypass the interpreter. Type the result as
   * `HandlersOf` (hot-handlers.ts).
   */
  handlers(): object;
}

/** A factory of charts. The model checker has an implementation of its own. */
export interface Charts {
  /** Creates a chart, which is started by `start`. */
  run<M extends AnyStateMachine, TEffect, Functions>(
    machine: M,
    owner: ChartOwner<M, TEffect>,
  ): RunningChart<M, Functions>;

  /** For the timers that no chart sets. */
  readonly timers: Timers;
}

export interface ChartRunnersOptions {
  readonly timers: Timers;
  /** Called for an event that no active state of its chart handles. */
  unexpected(chart: string, state: string, event: string): void;
  /** Called for every step, for the trace. */
  readonly stepped: ChartStepListener;
}

export class ChartRunners implements Charts {
  readonly timers: Timers;
  readonly #options: ChartRunnersOptions;

  constructor(options: ChartRunnersOptions) {
    this.timers = options.timers;
    this.#options = options;
  }

  run<M extends AnyStateMachine, TEffect, Functions>(
    machine: M,
    owner: ChartOwner<M, TEffect>,
  ): RunningChart<M, Functions> {
    const { timers, unexpected, stepped } = this.#options;
    const { name } = owner;

    const chart: ChartRunner<M, TEffect, Functions> = new ChartRunner(machine, {
      name,
      handlers: owner.handlers(),
      // A getter, so that the input is computed when the chart starts, not when it is created.
      get input() {
        return owner.input();
      },
      perform: (effect) => owner.perform(effect),
      timer: (id, delayMs) => {
        if (delayMs === null) {
          timers.clear(id);
        } else {
          timers.set(id, delayMs, () => chart.fire(id));
        }
      },
      unexpected: (state, event) => unexpected(name, state, event),
    });

    chart.onTransition = (from, event, to) => stepped(name, from, event, to, chart);
    return chart as unknown as RunningChart<M, Functions>;
  }
}
