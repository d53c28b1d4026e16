/**
 * Finds the largest subtrees of a running server, for an operator who asks what fills the tree.
 *
 * The search pauses often, and the tree may change meanwhile: a node that is created or deleted
 * during the search may or may not be counted. The search keeps only the path to the current node
 * and the results, so it also works on a server that is short of memory.
 *
 * Whoever asks has not logged in. So the results name only nodes that anybody could find by listing
 * children. The other nodes count towards the size of their ancestors.
 */
import { Perms } from "../../common/protocol/opcodes.ts";
import type { DataTree } from "./data-tree.ts";
import { NO_NODE, type Znode } from "./store/znode-records.ts";
import type { TreeCursor, ZnodeStore } from "./store/znode-store.ts";

/** A node with everything below it. */
export interface SubtreeSize {
  readonly path: string;
  readonly nodes: number;

  /** Paths and data, as in `approximate_data_size`. */
  readonly bytes: number;
}

interface LargestSubtrees {
  /** The subtree that was searched. */
  readonly total: SubtreeSize;

  // Both lists begin with the largest subtree.
  readonly byBytes: readonly SubtreeSize[];
  readonly byNodes: readonly SubtreeSize[];
}

/** Yields wherever it may pause. Returns null if the top node or the whole tree is gone. */
export type SubtreeSearch = Generator<void, LargestSubtrees | null>;

const LIST_LENGTH = 20;
const STEPS_BETWEEN_PAUSES = 1000;

/** A node whose children are being counted. */
interface Visit {
  /** NO_NODE once the node is deleted. */
  node: Znode;
  nextChild: Znode;

  /** Whether anybody may list the children of this node and of all its ancestors. */
  readonly showsChildren: boolean;

  nodes: number;
  bytes: number;
}

/** Whether the node exists, and anybody could find it by listing children from the root on. */
export function isVisibleToAll(tree: DataTree, path: string): boolean {
  const node = tree.get(path);
  if (node === undefined) return false;

  for (let above = tree.parent(node); above !== undefined; above = tree.parent(above)) {
    if (!isReadableByAll(tree, above)) return false;
  }
  return true;
}

function isReadableByAll(tree: DataTree, node: Znode): boolean {
  return tree
    .acl(node)
    .some(({ scheme, perms }) => scheme === "world" && (perms & Perms.READ) !== 0);
}

/**
 * Lists the largest subtrees that begin at most `maxDepth` levels below `path`. A search that has
 * begun must be finished or closed, or its cursor is never released.
 */
export function* largestSubtrees(
  { store, tree }: { readonly store: ZnodeStore; readonly tree: DataTree },
  path: string,
  maxDepth: number,
): SubtreeSearch {
  const top = tree.get(path);
  if (top === undefined) return null;

  const byBytes: SubtreeSize[] = [];
  const byNodes: SubtreeSize[] = [];
  const walk = new Walk(store, tree);
  store.cursors.push(walk);

  try {
    walk.enter(top);
    for (let steps = 1; ; steps++) {
      if (steps % STEPS_BETWEEN_PAUSES === 0) yield;
      if (walk.isAbandoned) return null;

      const finished = walk.step();
      if (finished === null) continue;

      const { node, nodes, bytes } = finished;
      if (walk.depth === 0) return { total: { path, nodes, bytes }, byBytes, byNodes };

      if (walk.depth <= maxDepth && node !== NO_NODE && walk.showsChildren) {
        rank(byBytes, "bytes", finished, tree);
        rank(byNodes, "nodes", finished, tree);
      }
    }
  } finally {
    if (!walk.isAbandoned) store.cursors.splice(store.cursors.indexOf(walk), 1);
  }
}

/** Inserts the subtree into a sorted list, if it is among the largest. */
function rank(list: SubtreeSize[], key: "bytes" | "nodes", visit: Visit, tree: DataTree): void {
  const toBeat = list[LIST_LENGTH - 1]?.[key] ?? 0;
  if (visit[key] <= toBeat) return;

  list.push({ path: tree.path(visit.node), nodes: visit.nodes, bytes: visit.bytes });
  list.sort((a, b) => b[key] - a[key]);
  list.splice(LIST_LENGTH);
}

/** A depth-first walk that adds up sizes, and steps around the nodes that are deleted meanwhile. */
class Walk implements TreeCursor {
  isAbandoned = false;

  readonly #store: ZnodeStore;
  readonly #tree: DataTree;

  /** From the top node down to the current one. */
  readonly #visits: Visit[] = [];

  /** The same visits, so that a delete need not search a deep path. */
  readonly #byNode = new Map<Znode, Visit>();

  constructor(store: ZnodeStore, tree: DataTree) {
    this.#store = store;
    this.#tree = tree;
  }

  /** The number of nodes that are entered and not finished. */
  get depth(): number {
    return this.#visits.length;
  }

  /** Whether the children of the current node may be named. */
  get showsChildren(): boolean {
    return this.#visits.at(-1)?.showsChildren ?? true;
  }

  enter(node: Znode): void {
    const showsChildren = this.showsChildren && isReadableByAll(this.#tree, node);
    const visit = { ...this.#visitOf(node), showsChildren };
    this.#visits.push(visit);
    this.#byNode.set(node, visit);
  }

  /** Enters or finishes one node. Returns the visit that it has finished, if any. */
  step(): Visit | null {
    const current = this.#visits.at(-1)!;
    const child = current.nextChild;
    if (child === NO_NODE) {
      this.#visits.pop();
      this.#byNode.delete(current.node);
      return this.#addToParent(current);
    }

    // Most nodes are leaves, which are finished at once.
    current.nextChild = this.#store.nextSibling(child);
    if (this.#store.firstChild(child) === NO_NODE) return this.#addToParent(this.#visitOf(child));

    this.enter(child);
    return null;
  }

  removing(node: Znode): void {
    const parent = this.#byNode.get(this.#store.parent(node));
    if (parent?.nextChild === node) parent.nextChild = this.#store.nextSibling(node);

    // The node's handle will be reused for another node.
    const visit = this.#byNode.get(node);
    if (visit !== undefined) visit.node = NO_NODE;
    this.#byNode.delete(node);
  }

  replacingAcl(): void {
    // ACLs are shared between nodes, and are not counted.
  }

  abandon(): void {
    this.isAbandoned = true;
  }

  #visitOf(node: Znode): Visit {
    const bytes = this.#tree.pathBytes(node) + this.#tree.dataLength(node);
    return { node, nextChild: this.#store.firstChild(node), showsChildren: false, nodes: 1, bytes };
  }

  #addToParent(finished: Visit): Visit {
    const parent = this.#visits.at(-1);
    if (parent !== undefined) {
      parent.nodes += finished.nodes;
      parent.bytes += finished.bytes;
    }
    return finished;
  }
}
