/**
 * The watches of one connection as a reference model (programmer's guide, "ZooKeeper Watches";
 * DataTree.setWatches).
 */
import { type Change, parentOf, type ZnodeTree } from "./znode-tree.ts";

export type WatchKind = "data" | "children" | "persistent" | "persistentRecursive";

export class Watches {
  readonly paths: Readonly<Record<WatchKind, Set<string>>> = {
    data: new Set(),
    children: new Set(),
    persistent: new Set(),
    persistentRecursive: new Set(),
  };

  /**
   * Whether the change causes an event. It uses up the one-time watches, even if the client may not
   * see the event.
   */
  fire({ kind, path }: Change): boolean {
    const { data, children, persistent } = this.paths;
    const isOfNode = kind !== "childrenChanged";
    const ofData = isOfNode && data.delete(path);
    const ofChildren = (kind === "deleted" || !isOfNode) && children.delete(path);
    return (
      ofData || ofChildren || persistent.has(path) || (isOfNode && this.#isBelowRecursive(path))
    );
  }

  /**
   * Sets a one-time watch of an earlier connection again, or returns what it has missed since
   * `seenZxid`.
   */
  restore(
    tree: ZnodeTree,
    kind: "data" | "exists" | "children",
    path: string,
    seenZxid: number,
  ): Change["kind"] | null {
    const node = tree.nodes.get(path);
    if ((node === undefined) !== (kind === "exists")) {
      return node === undefined ? "deleted" : "created";
    }
    if (kind === "data" && node!.mzxid > seenZxid) return "dataChanged";
    if (kind === "children" && node!.pzxid > seenZxid) return "childrenChanged";
    this.paths[kind === "exists" ? "data" : kind].add(path);
    return null;
  }

  #isBelowRecursive(path: string): boolean {
    return (
      this.paths.persistentRecursive.has(path) ||
      (path !== "/" && this.#isBelowRecursive(parentOf(path)))
    );
  }
}
