/**
 * Restores nodes from an earlier state in a running ensemble through the client protocol: data,
 * ACLs, containers, TTLs, quotas, and the counters for sequential nodes. Versions, zxids and times
 * cannot be set by a client and start anew. Ephemeral nodes belong to sessions and are not changed
 * on either side.
 *
 * The first step compares both trees, so an interrupted restore can simply be repeated.
 */
import {
  createRequestBytes,
  DEFAULT_MAX_REQUEST_BYTES,
  forEachInBatches,
  mapInBatches,
  multisOf,
} from "../../client/batches.ts";
import { NoAuth, NoNode } from "../../client/errors.ts";
import type { CreateOptions, TransactionOp } from "../../client/operations.ts";
import { childPath } from "../../client/paths.ts";
import { deleteInMultis } from "../../client/trees.ts";
import { walkPaths } from "../../client/walk.ts";
import type { ZooKeeper } from "../../client/zookeeper.ts";
import { parentOf } from "../../common/protocol/path.ts";
import type { DataTree } from "../../server/tree/data-tree.ts";
import { nodesBelow } from "../../server/tree/data-tree.ts";
import { CONFIG_PATH } from "../../server/tree/database.ts";
import { MAX_TTL_MS } from "../../server/tree/ephemeral-owner.ts";
import { QUOTA_PATH, STATS_NAME } from "../../server/tree/quota.ts";
import type { Znode } from "../../server/tree/store/znode-records.ts";
import { isSameAcl, isWithin } from "./compare.ts";
import { Refusal } from "./refusal.ts";

/** The child that is created and deleted again to raise its parent's sequence counter. */
const COUNTER_NODE = "restored-counter";

const NO_DATA = Buffer.alloc(0);

/** Is called for each node or batch, with a function that says how far the work is. */
type ShowProgress = (describe: () => string) => void;

/** What a restore has to do. The Znodes belong to the earlier tree. */
export interface Changes {
  /** Sorted so that parents precede their children. */
  readonly created: readonly Znode[];
  readonly dataSet: readonly Znode[];
  readonly aclSet: readonly Znode[];
  /** Number of live nodes that the earlier tree does not have. */
  readonly deletedCount: number;
  /** Finds those nodes again, children before their parents. They can be too many to keep. */
  deletedPaths(): AsyncGenerator<string>;
  /**
   * The nodes whose sequence counter would stay below its earlier value even after the missing
   * children are created, and by how much. A new sequential node could then get a used number.
   */
  readonly counters: ReadonlyMap<Znode, number>;
  /** Number of ephemeral nodes in the earlier tree. */
  readonly ephemerals: number;
}

/** How a node in the running ensemble compares with the earlier one. */
interface LiveNode {
  readonly hasSameData: boolean;
  readonly hasSameAcl: boolean;
  /** Number of children ever created. */
  readonly counter: number;
  readonly isEphemeral: boolean;
}

/**
 * Determines the changes that restore `top`, everything below it and their quotas to the state in
 * the tree, without executing them.
 *
 * @throws Refusal if `top` did not exist or cannot be written by a client, a node has become
 * ephemeral, or a permission is missing
 */
