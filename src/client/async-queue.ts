/** Turns callbacks into `for await` loops, for watch events, states and the changes of a cache. */

/**
 * Values that keep coming, for a `for await` loop. The source is stopped when the loop is left,
 * when `return` is called, or at the end of an `await using` block.
 */
export interface Loop<T> extends AsyncIterableIterator<T>, AsyncDisposable {
  /** Ends the loop, also from outside while it waits for a value. */
  return(): Promise<IteratorResult<T>>;

  /** Returns this object, so a second loop continues the first instead of starting again. */
  [Symbol.asyncIterator](): Loop<T>;
}

/**
 * A loop whose values are pushed by a producer. Values that arrive between two iterations are kept,
 * however many there are.
 * @internal
 */
export class AsyncQueue<T> implements Loop<T> {
  /** The values from `#next` on wait for the consumer. `shift` is slow on a long array. */
  readonly #items: T[] = [];
  #next = 0;

  readonly #stop: () => void;
  readonly #wait: (arrival: Promise<void>) => Promise<void>;

  /** Wakes the calls of `next` that wait for a value. */
  readonly #waiting: (() => void)[] = [];

  /**
   * Null while the queue is open. Afterwards `error` is what `next` has still to throw, if
   * anything.
   */
  #end: { readonly error: unknown } | null = null;

  /**
   * @param stop called once, when the consumer leaves the loop
   * @param wait wraps each wait of the consumer
   */
  constructor(stop: () => void, wait = (arrival: Promise<void>) => arrival) {
    this.#stop = stop;
    this.#wait = wait;
  }

  /** Adds a value, unless the queue has ended. */
  push(item: T): void {
    if (this.#end !== null) return;
    this.#items.push(item);
    this.#waiting.shift()?.();
  }

  /** Ends the loop, with an error if given, after the remaining values were consumed. */
  end(error?: unknown): void {
    this.#end ??= { error };
    for (const wake of this.#waiting.splice(0)) wake();
  }

  /** Like `end`, but drops the values that have not been consumed. */
  abort(error?: unknown): void {
    this.#items.length = 0;
    this.#next = 0;
    this.end(error);
  }

  async next(): Promise<IteratorResult<T>> {
    while (this.#items.length === 0 && this.#end === null) {
      await this.#wait(new Promise((resolve) => this.#waiting.push(resolve)));
    }
    if (this.#items.length > 0) return { done: false, value: this.#take() };

    // The queue has ended. Its error is thrown only once, as a generator's is.
    const error = this.#end?.error;
    this.#end = { error: undefined };
    if (error !== undefined) throw error;
    return { done: true, value: undefined };
  }

  #take(): T {
    const item = this.#items[this.#next] as T;
    this.#next++;

    // Values that were taken are dropped once they are the larger part of the array.
    if (2 * this.#next > this.#items.length) {
      this.#items.splice(0, this.#next);
      this.#next = 0;
    }
    return item;
  }

  async return(): Promise<IteratorResult<T>> {
    const isOpen = this.#end === null;
    this.abort();
    if (isOpen) this.#stop();
    return { done: true, value: undefined };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
