/**
 * Restores nodes from an earlier state in a running ensemble through the client protocol: data,
 * ACLs, containers, TTLs, and the counters for sequential nodes. Versions, zxids and times cannot
 * be set by a client and start anew. Ephemeral nodes belong to sessions and are not changed on
 * either side.
 *
 * The first step compares both trees, so an interrupted restore can simply be repeated.
 */
import type { Acl } from "../../../spec/vocabulary.ts";
import { NoAuth, NoNode } from "../../client/errors.ts";
import type { CreateOptions, TransactionOp } from "../../client/operations.ts";
import type { ZooKeeper } from "../../client/zookeeper.ts";
import { parentOf } from "../../common/protocol/path.ts";
import type { DataTree } from "../../server/tree/data-tree.ts";
import { nodesBelow } from "../../server/tree/data-tree.ts";
import { MAX_TTL_MS } from "../../server/tree/ephemeral-owner.ts";
import type { Znode } from "../../server/tree/store/znode-records.ts";
import { isSameAcl, isWithin } from "./compare.ts";
import { Refusal } from "./refusal.ts";

/** Maximum number of concurrent requests. */
const AT_ONCE = 200;
/** Well below jute.maxbuffer, which also limits the resulting txn. */
const MAX_MULTI_BYTES = 2 ** 18;
/** Size of an op in addition to its path, data and ACL. */
const OP_BYTES = 64;
const COUNTER_NODE = "restored-counter";

export interface Changes {
  /** Sorted so that parents precede their children. */
  readonly created: readonly Znode[];
  readonly dataSet: readonly Znode[];
  readonly aclSet: readonly Znode[];
  /** Paths that are missing in the earlier tree, children before their parents. */
  readonly deleted: readonly string[];
  /**
   * Nodes whose counter for sequential children must be increased, with the number of children to
   * create for that.
   */
  readonly counters: readonly { readonly path: string; readonly missing: number }[];
  /** Number of ephemeral nodes in the earlier tree. */
  readonly ephemerals: number;
}

interface LiveNode {
  readonly data: Buffer | null;
  readonly acl: readonly Acl[];
  readonly children: readonly string[];
  /** Number of children ever created. */
  readonly counter: number;
  readonly isEphemeral: boolean;
}

/**
 * Determines the changes that restore `top` and everything below it to the state in the tree,
 * without executing them.
 */
export async function compareWithLive(
  tree: DataTree,
  top: string,
  zk: ZooKeeper,
): Promise<Changes> {
  const start = tree.get(top);
  if (start === undefined) throw new Refusal(`There was no node ${top} at that moment.`);
  const created: Znode[] = [];
  const dataSet: Znode[] = [];
  const aclSet: Znode[] = [];
  const deleted: string[] = [];
  /** Nodes with the number of children created so far in the running ensemble. */
  const counted: [node: Znode, counter: number][] = [];
  let ephemerals = 0;
  const isOurs = (node: Znode): boolean => !isWithin(tree.path(node), "/zookeeper");
  for (const node of ancestorsOf(tree, start)) {
    if ((await look(zk, tree.path(node))) === null) created.push(node);
  }
  let waiting = [start];
  while (waiting.length > 0) {
    const now = waiting.slice(0, AT_ONCE);
    waiting = waiting.slice(AT_ONCE);
    const found = await Promise.all(now.map((node) => look(zk, tree.path(node))));
    for (const [index, node] of now.entries()) {
      const live = found[index]!;
      const path = tree.path(node);
      if (tree.ephemeralKind(node) === "ephemeral") {
        ephemerals++;
      } else if (live === null) {
        for (const below of nodesBelow(tree, node)) {
          if (tree.ephemeralKind(below) === "ephemeral") {
            ephemerals++;
          } else {
            created.push(below);
          }
        }
      } else if (live.isEphemeral) {
        throw new Refusal(
          `${path} is an ephemeral node of a running session, ` +
            "but was not ephemeral at that moment.",
        );
      } else {
        if (!isSameData(live.data, tree.data(node))) dataSet.push(node);
        if (!isSameAcl(live.acl, tree.acl(node))) aclSet.push(node);
        counted.push([node, live.counter]);
        const names = new Set<string>();
        tree.forEachChild(node, (child) => {
          names.add(tree.name(child));
          if (isOurs(child)) waiting.push(child);
        });
        const surplus = live.children.filter((name) => !names.has(name));
        for (const name of surplus) {
          deleted.push(...(await livePathsBelow(zk, childOf(path, name))));
        }
      }
    }
  }
  const createdBelow = new Map<string, number>();
  for (const node of created) {
    const parent = parentOf(tree.path(node));
    createdBelow.set(parent, (createdBelow.get(parent) ?? 0) + 1);
    counted.push([node, 0]);
  }
  const counters = counted.map(([node, counter]) => {
    const path = tree.path(node);
    return { path, missing: tree.cversion(node) - counter - (createdBelow.get(path) ?? 0) };
  });
  return {
    created,
    dataSet,
    aclSet,
    deleted,
    counters: counters.filter(({ missing }) => missing > 0),
    ephemerals,
  };
}

