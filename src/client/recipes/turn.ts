/**
 * Waiting in a queue of sequential nodes, for locks, semaphores and elections. Each contender (a
 * call that wants to hold) has its nodes under one parent, and its turn has come when no earlier
 * node blocks it.
 *
 * A contender watches only the nearest node that blocks it, so that a release wakes one client
 * instead of all. The order depends on the sequence numbers alone, so contenders of other libraries
 * can wait in the same queue.
 */
import { NoAuth, NoNode } from "../errors.ts";
import type { Limit } from "../limit.ts";
import { underLimit } from "../limited-operations.ts";
import { childPath } from "../paths.ts";
import type { Stat } from "../replies.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import { sortBySequence } from "./nodes.ts";
import { Changes, workLimit } from "./waiting.ts";

/** Where a queue is, and who has to wait in it. */
export interface QueueRules {
  /** Parent of the contenders' nodes. */
  readonly path: string;
  /** Whether an earlier node with this name blocks the contender. By default every node does. */
  readonly blocks?: (name: string) => boolean;
  /** The contender waits while at least this many earlier nodes block it. Default 1. */
  readonly permits?: number;
  /** Whether to give up instead of waiting. */
  readonly triesOnce?: boolean;
  /** Is called with each listing of the queue, and throws if the contender must not stay in it. */
  readonly checkNames?: (names: readonly string[]) => void;
}

/** The names that this client, Curator and kazoo give to the nodes of contenders. */
const CONTENDER = /(lock-|latch-|lease-|__READ__|__WRIT__|__r?lock__)\d{10}$/;

/**
 * Whether a sequential node takes part in the queue. Any ephemeral node may be a contender of some
 * library. A persistent node counts only if it has a known name, because it may be the parent of
 * another lock.
 */
export function isContender(name: string, { ephemeralOwner }: Stat): boolean {
  return ephemeralOwner !== 0n || CONTENDER.test(name);
}

/**
 * Waits until it is the contender's turn.
 * @param prefix the start of all names that this contender has ever used, if an earlier create may
 * have left a node; otherwise null
 * @param own the names of the contender's nodes, in order
 * @returns "turn"; "taken" if it would have to wait and `triesOnce` is set; or "displaced" if its
 * nodes in the queue are not exactly `own`
 */
export async function awaitTurn(
  zk: ZooKeeper,
  { path, blocks = () => true, permits = 1, triesOnce = false, checkNames }: QueueRules,
  prefix: string | null,
  own: readonly string[],
  limit: Limit,
): Promise<"turn" | "taken" | "displaced"> {
  // Nodes that have turned out not to be contenders.
  const bystanders = new Set<string>();
  let changes: Changes | undefined;

  try {
    for (;;) {
      const { names, places } = await limit.race(queueOf(zk, path), path);
      checkNames?.(names);

      // A stray node of this contender would block the queue, and nobody would ever release it.
      const hasStrays =
        prefix !== null && names.filter((name) => name.startsWith(prefix)).length > own.length;
      if (hasStrays || !own.every((name) => places.has(name))) return "displaced";

      // The nodes that block the contender, the nearest first.
      const blockers: string[] = [];
      const ownPlace = places.get(own[0]!)!;
      for (let place = ownPlace - 1; place >= 0 && blockers.length < permits; place--) {
        const name = names[place]!;
        if (blocks(name) && !bystanders.has(name)) blockers.push(name);
      }
      if (blockers.length < permits) return "turn";

      // With several permits, the release of any earlier node may bring the turn, so it is not
      // enough to watch the nearest.
      const nearest = blockers[0]!;
      const outcome =
        permits > 1 ? "unwatched" : await awaitChange(zk, path, nearest, limit, { triesOnce });
      if (outcome === "bystander") bystanders.add(nearest);
      if (outcome !== "unwatched") continue;

      if (triesOnce) return "taken";

      // No single node is watched, so the contender waits for any change of the queue.
      changes ??= new Changes(zk, path, limit);
      await changes.next();
    }
  } finally {
    changes?.close();
  }
}

/** One listing of a queue. */
interface Queue {
  /** The names of the nodes, by their sequence numbers. */
  readonly names: readonly string[];
  /** The index of each name in `names`. */
  readonly places: ReadonlyMap<string, number>;
}

/** For each client: the listings that wait for their replies, by path. */
const listings = new WeakMap<ZooKeeper, Map<string, Promise<Queue>>>();

/**
 * Lists a queue. The contenders of one client share a listing that has no reply yet. Otherwise a
 * burst of a thousand contenders would list a thousand names a thousand times. Sharing is safe,
 * because replies come in order: that listing will reflect every reply and event that the client
 * has seen so far.
 */
function queueOf(zk: ZooKeeper, path: string): Promise<Queue> {
  const byPath = listings.get(zk) ?? new Map<string, Promise<Queue>>();
  const known = byPath.get(path);
  if (known !== undefined) return known;

  const listed = (children: readonly string[]): Queue => {
    byPath.delete(path);
    const names = sortBySequence(children);
    return { names, places: new Map(names.map((name, place) => [name, place])) };
  };

  const queue = underLimit(zk, workLimit(zk))
    .getChildren(path)
    .then(listed, (error: unknown) => {
      byPath.delete(path);
      if (error instanceof NoNode) return listed([]);
      throw error;
    });

  byPath.set(path, queue);
  listings.set(zk, byPath);
  return queue;
}

/**
 * Waits until a node that blocks the contender changes or goes. With `triesOnce` it only reads the
 * node.
 * @returns "changed"; "bystander" if the node is no contender; or "unwatched" if it did not wait,
 * because of `triesOnce` or because the client may not read the node
 */
async function awaitChange(
  zk: ZooKeeper,
  parent: string,
  name: string,
  limit: Limit,
  { triesOnce }: { readonly triesOnce: boolean },
): Promise<"changed" | "bystander" | "unwatched"> {
  const path = childPath(parent, name);
  let watcher = (): void => {};
  const changed = new Promise<void>((resolve) => {
    watcher = () => resolve();
  });

  try {
    // `exists` would leave a watch for ever on a node that is already gone. `getData` does not.
    const { stat } = await underLimit(zk, limit).getData(path, triesOnce ? undefined : watcher);
    if (!isContender(name, stat)) return "bystander";
    if (triesOnce) return "unwatched";

    await limit.race(changed, parent);
    return "changed";
  } catch (error) {
    if (error instanceof NoAuth) return "unwatched";
    if (error instanceof NoNode) return "changed";
    throw error;
  } finally {
    zk.removeWatches(path, "any", watcher, { local: true }).catch(() => {});
  }
}
