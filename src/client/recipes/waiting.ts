/** How recipes wait: for a connection, for a change, and for their own cleaning up. */
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { JuteError } from "../../common/protocol/jute/jute-reader.ts";
import {
  ACL,
  type ArgumentType,
  FLAG,
  type OptionTypes,
  requireOptions,
  requireType,
  WAIT_OPTIONS,
} from "../arguments.ts";
import type { Loop } from "../async-queue.ts";
import { ClientClosed, OperationTimeout, ZooKeeperError } from "../errors.ts";
import { subscribe, type WatchOptions } from "../events.ts";
import { Limit, type Limits, onAbort } from "../limit.ts";
import { under } from "../limited-operations.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";

const LONGEST_PAUSE_MS = 1000;
/** How long a caller waits for what goes on in the background anyway. */
const PATIENCE_MS = 1000;

const TRANSIENT: readonly number[] = [
  ErrorCode.CONNECTIONLOSS,
  ErrorCode.SESSIONEXPIRED,
  ErrorCode.SESSIONMOVED,
  ErrorCode.NOTREADONLY,
  ErrorCode.THROTTLEDOP,
];

/** All recipes accept all of these, so that an application can pass the same options to each. */
const OPTIONS: OptionTypes = { ...WAIT_OPTIONS, linearizable: FLAG, acl: ACL };
const CLIENT: ArgumentType = [
  "a client from connect (the zk of a lease is none)",
  (it) => "core" in Object(it),
];

/**
 * The limits among the options of a recipe. Its requests wait for a connection.
 * @throws TypeError
 */
export function limitsOf(options: Limits, others: OptionTypes = {}): Limits {
  requireOptions(options, { ...OPTIONS, ...others });
  const { signal, timeoutMs, linearizable } = options;
  return { signal, timeoutMs, linearizable, retry: true };
}

/** The limit of a call by the application, which goes on in a new session. @throws TypeError */
export function callLimit(
  zk: ZooKeeper,
  options: Limits,
  fixed: Limits = {},
  others: OptionTypes = {},
): Limit {
  requireType("zk", zk, CLIENT);
  return new Limit(zk, { ...limitsOf(options, others), ...fixed, anySession: true });
}

/** The limit of work that ends only if it is cancelled, or with the call that it is part of. */
export function workLimit(zk: ZooKeeper, call: Limit | null = null): Limit {
  return new Limit(zk, { retry: true }, call);
}

/**
 * Whether another attempt may succeed. A read whose reply could not be decoded has had many
 * attempts already.
 */
export function isTransient(error: unknown): boolean {
  if (!(error instanceof ZooKeeperError) || !TRANSIENT.includes(error.code)) return false;
  return error.outcomeUnknown || !(error.cause instanceof JuteError);
}

/**
 * Repeats work that is safe to repeat until it succeeds, a server refuses it, or the limit or the
 * client ends.
 */
export async function persistently<T>(
  zk: ZooKeeper,
  path: string,
  limit: Limit,
  work: (operations: Operations) => Promise<T>,
): Promise<T> {
  for (let pauseMs = 0; ; pauseMs = Math.min(LONGEST_PAUSE_MS, 2 * pauseMs + 25)) {
    try {
      return await work(under(zk, limit));
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
    await limit.pause(pauseMs, path);
  }
}

/**
 * Waits for work in the background, but not without a connection, for more than a second, or beyond
 * the call's limit.
 */
export async function briefly(zk: ZooKeeper, work: Promise<unknown>, call?: Limit): Promise<void> {
  work.catch(() => {});
  if (!zk.core.serves) return;
  await new Limit(zk, { timeoutMs: PATIENCE_MS }, call).race(work, null).catch((error: unknown) => {
    if (!(error instanceof OperationTimeout || zk.ended.aborted || call?.isOver)) throw error;
  });
}

/** The paths that have changed since the last look; null: any may have. */
export type Changed = ReadonlySet<string> | null;

/**
 * Collects the events of a watch, so that a slow reader reads each node once, however often it has
 * changed.
 */
export class Changes {
  readonly close: () => void;
  readonly #path: string;
  readonly #limit: Limit;
  #paths: Set<string> | null = new Set();
  #error: ZooKeeperError | null = null;
  #wake: () => void = () => {};

  constructor(zk: ZooKeeper, path: string, limit: Limit, recursive = false) {
    this.#path = path;
    this.#limit = limit;
    this.close = subscribe(zk, path, {
      recursive,
      watcher: (event) => this.add(event.path),
      failed: (error) => {
        this.#error = error;
        this.#wake();
      },
    });
  }

  add(path: string | null): void {
    if (path === null) {
      this.#paths = null;
    } else {
      this.#paths?.add(path);
    }
    this.#wake();
  }

  /** The first result is null, when the watch is set. */
  async next(): Promise<Changed> {
    if (this.#paths?.size === 0 && this.#error === null) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      await this.#limit.race(woken, this.#path);
    }
    this.#limit.check(this.#path);
    if (this.#error !== null) throw this.#error;
    const paths = this.#paths;
    this.#paths = new Set();
    return paths;
  }
}

/**
 * Looks now, and after each change of the node or its list of children, until there is a result.
 */
export async function until<T>(
  zk: ZooKeeper,
  path: string,
  limit: Limit,
  look: () => Promise<T | undefined>,
): Promise<T> {
  let changes: Changes | undefined;
  try {
    for (;;) {
      const result = await look();
      if (result !== undefined) return result;
      changes ??= new Changes(zk, path, limit);
      await changes.next();
    }
  } finally {
    changes?.close();
  }
}

/**
 * A loop that reads when the application asks for its next value, so the value is current then. It
 * ends with `close` of the client, and throws every other reason for which it cannot go on.
 * @param read returns undefined if the value is the same as before
 */
export function follow<T>(
  zk: ZooKeeper,
  path: string,
  { signal, recursive }: WatchOptions,
  read: (operations: Operations, changed: Changed, limit: Limit) => Promise<T | undefined>,
): Loop<T> {
  const limit = callLimit(zk, { signal });
  let isLeft = false;
  async function* values(): AsyncGenerator<T, undefined> {
    limit.check(path);
    const changes = new Changes(zk, path, limit, recursive);
    const stop = signal && onAbort(signal, changes.close);
    try {
      for (;;) {
        const changed = await changes.next();
        const value = await persistently(zk, path, limit, (operations) =>
          read(operations, changed, limit),
        );
        if (value !== undefined) yield value;
      }
    } finally {
      stop?.();
      changes.close();
    }
  }
  const generator = values();
  const ended = (error: unknown): IteratorResult<T> => {
    if (isLeft || error instanceof ClientClosed) return { done: true, value: undefined };
    throw error;
  };
  const loop: Loop<T> = {
    next: () => generator.next().catch(ended),
    return: () => {
      // A generator's own `return` would wait for the next change.
      isLeft = true;
      limit.cancel();
      return generator.return(undefined);
    },
    [Symbol.asyncIterator]: () => loop,
    [Symbol.asyncDispose]: async () => void (await loop.return()),
  };
  return loop;
}
