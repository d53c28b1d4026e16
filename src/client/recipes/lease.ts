/** What the holder of a lock, a permit or a leadership gets. */
import type { Zxid } from "../../../spec/vocabulary.ts";
import { LIMITS, requireOptions } from "../arguments.ts";
import type { Guard } from "../guard.ts";
import { Limit, type Limits } from "../limit.ts";
import { limitedOperations } from "../limited-operations.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";

/** The operations of a client, without the writes that a transaction cannot contain. */
export type GuardedOperations = Omit<Operations, "create2" | "setAcl" | "reconfig">;

/** A client, or the `zk` of a lease. */
export interface GuardedClient extends GuardedOperations {
  /** As `ZooKeeper.with`. */
  with(limits: Limits): GuardedOperations;
}

/** A lock, a permit or a leadership. */
export interface Lease extends AsyncDisposable {
  /**
   * The client's operations under this lease. Servers refuse these writes once another client can
   * hold, however long this process was frozen. After a loss or a release, every call rejects with
   * LeaseLost and has no effect.
   */
  readonly zk: GuardedClient;
  /**
   * Increases with each holder, so that another store can refuse the writes of an earlier one that
   * was frozen.
   */
  readonly fence: Zxid;
  /**
   * Aborted with LeaseLost, by the client's own clock, before the servers can expire the session
   * and let another hold: at most 3/5 of the session timeout after the last sign of a quorum. Also
   * when the node is deleted or the client ends, but not by a release. What is lost never comes
   * back, and needs no release.
   */
  readonly lost: AbortSignal;
  /** "suspended": there is no connection, but the lease has not run out. */
  readonly state: "holding" | "suspended" | "lost" | "released";
  /**
   * Resolves when the node is deleted; without a connection at once, and after a second at the
   * latest. The deletion then goes on in the background.
   */
  release(): Promise<void>;
  /** @internal */
  readonly guard: Guard;
}

/** @internal */
export function guardedClient(zk: ZooKeeper, guard: Guard): GuardedClient {
  const limited = (limits: Limits): GuardedOperations => {
    requireOptions(limits, LIMITS);
    return limitedOperations(zk, () => new Limit(zk, { ...limits, guard }));
  };
  return Object.assign(limited({}), { with: limited });
}

/**
 * Makes every look at the signal call `update` first, which may abort it. After a long computation
 * or a freeze, a holder can ask before its timer has fired.
 * @internal
 */
export function keptCurrent(signal: AbortSignal, update: () => void): AbortSignal {
  const inherited = (name: string): unknown =>
    Reflect.get(Object.getPrototypeOf(signal), name, signal);
  let isUpdating = false;
  for (const name of ["aborted", "reason", "throwIfAborted"]) {
    Object.defineProperty(signal, name, {
      get() {
        if (isUpdating || inherited("aborted")) return inherited(name);
        // To abort a signal may look at it.
        isUpdating = true;
        update();
        isUpdating = false;
        return inherited(name);
      },
    });
  }
  return signal;
}
