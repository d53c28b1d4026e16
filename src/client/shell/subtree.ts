/**
 * Walks over subtrees for the shell's recursive commands, in the same order as zkCli
 * (org.apache.zookeeper.ZKUtil). The tree may change during a walk, so the result is not a
 * consistent snapshot.
 */
import { NoNode, type Watcher, type ZooKeeper } from "../index.ts";
import { childPath } from "../paths.ts";

/**
 * Calls `visit` for the root and each node below it. All children of a node are visited, sorted by
 * name, before any of their own children.
 * @param watcher is set on the root's data and on every list of children
 */
export async function visitSubtree(
  zk: ZooKeeper,
  root: string,
  watcher: Watcher | undefined,
  visit: (path: string) => void | Promise<void>,
): Promise<void> {
  await zk.getData(root, watcher);
  await visit(root);
  await visitChildren(zk, root, watcher, visit);
}

async function visitChildren(
  zk: ZooKeeper,
  path: string,
  watcher: Watcher | undefined,
  visit: (path: string) => void | Promise<void>,
): Promise<void> {
  const children = await childrenUnlessGone(zk, path, watcher);
  const paths = [...children].sort().map((name) => childPath(path, name));
  for (const child of paths) await visit(child);
  for (const child of paths) await visitChildren(zk, child, watcher, visit);
}

async function childrenUnlessGone(
  zk: ZooKeeper,
  path: string,
  watcher: Watcher | undefined,
): Promise<readonly string[]> {
  try {
    return await zk.getChildren(path, watcher);
  } catch (error) {
    // Deleted since its parent was listed.
    if (error instanceof NoNode) return [];
    throw error;
  }
}

/** Number of batches that are sent before their replies are awaited. */
const CONCURRENT_BATCHES = 10;

/**
 * Deletes a node and everything below it, leaves first, in multis of `batchSize`. If one node
 * cannot be deleted, its whole batch remains.
 * @returns whether everything was deleted
 */
export async function deleteSubtree(
  zk: ZooKeeper,
  root: string,
  batchSize: number,
): Promise<boolean> {
  const paths = await listLevelByLevel(zk, root);
  paths.reverse();

  const batches: string[][] = [];
  for (let start = 0; start < paths.length; start += batchSize) {
    batches.push(paths.slice(start, start + batchSize));
  }

  // A session's requests are executed in order, so children go before their parents.
  while (batches.length > 0) {
    const deletions = batches
      .splice(0, CONCURRENT_BATCHES)
      .map((batch) => zk.multi(batch.map((path) => ({ type: "delete", path }))));
    const results = await Promise.allSettled(deletions);
    if (results.some(({ status }) => status === "rejected")) return false;
  }
  return true;
}

/** The paths of a subtree in breadth-first order. */
async function listLevelByLevel(zk: ZooKeeper, root: string): Promise<string[]> {
  const paths = [root];
  let level = [root];

  while (level.length > 0) {
    const parents = level;
    const lists = await Promise.all(parents.map((path) => zk.getChildren(path)));
    level = lists.flatMap((names, index) => names.map((name) => childPath(parents[index]!, name)));
    for (const path of level) paths.push(path);
  }
  return paths;
}
