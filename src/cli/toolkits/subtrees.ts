/** The size of each subtree of a snapshot, for the toolkits that look for what takes the space. */
import { type DataTree, nodesBelow } from "../../server/tree/data-tree.ts";
import { readSnapshot } from "./files.ts";

export interface Subtree {
  /** 0 for the root. */
  readonly depth: number;
  readonly descendants: number;
  /** The data of the node and of all its descendants. */
  readonly bytes: number;
}

export interface MeasuredTree {
  readonly tree: DataTree;
  subtreeOf(node: DataTree["root"]): Subtree;
}

/** Loads a snapshot, and measures all its subtrees. */
export async function measureSnapshot(snapshot: string): Promise<MeasuredTree> {
  const { tree } = (await readSnapshot(snapshot)).database;

  // An object for each node would take more memory than the tree. So a node's handle is an index.
  const nodes = [...nodesBelow(tree, tree.root)];
  const length = nodes.reduce((max, node) => Math.max(max, node), 0) + 1;
  const depths = new Uint32Array(length);
  const descendants = new Uint32Array(length);
  const bytes = new Float64Array(length);

  for (const node of nodes) {
    const parent = tree.parent(node);
    if (parent !== undefined) depths[node] = depths[parent]! + 1;
    bytes[node] = tree.data(node)?.length ?? 0;
  }

  // In reverse order, each subtree is complete before it is added to its parent's.
  for (const node of nodes.reverse()) {
    const parent = tree.parent(node);
    if (parent === undefined) continue;

    descendants[parent]! += descendants[node]! + 1;
    bytes[parent]! += bytes[node]!;
  }

  return {
    tree,
    subtreeOf: (node) => ({
      depth: depths[node]!,
      descendants: descendants[node]!,
      bytes: bytes[node]!,
    }),
  };
}
