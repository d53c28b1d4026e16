/** Writes and reads a tree of znodes as a plain object, for `TestEnsemble.fill` and `.tree`. */

import { forEachInBatches } from "../client/batches.ts";
import { fallbackOn, NodeExists, NoNode } from "../client/errors.ts";
import type { Data } from "../client/operations.ts";
import { walkPaths } from "../client/walk.ts";
import type { ZooKeeper } from "../client/zookeeper.ts";

/** Data by path. Ancestors are created automatically. */
export type Tree = Readonly<Record<string, Data>>;

/** Creates missing nodes and sets the data of existing ones. */
export async function fillTree(zk: ZooKeeper, tree: Tree): Promise<void> {
  const paths = new Set<string>();
  for (const path of Object.keys(tree)) {
    for (let end = path.indexOf("/", 1); end > 0; end = path.indexOf("/", end + 1)) {
      paths.add(path.slice(0, end));
    }
    if (path !== "/") paths.add(path);
  }

  // Operations take effect in the order of the calls, so parents are created before their children.
  await forEachInBatches(paths, async (path) => {
    // A node that `tree` does not name is created without data, and keeps any data that it has.
    const data = tree[path];
    const created = await zk.create(path, data ?? null).catch(fallbackOn([NodeExists], null));
    if (created === null && data !== undefined) await zk.setData(path, data);
  });
}

/** A node and everything below it, with data as text, sorted by path; without `/zookeeper`. */
export async function readTree(zk: ZooKeeper, from = "/"): Promise<Record<string, string | null>> {
  const found: [string, string | null][] = [];

  const paths = walkPaths(zk, from, { skips: (path) => path === "/zookeeper" });
  await forEachInBatches(paths, async (path) => {
    // A descendant may be deleted while the tree is read.
    const node = await zk.getData(path).catch(fallbackOn(path === from ? [] : [NoNode], null));
    if (node !== null && path !== "/") found.push([path, node.data?.toString() ?? null]);
  });

  return Object.fromEntries(found.sort(([a], [b]) => (a < b ? -1 : 1)));
}
