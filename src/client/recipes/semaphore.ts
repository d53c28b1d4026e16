/**
 * A fixed number of permits shared by many clients, compatible with Curator's
 * InterProcessSemaphoreV2.
 */
import { Limit } from "../limit.ts";
import { childPath } from "../paths.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import { contend } from "./contender.ts";
import type { Lease } from "./lease.ts";
import { type RecipeOptions, requireCount } from "./options.ts";
import { briefly, callLimit } from "./waiting.ts";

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
    // One client at a time waits among the leases. Curator counts all nodes there, so a second
    // would block it for ever.
    const first = await contend(
      zk,
      { path: childPath(path, "locks"), names: ["lock-"], acl, containers: 2 },
      call,
    );
    const { lost } = first;
    try {
      const contest = {
        path: childPath(path, "leases"),
        names: ["lease-"],
        blocks: isLease,
        permits,
        acl,
      } as const;
      const permit = await contend(zk, contest, new Limit(zk, { signal: lost }, call));
      first.release().catch(() => {});
      return permit;
    } catch (error) {
      await briefly(zk, first.release(), call).catch(() => {});
      if (!lost.aborted || error !== lost.reason) throw error;
    }
  }
}
