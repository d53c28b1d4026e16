/**
 * The truth about the writes of a run. A history is a sequence of acknowledged changes. When
 * servers go on apart from each other, their histories branch. Each history gives a different tree,
 * so the tree that a server shows tells which history it has.
 */
import type { ZooKeeper } from "../../src/client/index.ts";
import type { Random } from "../../src/testing/random.ts";

export interface History {
  /** The history without its last change; null for the empty one. */
  readonly before: History | null;

  /** The zxid of the last change. */
  readonly zxid: number;

  /** The nodes below the root, and the root's data and cversion, which counts the deletes too. */
  readonly nodes: readonly string[];
  readonly data: string;
  readonly cversion: number;
}

export const EMPTY: History = { before: null, zxid: 0, nodes: [], data: "", cversion: 0 };

/** Whether `history` has every change of `part`. */
export function includes(history: History, part: History): boolean {
  for (let at: History | null = history; at !== null; at = at.before) {
    if (at === part) return true;
  }
  return false;
}

/** The beginning of a history, up to the change with this zxid. */
export function upTo(history: History, zxid: number): History {
  return history.zxid <= zxid || history.before === null ? history : upTo(history.before, zxid);
}

export function describe({ nodes, data, cversion }: Omit<History, "before" | "zxid">): string {
  return `[${nodes.toSorted().join(" ")}] data ${data || "none"} cversion ${cversion}`;
}

/** A leader sends its tree instead of more than a megabyte of txns. */
const LARGE_BYTES = 700_000;

/** Makes the changes of a run, and remembers every history that they have led to. */
export class Histories {
  readonly #byTree = new Map([[describe(EMPTY), EMPTY]]);
  readonly #deleted = new Set<string>();
  #changes = 0;

  /** Makes one random change to a tree that has this history, and returns the longer history. */
  async change(zk: ZooKeeper, before: History, random: Random, isLarge: boolean): Promise<History> {
    this.#changes++;
    const name = `n${this.#changes}`;
    const kind = isLarge ? "set" : random.pick(["create", "create", "create", "set", "delete"]);
    const [oldest, ...rest] = before.nodes;

    // If two branches deleted the same node, they would have the same tree.
    const mayDelete = oldest !== undefined && !this.#deleted.has(oldest);

    let tree: Partial<History>;
    if (kind === "set") {
      await zk.setData("/", name.padEnd(isLarge ? LARGE_BYTES : 0));
      tree = { data: name };
    } else if (kind === "delete" && mayDelete) {
      this.#deleted.add(oldest);
      await zk.delete(`/${oldest}`);
      tree = { nodes: rest, cversion: before.cversion + 1 };
    } else {
      await zk.create(`/${name}`);
      tree = { nodes: [...before.nodes, name], cversion: before.cversion + 1 };
    }

    const history = { ...before, ...tree, before, zxid: Number(zk.lastZxid) };
    this.#byTree.set(describe(history), history);
    return history;
  }

  /** The history whose tree the server shows, or else a description of that tree. */
  async read(zk: ZooKeeper): Promise<History | string> {
    await zk.sync("/");
    const { data, stat } = await zk.getData("/");
    const nodes = (await zk.getChildren("/")).filter((name) => name !== "zookeeper");

    // Clients see the cversion of a new root as -1, because it counts the node /zookeeper.
    const tree = describe({ nodes, data: String(data ?? "").trim(), cversion: stat.cversion + 1 });
    return this.#byTree.get(tree) ?? tree;
  }
}
