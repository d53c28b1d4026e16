/** How replies and events reach the application. */
import type { Request } from "./request.ts";

export interface Completions {
  resolve(request: Request, value: unknown): void;
  reject(request: Request, error: () => unknown): void;
}

/** For a core without promises. */
export const AT_ONCE: Completions = {
  resolve: (request, value) => request.resolve(value),
  reject: (request, error) => request.reject(error()),
};

const RESOLVED = Promise.resolve();

/** Like `queueMicrotask`, which the fake timers of test runners would hold back. */
export function soon(callback: () => unknown): void {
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
 * V8 adds the functions that await a promise to the stack of an error that is created in a promise
 * callback which leads to that promise. So an error is created one microtask late, and what follows
 * it is delayed as much.
 */
export class InOrder implements Completions {
  #delayed = 0;

  resolve(request: Request, value: unknown): void {
    if (this.#delayed === 0) {
      request.resolve(value);
    } else {
      void this.#delay(() => request.resolve(value));
    }
  }

  reject(request: Request, error: () => unknown): void {
    // The promise is rejected by then: `resolve` only shows V8 the way to it.
    void this.#delay(() => request.reject(error())).then(request.resolve);
  }

  call(callback: () => unknown): void {
    if (this.#delayed === 0) {
      soon(callback);
    } else {
      void this.#delay(() => soon(callback));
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
