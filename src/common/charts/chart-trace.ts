/**
 * Records the steps of a server's statecharts ("charts"). The latest steps are kept in a ring
 * buffer, which is shown to operators and after an assertion failure. Each step is also passed to
 * an optional sink, which writes the trace file, and to any watchers.
 *
 * Recording most steps only overwrites one slot of the ring. Nothing is formatted, and events are
 * not kept, because they may refer to network buffers that are reused.
 */
import type { EventObject } from "xstate";
import { assert } from "../assert.ts";

/** One step of one chart, as the ring buffer keeps it. */
export interface TracedStep {
  /** Monotonic time in ms. */
  readonly atMs: number;
  /** Name of the runner: "peer", "learner.3". */
  readonly chart: string;
  /** The state before the step, as a dotted path like `ChartRunner.state`; "" before the start. */
  readonly from: string;
  /** The type of the event. */
  readonly event: string;
  /** The state after the step. */
  readonly to: string;
  /** The event's field `reason`, if it has one. */
  readonly reason?: string | undefined;
}

/** Called once per step, with the whole event. It must be fast and must not keep the event. */
export type TraceSink = (
  chart: string,
  from: string,
  event: EventObject,
  to: string,
  atMs: number,
) => void;

/** What a chart knows besides its state. */
export interface ChartContent {
  readonly context: unknown;
  /** Whether it has reached its final state. */
  readonly done: boolean;
}

/** Called once per step, after it. It must not keep the event or the content. */
export type ChartWatcher = (
  chart: string,
  state: string,
  content: ChartContent,
  event: EventObject,
) => void;

/** A place in the ring buffer, which is overwritten to avoid an allocation per step. */
type Slot = { -readonly [K in keyof TracedStep]: TracedStep[K] };

/**
 * Receives each step of a server's charts: the chart's name, its states before and after, and its
 * content after.
 */
export type ChartStepListener = (
  chart: string,
  from: string,
  event: EventObject,
  to: string,
  content: ChartContent,
) => void;

export class ChartTrace {
  /** Receives every step from the moment it is set. */
  sink: TraceSink | undefined;

  /** The watchers that are currently attached; usually there are none. */
  readonly watchers = new Set<ChartWatcher>();

  readonly #monotonicMs: () => number;
  readonly #slots: Slot[] = [];
  readonly #capacity: number;
  #written = 0;

  readonly #lastChanges = new Map<string, TracedStep>();

  /** `capacity` is the number of steps that the ring keeps. */
  constructor(capacity: number, monotonicMs: () => number) {
    assert(capacity > 0, "A trace has room for at least one step.");
    this.#capacity = capacity;
    this.#monotonicMs = monotonicMs;
  }

  record(chart: string, from: string, event: EventObject, to: string, content: ChartContent): void {
    const atMs = this.#monotonicMs();

    const at = this.#written % this.#capacity;
    const slot = this.#slots[at];
    const { reason } = event as { reason?: string };
    if (slot === undefined) {
      this.#slots[at] = { atMs, chart, from, event: event.type, to, reason };
    } else {
      slot.atMs = atMs;
      slot.chart = chart;
      slot.from = from;
      slot.event = event.type;
      slot.to = to;
      slot.reason = reason;
    }
    this.#written++;

    // A chart that runs once per connection has a number in its name, and these have no end.
    if (from !== to && !chart.includes(".")) this.#lastChanges.set(chart, { ...this.#slots[at]! });

    this.sink?.(chart, from, event, to, atMs);
    for (const watcher of this.watchers) watcher(chart, to, content, event);
  }

  /** Number of steps recorded so far, including those no longer in the ring. */
  get written(): number {
    return this.#written;
  }

  /** For each chart that a server has once, the step into its state, however long ago that was. */
  lastChanges(): TracedStep[] {
    return [...this.#lastChanges.values()];
  }

  /** Copies of the steps in the ring, oldest first. */
  steps(): TracedStep[] {
    const oldest = this.#written > this.#capacity ? this.#written % this.#capacity : 0;
    const inOrder = [...this.#slots.slice(oldest), ...this.#slots.slice(0, oldest)];
    return inOrder.map((slot) => ({ ...slot }));
  }
}
