/** A client's operations with limits: `zk.with({ … })`. */
import { ErrorCode } from "../common/protocol/error-codes.ts";
import { errorFor, NoAuth, NoNode } from "./errors.ts";
import { GUARDED_WRITES } from "./guard.ts";
import type { Limit } from "./limit.ts";
import { ANY_VERSION } from "./operations.ts";
import type { Session } from "./session.ts";
import { Transaction } from "./transaction.ts";
import { unless } from "./trees.ts";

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

export type OperationName = (typeof ALL)[number] | "transaction";
type Call = (...args: unknown[]) => Promise<unknown>;
type Client = Session & Record<OperationName, unknown>;

const isWrite = (name: OperationName): name is (typeof WRITES)[number] =>
  WRITES.some((write) => write === name);

/**
 * Later reads see every write that was acknowledged to any client before this call. It takes a txn
 * that changes nothing, because Apache's leaders answer `sync` without a quorum, and at times
 * before their own last writes. A refusal is a txn too.
 * @internal
 */
export function catchUp(zk: {
  check(path: string, version: number): Promise<void>;
}): Promise<void> {
  return zk.check("/", ANY_VERSION).catch(unless([NoAuth, NoNode], undefined));
}

/** @param limitOf returns the limit of each call @internal */
export function limitedOperations<C extends Client>(
  zk: C,
  limitOf: () => Limit,
): Pick<C, OperationName> {
  return new LimitedOperations(zk, limitOf) as unknown as Pick<C, OperationName>;
}

/** Operations that are parts of one call, and share its limit. @internal */
export function under<C extends Client>(zk: C, limit: Limit): Pick<C, OperationName> {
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

  /** The core gives its limit to the requests that are made during the call. */
  #call(name: OperationName, args: unknown[]): Promise<unknown> {
    const zk = this.#zk;
    const limit = this.#limitOf();
    const path = typeof args[0] === "string" ? args[0] : null;
    if (limit.isOver) return Promise.reject(limit.error(path));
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
      const synced =
        limit.linearizable && READS.some((read) => read === name) ? catchUp(zk as never) : null;
      // The read may throw.
      synced?.catch(() => {});
      const answer = (zk[name] as Call)(...args);
      return synced === null ? answer : Promise.all([synced, answer]).then(([, value]) => value);
    } finally {
      zk.core.limit = outer;
    }
  }

  static {
    for (const name of ALL) {
      // Getters, so that the functions can be taken from the object.
      Object.defineProperty(LimitedOperations.prototype, name, {
        get(this: LimitedOperations) {
          return (...args: unknown[]) => this.#call(name, args);
        },
      });
    }
  }
}
