/**
 * A fixed number of permits shared by many clients, compatible with Curator's
 * InterProcessSemaphoreV2.
 *
 * The semaphore's node has two children. Clients first queue for a mutex under `locks`. The one
 * that holds the mutex creates a node under `leases`, waits until fewer than `permits` nodes are
 * before it there, and then releases the mutex. contender.ts runs both steps.
 */
import { Limit } from "../limit.ts";
import { childPath } from "../paths.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import { contend } from "./contender.ts";
import type { Lease } from "./lease.ts";
import { type RecipeOptions, requireCount } from "./options.ts";
import { callLimit, waitBriefly } from "./waiting.ts";

const isLease = (name: string): boolean => /lease-\d{10}$/.test(name);

/**
 * Waits for one of `permits` permits, in the order of the requests.
 * @param permits total number; all clients must pass the same
 */
export async function acquirePermit(
  zk: ZooKeeper,
  path: string,
  permits: number,
  options: RecipeOptions = {},
): Promise<Lease> {
  requireCount(path, "permits", permits);
  const { acl } = options;
  const call = callLimit(zk, options);

  for (;;) {
    // Only one client at a time may wait among the leases. Curator counts all nodes there as
    // holders, so a second waiter would block a Curator client for ever.
    const mutex = await contend(
      zk,
      { path: childPath(path, "locks"), names: ["lock-"], acl, containers: 2 },
      call,
    );
    const { lost } = mutex;

    try {
      const contest = {
        path: childPath(path, "leases"),
        names: ["lease-"],
        blocks: isLease,
        permits,
        acl,
      } as const;
      const permit = await contend(zk, contest, new Limit(zk, { signal: lost }, call));
      mutex.release().catch(() => {});
      return permit;
    } catch (error) {
      await waitBriefly(zk, mutex.release(), call).catch(() => {});

      // If the mutex was lost during the wait, the client queues for it again.
      const wasMutexLost = lost.aborted && error === lost.reason;
      if (!wasMutexLost) throw error;
    }
  }
}
