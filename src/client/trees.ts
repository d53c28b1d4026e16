/**
 * Creates and deletes nodes together with their ancestors or descendants, while other clients
 * change them too.
 */
import type { Acl } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../common/protocol/error-codes.ts";
import { NoAuth, NodeExists, NoNode, NotEmpty, ZooKeeperError } from "./errors.ts";
import type { CreateOptions, CreateWithParents, Data, TransactionOp } from "./operations.ts";
import { childPath, parentOf } from "./paths.ts";
import type { DataResult, MultiResult, Stat } from "./replies.ts";

/** Number of children that are deleted at a time. */
const DELETES_AT_ONCE = 256;
/** A node that has children again so often is kept alive by somebody. */
const MAX_ROUNDS = 10;

/** What the operations of several requests are made of. */
export interface BasicOperations {
  exists(path: string): Promise<Stat | null>;
  getData(path: string): Promise<DataResult>;
  getChildren(path: string): Promise<readonly string[]>;
  create(path: string, data: Data, options: CreateWithParents): Promise<string>;
  setData(path: string, data: Data, version?: number): Promise<Stat>;
  delete(path: string): Promise<void>;
  multi(ops: readonly TransactionOp[]): Promise<readonly MultiResult[]>;
}

export interface NewNode {
  readonly path: string;
  readonly data: Data;
  readonly options: CreateOptions;
}

/**
 * Creates siblings and their missing ancestors in one transaction. It needs no permission above the
 * nearest ancestor that exists, and leaves no empty container behind, which servers would never
 * delete. `containers`: so many of the nearest ancestors are containers. The others are persistent,
 * because the application may keep data in them.
 * @returns the paths of the siblings
 */
export async function createWithParents(
  zk: BasicOperations,
  nodes: readonly [NewNode, ...NewNode[]],
  { acl, containers = 0 }: { readonly acl: readonly Acl[]; readonly containers?: number },
): Promise<string[]> {
  const [first] = nodes;
  for (let missing: string[] = []; ; ) {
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
      const wasFaster = error instanceof NodeExists && missing.includes(error.path as string);
      if (!(error instanceof NoNode) && !wasFaster) throw error;
    }
    missing = [];
    for (let path = parentOf(first.path); !(await isThere(zk, path)); path = parentOf(path)) {
      if (path === "/") {
        throw new NoNode(
          ErrorCode.NONODE,
          first.path,
          `The chroot does not exist, for ${first.path}`,
        );
      }
      missing.unshift(path);
    }
  }
}

/** Servers may refuse `exists` of a node that the client may not read. */
export function isThere(zk: BasicOperations, path: string): Promise<boolean> {
  return zk.exists(path).then((stat) => stat !== null, unless([NoAuth], true));
}

export async function deleteAll(zk: BasicOperations, path: string): Promise<void> {
  // Most nodes are leaves, and a leaf can be deleted without permission to read it.
  for (let round = 1; ; round++) {
    const isDeleted = zk.delete(path).then(() => true, unless([NoNode], true));
    if (await isDeleted.catch(unless(round < MAX_ROUNDS ? [NotEmpty] : [], false))) return;
    const names = await zk.getChildren(path).catch(unless([NoNode], []));
    for (let at = 0; at < names.length; at += DELETES_AT_ONCE) {
      const deletions = names
        .slice(at, at + DELETES_AT_ONCE)
        .map((name) => deleteAll(zk, childPath(path, name)));
      const failures = (await Promise.allSettled(deletions)).flatMap((it) =>
        it.status === "rejected" ? it.reason : [],
      );
      if (failures.length > 0) {
        throw (
          failures.find((it) => it instanceof ZooKeeperError && it.outcomeUnknown) ?? failures[0]
        );
      }
    }
  }
}

/** For `catch`: returns the value for errors of these classes, and throws the others. */
export function unless<const T>(
  types: readonly (new (...args: never[]) => Error)[],
  value: T,
): (error: unknown) => T {
  return (error) => {
    if (types.some((type) => error instanceof type)) return value;
    throw error;
  };
}