export async function compareWithLive(
  tree: DataTree,
  top: string,
  zk: ZooKeeper,
  showProgress: ShowProgress = () => {},
): Promise<Changes> {
  if (tree.get(top) === undefined)
    throw new Refusal(`The node ${top} did not exist at the moment that is to be restored.`);
  if (isOutOfReach(top, zk)) {
    throw new Refusal(
      `${top} cannot be restored: only a reconfig changes ${CONFIG_PATH}, and a client with a ` +
        "chroot does not reach /zookeeper.",
    );
  }

  const includesQuotas = top === "/" || isWithin(top, "/zookeeper");
  const tops = includesQuotas ? [top] : [top, QUOTA_PATH + top];
  const starts = tops.flatMap((path) => (isOutOfReach(path, zk) ? [] : (tree.get(path) ?? [])));

  const created: Znode[] = [];
  const dataSet: Znode[] = [];
  const aclSet: Znode[] = [];
  const counters = new Map<Znode, number>();
  let ephemerals = 0;

  const setShortfall = (node: Znode, count: number): void => {
    if (count > 0 && !isWithin(tree.path(node), "/zookeeper")) {
      counters.set(node, count);
    } else {
      counters.delete(node);
    }
  };

  const addCreation = (node: Znode): void => {
    created.push(node);
    setShortfall(node, tree.cversion(node));

    const parent = tree.parent(node);
    if (parent !== undefined) setShortfall(parent, (counters.get(parent) ?? 0) - 1);
  };

  for (const start of starts) {
    for (const node of ancestorsOf(tree, start)) {
      if ((await readLiveNode(zk, tree, node)) === null) addCreation(node);
    }

    for await (const { node, live } of withLiveNodes(zk, tree, start, showProgress)) {
      if (tree.ephemeralKind(node) === "ephemeral") {
        ephemerals++;
      } else if (live === null) {
        addCreation(node);
      } else if (live.isEphemeral) {
        throw new Refusal(
          `${tree.path(node)} cannot be restored: it is now an ephemeral node of a running ` +
            "session, but it was not ephemeral in the backup.",
        );
      } else {
        if (!live.hasSameData && !isQuotaUsage(tree.path(node))) dataSet.push(node);
        if (!live.hasSameAcl) aclSet.push(node);
        setShortfall(node, tree.cversion(node) - live.counter);
      }
    }
  }

  let deletedCount = 0;
  let maxCzxid = 0;
  for (const root of tops) {
    for await (const { czxid } of surplusNodes(zk, tree, root, showProgress)) {
      deletedCount++;
      maxCzxid = Math.max(maxCzxid, czxid);
    }
  }

  // The operator is not told of nodes that are created from now on, so those must stay.
  async function* deletedPaths(): AsyncGenerator<string> {
    if (deletedCount === 0) return;
    for (const root of tops) {
      for await (const { path } of surplusNodes(zk, tree, root, showProgress, maxCzxid)) yield path;
    }
  }

  return { created, dataSet, aclSet, deletedCount, deletedPaths, counters, ephemerals };
}

/** Each node of the earlier subtree with its live counterpart, parents before their children. */
async function* withLiveNodes(
  zk: ZooKeeper,
  tree: DataTree,
  top: Znode,
  showProgress: ShowProgress,
) {
  // If a node is missing, so is everything below it, and that need not be read.
  let missing: string | null = null;
  const isKnownMissing = (node: Znode) => missing !== null && isWithin(tree.path(node), missing);

  const nodes = nodesBelow(tree, top).filter((node) => !isOutOfReach(tree.path(node), zk));

  const pairs = mapInBatches(nodes, async (node) => ({
    node,
    live: isKnownMissing(node) ? null : await readLiveNode(zk, tree, node),
  }));

  let count = 0;
  for await (const pair of pairs) {
    if (pair.live === null && !isKnownMissing(pair.node)) missing = tree.path(pair.node);
    count++;
    showProgress(() => `Compared ${count} nodes of the backup`);
    yield pair;
  }
}

/** Only a reconfig changes the configuration, and a chroot hides all of /zookeeper. */
function isOutOfReach(path: string, zk: ZooKeeper): boolean {
  return isWithin(path, zk.chroot ? "/zookeeper" : CONFIG_PATH);
}

/** The servers write the data of such a node. They count the quota's subtree when it is created. */
function isQuotaUsage(path: string): boolean {
  return isWithin(path, QUOTA_PATH) && path.endsWith(STATS_NAME);
}

/** Whether the backup has quotas within `top` that this client cannot restore. */
export function skipsQuotas(tree: DataTree, top: string, zk: ZooKeeper): boolean {
  const quotas = tree.get(top === "/" ? QUOTA_PATH : QUOTA_PATH + top);
  return quotas !== undefined && isOutOfReach(QUOTA_PATH, zk) && tree.descendantCount(quotas) > 0;
}

/** @returns null if the node does not exist */
async function readLiveNode(zk: ZooKeeper, tree: DataTree, node: Znode): Promise<LiveNode | null> {
  const path = tree.path(node);
  try {
    const [{ data, stat }, { acl }] = await Promise.all([zk.getData(path), zk.getAcl(path)]);
    return {
      hasSameData: isSameData(data, tree.data(node)),
      hasSameAcl: isSameAcl(acl, tree.acl(node)),
      // The cversion that a client sees counts creations and deletions of children.
      counter: (stat.cversion + stat.numChildren) / 2,
      isEphemeral: stat.ephemeralOwner !== 0n,
    };
  } catch (error) {
    return error instanceof NoNode ? null : refuseOnNoAuth(error);
  }
}

/**
 * The live nodes below `top` that the earlier tree does not have, children before their parents.
 * Ephemeral nodes and those created after `maxCzxid` are kept, and so are their ancestors.
 */
