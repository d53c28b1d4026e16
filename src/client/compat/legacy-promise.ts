type Handler = (value: unknown) => unknown;
type Members = Record<string, unknown>;

/** The promises of the npm package zookeeper, which still have the methods of an old library. */
export class LegacyPromise<T> extends Promise<T> {
  /** Resolves with a property of the result. */
  get(name: string): Promise<unknown> {
    return this.then((result) => (result as Members)[name]);
  }

  /** Sets a property of the result, and resolves with its value. */
  put(name: string, value: unknown): Promise<unknown> {
    return this.then((result) => {
      (result as Members)[name] = value;
      return value;
    });
  }

  /** Calls a method of the result, and resolves with what that returns. */
  call(name: string, ...args: unknown[]): Promise<unknown> {
    return this.then((result) => Reflect.apply((result as Members)[name] as Handler, result, args));
  }

  /** The same as `then`. */
  addCallback(onResult: Handler): Promise<unknown> {
    return this.then(onResult);
  }

  /** The same as `catch`. */
  addErrback(onError: Handler): Promise<unknown> {
    return this.catch(onError);
  }

  /** Calls one function with the result or with the error. */
  addBoth(onEither: Handler): Promise<unknown> {
    return this.then(onEither, onEither);
  }

  /** The same as `then` with two functions. */
  addCallbacks(onResult: Handler, onError: Handler): Promise<unknown> {
    return this.then(onResult, onError);
  }
}