export async function carryOut(changes: Changes, tree: DataTree, zk: ZooKeeper): Promise<void> {
  const multis = new Multis(zk);
  for (const path of changes.deleted) await multis.add({ type: "delete", path }, path.length);
  for (const node of changes.created) {
    const path = tree.path(node);
    const data = tree.data(node);
    await multis.add(
      { type: "create", path, data, options: optionsOf(tree, node) },
      path.length + (data?.length ?? 0) + aclBytes(tree.acl(node)),
    );
  }
  for (const node of changes.dataSet) {
    const path = tree.path(node);
    const data = tree.data(node);
    await multis.add({ type: "setData", path, data }, path.length + (data?.length ?? 0));
  }
  for (const { path, missing } of changes.counters) {
    const child = childOf(path, COUNTER_NODE);
    for (let count = 0; count < missing; count++) {
      await multis.add({ type: "create", path: child }, child.length);
      await multis.add({ type: "delete", path: child }, child.length);
    }
  }
  await multis.send();
  // ACLs are set last, because they may also lock out this client.
  for (let from = changes.aclSet.length; from > 0; from -= AT_ONCE) {
    const some = changes.aclSet.slice(Math.max(0, from - AT_ONCE), from);
    await allowed(Promise.all(some.map((node) => zk.setAcl(tree.path(node), tree.acl(node)))));
  }
}

/** Combines several changes into one request, up to the size that servers accept. */
class Multis {
  readonly #zk: ZooKeeper;
  #ops: TransactionOp[] = [];
  #bytes = 0;

  constructor(zk: ZooKeeper) {
    this.#zk = zk;
  }

  async add(op: TransactionOp, bytes: number): Promise<void> {
    if (this.#bytes + bytes > MAX_MULTI_BYTES) await this.send();
    this.#ops.push(op);
    this.#bytes += bytes + OP_BYTES;
  }

  async send(): Promise<void> {
    const ops = this.#ops;
    this.#ops = [];
    this.#bytes = 0;
    if (ops.length > 0) await allowed(this.#zk.multi(ops));
  }
}

async function look(zk: ZooKeeper, path: string): Promise<LiveNode | null> {
  try {
    const [{ data, stat }, { acl }, children] = await allowed(
      Promise.all([zk.getData(path), zk.getAcl(path), zk.getChildren(path)]),
    );
    const counter = (stat.cversion + stat.numChildren) / 2;
    return { data, acl, children, counter, isEphemeral: stat.ephemeralOwner !== 0n };
  } catch (error) {
    if (error instanceof NoNode) return null;
    throw error;
  }
}

/**
 * Children before their parents; without ephemeral nodes and, therefore, without the ancestors of
 * such nodes.
 */
async function livePathsBelow(zk: ZooKeeper, path: string): Promise<readonly string[]> {
  if (isWithin(path, "/zookeeper")) return [];
  const { children, stat } = await allowed(zk.getChildren2(path));
  if (stat.ephemeralOwner !== 0n) return [];
  const below = await Promise.all(children.map((name) => livePathsBelow(zk, childOf(path, name))));
  const willBeEmpty = children.every((name, index) => below[index]!.at(-1) === childOf(path, name));
  return willBeEmpty ? [...below.flat(), path] : below.flat();
}

async function allowed<T>(answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    if (!(error instanceof NoAuth)) throw error;
    const where = error.path === null ? "some of these nodes" : error.path;
    throw new Refusal(
      `This client has no permission for ${where}: ` +
        "log in with full permissions, for example as the super user.",
    );
  }
}

function ancestorsOf(tree: DataTree, node: Znode): Znode[] {
  const path = tree.path(node);
  const ancestors: Znode[] = [];
  for (let above = parentOf(path); above !== "/" && path !== "/"; above = parentOf(above)) {
    ancestors.unshift(tree.get(above)!);
  }
  return ancestors;
}

function optionsOf(tree: DataTree, node: Znode): CreateOptions {
  const acl = tree.acl(node);
  const kind = tree.ephemeralKind(node);
  if (kind === "container") return { acl, container: true };
  if (kind !== "ttl") return { acl };
  return { acl, ttlMs: Number(BigInt.asUintN(40, tree.ephemeralOwner(node))) % (MAX_TTL_MS + 1) };
}

function isSameData(one: Buffer | null, other: Buffer | null): boolean {
  // Null and empty data are treated as equal, since clients use either.
  return (one ?? NOTHING).equals(other ?? NOTHING);
}

function aclBytes(acl: readonly Acl[]): number {
  return acl.reduce((sum, { scheme, id }) => sum + 12 + scheme.length + id.length, 0);
}

const NOTHING = Buffer.alloc(0);

function childOf(path: string, name: string): string {
  return path === "/" ? `/${name}` : `${path}/${name}`;
}
