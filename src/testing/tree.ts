/** Writes and reads a tree of znodes as a plain object, for `TestEnsemble.fill` and `.tree`. */
import { NodeExists, NoNode } from "../client/errors.ts";
import type { Data } from "../client/operations.ts";
import type { ZooKeeper } from "../client/zookeeper.ts";

/** Data by path. Ancestors are created automatically. */
export type Tree = Readonly<Record<string, Data>>;

/** Creates missing nodes and sets the data of existing ones. */
export async function fillTree(zk: ZooKeeper, tree: Tree): Promise<void> {
  const requested = new Set<string>(["/"]);
  const pending: Promise<unknown>[] = [];

  /** A node that `tree` does not name is created without data, and keeps any data that it has. */
  const createOnce = (path: string): void => {
    if (requested.has(path)) return;
    requested.add(path);

    const data = tree[path];
    const updateExisting = (error: unknown): unknown => {
      if (!(error instanceof NodeExists)) throw error;
      return data === undefined ? undefined : zk.setData(path, data);
    };
    pending.push(zk.create(path, data ?? null).catch(updateExisting));
  };

  // Operations take effect in the order of the calls, so parents are created before their children.
  for (const path of Object.keys(tree)) {
    for (let end = path.indexOf("/", 1); end > 0; end = path.indexOf("/", end + 1)) {
      createOnce(path.slice(0, end));
    }
    createOnce(path);
  }
  await Promise.all(pending);
}

/** A node and everything below it, with data as text, sorted by path; without `/zookeeper`. */
export async function readTree(zk: ZooKeeper, from = "/"): Promise<Record<string, string | null>> {
  const found: [string, string | null][] = [];

  const visit = async (path: string): Promise<void> => {
    const [node, children] = await Promise.all([zk.getData(path), zk.getChildren(path)]);
    if (path !== "/") found.push([path, node.data === null ? null : node.data.toString()]);

    const childPaths = children
      .map((name) => (path === "/" ? `/${name}` : `${path}/${name}`))
      .filter((child) => child !== "/zookeeper");
    await Promise.all(childPaths.map((child) => visit(child).catch(ignoreNoNode)));
  };

  await visit(from);
  return Object.fromEntries(found.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** A node may be deleted while the tree is read. */
function ignoreNoNode(error: unknown): void {
  if (!(error instanceof NoNode)) throw error;
}
