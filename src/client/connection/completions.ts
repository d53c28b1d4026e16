/**
 * How the outcomes of requests, watch events and changes of state reach the application's code.
 *
 * ZooKeeper promises that a client sees replies and events in the order in which the server sent
 * them. Replies settle promises and events call functions, so both must pass through the microtask
 * queue in that order.
 */
import type { Request } from "./request.ts";

/** Settles the promises of requests. */
export interface Completions {
  resolve(request: Request, value: unknown): void;
  /** @param error creates the error, so that the implementation can choose the moment */
  reject(request: Request, error: () => unknown): void;
}

/** Settles each request synchronously. It is for a connection whose requests have no promises. */
export const SYNCHRONOUS_COMPLETIONS: Completions = {
  resolve: (request, value) => request.resolve(value),
  reject: (request, error) => request.reject(error()),
};

const RESOLVED = Promise.resolve();

/**
 * Calls back in a microtask, like `queueMicrotask`, which the fake timers of test runners would
 * hold back. What the callback throws becomes an uncaught exception, not a rejection.
 */
export function defer(callback: () => unknown): void {
  void RESOLVED.then(() => {
    try {
      callback();
    } catch (error) {
      queueMicrotask(() => {
        throw error;
      });
    }
  });
}

/**
 * Runs the callbacks of promises, watchers and listeners in the order of the protocol, and gives
 * errors the stack of the caller at no cost for calls that succeed.
 *
 * The stack comes from V8's async stack traces: an error that is created in a promise callback gets
 * the async functions that await the end of that chain of promises. So an error is created one
 * microtask late, in such a callback. To keep the order, everything that follows the error is
 * delayed by one microtask too.
 */
export class OrderedCompletions implements Completions {
  /** Number of actions that wait for their microtask. */
  #delayed = 0;

  resolve(request: Request, value: unknown): void {
    if (this.#delayed === 0) {
      request.resolve(value);
    } else {
      void this.#delay(() => request.resolve(value));
    }
  }

  reject(request: Request, error: () => unknown): void {
    // `request.resolve` has no effect, because the promise is rejected by then. It only links this
    // chain to the request's promise, so that V8 finds the functions that await it.
    void this.#delay(() => request.reject(error())).then(request.resolve);
  }

  /** Calls a watcher or a listener, in order with the requests that are settled. */
  call(callback: () => unknown): void {
    if (this.#delayed === 0) {
      defer(callback);
    } else {
      void this.#delay(() => defer(callback));
    }
  }

  #delay(run: () => void): Promise<void> {
    this.#delayed++;
    return RESOLVED.then(() => {
      this.#delayed--;
      run();
    });
  }
}
