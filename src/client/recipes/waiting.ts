/**
 * The building blocks with which recipes survive lost connections and expired sessions: retrying
 * work, waiting for a node to change, and waiting a short time for their own cleanup.
 *
 * Every wait has a `Limit` (limit.ts), which ends it when the caller's time is up, the caller's
 * signal is aborted, or the work is cancelled.
 */
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import {
  ACL,
  FLAG,
  type OptionTypes,
  requireClient,
  requireOptions,
  WAIT_OPTIONS,
} from "../arguments.ts";
import type { Loop } from "../async-queue.ts";
import { ClientClosed, OperationTimeout, ZooKeeperError } from "../errors.ts";
import { subscribe, type WatchOptions } from "../events.ts";
import { Limit, type Limits, onAbort } from "../limit.ts";
import { underLimit } from "../limited-operations.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";

/**
 * The pause between attempts begins at 0, and then is twice the last one plus this, up to a
 * maximum.
 */
const PAUSE_INCREMENT_MS = 25;
const MAX_PAUSE_MS = 1000;

/** How long a caller waits for work that goes on in the background anyway. */
const BRIEF_WAIT_MS = 1000;

/** The errors that another connection, another session or a later moment may not have. */
const TRANSIENT_CODES: readonly number[] = [
  ErrorCode.CONNECTIONLOSS,
  ErrorCode.SESSIONEXPIRED,
  ErrorCode.SESSIONMOVED,
  ErrorCode.NOTREADONLY,
  ErrorCode.THROTTLEDOP,
];

/** All recipes accept all of these, so that an application can pass the same options to each. */
const OPTIONS: OptionTypes = { ...WAIT_OPTIONS, linearizable: FLAG, acl: ACL };

/**
 * Checks the options of a recipe, and returns the limits among them. `retry` is always set, so that
 * the recipe's requests wait for a connection.
 * @param others the types of the options that only this recipe has
 * @throws TypeError if an option is unknown or has the wrong type
 */
export function limitsOf(options: Limits, others: OptionTypes = {}): Limits {
  requireOptions(options, { ...OPTIONS, ...others });
  const { signal, timeoutMs, linearizable } = options;
  return { signal, timeoutMs, linearizable, retry: true };
}

/**
 * Creates the limit for an application's call of a recipe. Such a call goes on in a new session.
 * @param fixed limits that apply whatever the options say
 * @param others the types of the options that only this recipe has
 * @throws TypeError if `zk` is no client, or an option is unknown or has the wrong type
 */
export function callLimit(
  zk: ZooKeeper,
  options: Limits,
  fixed: Limits = {},
  others: OptionTypes = {},
): Limit {
  requireClient(zk);
  return new Limit(zk, { ...limitsOf(options, others), ...fixed, spansSessions: true });
}

/**
 * Creates the limit for work that ends only if it is cancelled, or with the call that it is part
 * of, if any.
 */
export function workLimit(zk: ZooKeeper, call: Limit | null = null): Limit {
  return new Limit(zk, { retry: true }, call);
}

/** Whether another attempt may succeed after this error. */
export function isTransient(error: unknown): boolean {
  if (!(error instanceof ZooKeeperError) || !TRANSIENT_CODES.includes(error.code)) return false;

  // A read that has lost its connection because its reply could not be decoded has had many
  // attempts already, and would fail in the same way again.
  // The name is compared, because the client may come from another copy of this package.
  return error.outcomeUnknown || (error.cause as Error | undefined)?.name !== "JuteError";
}

/**
 * Runs work that is safe to repeat until it succeeds, fails with an error that is not transient, or
 * the limit or the client ends.
 * @param path only for the error at the end of the limit
 * @param work gets the client's operations under the limit
 */
export async function retrying<T>(
  zk: ZooKeeper,
  path: string,
  limit: Limit,
  work: (operations: Operations) => Promise<T>,
): Promise<T> {
  let pauseMs = 0;
  for (;;) {
    try {
      return await work(underLimit(zk, limit));
    } catch (error) {
      if (!isTransient(error)) throw error;
    }

    await limit.sleep(pauseMs, path);
    pauseMs = Math.min(MAX_PAUSE_MS, 2 * pauseMs + PAUSE_INCREMENT_MS);
  }
}

/**
 * Waits for work that goes on in the background anyway, such as the removal of a lock's node. It
 * resolves early after a second or at the end of the call's limit, and at once if there is no
 * connection. It rejects only if the work fails before that.
 */
