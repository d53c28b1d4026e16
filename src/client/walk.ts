/**
 * Walks over a subtree of a running ensemble, however wide or deep it is.
 *
 * A server sends a list of children only as a whole. So the walk keeps the lists of the current
 * node and its ancestors. To save round trips, it also reads a limited number of short lists ahead.
 */
import { CONCURRENT_NODES } from "./batches.ts";
import { fallbackOn, NoAuth, NoNode } from "./errors.ts";
import { childPath, parentOf } from "./paths.ts";
import type { Stat } from "./replies.ts";

/** The operations of a client that a walk needs. */
interface TreeReader {
  exists(path: string): Promise<Stat | null>;
  getChildren(path: string): Promise<readonly string[]>;
}

interface WalkOptions {
  /** Whether a node comes after its descendants, as deleting needs it. By default it is first. */
  readonly childrenFirst?: boolean;

  /** Whether to leave out this descendant, with everything below it. */
  readonly skips?: (path: string) => boolean;

  /** With false, `getChildren` is called for each node, also for leaves, and only at its turn. */
  readonly readsAhead?: boolean;

  /** With this handler, a node whose children may not be listed counts as a leaf. */
  readonly onUnreadable?: (error: NoAuth) => void;
}

/** One step of a walk. */
export interface WalkedNode {
  readonly path: string;
  /** 0 for the root of the walk. */
  readonly depth: number;
  /** The names of its children, sorted. */
  readonly children: readonly string[];
  readonly isLastChild: boolean;
}

/** About this many nodes are read before their turn. */
const MAX_READ_AHEAD = 4 * CONCURRENT_NODES;

/** A longer list of children is read only at the turn of its node. */
const MAX_CHILDREN_READ_AHEAD = 256;

/** A node that is not finished. It keeps no path, whose lengths would add up in a deep tree. */
interface PendingNode {
  readonly name: string;
  /** Null until they are listed. */
  children: readonly string[] | null;
  /** How many of the children have been put into `readAhead` so far. */
  childrenRead: number;
  /** The children whose turn comes next. */
  readonly readAhead: PendingNode[];
}

/**
 * Yields the root and all nodes below it, depth first and sorted by name. The tree may change
 * meanwhile, so the result is not a snapshot. A node that is missing at its turn counts as a leaf.
 *
 * @throws NoAuth if a node's children may not be listed, and there is no `onUnreadable`
 */
export async function* walkTree(
  zk: TreeReader,
  root: string,
  { childrenFirst = false, skips, readsAhead = true, onUnreadable }: WalkOptions = {},
): AsyncGenerator<WalkedNode> {
  const list = async (path: string): Promise<readonly string[]> => {
    const names = await zk.getChildren(path).catch(fallbackOn([NoNode], []));
    return names.filter((name) => !skips?.(childPath(path, name))).sort();
  };

  const listIfShort = async (path: string): Promise<readonly string[] | null> => {
    if (!readsAhead) return null;

    const count = (await zk.exists(path))?.numChildren ?? 0;
    if (count === 0) return [];
    return count <= MAX_CHILDREN_READ_AHEAD ? list(path) : null;
  };

  const asLeaf = (error: unknown): readonly string[] => {
    if (onUnreadable === undefined || !(error instanceof NoAuth)) throw error;
    onUnreadable(error);
    return [];
  };

  // The nodes from the root down to the current one, whose path is `path`.
  const stack = [pendingNode(root, await list(root).catch(asLeaf))];
  let path = root;
  let aheadCount = 0;

  const currentStep = (): WalkedNode => {
    const { name, children } = stack.at(-1)!;
    const isLastChild = stack.at(-2)?.children?.at(-1) === name;
    return { path, depth: stack.length - 1, children: children!, isLastChild };
  };

  if (!childrenFirst) yield currentStep();
  for (let node = stack.at(-1); node !== undefined; node = stack.at(-1)) {
    if (node.readAhead.length === 0 && hasUnreadChildren(node)) {
      // Half of the room is left for the nodes further down, whose turn may come first.
      const maxCount = Math.max(1, Math.floor((MAX_READ_AHEAD - aheadCount) / 2));
      aheadCount += await readBelow({ node, path }, maxCount, listIfShort);
    }

    const child = node.readAhead.shift();
    if (child === undefined) {
      if (childrenFirst) yield currentStep();
      stack.pop();
      path = parentOf(path);
    } else {
      aheadCount--;
      stack.push(child);
      path = childPath(path, child.name);
      child.children ??= await list(path).catch(asLeaf);
      if (!childrenFirst) yield currentStep();
    }
  }
}

/**
 * Reads one batch of the children of `top` ahead, and then their descendants, breadth first.
 * @returns the number of these nodes, which is at most `maxCount`
 */
async function readBelow(
  top: { readonly node: PendingNode; readonly path: string },
  maxCount: number,
  listIfShort: (path: string) => Promise<readonly string[] | null>,
): Promise<number> {
  let count = 0;
  let parents = [top];

  while (parents.length > 0) {
    const size = Math.min(CONCURRENT_NODES, maxCount - count);
    const batch: typeof parents = [];
    for (const { node, path } of parents) {
      while (batch.length < size && hasUnreadChildren(node)) {
        const child = pendingNode(node.children![node.childrenRead]!, null);
        node.childrenRead++;
        node.readAhead.push(child);
        batch.push({ node: child, path: childPath(path, child.name) });
      }
    }

    // A refused list is tried again at its turn, because the caller may change its ACL until then.
    const reads = batch.map(async ({ node, path }) => {
      node.children = await listIfShort(path).catch(fallbackOn([NoAuth], null));
    });
    await Promise.all(reads);

    count += batch.length;
    parents = batch;
  }
  return count;
}

function pendingNode(name: string, children: readonly string[] | null): PendingNode {
  return { name, children, childrenRead: 0, readAhead: [] };
}

function hasUnreadChildren({ children, childrenRead }: PendingNode): boolean {
  return children !== null && childrenRead < children.length;
}

/** Like `walkTree`, but yields only the paths. */
export async function* walkPaths(...args: Parameters<typeof walkTree>): AsyncGenerator<string> {
  for await (const { path } of walkTree(...args)) yield path;
}
