/**
 * The reference model of ZooKeeper's watches (programmer's guide, "ZooKeeper Watches";
 * DataTree.setWatches). The simulator keeps one for each client connection, and computes with it
 * which watch events the server must send. It shares no code with the server.
 */
import { type Change, parentOf, type ZnodeTree } from "./znode-tree.ts";

/** "data" and "children" watches fire once. The other two are set by addWatch, and stay. */
export type WatchKind = "data" | "children" | "persistent" | "persistentRecursive";

/** The watches of one connection. */
export class Watches {
  /** The watched paths by kind. Callers set and remove a watch by changing these sets. */
  readonly paths: Readonly<Record<WatchKind, Set<string>>> = {
    data: new Set(),
    children: new Set(),
    persistent: new Set(),
    persistentRecursive: new Set(),
  };

  /**
   * Returns whether a change of the tree causes an event. The change uses up the one-time watches
   * that it matches, even if an ACL then keeps the client from seeing the event.
   */
  fire({ kind, path }: Change): boolean {
    const { data, children, persistent } = this.paths;
    const isAboutNodeItself = kind !== "childrenChanged";

    const firesDataWatch = isAboutNodeItself && data.has(path);
    if (firesDataWatch) data.delete(path);

    const firesChildWatch =
      (kind === "deleted" || kind === "childrenChanged") && children.has(path);
    if (firesChildWatch) children.delete(path);

    if (firesDataWatch || firesChildWatch || persistent.has(path)) return true;

    // A recursive watch reports the children themselves, and so no changes of a list of children.
    return isAboutNodeItself && this.#isWatchedRecursively(path);
  }

  /**
   * Sets a one-time watch of an earlier connection again, and returns null. If the node has changed
   * since `seenZxid`, it returns the missed event instead.
   *
   * @param kind "exists" is a data watch that was set while the node did not exist
   */
  restore(
    tree: ZnodeTree,
    kind: "data" | "exists" | "children",
    path: string,
    seenZxid: number,
  ): Change["kind"] | null {
    const node = tree.nodes.get(path);
    if (kind === "exists") {
      if (node !== undefined) return "created";
    } else {
      if (node === undefined) return "deleted";
      if (kind === "data" && node.mzxid > seenZxid) return "dataChanged";
      if (kind === "children" && node.pzxid > seenZxid) return "childrenChanged";
    }

    this.paths[kind === "exists" ? "data" : kind].add(path);
    return null;
  }

  /** Whether this path or one of its ancestors has a recursive watch. */
  #isWatchedRecursively(path: string): boolean {
    if (this.paths.persistentRecursive.has(path)) return true;
    return path !== "/" && this.#isWatchedRecursively(parentOf(path));
  }
}
