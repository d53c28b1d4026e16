/** Runs a server's charts and manages their timers, traces and reports, so that roles need not. */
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

export interface ChartOwner<M extends AnyStateMachine, TEffect> {
  /** Unique within the server: "peer", "learner.3". */
  readonly name: string;
  /** Called at the start. */
  input(): InputFrom<M>;
  perform(effect: TEffect): void;
  /** Functions for hot events; type it as `HandlersOf`. */
  handlers(): object;
}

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
      get input() {
        return owner.input();
      },
      perform: (effect) => owner.perform(effect),
      timer: (id, delayMs) =>
        delayMs === null ? timers.clear(id) : timers.set(id, delayMs, () => chart.fire(id)),
      unexpected: (state, event) => unexpected(name, state, event),
    });
    chart.onTransition = (from, event, to) => stepped(name, from, event, to, chart);
    return chart as unknown as RunningChart<M, Functions>;
  }
}
