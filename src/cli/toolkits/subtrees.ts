/** The size of each subtree of a snapshot, for the toolkits that look for what takes the space. */
import { nodesBelow } from "../../server/tree/data-tree.ts";
import { Refusal } from "../backup/refusal.ts";
import { readSnapshot } from "./files.ts";

export interface Subtree {
  readonly path: string;
  /** 0 for the top node. */
  readonly depth: number;
  descendants: number;
  /** The data of the node and of all its descendants. */
  bytes: number;
}

/** The subtrees of `top` and of all nodes below it. Each is followed by its descendants. */
export async function subtreesIn(snapshot: string, top = "/"): Promise<Subtree[]> {
  const { tree } = (await readSnapshot(snapshot)).database;
  const topNode = tree.get(top);
  if (topNode === undefined) throw new Refusal(`${snapshot} has no node ${top}.`);

  const nodes = [...nodesBelow(tree, topNode)];
  const subtrees = new Map<unknown, Subtree>();
  for (const node of nodes) {
    const depth = (subtrees.get(tree.parent(node))?.depth ?? -1) + 1;
    const bytes = tree.data(node)?.length ?? 0;
    subtrees.set(node, { path: tree.path(node), depth, descendants: 0, bytes });
  }

  // In reverse order, each subtree is complete before it is added to its parent's.
  for (const node of nodes.slice(1).reverse()) {
    const own = subtrees.get(node)!;
    const parent = subtrees.get(tree.parent(node))!;
    parent.descendants += own.descendants + 1;
    parent.bytes += own.bytes;
  }

  return [...subtrees.values()];
}
