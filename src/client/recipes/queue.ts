/**
 * A queue for many producers and consumers, compatible with ZooKeeper's DistributedQueue and
 * Curator's SimpleDistributedQueue.
 */
import { NoAuth, NoNode, NotEmpty } from "../errors.ts";
import type { Limit } from "../limit.ts";
import { under } from "../limited-operations.ts";
import { type Data, OPEN_ACL } from "../operations.ts";
import { childPath } from "../paths.ts";
import { unless } from "../trees.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import type { GuardedClient } from "./lease.ts";
import { inOrder } from "./nodes.ts";
import type { RecipeOptions } from "./options.ts";
import { callLimit, limitsOf, persistently, until, workLimit } from "./waiting.ts";

const PREFIX = "qn-";
const ITEM = /^qn-\d{10}$/;

/** Appends an item. After an error with `outcomeUnknown`, the item may have been added or not. */
export async function enqueue(
  zk: GuardedClient,
  path: string,
  data: Data,
  options: RecipeOptions = {},
): Promise<void> {
  const creation = { acl: options.acl ?? OPEN_ACL, sequential: true, parents: true };
  await zk.with(limitsOf(options)).create(childPath(path, PREFIX), data, creation);
}

/**
 * Waits for the first item that this client may read and removes it, so that no other client gets
 * it. If the caller gives up while the removal is under way, the item is put back, for which
 * `close` waits. If the client dies or loses its connection then, the item may be lost, and the
 * error has `outcomeUnknown`. Assign work that must not be lost instead (see the guide's master and
 * workers).
 * @param options `acl` is for an item that is put back; by default it gets its own again
 */
export async function dequeue(
  zk: ZooKeeper,
  path: string,
  options: RecipeOptions = {},
): Promise<Buffer | null> {
  const call = callLimit(zk, options);
  return until(zk, path, call, async () => {
    const names = await persistently(zk, path, call, (zk) =>
      zk.getChildren(path).catch(unless([NoNode], [])),
    );
    for (const name of inOrder(names.filter((one) => ITEM.test(one)))) {
      const data = await take(zk, childPath(path, name), call, options);
      if (data !== undefined) return data;
    }
    return undefined;
  });
}

/** @returns undefined if another client was faster, or the item cannot be read */
async function take(zk: ZooKeeper, item: string, call: Limit, options: RecipeOptions) {
  const read = await persistently(zk, item, call, (operations) =>
    Promise.all([operations.getData(item), operations.getAcl(item)]).catch(
      unless([NoNode, NoAuth], null),
    ),
  );
  if (read === null) return undefined;
  const [{ data }, { acl }] = read;
  call.check(item);
  // Without the caller's limit, so that its answer is known. The connection has just answered, so
  // it is sent at once.
  const deleted = zk.delete(item).then(() => true, unless([NoNode, NotEmpty], false));
  const taken = call.race(deleted, item, { answers: true });
  // Not repeated if its answer is lost: another client may have taken the item again.
  const putBack = async () =>
    (await deleted) && under(zk, workLimit(zk)).create(item, data, { acl: options.acl ?? acl });
  zk.finishBeforeClose(taken.catch(putBack));
  try {
    return (await taken) ? data : undefined;
  } catch (error) {
    throw call.isOver ? call.error(item, true) : error;
  }
}
