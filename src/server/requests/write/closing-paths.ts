import type { DataTree } from "../../tree/data-tree.ts";
import type { OwnedNodes } from "./change-records.ts";

const LENGTH_BYTES = 4;

/**
 * The paths listed in a closeSession txn. The servers that apply it delete these and all other nodes of the session, so
 * a shorter list has the same result. The list is needed when a log is replayed over a fuzzy snapshot in which some
 * nodes are already missing: the parent's pzxid must still be updated (ZOOKEEPER-3145), for which one child per parent
 * is sufficient.
 *
 * Returns all paths if they fit into `maxBytes`; otherwise one child of each parent, then others while there is room.
 * `pending`: nodes that are not in the tree yet.
 */
export function closingPaths(
  tree: DataTree,
  nodes: OwnedNodes,
  pending: readonly string[],
  maxBytes: number,
): string[] {
  const paths: string[] = [];
  let left = maxBytes;
  const fits = (pathBytes: number): boolean => {
    const size = LENGTH_BYTES + pathBytes;
    if (size > left) return false;
    left -= size;
    return true;
  };
  for (const node of nodes.oneOfEachParent) if (fits(tree.pathBytes(node))) paths.push(tree.path(node));
  for (const path of oneOfEachParentFirst(pending)) if (fits(Buffer.byteLength(path))) paths.push(path);
  for (const node of nodes.others) {
    if (!fits(tree.pathBytes(node))) break;
    paths.push(tree.path(node));
  }
  return paths;
}

function oneOfEachParentFirst(paths: readonly string[]): string[] {
  const parents = new Set<string>();
  const others: string[] = [];
  const first = paths.filter((path) => {
    const before = parents.size;
    parents.add(path.slice(0, path.lastIndexOf("/")));
    if (parents.size === before) others.push(path);
    return parents.size > before;
  });
  return first.concat(others);
}
