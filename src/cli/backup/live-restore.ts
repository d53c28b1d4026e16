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

const MAX_CONCURRENT_NODES = 200;

/** Well below jute.maxbuffer, which also limits the resulting txn. */
const MAX_MULTI_BYTES = 2 ** 18;

/** Size of an op in addition to its path, data and ACL. */
const OP_BYTES = 64;

/** Size of an ACL entry in addition to its scheme and id: the permissions and two lengths. */
const ACL_ENTRY_BYTES = 12;

/** The child that is created and deleted again to raise its parent's sequence counter. */
const COUNTER_NODE = "restored-counter";

const NO_DATA = Buffer.alloc(0);

/** What a restore has to do. The Znodes belong to the earlier tree. */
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

/** A node as it is in the running ensemble. */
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
 *
 * @throws Refusal if `top` did not exist, a node has become ephemeral, or a permission is missing
 */
export async function compareWithLive(
  tree: DataTree,
  top: string,
  zk: ZooKeeper,
): Promise<Changes> {
  const start = tree.get(top);
  if (start === undefined)
    throw new Refusal(`The node ${top} did not exist at the moment that is to be restored.`);

  const created: Znode[] = [];
  const dataSet: Znode[] = [];
  const aclSet: Znode[] = [];
  const deleted: string[] = [];
  const liveCounters = new Map<Znode, number>();
  let ephemerals = 0;

  for (const node of ancestorsOf(tree, start)) {
    if ((await readLiveNode(zk, tree.path(node))) === null) created.push(node);
  }

  // Walk the earlier tree breadth first, and read a batch of live nodes at a time.
  const queue = [start];
  while (queue.length > 0) {
    const batch = queue.splice(0, MAX_CONCURRENT_NODES);
    const liveNodes = await Promise.all(batch.map((node) => readLiveNode(zk, tree.path(node))));

    for (const [index, node] of batch.entries()) {
      const live = liveNodes[index]!;
      const path = tree.path(node);
      if (tree.ephemeralKind(node) === "ephemeral") {
        ephemerals++;
        continue;
      }

      // If a node is missing, so is everything below it.
      if (live === null) {
        for (const below of nodesBelow(tree, node)) {
          if (tree.ephemeralKind(below) === "ephemeral") {
            ephemerals++;
          } else {
            created.push(below);
          }
        }
        continue;
      }

      if (live.isEphemeral) {
        throw new Refusal(
          `${path} cannot be restored: it is now an ephemeral node of a running session, but ` +
            "it was not ephemeral in the backup.",
        );
      }

      if (!isSameData(live.data, tree.data(node))) dataSet.push(node);
      if (!isSameAcl(live.acl, tree.acl(node))) aclSet.push(node);
      liveCounters.set(node, live.counter);

      const earlierNames = new Set<string>();
      tree.forEachChild(node, (child) => {
        earlierNames.add(tree.name(child));
        if (!isWithin(tree.path(child), "/zookeeper")) queue.push(child);
      });

      const newNames = live.children.filter((name) => !earlierNames.has(name));
      for (const name of newNames) {
        // A subtree can have more nodes than one call of `push` can have arguments.
        for (const below of await deletablePathsBelow(zk, childOf(path, name))) deleted.push(below);
      }
    }
  }

  const counters = countersToRaise(tree, liveCounters, created);
  return { created, dataSet, aclSet, deleted, counters, ephemerals };
}

/**
 * The nodes whose sequence counter would stay below its earlier value, even after the missing
 * children have been created. A new sequential node could then get a number that was used before.
 */
function countersToRaise(
  tree: DataTree,
  liveCounters: ReadonlyMap<Znode, number>,
  created: readonly Znode[],
): Changes["counters"] {
  const createdChildren = new Map<string, number>();
  for (const node of created) {
    const parent = parentOf(tree.path(node));
    createdChildren.set(parent, (createdChildren.get(parent) ?? 0) + 1);
  }

  return [...liveCounters.keys(), ...created]
    .map((node) => {
      const path = tree.path(node);
      const counter = (liveCounters.get(node) ?? 0) + (createdChildren.get(path) ?? 0);
      return { path, missing: tree.cversion(node) - counter };
    })
    .filter(({ missing }) => missing > 0);
}

