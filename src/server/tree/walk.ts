/** Visits all nodes at once, which takes too long for the tree of a server that serves. */
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { DataTree } from "./data-tree.ts";
import type { Znode } from "./store/znode-records.ts";

/** The node and everything below it, parents before their children. The tree must not change in the meantime. */
export function* nodesBelow(tree: DataTree, top: Znode): Generator<Znode> {
  const waiting = [top];
  for (let node = waiting.pop(); node !== undefined; node = waiting.pop()) {
    yield node;
    tree.forEachChild(node, (child) => waiting.push(child));
  }
}

/** The last zxid in any node. Snapshots from before 3.6, and those received from a leader, contain no other. */
export function newestChange(tree: DataTree): Zxid {
  let newest = 0;
  for (const node of nodesBelow(tree, tree.root)) newest = Math.max(newest, tree.mzxid(node), tree.pzxid(node));
  return newest as Zxid;
}
