/**
 * Fair distributed locks: waiting clients get them in the order of their requests. contender.ts
 * does the queueing and keeps the holder's lease; this file says how the nodes are named, and which
 * of them block each other.
 *
 * These locks exclude, and are excluded by, Curator's InterProcessMutex and
 * InterProcessReadWriteLock and kazoo's Lock, ReadLock and WriteLock. Each of those libraries
 * orders only names of its own, so a contender has two nodes, one named for each.
 */

import { FUNCTION, requireType, TEXTS } from "../arguments.ts";
import { fallbackOn, LeaseLost } from "../errors.ts";
import { Limit } from "../limit.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import { type Contest, contend, Taken } from "./contender.ts";
import { type GuardedClient, guardedClient, type Lease, updatedOnRead } from "./lease.ts";
import type { RecipeOptions } from "./options.ts";
import { callLimit, waitBriefly } from "./waiting.ts";

/** A kind of lock. Its first name is Curator's, and its second is kazoo's. */
type Kind = Pick<Contest, "names" | "blocks" | "triesOnce">;

const MUTEX: Kind = { names: ["lock-", "__lock__"] };
const WRITE: Kind = { names: ["__WRIT__", "__lock__"] };
const READ: Kind = {
  names: ["__READ__", "__rlock__"],
  // Only other readers do not block a reader.
  blocks: (name) => !/(__READ__|__rlock__)\d{10}$/.test(name),
};

async function acquire(
  zk: ZooKeeper,
  path: string,
  kind: Kind,
  options: RecipeOptions,
): Promise<Lease> {
  return contend(zk, { ...kind, path, acl: options.acl }, callLimit(zk, options));
}

/**
 * Waits for the lock, across lost connections and expired sessions. It is not reentrant.
 *
 * ```ts
 * await using lease = await acquireLock(zk, "/locks/backup");
 * ```
 * @param path parent of the contenders' nodes. If it is missing, it is created as a container,
 * which servers delete when it is empty.
 */
export function acquireLock(
  zk: ZooKeeper,
  path: string,
  options: RecipeOptions = {},
): Promise<Lease> {
  return acquire(zk, path, MUTEX, options);
}

/**
 * Acquires the lock if it is free. It does not wait for other clients, only for a connection.
 * @returns null if another holds the lock or waits for it
 */
export function tryLock(
  zk: ZooKeeper,
  path: string,
  options: RecipeOptions = {},
): Promise<Lease | null> {
  return acquire(zk, path, { ...MUTEX, triesOnce: true }, options).catch(fallbackOn([Taken], null));
}

/**
 * Holds the lock while `work` runs. `work` should write through the lease's `zk`, and should stop
 * when `lost` is aborted.
 *
 * ```ts
 * await withLock(zk, "/locks/stock", ({ zk }) => zk.set("/stock", "7"));
 * ```
 * @param options `signal` and `timeoutMs` limit only the wait for the lock
 * @throws LeaseLost if the lock was lost before `work` ended, whatever its result
 */
export async function withLock<T>(
  zk: ZooKeeper,
  path: string,
  work: (lease: Lease) => T | Promise<T>,
  options: RecipeOptions = {},
): Promise<T> {
  requireType("work", work, FUNCTION);
  const lease = await acquireLock(zk, path, options);

  try {
    const result = await work(lease);
    lease.lost.throwIfAborted();
    return result;
  } catch (error) {
    const { aborted, reason } = lease.lost;
    if (!aborted) throw error;

    // The loss matters most to the caller. The error of `work` may be only a consequence of it.
    if (error !== reason) reason.cause ??= error;
    throw reason;
  } finally {
    await lease.release();
  }
}

/** Acquires a lock that is shared with other readers. It waits only for earlier writers. */
export function acquireReadLock(
  zk: ZooKeeper,
  path: string,
  options: RecipeOptions = {},
): Promise<Lease> {
  return acquire(zk, path, READ, options);
}

/** Acquires a lock that excludes the readers and the other writers of the same path. */
export function acquireWriteLock(
  zk: ZooKeeper,
  path: string,
  options: RecipeOptions = {},
): Promise<Lease> {
  return acquire(zk, path, WRITE, options);
}

/** Several locks that `acquireLocks` has acquired together. */
export interface Leases extends AsyncDisposable {
  /** As `Lease.zk`, under all of the locks. */
  readonly zk: GuardedClient;
  /** The lease of each lock, by its path. */
  readonly leases: ReadonlyMap<string, Lease>;
  /** Aborted when one of them is lost. The others are held until `release`. */
  readonly lost: AbortSignal;
  /** Releases all of the locks, each as `Lease.release` does. */
  release(): Promise<void>;
}

/**
 * Acquires several locks, or none. They are acquired in the order of their paths, which prevents
 * deadlocks between callers of this function. If one is lost during the wait for another, it begins
 * again.
 */
export async function acquireLocks(
  zk: ZooKeeper,
  paths: readonly string[],
  options: RecipeOptions = {},
): Promise<Leases> {
  requireType("paths", paths, TEXTS);
  const call = callLimit(zk, options);

  for (;;) {
    const leases = new Map<string, Lease>();

    // The loss of a lock that is already held ends the wait for the next one.
    const anyLost = new AbortController();
    const limit = new Limit(zk, { signal: anyLost.signal }, call);

    const release = async (): Promise<void> => {
      await Promise.all([...leases.values()].map((lease) => lease.release()));
    };
    const lost = updatedOnRead(anyLost.signal, () => {
      for (const lease of leases.values()) {
        if (lease.lost.aborted) anyLost.abort(lease.lost.reason);
      }
    });

    try {
      for (const path of [...new Set(paths)].sort()) {
        const lease = await contend(zk, { ...MUTEX, path, acl: options.acl }, limit);
        leases.set(path, lease);
        lease.lost.addEventListener("abort", () => anyLost.abort(lease.lost.reason));
        lost.throwIfAborted();
      }

      const guards = [...leases.values()].map(({ guard }) => guard);
      const loss = () => guards.map((guard) => guard.loss()).find(Boolean) ?? null;
      const guarded = guardedClient(zk, { nodes: guards.flatMap(({ nodes }) => nodes), loss });
      return { zk: guarded, leases, lost, release, [Symbol.asyncDispose]: release };
    } catch (error) {
      await waitBriefly(zk, release(), call).catch(() => {});

      const wasLockLost = error instanceof LeaseLost && error === anyLost.signal.reason;
      if (!wasLockLost) throw error;
    }
  }
}
