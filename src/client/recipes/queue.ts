/**
 * A queue for many producers and consumers, compatible with ZooKeeper's DistributedQueue and
 * Curator's SimpleDistributedQueue. Each item is a sequential child of the queue's node. A consumer
 * reads the first item and deletes it, and the item belongs to the consumer whose deletion
 * succeeds.
 */
import { fallbackOn, NoAuth, NoNode, NotEmpty } from "../errors.ts";
import type { Limit } from "../limit.ts";
import { underLimit } from "../limited-operations.ts";
import { type Data, OPEN_ACL } from "../operations.ts";
import { childPath } from "../paths.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import type { GuardedClient } from "./lease.ts";
import { sortBySequence } from "./nodes.ts";
import type { RecipeOptions } from "./options.ts";
import { callLimit, limitsOf, retrying, waitUntil, workLimit } from "./waiting.ts";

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
 * error has `outcomeUnknown`. For work that must not be lost, assign tasks to workers instead
 * (docs/guide/master-and-workers.md).
 * @param options `acl` is for an item that is put back; by default the item keeps the ACL it had
 */
export async function dequeue(
  zk: ZooKeeper,
  path: string,
  options: RecipeOptions = {},
): Promise<Buffer | null> {
  const call = callLimit(zk, options);

  // After a result of undefined, the function runs again when the queue has changed.
  return waitUntil(zk, path, call, async () => {
    const names = await retrying(zk, path, call, (operations) =>
      operations.getChildren(path).catch(fallbackOn([NoNode], [])),
    );

    for (const name of sortBySequence(names.filter((child) => ITEM.test(child)))) {
      const data = await take(zk, childPath(path, name), call, options);
      if (data !== undefined) return data;
    }
    return undefined;
  });
}

/**
 * Tries to read and delete one item.
 * @returns its data; undefined if another client was faster, or the item cannot be read
 */
async function take(zk: ZooKeeper, item: string, call: Limit, options: RecipeOptions) {
  const read = await retrying(zk, item, call, (operations) =>
    Promise.all([operations.getData(item), operations.getAcl(item)]).catch(
      fallbackOn([NoNode, NoAuth], null),
    ),
  );
  if (read === null) return undefined;
  const [{ data }, { acl }] = read;
  call.throwIfEnded(item);

  // The deletion runs without the caller's limit, so that its result is known even if the caller
  // gives up. The connection has just answered, so the request is sent at once.
  const deleted = zk.delete(item).then(() => true, fallbackOn([NoNode, NotEmpty], false));
  const taken = call.race(deleted, item, { survivesClose: true });

  // If the caller has given up and the deletion succeeds, nobody gets the item, so it is put back.
  // That create is not repeated if its reply is lost, because another client may have taken the
  // item.
  const putBack = async () => {
    const wasDeleted = await deleted;
    if (!wasDeleted) return undefined;
    return underLimit(zk, workLimit(zk)).create(item, data, { acl: options.acl ?? acl });
  };
  zk.finishBeforeClose(taken.catch(putBack));

  try {
    return (await taken) ? data : undefined;
  } catch (error) {
    throw call.hasEnded ? call.error(item, { outcomeUnknown: true }) : error;
  }
}
