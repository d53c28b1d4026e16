/** Trees of nodes as plain objects. */
import { NodeExists, NoNode } from "../client/errors.ts";
import type { Data } from "../client/operations.ts";
import type { ZooKeeper } from "../client/zookeeper.ts";

/** Data by path. Ancestors are created automatically. */
export type Tree = Readonly<Record<string, Data>>;

/** Creates missing nodes and sets the data of existing ones. */
export async function fillTree(zk: ZooKeeper, tree: Tree): Promise<void> {
  const made = new Set<string>(["/"]);
  const waiting: Promise<unknown>[] = [];
  const create = (path: string, data: Data, overwrite: boolean): void => {
    made.add(path);
    const present = (error: unknown): unknown => {
      if (!(error instanceof NodeExists)) throw error;
      return overwrite ? zk.setData(path, data) : undefined;
    };
    waiting.push(zk.create(path, data).catch(present));
  };
  // Operations take effect in the order of the calls, so parents are created before their children.
  for (const [path, data] of Object.entries(tree)) {
    for (let end = path.indexOf("/", 1); end > 0; end = path.indexOf("/", end + 1)) {
      const above = path.slice(0, end);
      if (!made.has(above) && tree[above] === undefined) {
        create(above, null, false);
      } else if (!made.has(above)) {
        create(above, tree[above] as Data, true);
      }
    }
    if (!made.has(path)) create(path, data, true);
  }
  await Promise.all(waiting);
}

/** A node and everything below it, with data as text, sorted by path; without `/zookeeper`. */
export async function readTree(zk: ZooKeeper, from = "/"): Promise<Record<string, string | null>> {
  const found: [string, string | null][] = [];
  const visit = async (path: string): Promise<void> => {
    const [node, children] = await Promise.all([zk.getData(path), zk.getChildren(path)]);
    if (path !== "/") found.push([path, node.data === null ? null : node.data.toString()]);
    const below = children.map((name) => (path === "/" ? `/${name}` : `${path}/${name}`));
    await Promise.all(
      below.filter((child) => child !== "/zookeeper").map((child) => visit(child).catch(gone)),
    );
  };
  await visit(from);
  return Object.fromEntries(found.sort(([a], [b]) => (a < b ? -1 : 1)));
}

function gone(error: unknown): void {
  if (!(error instanceof NoNode)) throw error;
}