/** Makes the changes in the running ensemble. They take several requests, so this is not atomic. */
export async function applyChanges(changes: Changes, tree: DataTree, zk: ZooKeeper): Promise<void> {
  const multis = new MultiBatcher(zk);

  for (const path of changes.deleted) await multis.add({ type: "delete", path }, path.length);

  for (const node of changes.created) {
    const path = tree.path(node);
    const data = tree.data(node);
    await multis.add(
      { type: "create", path, data, options: createOptionsOf(tree, node) },
      path.length + (data?.length ?? 0) + aclBytes(tree.acl(node)),
    );
  }

  for (const node of changes.dataSet) {
    const path = tree.path(node);
    const data = tree.data(node);
    await multis.add({ type: "setData", path, data }, path.length + (data?.length ?? 0));
  }

  // A client can raise a sequence counter only by creating children.
  for (const { path, missing } of changes.counters) {
    const child = childOf(path, COUNTER_NODE);
    for (let count = 0; count < missing; count++) {
      await multis.add({ type: "create", path: child }, child.length);
      await multis.add({ type: "delete", path: child }, child.length);
    }
  }
  await multis.send();

  // ACLs are set last, and from the leaves upwards, because they may also lock out this client.
  for (let end = changes.aclSet.length; end > 0; end -= MAX_CONCURRENT_NODES) {
    const batch = changes.aclSet.slice(Math.max(0, end - MAX_CONCURRENT_NODES), end);
    await refuseOnNoAuth(
      Promise.all(batch.map((node) => zk.setAcl(tree.path(node), tree.acl(node)))),
    );
  }
}

/** Combines several changes into one request, up to the size that servers accept. */
class MultiBatcher {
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
    if (ops.length > 0) await refuseOnNoAuth(this.#zk.multi(ops));
  }
}

/** @returns null if the node does not exist */
async function readLiveNode(zk: ZooKeeper, path: string): Promise<LiveNode | null> {
  try {
    const [{ data, stat }, { acl }, children] = await refuseOnNoAuth(
      Promise.all([zk.getData(path), zk.getAcl(path), zk.getChildren(path)]),
    );

    // The cversion that a client sees counts creations and deletions of children.
    const counter = (stat.cversion + stat.numChildren) / 2;
    return { data, acl, children, counter, isEphemeral: stat.ephemeralOwner !== 0n };
  } catch (error) {
    if (error instanceof NoNode) return null;
    throw error;
  }
}

/**
 * The live nodes at and below `path`, children before their parents. Ephemeral nodes are left out,
 * and so are their ancestors, which cannot be deleted.
 */
async function deletablePathsBelow(zk: ZooKeeper, path: string): Promise<readonly string[]> {
  if (isWithin(path, "/zookeeper")) return [];

  const { children, stat } = await refuseOnNoAuth(zk.getChildren2(path));
  if (stat.ephemeralOwner !== 0n) return [];

  const below = await Promise.all(
    children.map((name) => deletablePathsBelow(zk, childOf(path, name))),
  );
  const willBeEmpty = children.every((name, index) => below[index]!.at(-1) === childOf(path, name));
  return willBeEmpty ? [...below.flat(), path] : below.flat();
}

/** Turns a NoAuth error into advice for the operator. */
async function refuseOnNoAuth<T>(answer: Promise<T>): Promise<T> {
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

/** The ancestors of a node from the top down, without the root. */
function ancestorsOf(tree: DataTree, node: Znode): Znode[] {
  const path = tree.path(node);
  const ancestors: Znode[] = [];
  for (let above = parentOf(path); above !== "/" && path !== "/"; above = parentOf(above)) {
    ancestors.unshift(tree.get(above)!);
  }
  return ancestors;
}

function createOptionsOf(tree: DataTree, node: Znode): CreateOptions {
  const acl = tree.acl(node);
  const kind = tree.ephemeralKind(node);
  if (kind === "container") return { acl, container: true };
  if (kind !== "ttl") return { acl };

  // The TTL is stored in the lowest 40 bits of the field ephemeralOwner.
  return { acl, ttlMs: Number(BigInt.asUintN(40, tree.ephemeralOwner(node))) % (MAX_TTL_MS + 1) };
}

function isSameData(one: Buffer | null, other: Buffer | null): boolean {
  // Null and empty data are treated as equal, since clients use either.
  return (one ?? NO_DATA).equals(other ?? NO_DATA);
}

function aclBytes(acl: readonly Acl[]): number {
  return acl.reduce((sum, { scheme, id }) => sum + ACL_ENTRY_BYTES + scheme.length + id.length, 0);
}

function childOf(path: string, name: string): string {
  return path === "/" ? `/${name}` : `${path}/${name}`;
}
