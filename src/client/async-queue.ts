interface Waiting<T> {
  resolve(result: IteratorResult<T>): void;
  reject(error: unknown): void;
}

/** A queue of values for a `for await` loop: values that arrive between two iterations are kept. */
export class AsyncQueue<T> implements AsyncIterableIterator<T>, AsyncDisposable {
  readonly #items: T[] = [];
  readonly #stop: () => void | Promise<void>;
  #waiting: Waiting<T> | null = null;
  #end: { readonly error: unknown } | null = null;

  /** @param stop called once, when the consumer leaves the loop */
  constructor(stop: () => void | Promise<void>) {
    this.#stop = stop;
  }

  push(item: T): void {
    if (this.#end !== null) return;
    if (this.#waiting === null) this.#items.push(item);
    else this.#answer((waiting) => waiting.resolve({ done: false, value: item }));
  }

  /** Ends the loop, with an error if given, after the remaining values were consumed. */
  end(error?: unknown): void {
    if (this.#end !== null) return;
    this.#end = { error };
    if (this.#waiting !== null) this.#answer((waiting) => this.next().then(waiting.resolve, waiting.reject));
  }

  next(): Promise<IteratorResult<T>> {
    if (this.#items.length > 0) return Promise.resolve({ done: false, value: this.#items.shift() as T });
    const end = this.#end;
    if (end === null) {
      return new Promise((resolve, reject) => {
        this.#waiting = { resolve, reject };
      });
    }
    // An error is thrown once.
    this.#end = { error: undefined };
    return end.error === undefined ? Promise.resolve({ done: true, value: undefined }) : Promise.reject(end.error);
  }

  async return(): Promise<IteratorResult<T>> {
    const isOpen = this.#end === null;
    this.#items.length = 0;
    this.end();
    if (isOpen) await this.#stop();
    return { done: true, value: undefined };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #answer(settle: (waiting: Waiting<T>) => void): void {
    const waiting = this.#waiting;
    this.#waiting = null;
    if (waiting !== null) settle(waiting);
  }
}
