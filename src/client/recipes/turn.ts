/**
 * Whose turn it is in a queue of sequential nodes. A contender watches only the last node that
 * blocks it, so that a release wakes one client instead of all. The order depends on the sequence
 * numbers alone, so contenders of other libraries can wait in the same queue.
 */
import { NoAuth, NoNode } from "../errors.ts";
import type { Limit } from "../limit.ts";
import { under } from "../limited-operations.ts";
import { childPath } from "../paths.ts";
import type { Stat } from "../replies.ts";
import { unless } from "../trees.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import { inOrder } from "./nodes.ts";
import { Changes, workLimit } from "./waiting.ts";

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

/**
 * Any ephemeral node may be a contender of some library. A persistent one may be the parent of
 * another lock.
 */
export function isContender(name: string, { ephemeralOwner }: Stat): boolean {
  return ephemeralOwner !== 0n || CONTENDER.test(name);
}

/**
 * @param prefix of all names that this contender has ever used, if an earlier create may have left
 * a node
 * @param own the names of its nodes, in order
 * @returns "displaced" if its nodes in the queue are not exactly these
 */
export async function awaitTurn(
  zk: ZooKeeper,
  { path, blocks = () => true, permits = 1, triesOnce = false }: QueueRules,
  prefix: string | null,
  own: readonly string[],
  limit: Limit,
): Promise<"turn" | "taken" | "displaced"> {
  const strangers = new Set<string>();
  let changes: Changes | undefined;
  try {
    for (;;) {
      const { names, places } = await limit.race(queueOf(zk, path), path);
      const hasStrays =
        prefix !== null && names.filter((name) => name.startsWith(prefix)).length > own.length;
      if (hasStrays || !own.every((name) => places.has(name))) return "displaced";
      const ahead: string[] = [];
      for (let place = places.get(own[0]!)! - 1; place >= 0 && ahead.length < permits; place--) {
        if (blocks(names[place]!) && !strangers.has(names[place]!)) ahead.push(names[place]!);
      }
      if (ahead.length < permits) return "turn";
      const last = ahead[0]!;
      const outcome =
        permits > 1 ? "unwatched" : await awaitChange(zk, path, last, triesOnce, limit);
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

interface Queue {
  readonly names: readonly string[];
  readonly places: ReadonlyMap<string, number>;
}

const listings = new WeakMap<ZooKeeper, Map<string, Promise<Queue>>>();

/**
 * The contenders of one client share a listing that is not answered yet: it reflects every reply
 * and event that the client has seen. Otherwise a burst of a thousand would list a thousand names a
 * thousand times.
 */
function queueOf(zk: ZooKeeper, path: string): Promise<Queue> {
  const byPath = listings.get(zk) ?? new Map<string, Promise<Queue>>();
  const known = byPath.get(path);
  if (known !== undefined) return known;
  const listed = (children: readonly string[]): Queue => {
    byPath.delete(path);
    const names = inOrder(children);
    return { names, places: new Map(names.map((name, place) => [name, place])) };
  };
  const queue = under(zk, workLimit(zk))
    .getChildren(path)
    .then(listed, (error: unknown) => {
      byPath.delete(path);
      return listed(unless([NoNode], [])(error));
    });
  listings.set(zk, byPath.set(path, queue));
  return queue;
}

/** Watches with `getData`: `exists` would leave a watch for ever on a node that is gone. */
async function awaitChange(
  zk: ZooKeeper,
  parent: string,
  name: string,
  onlyLooks: boolean,
  limit: Limit,
) {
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
