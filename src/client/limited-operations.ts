/**
 * The object that `zk.with({ … })` returns: the client's operations, each running under a limit (a
 * time limit, an abort signal, retries; see limit.ts).
 *
 * The operations are not implemented a second time. Each wrapper stores the limit in
 * `zk.core.limit`, calls the client's own method, and restores the field. The requests that the
 * method makes in between pick the limit up. So plain calls pay nothing for this feature.
 */
import { ErrorCode } from "../common/protocol/error-codes.ts";
import { errorFor, fallbackOn, NoAuth, NoNode } from "./errors.ts";
import { GUARDED_WRITES } from "./guard.ts";
import type { Limit } from "./limit.ts";
import { ANY_VERSION } from "./operations.ts";
import type { ClientSession } from "./session.ts";
import { Transaction } from "./transaction.ts";

/** The reads that `linearizable` applies to. */
const READS = [
  "exists",
  "getData",
  "getChildren",
  "getChildren2",
  "getAcl",
  "getAllChildrenNumber",
  "getEphemerals",
  "getConfig",
  "multiRead",
] as const;

/**
 * The writes that consist of one request. They are bound to their session, and a lock can guard
 * them.
 */
const WRITES = [
  "create",
  "create2",
  "delete",
  "setData",
  "setAcl",
  "multi",
  "check",
  "reconfig",
] as const;

/** Operations that are made of the reads and writes above, or that neither read nor write nodes. */
const OTHERS = [
  "get",
  "set",
  "update",
  "deleteAll",
  "whoAmI",
  "sync",
  "addWatch",
  "removeWatches",
] as const;

const ALL = [...READS, ...WRITES, ...OTHERS] as const;

/** The names of the methods that can run under a limit. */
export type OperationName = (typeof ALL)[number] | "transaction";

type Call = (...args: unknown[]) => Promise<unknown>;
type Client = ClientSession & Record<OperationName, unknown>;

const isRead = (name: OperationName): boolean => READS.some((read) => read === name);

const isWrite = (name: OperationName): name is (typeof WRITES)[number] =>
  WRITES.some((write) => write === name);

/**
 * Makes the client's server catch up with the leader: later reads see every write that was
 * acknowledged to any client before this call.
 *
 * `sync` is not enough, because leaders of Apache ZooKeeper answer it without a quorum, and at
 * times before their own last writes. So this sends a txn that changes nothing. If the check in it
 * fails, that failure is a txn too, and does just as well.
 * @internal
 */
export function catchUp(zk: {
  check(path: string, version: number): Promise<void>;
}): Promise<void> {
  return zk.check("/", ANY_VERSION).catch(fallbackOn([NoAuth, NoNode], undefined));
}

/**
 * The client's operations, each call with a limit of its own.
 * @param limitOf returns the limit for the next call
 * @internal
 */
export function limitedOperations<C extends Client>(
  zk: C,
  limitOf: () => Limit,
): Pick<C, OperationName> {
  return new LimitedOperations(zk, limitOf) as unknown as Pick<C, OperationName>;
}

/** The client's operations as the parts of one call, which all share its limit. @internal */
export function underLimit<C extends Client>(zk: C, limit: Limit): Pick<C, OperationName> {
  return limitedOperations(zk, () => limit);
}

class LimitedOperations {
  readonly #zk: Client;
  readonly #limitOf: () => Limit;

  constructor(zk: Client, limitOf: () => Limit) {
    this.#zk = zk;
    this.#limitOf = limitOf;
  }

  transaction(): Transaction {
    return new Transaction((ops) => this.#call("multi", [ops]) as never);
  }

  /** Calls the client's method `name` under a limit. */
  #call(name: OperationName, args: unknown[]): Promise<unknown> {
    const zk = this.#zk;
    const limit = this.#limitOf();
    const path = typeof args[0] === "string" ? args[0] : null;
    if (limit.hasEnded) return Promise.reject(limit.error(path));

    // After its lock is lost, a holder may only remove its watches.
    const { guard } = limit;
    const loss = guard?.loss();
    if (loss && name !== "removeWatches") return Promise.reject(loss);

    if (!limit.mayWrite && isWrite(name)) {
      return Promise.reject(errorFor(ErrorCode.SESSIONEXPIRED, path));
    }

    const outer = zk.core.limit;
    zk.core.limit = limit;
    try {
      if (guard !== undefined && isWrite(name)) {
        return (GUARDED_WRITES[name] as Call)(zk, guard, ...args);
      }

      // A session's requests are executed in order, so the read need not wait for `catchUp`.
      const caughtUp = limit.linearizable && isRead(name) ? catchUp(zk as never) : null;
      // If the read throws because of its arguments, nothing else handles a rejection of this
      // promise.
      caughtUp?.catch(() => {});

      const result = (zk[name] as Call)(...args);
      if (caughtUp === null) return result;
      return Promise.all([caughtUp, result]).then(([, value]) => value);
    } finally {
      zk.core.limit = outer;
    }
  }

  static {
    for (const name of ALL) {
      // A getter returns a bound function, so that `const { getData } = zk.with(…)` works.
      Object.defineProperty(LimitedOperations.prototype, name, {
        get(this: LimitedOperations) {
          return (...args: unknown[]) => this.#call(name, args);
        },
      });
    }
  }
}
