/**
 * A `for await` loop over values that keep coming. Leaving it, `return` and `await using` end it.
 */
export interface Loop<T> extends AsyncIterableIterator<T>, AsyncDisposable {
  return(): Promise<IteratorResult<T>>;
  [Symbol.asyncIterator](): Loop<T>;
}

/**
 * A queue of values for a `for await` loop: values that arrive between two iterations are kept.
 * @internal
 */
export class AsyncQueue<T> implements Loop<T> {
  readonly #items: T[] = [];
  readonly #stop: () => void;
  readonly #wait: (arrival: Promise<void>) => Promise<void>;
  readonly #waiting: (() => void)[] = [];
  #end: { readonly error: unknown } | null = null;

  /**
   * @param stop called once, when the consumer leaves the loop
   * @param wait wraps each wait of the consumer
   */
  constructor(stop: () => void, wait = (arrival: Promise<void>) => arrival) {
    this.#stop = stop;
    this.#wait = wait;
  }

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

  /** Ends the loop at once. */
  abort(error?: unknown): void {
    this.#items.length = 0;
    this.end(error);
  }

  async next(): Promise<IteratorResult<T>> {
    while (this.#items.length === 0 && this.#end === null) {
      await this.#wait(new Promise((resolve) => this.#waiting.push(resolve)));
    }
    if (this.#items.length > 0) return { done: false, value: this.#items.shift() as T };
    const error = this.#end?.error;
    // An error is thrown once.
    this.#end = { error: undefined };
    if (error !== undefined) throw error;
    return { done: true, value: undefined };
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
