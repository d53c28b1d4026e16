/**
 * The latest steps of a server's charts in a ring buffer, and each step to a sink as it happens.
 * The ring is for assertion failures and operators; the sink writes traces for validation.
 *
 * A step only writes one slot: nothing is formatted, and events are not kept, since they may refer
 * to received chunks.
 */
import type { EventObject } from "xstate";
import { assert } from "../assert.ts";

export interface TracedStep {
  /** Monotonic time in ms. */
  readonly atMs: number;
  /** Name of the runner: "peer", "learner.3". */
  readonly chart: string;
  /** Dotted paths as in `ChartRunner.state`; "" before the start. */
  readonly from: string;
  readonly event: string;
  readonly to: string;
  /** The event's own words for why it happened, if it has any. */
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
  /** Those who watch the charts at present; usually nobody. */
  readonly watchers = new Set<ChartWatcher>();
  readonly #monotonicMs: () => number;
  readonly #slots: Slot[] = [];
  readonly #capacity: number;
  #written = 0;

  constructor(capacity: number, monotonicMs: () => number) {
    assert(capacity > 0, "A trace remembers at least one step.");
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
    this.sink?.(chart, from, event, to, atMs);
    for (const watcher of this.watchers) watcher(chart, to, content, event);
  }

  /** Number of steps recorded so far, including those no longer in the ring. */
  get written(): number {
    return this.#written;
  }

  /** Copies of the steps in the ring, oldest first. */
  steps(): TracedStep[] {
    const oldest = this.#written > this.#capacity ? this.#written % this.#capacity : 0;
    return [...this.#slots.slice(oldest), ...this.#slots.slice(0, oldest)].map((slot) => ({
      ...slot,
    }));
  }
}
