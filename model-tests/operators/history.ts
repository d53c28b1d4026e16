/**
 * The truth about the writes of a run. A history is a sequence of acknowledged changes. When
 * servers go on apart from each other, their histories branch. Each history gives a different tree,
 * so the tree that a server shows tells which history it has.
 *
 * The tree has one lock, which is an ephemeral node. The end of its holder's session is a change
 * like any other. If that change were undone, the lock would have two holders.
 */
import assert from "node:assert/strict";
import { OPEN } from "../../harness/wire/raw-requests.ts";
import { counterOf, type Zxid } from "../../spec/vocabulary.ts";
import type { SessionCredentials, ZooKeeper } from "../../src/client/index.ts";
import { Perms } from "../../src/common/protocol/opcodes.ts";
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

  /** The user whom the root's ACL names besides anyone. This change leaves no zxid in the tree. */
  readonly user: string;

  /** The ephemeral node below the root; null if the lock is free. */
  readonly lock: Lock | null;

  /** Whether the last step is no txn: a restore, a salvage or a cut has removed the lock. */
  readonly isRestored: boolean;
}

export interface Lock {
  readonly node: string;
  readonly holder: SessionCredentials;
}

export const EMPTY: History = {
  before: null,
  zxid: 0,
  nodes: [],
  data: "",
  cversion: 0,
  user: "",
  lock: null,
  isRestored: false,
};

/** Whether `history` has every acknowledged change of `part`. */
export function includes(history: History, part: History): boolean {
  const lastChange = part.isRestored ? part.before : part;

  for (let at: History | null = history; at !== null; at = at.before) {
    if (at === lastChange) return true;
  }
  return false;
}

/** The beginning of a history, up to the change with this zxid. */
export function upTo(history: History, zxid: number): History {
  return history.zxid <= zxid || history.before === null ? history : upTo(history.before, zxid);
}

export function describe({ nodes, lock, data, cversion, user }: History): string {
  return describeRoot(lock === null ? nodes : [...nodes, lock.node], data, cversion, user);
}

function describeRoot(
  children: readonly string[],
  data: string,
  cversion: number,
  user: string,
): string {
  const acl = user === "" ? "" : ` ACL ${user}`;
  return `[${children.toSorted().join(" ")}] data ${data || "none"} cversion ${cversion}${acl}`;
}

/** A leader sends its tree instead of more than a megabyte of txns. */
const LARGE_BYTES = 700_000;

/** Makes the changes of a run, and remembers every history that they have led to. */
export class Histories {
  readonly #byTree = new Map([[describe(EMPTY), EMPTY]]);

  /** The trees that a restore makes of the histories with a lock. */
  readonly #byRestoredTree = new Map<string, History>();

  /** If two branches deleted the same node, they would have the same tree. */
  readonly #deleted = new Set<string>();

  readonly #kinds: readonly string[];
  #changes = 0;

  constructor({ changesAcls }: { readonly changesAcls: boolean }) {
    this.#kinds = ["create", "create", changesAcls ? "ACL" : "create", "set", "delete"];
  }

  /** Makes one random change to a tree that has this history, and returns the longer history. */
  async change(zk: ZooKeeper, before: History, random: Random, isLarge: boolean): Promise<History> {
    this.#changes++;
    const name = `n${this.#changes}`;
    const kind = isLarge ? "set" : random.pick(this.#kinds);
    const [oldest, ...rest] = before.nodes;
    const mayDelete = oldest !== undefined && !this.#deleted.has(oldest);

    let tree: Partial<History>;
    if (kind === "set") {
      await zk.setData("/", name.padEnd(isLarge ? LARGE_BYTES : 0));
      tree = { data: name };
    } else if (kind === "ACL") {
      await zk.setAcl("/", [...OPEN, { perms: Perms.READ, scheme: "digest", id: `${name}:x` }]);
      tree = { user: name };
    } else if (kind === "delete" && mayDelete) {
      this.#deleted.add(oldest);
      await zk.delete(`/${oldest}`);
      tree = { nodes: rest, cversion: before.cversion + 1 };
    } else {
      await zk.create(`/${name}`);
      tree = { nodes: [...before.nodes, name], cversion: before.cversion + 1 };
    }

    return this.#extend(before, { ...tree, zxid: Number(zk.lastZxid) });
  }

  /** Lets this client take the free lock. */
  async lock(zk: ZooKeeper, before: History): Promise<History> {
    const node = `lock${++this.#changes}`;
    await zk.create(`/${node}`, null, { ephemeral: true });

    const holder = { id: zk.sessionId, password: zk.sessionPassword };
    const zxid = Number(zk.lastZxid);
    return this.#extend(before, { lock: { node, holder }, cversion: before.cversion + 1, zxid });
  }

  /** Whether this lock has not been released in any history. */
  mayRelease({ node }: Lock): boolean {
    return !this.#deleted.has(node);
  }

  /** Reads that the holder's session has ended, as the next client in line for the lock does. */
  async released(zk: ZooKeeper, before: History, { node }: Lock): Promise<History> {
    this.#deleted.add(node);
    assert.equal(await zk.exists(`/${node}`), null, `/${node} has outlived its session.`);

    const { stat } = await zk.getData("/");
    const zxid = Number(stat.pzxid);
    return this.#extend(before, { lock: null, cversion: before.cversion + 1, zxid });
  }

  #extend(before: History, change: Partial<History>): History {
    const history = { ...before, isRestored: false, ...change, before };
    this.#byTree.set(describe(history), history);

    if (history.lock !== null) {
      const cversion = history.cversion + 1;
      const restored = { ...history, before: history, lock: null, cversion, isRestored: true };
      this.#byRestoredTree.set(describe(restored), restored);
    }
    return history;
  }

  /** The history whose tree the server shows, or else a description of that tree. */
  async read(zk: ZooKeeper): Promise<History | string> {
    await zk.sync("/");
    const { data, stat } = await zk.getData("/");
    const children = (await zk.getChildren("/")).filter((name) => name !== "zookeeper");

    const { acl } = await zk.getAcl("/");
    const user = acl.find(({ scheme }) => scheme === "digest")?.id.split(":")[0] ?? "";

    // Clients see the cversion of a new root as -1, because it counts the node /zookeeper.
    const tree = describeRoot(children, String(data ?? "").trim(), stat.cversion + 1, user);

    // A restore removes the lock with a zxid that no txn has.
    const mayBeRestored = counterOf(stat.pzxid as Zxid) === 0;
    const restored = mayBeRestored ? this.#byRestoredTree.get(tree) : undefined;
    return restored ?? this.#byTree.get(tree) ?? tree;
  }
}
