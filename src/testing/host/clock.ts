/** Virtual time and a queue of events, ordered by time, then by the order of scheduling. */

export interface Happening {
  readonly atMs: number;
  readonly order: number;
  readonly run: () => void;
  cancelled: boolean;
}

/** 2026-01-01, so that times in the tree look realistic. */
const WALL_CLOCK_START_MS = 1_767_225_600_000;

export class VirtualClock {
  nowMs = 0;
  #order = 0;
  /** Binary heap, ordered by (atMs, order). */
  readonly #heap: Happening[] = [];

  /** Virtual time in ms since 1970. */
  get wallMs(): number {
    return WALL_CLOCK_START_MS + Math.floor(this.nowMs);
  }

  after(delayMs: number, run: () => void): Happening {
    const happening = {
      atMs: this.nowMs + Math.max(0, delayMs),
      order: this.#order++,
      run,
      cancelled: false,
    };
    this.#push(happening);
    return happening;
  }

  /** Runs the next event. @returns false if there is none before `untilMs` */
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

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Happening;
    if (heap.length === 0) return;
    let at = 0;
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && before(heap[child + 1]!, heap[child]!)) child++;
      if (!before(heap[child]!, last)) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = last;
  }

  #push(happening: Happening): void {
    const heap = this.#heap;
    let at = heap.length;
    for (
      let parent = (at - 1) >> 1;
      at > 0 && before(happening, heap[parent]!);
      parent = (at - 1) >> 1
    ) {
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = happening;
  }
}

function before(a: Happening, b: Happening): boolean {
  return a.atMs !== b.atMs ? a.atMs < b.atMs : a.order < b.order;
}