async function* surplusNodes(
  zk: ZooKeeper,
  tree: DataTree,
  top: string,
  showProgress: ShowProgress,
  maxCzxid = Number.POSITIVE_INFINITY,
): AsyncGenerator<{ readonly path: string; readonly czxid: number }> {
  const skips = (path: string): boolean => {
    const earlier = tree.get(path);
    const wasEphemeral = earlier !== undefined && tree.ephemeralKind(earlier) === "ephemeral";
    return wasEphemeral || isOutOfReach(path, zk);
  };
  if (skips(top)) return;

  const paths = walkPaths(zk, top, { childrenFirst: true, skips, onUnreadable: refuseOnNoAuth });
  const nodes = mapInBatches(paths, async (path) => ({
    path,
    stat: tree.get(path) === undefined ? await zk.exists(path) : null,
  }));

  // A node comes right after its descendants. So the last kept node shows if any of them is kept.
  let lastKept = "";
  let count = 0;
  for await (const { path, stat } of nodes) {
    count++;
    showProgress(() => `Visited ${count} nodes of the ensemble`);
    if (stat === null) continue;

    if (stat.ephemeralOwner !== 0n || stat.czxid > maxCzxid) lastKept = path;
    if (!isWithin(lastKept, path)) yield { path, czxid: stat.czxid };
  }
}

/**
 * Makes the changes in the running ensemble. They take several requests, so this is not atomic.
 *
 * @param maxRequestBytes the servers' jute.maxbuffer
 */
export async function applyChanges(
  changes: Changes,
  tree: DataTree,
  zk: ZooKeeper,
  showProgress: ShowProgress = () => {},
  maxRequestBytes?: number,
): Promise<void> {
  let count = 0;
  const describeProgress = () => `Made ${count} changes`;

  const limits = { maxRequestBytes, chroot: zk.chroot };
  try {
    for await (count of deleteInMultis(zk, changes.deletedPaths(), limits)) {
      showProgress(describeProgress);
    }
  } catch (error) {
    refuseOnNoAuth(error);
  }

  for await (const ops of multisOf(opsOf(changes, tree), limits)) {
    await apply(zk, ops, maxRequestBytes).catch(refuseOnNoAuth);
    count += ops.length;
    showProgress(describeProgress);
  }

  // A quota takes effect with its usage node, so it cannot reject the writes above. The servers
  // count a subtree for each of these nodes, and so accept only few in one multi.
  for (const node of changes.created.filter((it) => isQuotaUsage(tree.path(it)))) {
    await apply(zk, [creationOf(tree, node)], maxRequestBytes).catch(refuseOnNoAuth);
  }

  // ACLs are set last, and from the leaves upwards, because they may also lock out this client.
  await forEachInBatches(changes.aclSet.toReversed(), async (node) => {
    await zk.setAcl(tree.path(node), tree.acl(node)).catch(refuseOnNoAuth);
    count++;
    showProgress(describeProgress);
  });
}

/** A value may only just have fitted the request that wrote it. So no multi is put around one. */
async function apply(
  zk: ZooKeeper,
  ops: readonly TransactionOp[],
  maxRequestBytes = DEFAULT_MAX_REQUEST_BYTES,
): Promise<void> {
  const sole = ops.length === 1 ? ops[0] : undefined;

  if (sole?.type === "setData") {
    await zk.setData(sole.path, sole.data);
  } else if (sole?.type !== "create") {
    await zk.multi(ops);
  } else if (createRequestBytes(sole, zk.chroot) <= maxRequestBytes) {
    await zk.create(sole.path, sole.data, sole.options);
  } else {
    // A setData has room for more data than a create.
    await zk.create(sole.path, NO_DATA, sole.options);
    await zk.setData(sole.path, sole.data!);
  }
}

/** The ops that restore nodes, their data and their counters. */
function* opsOf(changes: Changes, tree: DataTree): Generator<TransactionOp> {
  for (const node of changes.created) {
    if (!isQuotaUsage(tree.path(node))) yield creationOf(tree, node);
  }

  for (const node of changes.dataSet) {
    yield { type: "setData", path: tree.path(node), data: tree.data(node) };
  }

  // A client can raise a sequence counter only by creating children.
  for (const [node, shortfall] of changes.counters) {
    const path = childPath(tree.path(node), COUNTER_NODE);
    for (let count = 0; count < shortfall; count++) {
      yield { type: "create", path };
      yield { type: "delete", path };
    }
  }
}

/** Throws the error again, or in place of a NoAuth, advice for the operator. */
function refuseOnNoAuth(error: unknown): never {
  if (!(error instanceof NoAuth)) throw error;

  const where = error.path === null ? "some of these nodes" : error.path;
  throw new Refusal(
    `This client has no permission for ${where}: ` +
      "authenticate with full permissions, for example as the super user.",
  );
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

function creationOf(tree: DataTree, node: Znode): TransactionOp {
  const options = createOptionsOf(tree, node);
  return { type: "create", path: tree.path(node), data: tree.data(node), options };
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
