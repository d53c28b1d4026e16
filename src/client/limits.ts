/** Operations with an abort signal, a time limit or retries: `zk.with({ … })`. */
import { ConnectionLoss, OperationTimeout } from "./errors.ts";
import type { Session } from "./session.ts";

/** Operations that can safely be repeated if the answer was lost. */
const REPEATABLE = [
  "exists",
  "getData",
  "getChildren",
  "getChildren2",
  "getAcl",
  "getAllChildrenNumber",
  "getEphemerals",
  "getConfig",
  "multiRead",
  "whoAmI",
  "sync",
  "check",
  "addWatch",
] as const;

const ONCE = [
  "create",
  "create2",
  "delete",
  "setData",
  "setAcl",
  "multi",
  "reconfig",
  "addAuth",
  "removeWatches",
] as const;

export type OperationName = (typeof REPEATABLE)[number] | (typeof ONCE)[number];
type Client = Session & Record<OperationName, unknown>;

/** @param attempt counts from 1. @returns delay in ms before the next attempt; null: give up */
export type RetryPolicy = (attempt: number) => number | null;

export interface Limits {
  /**
   * Aborts the operation; its promise then rejects with the signal's reason. A request that was already sent may still
   * take effect.
   */
  readonly signal?: AbortSignal;
  /**
   * Time limit in ms for all attempts together; the promise then rejects with OperationTimeout. A request that was
   * already sent may still take effect.
   */
  readonly timeoutMs?: number;
  /**
   * Retries after a ConnectionLoss: reads always, writes only if they were never sent, so that nothing is done twice.
   * `true`: ten times, with growing delays.
   */
  readonly retry?: boolean | RetryPolicy;
}

/** Delays that double from `firstMs` up to `longestMs`. */
export function retryUpTo(times: number, { firstMs = 50, longestMs = 5000 } = {}): RetryPolicy {
  return (attempt) => (attempt > times ? null : Math.min(longestMs, firstMs * 2 ** (attempt - 1)));
}

const NEVER: RetryPolicy = () => null;

type Call = (...args: unknown[]) => Promise<unknown>;

export function operationsWith<C extends Client>(zk: C, limits: Limits): Pick<C, OperationName> {
  const operations: Record<string, Call> = {};
  for (const [names, repeatable] of [[REPEATABLE, true] as const, [ONCE, false] as const]) {
    for (const name of names) {
      const call = (zk[name] as Call).bind(zk);
      operations[name] = (...args) => limited(zk, limits, () => attempts(zk, limits, repeatable, () => call(...args)));
    }
  }
  return operations as unknown as Pick<C, OperationName>;
}

async function attempts(
  zk: Session,
  { signal, retry = false }: Limits,
  repeatable: boolean,
  call: () => Promise<unknown>,
) {
  const policy = retry === true ? retryUpTo(10) : retry === false ? NEVER : retry;
  for (let attempt = 1; ; attempt++) {
    try {
      return await call();
    } catch (error) {
      const again = error instanceof ConnectionLoss && (repeatable || !error.sent) ? policy(attempt) : null;
      if (again === null || signal?.aborted === true) throw error;
      await zk.wait(again);
    }
  }
}

/** Returns the call's own promise unless a limit is reached first. */
function limited(zk: Session, { signal, timeoutMs }: Limits, call: () => Promise<unknown>): Promise<unknown> {
  if (signal === undefined && timeoutMs === undefined) return call();
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) return reject(signal.reason);
    const abort = (): void => finish(() => reject(signal?.reason));
    const timeout = (): void => finish(() => reject(new OperationTimeout(timeoutMs as number)));
    const stopTimer = timeoutMs === undefined ? null : zk.after(timeoutMs, timeout);
    const finish = (settle: () => void): void => {
      stopTimer?.();
      signal?.removeEventListener("abort", abort);
      settle();
    };
    signal?.addEventListener("abort", abort, { once: true });
    call().then(
      (value) => finish(() => resolve(value)),
      (error) => finish(() => reject(error)),
    );
  });
}
