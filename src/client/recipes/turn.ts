/**
 * Whose turn it is in a queue of sequential nodes. A contender watches only the last node that blocks it, so that a
 * release wakes one client instead of all. The order depends on the sequence numbers alone, so contenders of other
 * libraries can wait in the same queue.
 */
import { NoAuth, NoNode } from "../errors.ts";
import type { Limit } from "../limit.ts";
import { under } from "../limited-operations.ts";
import { childPath } from "../paths.ts";
import type { Stat } from "../replies.ts";
import { unless } from "../trees.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import { inOrder } from "./nodes.ts";
import { Changes } from "./waiting.ts";

export interface QueueRules {
  /** Parent of the contenders' nodes. */
  readonly path: string;
  /** Whether an earlier node with this name is in the way. Default: every one. */
  readonly blocks?: (name: string) => boolean;
  /** So many nodes in the way block. Default 1. */
  readonly permits?: number;
  /** Whether to give up instead of waiting. */
  readonly triesOnce?: boolean;
}

const CONTENDER = /(lock-|latch-|lease-|__READ__|__WRIT__|__r?lock__)\d{10}$/;

/** Any ephemeral node may be a contender of some library. A persistent one may be the parent of another lock. */
export function isContender(name: string, { ephemeralOwner }: Stat): boolean {
  return ephemeralOwner !== 0n || CONTENDER.test(name);
}

/**
 * @param prefix of all names that this contender has ever used
 * @param own the names of its nodes, in order
 * @returns "displaced" if its nodes in the queue are not exactly these
 */
export async function awaitTurn(
  zk: ZooKeeper,
  { path, blocks = () => true, permits = 1, triesOnce = false }: QueueRules,
  prefix: string,
  own: readonly string[],
  limit: Limit,
): Promise<"turn" | "taken" | "displaced"> {
  const strangers = new Set<string>();
  let changes: Changes | undefined;
  try {
    for (;;) {
      const queue = inOrder(
        await under(zk, limit)
          .getChildren(path)
          .catch(unless([NoNode], [])),
      );
      if (queue.filter((name) => name.startsWith(prefix)).join() !== own.join()) return "displaced";
      const ahead = queue.slice(0, queue.indexOf(own[0]!)).filter((name) => blocks(name) && !strangers.has(name));
      if (ahead.length < permits) return "turn";
      const last = ahead.at(-1)!;
      const outcome = permits > 1 ? "unwatched" : await awaitChange(zk, path, last, triesOnce, limit);
      if (outcome === "stranger") strangers.add(last);
      if (outcome !== "unwatched") continue;
      if (triesOnce) return "taken";
      changes ??= new Changes(zk, path, limit);
      await changes.next();
    }
  } finally {
    changes?.close();
  }
}

/** Watches with `getData`: `exists` would leave a watch for ever on a node that is gone. */
async function awaitChange(zk: ZooKeeper, parent: string, name: string, onlyLooks: boolean, limit: Limit) {
  const path = childPath(parent, name);
  let watcher = (): void => {};
  const changed = new Promise<void>((resolve) => {
    watcher = () => resolve();
  });
  try {
    const { stat } = await under(zk, limit).getData(path, onlyLooks ? undefined : watcher);
    if (!isContender(name, stat)) return "stranger";
    if (onlyLooks) return "unwatched";
    await limit.race(changed, parent);
    return "changed";
  } catch (error) {
    return error instanceof NoAuth ? "unwatched" : unless([NoNode], "changed")(error);
  } finally {
    zk.removeWatches(path, "any", watcher, { local: true }).catch(() => {});
  }
}
