/** Runs a server's charts and manages their timers, traces and reports, so that roles need not. */
import type { AnyStateMachine, InputFrom } from "xstate";
import { ChartRunner } from "./chart-runner.ts";
import type { ChartSteps } from "./chart-trace.ts";

/** A running chart: `ChartRunner`, or the model checker's version with memoised steps. */
export type RunningChart<M extends AnyStateMachine, Functions = object> = Pick<
  ChartRunner<M, never, Functions>,
  "hot" | "state" | "description" | "context" | "done" | "matches" | "start" | "send" | "fire"
>;

export interface ChartRole<M extends AnyStateMachine, TEffect> {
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
    role: ChartRole<M, TEffect>,
  ): RunningChart<M, Functions>;
  /** Sets (milliseconds) or clears (null) a timer of a role; ids begin with the chart's name. */
  timer(id: string, delayMs: number | null): void;
}

export interface ChartRunnersOptions {
  timer(id: string, delayMs: number | null): void;
  unexpected(chart: string, state: string, event: string): void;
  /** Called for every step, for the trace. */
  readonly stepped: ChartSteps;
}

export class ChartRunners implements Charts {
  readonly #options: ChartRunnersOptions;

  constructor(options: ChartRunnersOptions) {
    this.#options = options;
  }

  run<M extends AnyStateMachine, TEffect, Functions>(
    machine: M,
    role: ChartRole<M, TEffect>,
  ): RunningChart<M, Functions> {
    const { timer, unexpected, stepped } = this.#options;
    const { name } = role;
    const chart = new ChartRunner<M, TEffect, Functions>(machine, {
      name,
      handlers: role.handlers(),
      get input() {
        return role.input();
      },
      perform: (effect) => role.perform(effect),
      timer,
      unexpected: (state, event) => unexpected(name, state, event),
    });
    chart.onTransition = (from, event, to) => stepped(name, from, event, to, chart);
    return chart as unknown as RunningChart<M, Functions>;
  }

  timer(id: string, delayMs: number | null): void {
    this.#options.timer(id, delayMs);
  }
}
