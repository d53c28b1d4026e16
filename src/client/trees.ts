/**
 * Operations that take several requests: creating a node with its ancestors, and deleting one with
 * its descendants. Other clients may change the same nodes in between, so both repeat their steps
 * until they succeed.
 */
import type { Acl } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../common/protocol/error-codes.ts";
import { NoAuth, NodeExists, NoNode, NotEmpty, ZooKeeperError } from "./errors.ts";
import type { CreateOptions, CreateWithParents, Data, TransactionOp } from "./operations.ts";
import { childPath, parentOf } from "./paths.ts";
import type { DataResult, MultiResult, Stat } from "./replies.ts";

/** Number of children that are deleted at a time. */
const CONCURRENT_DELETES = 256;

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
 * had a child, which servers would never delete.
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
    const all = [
      ...missing.map((path, index) => ({ path, data: null, options: optionsAt(index) })),
      ...nodes,
    ];

    try {
      if (all.length === 1) return [await zk.create(first.path, first.data, first.options)];
      const results = await zk.multi(all.map((node) => ({ type: "create", ...node })));
      return results.slice(missing.length).map((result) => (result as { path: string }).path);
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

/**
 * Whether a node exists. A server may answer NoAuth for a node that the client may not read, which
 * shows that the node exists.
 */
export function nodeExists(zk: BasicOperations, path: string): Promise<boolean> {
  return zk.exists(path).then((stat) => stat !== null, fallbackOn([NoAuth], true));
}

/** Deletes a node and its descendants, leaves first. A node that is already gone is no error. */
export async function deleteAll(zk: BasicOperations, path: string): Promise<void> {
  for (let round = 1; ; round++) {
    // The deletion is tried before the children are listed, because most nodes are leaves, and a
    // leaf can be deleted without the permission to read it.
    const tolerated = round < MAX_ROUNDS ? [NotEmpty] : [];
    const isGone = await zk
      .delete(path)
      .then(() => true, fallbackOn([NoNode], true))
      .catch(fallbackOn(tolerated, false));
    if (isGone) return;

    const names = await zk.getChildren(path).catch(fallbackOn([NoNode], []));
    for (let start = 0; start < names.length; start += CONCURRENT_DELETES) {
      const deletions = names
        .slice(start, start + CONCURRENT_DELETES)
        .map((name) => deleteAll(zk, childPath(path, name)));
      throwIfAnyFailed(await Promise.allSettled(deletions));
    }
  }
}

/**
 * Of several errors it prefers one with `outcomeUnknown`, so that the caller learns that a deletion
 * may still take effect.
 */
function throwIfAnyFailed(outcomes: readonly PromiseSettledResult<void>[]): void {
  const errors = outcomes.flatMap((outcome) =>
    outcome.status === "rejected" ? outcome.reason : [],
  );
  if (errors.length === 0) return;

  throw (
    errors.find((error) => error instanceof ZooKeeperError && error.outcomeUnknown) ?? errors[0]
  );
}

/**
 * Returns a handler for `catch` that turns errors of these classes into the value, and throws all
 * others again.
 */
export function fallbackOn<const T>(
  types: readonly (new (...args: never[]) => Error)[],
  value: T,
): (error: unknown) => T {
  return (error) => {
    if (types.some((type) => error instanceof type)) return value;
    throw error;
  };
}