export async function waitBriefly(
  zk: ZooKeeper,
  work: Promise<unknown>,
  call?: Limit,
): Promise<void> {
  // Nobody may be waiting any more when the work fails.
  work.catch(() => {});
  if (!zk.core.isServing) return;

  const limit = new Limit(zk, { timeoutMs: BRIEF_WAIT_MS }, call);
  await limit.race(work, null).catch((error: unknown) => {
    const hasStoppedWaiting =
      error instanceof OperationTimeout || zk.ended.aborted || call?.hasEnded;
    if (!hasStoppedWaiting) throw error;
  });
}

/** The paths that have changed since the last read; null if any path may have changed. */
export type Changed = ReadonlySet<string> | null;

/**
 * Collects the events of a watch, so that a slow reader reads each node once, however often it has
 * changed.
 */
export class Changes {
  /** Removes the watch. */
  readonly close: () => void;

  readonly #path: string;
  readonly #limit: Limit;
  #paths: Set<string> | null = new Set();
  #error: ZooKeeperError | null = null;
  #wake: () => void = () => {};

  constructor(zk: ZooKeeper, path: string, limit: Limit, { recursive }: WatchOptions = {}) {
    this.#path = path;
    this.#limit = limit;
    this.close = subscribe(zk, path, {
      recursive: recursive ?? false,
      watcher: (event) => this.add(event.path),
      failed: (error) => {
        this.#error = error;
        this.#wake();
      },
    });
  }

  /** Marks a path as changed, or all paths if it is null. */
  add(path: string | null): void {
    if (path === null) {
      this.#paths = null;
    } else {
      this.#paths?.add(path);
    }
    this.#wake();
  }

  /**
   * Waits until something has changed, and returns all changes since the last call. The first
   * result is null, and comes when the watch is set.
   */
  async next(): Promise<Changed> {
    if (this.#paths?.size === 0 && this.#error === null) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      await this.#limit.race(woken, this.#path);
    }

    this.#limit.throwIfEnded(this.#path);
    if (this.#error !== null) throw this.#error;

    const paths = this.#paths;
    this.#paths = new Set();
    return paths;
  }
}

/**
 * Calls `check` now, and again after each change of the node or its list of children, until it
 * returns something other than undefined.
 */
export async function waitUntil<T>(
  zk: ZooKeeper,
  path: string,
  limit: Limit,
  check: () => Promise<T | undefined>,
): Promise<T> {
  let changes: Changes | undefined;
  try {
    for (;;) {
      const result = await check();
      if (result !== undefined) return result;

      // The watch is set only if it is needed. No change is missed before that, because `next`
      // first returns as soon as the watch is set.
      changes ??= new Changes(zk, path, limit);
      await changes.next();
    }
  } finally {
    changes?.close();
  }
}

/**
 * Returns a loop that yields what `read` finds, at first and after each change of the node. It
 * reads only when the application asks for the next value, so that value is current. The loop ends
 * when the client is closed, and throws every other reason for which it cannot go on.
 * @param read returns undefined if the value is the same as before, and nothing is yielded then
 */
export function follow<T>(
  zk: ZooKeeper,
  path: string,
  { signal, recursive }: WatchOptions,
  read: (operations: Operations, changed: Changed, limit: Limit) => Promise<T | undefined>,
): Loop<T> {
  const limit = callLimit(zk, { signal });
  let wasLeft = false;

  async function* values(): AsyncGenerator<T, undefined> {
    limit.throwIfEnded(path);
    const changes = new Changes(zk, path, limit, { recursive });
    // The generator may be suspended at `yield` when the signal is aborted, and never go on.
    const removeAbortListener = signal && onAbort(signal, changes.close);

    try {
      for (;;) {
        const changed = await changes.next();
        const value = await retrying(zk, path, limit, (operations) =>
          read(operations, changed, limit),
        );
        if (value !== undefined) yield value;
      }
    } finally {
      removeAbortListener?.();
      changes.close();
    }
  }

  const generator = values();
  const endOrThrow = (error: unknown): IteratorResult<T> => {
    if (wasLeft || error instanceof ClientClosed) return { done: true, value: undefined };
    throw error;
  };

  const loop: Loop<T> = {
    next: () => generator.next().catch(endOrThrow),
    return: () => {
      // A generator's own `return` would wait for the next change, so its wait is cancelled first.
      wasLeft = true;
      limit.cancel();
      return generator.return(undefined);
    },
    [Symbol.asyncIterator]: () => loop,
    [Symbol.asyncDispose]: async () => {
      await loop.return();
    },
  };
  return loop;
}
