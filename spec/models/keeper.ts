/**
 * The reference model of the requests that ClickHouse Keeper adds to ZooKeeper's (Keeper's
 * `preprocess` and `processLocal`). The checkers compute with it what a server must do. It shares
 * no code with the server, and favours simplicity over speed.
 */
import { may, type Permission } from "./permissions.ts";
import {
  type ClientStat,
  isPath,
  PROTECTED,
  parentOf,
  type Stamp,
  type SubWrite,
  type ZnodeError,
  type ZnodeTree,
} from "./znode-tree.ts";

/** An op that Keeper adds to a multi. `version` is the expected one; -1 matches any. */
export type KeeperChange =
  | ({ readonly op: "createIfNotExists" } & Omit<SubWrite & { op: "create" }, "op">)
  | { readonly op: "checkNotExists"; readonly path: string; readonly version: number }
  | { readonly op: "tryRemove"; readonly path: string; readonly version: number }
  /** `limit`: how many nodes may be removed, including that of `path`. */
  | { readonly op: "removeRecursive"; readonly path: string; readonly limit: number }
  | {
      readonly op: "checkStat";
      readonly path: string;
      readonly version: number;
      /** A field with the value -1 matches any. */
      readonly stat: ClientStat;
    };

/**
 * The ordinary writes that such an op amounts to in this tree, in their order, or its error. The
 * list is empty if the op succeeds without an effect. The tree is not changed.
 */
export function writesFor(
  tree: ZnodeTree,
  change: KeeperChange,
  stamp: Stamp,
): SubWrite[] | ZnodeError {
  if (change.op === "createIfNotExists") {
    if (String(change.mode).endsWith("Sequential")) return "BADARGUMENTS";
    return unlessItFailsWith(["NODEEXISTS"], tree, { ...change, op: "create" }, stamp);
  }

  if (!isPath(change.path)) return "BADARGUMENTS";

  switch (change.op) {
    case "tryRemove": {
      const harmless = ["NONODE", "BADVERSION", "NOTEMPTY"] as const;
      return unlessItFailsWith(harmless, tree, { ...change, op: "delete" }, stamp);
    }

    case "removeRecursive":
      return removals(tree, change.path, change.limit, stamp);

    case "checkNotExists": {
      const { err } = tree.clone().write({ ...change, op: "check" }, stamp);
      if (err === "NOAUTH") return err;
      return err === null ? "NODEEXISTS" : [];
    }

    case "checkStat": {
      const { err } = tree.clone().write({ ...change, op: "check" }, stamp);
      if (err !== null) return err;

      const actual = tree.stat(change.path)!;
      const matches = Object.entries(change.stat).every(
        ([field, value]) => Number(value) === -1 || value === actual[field as keyof ClientStat],
      );
      return matches ? [] : "BADVERSION";
    }
  }
}

function unlessItFailsWith(
  harmless: readonly ZnodeError[],
  tree: ZnodeTree,
  write: SubWrite,
  stamp: Stamp,
): SubWrite[] | ZnodeError {
  const { err } = tree.clone().write(write, stamp);
  if (err === null) return [write];
  return harmless.includes(err) ? [] : err;
}

/** The nodes are deleted in descending order of their paths, and so children before parents. */
function removals(
  tree: ZnodeTree,
  path: string,
  limit: number,
  stamp: Stamp,
): SubWrite[] | ZnodeError {
  const mayDelete = (node: string) => allows(tree, node, "delete", stamp);
  if (PROTECTED.has(path)) return "BADARGUMENTS";
  if (!mayDelete(parentOf(path))) return "NOAUTH";

  const paths = tree.subtree(path).sort().reverse();

  // What lies deeper than a protected node is not counted, so that the error does not reveal it.
  const depthOf = (node: string) => node.split("/").length;
  const protectedDepth = Math.min(...paths.filter((node) => !mayDelete(node)).map(depthOf));
  if (protectedDepth === depthOf(path)) return "NOAUTH";
  if (paths.filter((node) => depthOf(node) <= protectedDepth).length > limit) return "NOTEMPTY";
  if (!paths.every(mayDelete)) return "NOAUTH";

  return paths.map((removed) => ({ op: "delete", path: removed, version: -1 }));
}

/** Which children a filtered list has. Containers and nodes with a TTL count as persistent. */
export type ListKind = "all" | "persistent" | "ephemeral";

/**
 * The paths of the children in a filtered list of a node that exists and may be read.
 * @param showsDetails whether the Stats or the data of the children are asked for
 */
export function filteredChildren(
  tree: ZnodeTree,
  path: string,
  { kind, showsDetails }: { readonly kind: ListKind; readonly showsDetails: boolean },
  reader: Pick<Stamp, "caller">,
): string[] | "NOAUTH" {
  const children = childPaths(tree, path);
  const needsEachChild = kind !== "all" || showsDetails;
  if (needsEachChild && !children.every((child) => allows(tree, child, "read", reader))) {
    return "NOAUTH";
  }

  const kindOf = (child: string) =>
    typeof tree.nodes.get(child)!.owner === "bigint" ? "ephemeral" : "persistent";
  return children.filter((child) => kind === "all" || kind === kindOf(child));
}

/**
 * The paths in a recursive list of a node, in any order. A node that may not be read is left out
 * with its subtree.
 */
export function readableDescendants(
  tree: ZnodeTree,
  path: string,
  reader: Pick<Stamp, "caller">,
): string[] {
  return childPaths(tree, path)
    .filter((child) => allows(tree, child, "read", reader))
    .flatMap((child) => [child, ...readableDescendants(tree, child, reader)]);
}

function childPaths(tree: ZnodeTree, path: string): string[] {
  return tree.children(path).map((name) => (path === "/" ? `/${name}` : `${path}/${name}`));
}

/** A missing node forbids nothing. */
function allows(
  tree: ZnodeTree,
  path: string,
  permission: Permission,
  { caller }: Pick<Stamp, "caller">,
): boolean {
  const node = tree.nodes.get(path);
  return node === undefined || caller === undefined || may(caller, permission, node.acl);
}
