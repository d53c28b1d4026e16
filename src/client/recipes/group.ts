/**
 * Groups of clients that are alive, like Curator's GroupMember. Members that this client may not
 * read are left out.
 */
import type { Loop } from "../async-queue.ts";
import { BadArguments, NoAuth, NoNode } from "../errors.ts";
import { catchUp } from "../limited-operations.ts";
import type { Data } from "../operations.ts";
import { childPath, nameOf, parentOf } from "../paths.ts";
import { unless } from "../trees.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import { type KeptNode, keepBelow } from "./kept-node.ts";
import type { FollowOptions, ReadOptions, RecipeOptions } from "./options.ts";
import { callLimit, follow, persistently } from "./waiting.ts";

/** Data by member. */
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
    throw new BadArguments(path, `The id of a member is text without a slash, not "${id}"`);
  }
  return keepBelow(zk, childPath(path, id), data, options, 1);
}

/** A member that has crashed is listed until its session has expired. */
export async function groupMembers(
  zk: ZooKeeper,
  path: string,
  options: ReadOptions = {},
): Promise<Members> {
  const limit = callLimit(zk, options, { linearizable: false });
  return persistently(zk, path, limit, async (operations) => {
    if (options.linearizable) await catchUp(operations);
    return read(operations, path, await namesIn(operations, path));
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

/** @internal */
export function followMembers<T>(
  zk: ZooKeeper,
  path: string,
  { signal }: FollowOptions,
  view: (members: Members) => T,
): Loop<T> {
  let known: Members | undefined;
  return follow(zk, path, { signal, recursive: true }, async (operations, changed) => {
    const paths = [...(changed ?? [])].filter((one) => one !== path && parentOf(one) === path);
    const names = changed === null ? await namesIn(operations, path) : paths.map(nameOf);
    const members = new Map(changed === null ? [] : known);
    const fresh = await read(operations, path, names);
    for (const name of names) {
      const data = fresh.get(name);
      if (data === undefined) {
        members.delete(name);
      } else {
        members.set(name, data);
      }
    }
    if (
      known?.size === members.size &&
      names.every((name) => isSame(known?.get(name), members.get(name)))
    ) {
      if (changed !== null || [...known.keys()].every((name) => members.has(name))) {
        return undefined;
      }
    }
    known = members;
    return view(new Map(members));
  });
}

function isSame(a: Buffer | null | undefined, b: Buffer | null | undefined): boolean {
  return a && b ? a.equals(b) : a === b;
}

function namesIn(zk: Operations, path: string): Promise<readonly string[]> {
  return zk.getChildren(path).catch(unless([NoNode], []));
}

async function read(zk: Operations, path: string, names: readonly string[]): Promise<Members> {
  const reads = names.map((name) =>
    zk.getData(childPath(path, name)).catch(unless([NoNode, NoAuth], null)),
  );
  return new Map(
    (await Promise.all(reads)).flatMap((node, index) =>
      node === null ? [] : [[names[index]!, node.data]],
    ),
  );
}
