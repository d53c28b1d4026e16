/**
 * Groups of clients that are alive, like Curator's GroupMember. Each member keeps an ephemeral
 * child of the group's node, named by its id. Members that this client may not read are left out.
 */
import type { Loop } from "../async-queue.ts";
import { forEachInBatches } from "../batches.ts";
import { BadArguments, fallbackOn, NoAuth, NoNode } from "../errors.ts";
import { catchUp } from "../limited-operations.ts";
import type { Data } from "../operations.ts";
import { childPath, nameOf, parentOf } from "../paths.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import { type KeptNode, keepNodeInContainers } from "./kept-node.ts";
import type { FollowOptions, ReadOptions, RecipeOptions } from "./options.ts";
import { callLimit, follow, retrying } from "./waiting.ts";

/** The members of a group: the data of each, by its id. */
export type Members = ReadonlyMap<string, Buffer | null>;

/**
 * Makes `id` a member of a group, with some data, in this and every later session. See `keepNode`.
 */
export async function joinGroup(
  zk: ZooKeeper,
  path: string,
  id: string,
  data: Data = null,
  options: RecipeOptions = {},
): Promise<KeptNode> {
  if (typeof id !== "string" || !/^[^/]+$/.test(id)) {
    throw new BadArguments(path, `The id of a member must be a name without a slash, not "${id}"`);
  }

  // The group's node is a container, so that servers delete it after the last member has left.
  return keepNodeInContainers(zk, childPath(path, id), data, options, { containers: 1 });
}

/** Reads the members. One that has crashed is listed until its session has expired. */
export async function groupMembers(
  zk: ZooKeeper,
  path: string,
  options: ReadOptions = {},
): Promise<Members> {
  // With `linearizable` in the limit, each read would cost a txn. One before all reads is enough.
  const limit = callLimit(zk, options, { linearizable: false });
  return retrying(zk, path, limit, async (operations) => {
    if (options.linearizable) await catchUp(operations);
    return readMembers(operations, path, await namesIn(operations, path));
  });
}

/**
 * The members, now and after each change of the members or their data. A change costs one request.
 */
export function followGroup(
  zk: ZooKeeper,
  path: string,
  options: FollowOptions = {},
): Loop<Members> {
  return followMembers(zk, path, options, (members) => members);
}

/** Like `followGroup`, but yields what `view` makes of the members. @internal */
export function followMembers<T>(
  zk: ZooKeeper,
  path: string,
  { signal }: FollowOptions,
  view: (members: Members) => T,
): Loop<T> {
  let known: Members | undefined;

  // `changed` has the paths that events have named. It is null if any member may have changed.
  return follow(zk, path, { signal, recursive: true }, async (operations, changed) => {
    const names = changed === null ? await namesIn(operations, path) : childrenAmong(changed, path);
    const fresh = await readMembers(operations, path, names);

    const members = new Map(changed === null ? [] : known);
    for (const name of names) {
      const data = fresh.get(name);
      if (data === undefined) {
        members.delete(name);
      } else {
        members.set(name, data);
      }
    }

    // The loop yields nothing for undefined.
    if (known !== undefined && areSameMembers(known, members, names)) return undefined;

    known = members;
    return view(new Map(members));
  });
}

/** The names of those paths that are direct children of `parent`. */
function childrenAmong(paths: ReadonlySet<string>, parent: string): string[] {
  return [...paths].filter((path) => path !== parent && parentOf(path) === parent).map(nameOf);
}

/**
 * Whether nothing has changed. `names` are the members that were just read, so only they can be new
 * or have other data. Any other change is a removal, which shows in the size.
 */
function areSameMembers(before: Members, after: Members, names: readonly string[]): boolean {
  return (
    before.size === after.size &&
    names.every((name) => isSameData(before.get(name), after.get(name)))
  );
}

function isSameData(a: Buffer | null | undefined, b: Buffer | null | undefined): boolean {
  return a && b ? a.equals(b) : a === b;
}

function namesIn(zk: Operations, path: string): Promise<readonly string[]> {
  return zk.getChildren(path).catch(fallbackOn([NoNode], []));
}

/** Reads the members with these names, except those that are gone or may not be read. */
async function readMembers(
  zk: Operations,
  path: string,
  names: readonly string[],
): Promise<Members> {
  const members = new Map<string, Buffer | null>();
  await forEachInBatches(names, async (name) => {
    const node = await zk.getData(childPath(path, name)).catch(fallbackOn([NoNode, NoAuth], null));
    if (node !== null) members.set(name, node.data);
  });
  return members;
}
