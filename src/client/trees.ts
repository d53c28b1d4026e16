/**
 * Operations that take several requests: creating a node with its ancestors, and deleting one with
 * its descendants. Other clients may change the same nodes in between, so both repeat their steps
 * until they succeed.
 */
import type { Acl } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../common/protocol/error-codes.ts";
import { forEachInBatches, type MultiLimits, multisOf, type Sequence } from "./batches.ts";
import { fallbackOn, NoAuth, NodeExists, NoNode, NotEmpty } from "./errors.ts";
import type { CreateOptions, CreateWithParents, Data, TransactionOp } from "./operations.ts";
import { parentOf } from "./paths.ts";
import type { DataResult, MultiResult, Stat } from "./replies.ts";
import { walkPaths } from "./walk.ts";

/**
 * `deleteAll` gives up on a node that still has children after this many attempts, because another
 * client keeps creating them.
 */
const MAX_ROUNDS = 10;

/** The operations of a client from which those with several requests are built. */
export interface BasicOperations {
  exists(path: string): Promise<Stat | null>;
  getData(path: string): Promise<DataResult>;
  getChildren(path: string): Promise<readonly string[]>;
  create(path: string, data: Data, options: CreateWithParents): Promise<string>;
  setData(path: string, data: Data, version?: number): Promise<Stat>;
  delete(path: string): Promise<void>;
  multi(ops: readonly TransactionOp[]): Promise<readonly MultiResult[]>;
}

/** The arguments of one create. */
export interface NewNode {
  readonly path: string;
  readonly data: Data;
  readonly options: CreateOptions;
}

/**
 * Creates sibling nodes and their missing ancestors in one transaction. So it needs no permission
 * above the nearest ancestor that exists. And a crash cannot leave behind a container that never
 * had a child, which servers would never delete. Only if hundreds of ancestors are missing, the
 * upper ones get transactions of their own.
 * @param acl the access control list of the ancestors
 * @param containers how many of the nearest ancestors are created as containers. The others are
 * persistent, because the application may keep data in them.
 * @returns the paths of the siblings
 */
export async function createWithParents(
  zk: BasicOperations,
  nodes: readonly [NewNode, ...NewNode[]],
  { acl, containers = 0 }: { readonly acl: readonly Acl[]; readonly containers?: number },
): Promise<string[]> {
  const [first] = nodes;

  // The missing ancestors, from the top down. The first attempt assumes that there are none.
  let missing: string[] = [];
  for (;;) {
    const optionsAt = (index: number) => ({ acl, container: index >= missing.length - containers });
    const ancestors = missing.map((path, index) => ({ path, options: optionsAt(index) }));
    const ops = [...ancestors, ...nodes].map((node) => ({ type: "create", ...node }) as const);

    try {
      if (ops.length === 1) return [await zk.create(first.path, first.data, first.options)];

      const persistent = ops.splice(0, Math.max(0, missing.length - containers));
      const rest = persistent.length === 0 ? [] : await sendAllButLastMulti(zk, persistent);
      const results = await zk.multi([...rest, ...ops]);
      return results.slice(-nodes.length).map((result) => (result as { path: string }).path);
    } catch (error) {
      const wasAncestorCreated =
        error instanceof NodeExists && missing.includes(error.path as string);
      if (!(error instanceof NoNode) && !wasAncestorCreated) throw error;
    }

    // An ancestor is missing, or another client has just created one. Find out which are missing
    // now.
    missing = [];
    for (let path = parentOf(first.path); !(await nodeExists(zk, path)); path = parentOf(path)) {
      if (path === "/") {
        throw new NoNode(
          ErrorCode.NONODE,
          first.path,
          `Cannot create ${first.path}, because the chroot in the connect string does not exist. ` +
            "Create that node first, with a client that has no chroot",
        );
      }
      missing.unshift(path);
    }
  }
}

/** Groups the ops into multis, and returns the ops of the last one instead of sending them. */
async function sendAllButLastMulti(
  zk: BasicOperations,
  ops: readonly TransactionOp[],
): Promise<TransactionOp[]> {
  let unsent: TransactionOp[] = [];
  for await (const multi of multisOf(ops)) {
    if (unsent.length > 0) await zk.multi(unsent);
    unsent = multi;
  }
  return unsent;
}

/**
 * Whether a node exists. A server may answer NoAuth for a node that the client may not read, which
 * shows that the node exists.
 */
export function nodeExists(zk: BasicOperations, path: string): Promise<boolean> {
  return zk.exists(path).then((stat) => stat !== null, fallbackOn([NoAuth], true));
}

/** Deletes a node and its descendants, leaves first. A node that is already gone is no error. */
export async function deleteAll(zk: BasicOperations, root: string): Promise<void> {
  // Most nodes are leaves. And after this write, the walk sees all earlier writes of other clients.
  let isGone = await deleteIfEmpty(zk, root);

  for (let round = 1; !isGone; round++) {
    if (round === MAX_ROUNDS) return zk.delete(root).catch(fallbackOn([NoNode], undefined));

    // A leaf can be deleted without the permission to read it. So a refusal to list a node's
    // children counts only if that node turns out to have some.
    const refusals = new Map<string | null, NoAuth>();
    const onUnreadable = (error: NoAuth) => refusals.set(error.path, error);

    // A session's requests are executed in order, so a parent can be in the batch of its children.
    const paths = walkPaths(zk, root, { childrenFirst: true, onUnreadable });
    await forEachInBatches(paths, async (path) => {
      const wasEmpty = await deleteIfEmpty(zk, path);
      if (!wasEmpty && refusals.has(path)) throw refusals.get(path);

      refusals.delete(path);
      if (path === root) isGone = wasEmpty;
    });
  }
}

/**
 * Deletes nodes in the given order, and yields how many are gone after each multi. A node that has
 * got a new child remains. If a server refuses a node, the whole multi of that node remains, and
 * the error is thrown.
 */
export async function* deleteInMultis(
  zk: BasicOperations,
  paths: Sequence<string>,
  limits: MultiLimits,
): AsyncGenerator<number> {
  async function* deletions(): AsyncGenerator<TransactionOp> {
    for await (const path of paths) yield { type: "delete", path };
  }

  let count = 0;
  for await (const ops of multisOf(deletions(), limits)) {
    const results = await zk.multi(ops).catch(fallbackOn([NoNode, NotEmpty], null));
    if (results !== null) {
      count += ops.length;
    } else {
      // The tree has changed since it was listed. That must not keep the other nodes alive.
      await forEachInBatches(ops, async ({ path }) => {
        if (await deleteIfEmpty(zk, path)) count++;
      });
    }
    yield count;
  }
}

/** @returns true if the node is gone, whoever has deleted it; false if it has children */
function deleteIfEmpty(zk: BasicOperations, path: string): Promise<boolean> {
  return zk
    .delete(path)
    .then(() => true, fallbackOn([NoNode], true))
    .catch(fallbackOn([NotEmpty], false));
}
