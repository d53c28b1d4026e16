/**
 * What the holder of a lock, a permit or a leadership gets: a lease. It is called so because it
 * ends by itself unless the client keeps renewing it with the servers. contender.ts creates leases,
 * and guard.ts implements their writes.
 */
import type { Zxid } from "../../../spec/vocabulary.ts";
import { LIMITS, requireOptions } from "../arguments.ts";
import type { Guard } from "../guard.ts";
import { Limit, type Limits } from "../limit.ts";
import { limitedOperations } from "../limited-operations.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";

/** The operations of a client, without the writes that a transaction cannot contain. */
export type GuardedOperations = Omit<Operations, "create2" | "setAcl" | "reconfig">;

/**
 * The operations that both a client and the `zk` of a lease have. Recipes that take this type can
 * run under a lock.
 */
export interface GuardedClient extends GuardedOperations {
  /** As `ZooKeeper.with`. */
  with(limits: Limits): GuardedOperations;
}

/** A lock, a permit or a leadership that this client holds. `await using` releases it. */
export interface Lease extends AsyncDisposable {
  /**
   * The client's operations under this lease. Servers refuse these writes once another client can
   * hold the lock, however long this process was frozen. After a loss or a release, every call
   * rejects with LeaseLost and has no effect.
   */
  readonly zk: GuardedClient;

  /**
   * A fencing token. It increases with each holder, so that another store can refuse the writes of
   * an earlier holder that was frozen.
   */
  readonly fence: Zxid;

  /**
   * Aborted with LeaseLost when the holder must stop its work. If no quorum of the servers can be
   * reached, that is at most 3/5 of the session timeout after the last contact, which is before the
   * servers can give the lock to another client. It is also aborted when the holder's node is
   * deleted or the client ends, but not by a release. A lost lease never comes back, and needs no
   * release.
   */
  readonly lost: AbortSignal;

  /**
   * Whether the lease is held. While "suspended" there is no connection, but the lease has not run
   * out.
   */
  readonly state: "holding" | "suspended" | "lost" | "released";

  /**
   * Gives the lease up. Resolves when its node is deleted, but waits no longer than a second, and
   * not at all without a connection. The deletion then goes on in the background.
   */
  release(): Promise<void>;

  /** Ties writes to this lease. @internal */
  readonly guard: Guard;
}

/**
 * Creates the `zk` of a lease: the client's operations, with every write tied to the guard.
 * @internal
 */
export function guardedClient(zk: ZooKeeper, guard: Guard): GuardedClient {
  const limited = (limits: Limits): GuardedOperations => {
    requireOptions(limits, LIMITS);
    return limitedOperations(zk, () => new Limit(zk, { ...limits, guard }));
  };
  return Object.assign(limited({}), { with: limited });
}

/**
 * Makes every read of the signal's state call `update` first, which may abort the signal. After a
 * long computation or a freeze, a holder can ask before the timer of its lease has fired, and must
 * not be told that it still holds.
 * @internal
 */
export function updatedOnRead(signal: AbortSignal, update: () => void): AbortSignal {
  const inherited = (name: string): unknown =>
    Reflect.get(Object.getPrototypeOf(signal), name, signal);

  let isUpdating = false;
  for (const name of ["aborted", "reason", "throwIfAborted"]) {
    Object.defineProperty(signal, name, {
      get() {
        if (isUpdating || inherited("aborted")) return inherited(name);

        // Aborting a signal may read its state, which must not call `update` again.
        isUpdating = true;
        update();
        isUpdating = false;
        return inherited(name);
      },
    });
  }
  return signal;
}
