/**
 * The clock of a discrete-event simulation: virtual time, and a queue of events. Time jumps from
 * one event to the next. Events at the same time run in the order in which they were scheduled, so
 * every run is deterministic.
 */

/** An entry of the queue. */
export interface ScheduledEvent {
  readonly atMs: number;
  /** Its position in the order of scheduling. */
  readonly order: number;
  readonly run: () => void;
  /** Setting this keeps the event from running. */
  cancelled: boolean;
}

/** 2026-01-01, so that times in the tree look realistic. */
const WALL_CLOCK_START_MS = 1_767_225_600_000;

/** Nothing happens until its owner calls `next`. */
export class VirtualClock {
  /** Virtual time since the start of the simulation. */
  nowMs = 0;

  #order = 0;

  /** A binary min-heap, ordered by (atMs, order). */
  readonly #heap: ScheduledEvent[] = [];

  /** Virtual time in ms since 1970. */
  get wallMs(): number {
    return WALL_CLOCK_START_MS + Math.floor(this.nowMs);
  }

  /** Schedules `run`. Even without a delay, it runs only after the events that are already due. */
  after(delayMs: number, run: () => void): ScheduledEvent {
    const event = {
      atMs: this.nowMs + Math.max(0, delayMs),
      order: this.#order++,
      run,
      cancelled: false,
    };
    this.#push(event);
    return event;
  }

  /**
   * Advances to the next event and runs it. If there is none up to `untilMs`, advances to
   * `untilMs`.
   *
   * @returns whether an event has run
   */
  next(untilMs: number): boolean {
    for (;;) {
      const first = this.#heap[0];
      if (first === undefined || first.atMs > untilMs) {
        this.nowMs = Math.max(this.nowMs, untilMs);
        return false;
      }

      this.#pop();
      if (first.cancelled) continue;

      this.nowMs = first.atMs;
      first.run();
      return true;
    }
  }

  /** Removes the first event: the last one takes its place, and sinks as far as it must. */
  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as ScheduledEvent;
    if (heap.length === 0) return;

    let index = 0;
    for (let child = 1; child < heap.length; child = 2 * index + 1) {
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++;
      if (!isBefore(heap[child]!, last)) break;

      heap[index] = heap[child]!;
      index = child;
    }
    heap[index] = last;
  }

  /** Adds an event at the end, from where it rises as far as it must. */
  #push(event: ScheduledEvent): void {
    const heap = this.#heap;

    let index = heap.length;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if (!isBefore(event, heap[parent]!)) break;

      heap[index] = heap[parent]!;
      index = parent;
    }
    heap[index] = event;
  }
}

function isBefore(a: ScheduledEvent, b: ScheduledEvent): boolean {
  return a.atMs !== b.atMs ? a.atMs < b.atMs : a.order < b.order;
}
