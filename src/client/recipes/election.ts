/** Leader election among clients: the candidate that has waited longest leads. */

import { oneOf } from "../arguments.ts";
import type { Loop } from "../async-queue.ts";
import { NoNode } from "../errors.ts";
import type { Data } from "../operations.ts";
import { childPath } from "../paths.ts";
import { unless } from "../trees.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import { contend } from "./contender.ts";
import type { Lease } from "./lease.ts";
import { inOrder } from "./nodes.ts";
import {
  type FollowOptions,
  limitedData,
  type ReadOptions,
  type RecipeOptions,
} from "./options.ts";
import { isContender } from "./turn.ts";
import { callLimit, follow, persistently } from "./waiting.ts";

export interface Leadership extends Lease {
  /** The same as `release`. */
  resign(): Promise<void>;
}

const NAMES = { LeaderLatch: "latch-", LeaderSelector: "lock-", kazoo: "__lock__" } as const;

export interface CandidateOptions extends RecipeOptions {
  /**
   * The other library that takes part: Curator's LeaderLatch (default) or LeaderSelector, or
   * kazoo's Election. Each of the three overlooks the candidates of the others, and would lead
   * beside them.
   */
  readonly peers?: keyof typeof NAMES;
}

/**
 * Resolves when this client leads. It remains a candidate across lost connections and expired
 * sessions. After the leadership is lost, call it again.
 * @param path parent of the candidates' nodes; created as a container if it is missing
 * @param identity returned by `currentLeader` to other clients, for example an address
 */
export async function lead(
  zk: ZooKeeper,
  path: string,
  identity: Data,
  options: CandidateOptions = {},
): Promise<Leadership> {
  const call = callLimit(zk, options, {}, { peers: oneOf(...Object.keys(NAMES)) });
  const { peers = "LeaderLatch", acl } = options;
  const contest = { path, names: [NAMES[peers]], data: limitedData(path, identity), acl } as const;
  const lease = await contend(zk, contest, call);
  return Object.assign(lease, { resign: lease.release });
}

/**
 * The identity of the first candidate, or null if there is none. One that is cut off is named until
 * its session has expired, although it has stepped down before.
 */
export async function currentLeader(
  zk: ZooKeeper,
  path: string,
  options: ReadOptions = {},
): Promise<Buffer | null> {
  const first = await persistently(zk, path, callLimit(zk, options), (operations) =>
    firstCandidate(operations, path),
  );
  return first?.identity ?? null;
}

/** What `currentLeader` returns, now and after each change of the leader. */
export function followLeader(
  zk: ZooKeeper,
  path: string,
  { signal }: FollowOptions = {},
): Loop<Buffer | null> {
  let seen: string | null | undefined;
  return follow(zk, path, { signal }, async (operations) => {
    const first = await firstCandidate(operations, path);
    if ((first?.name ?? null) === seen) return undefined;
    seen = first?.name ?? null;
    return first?.identity ?? null;
  });
}

async function firstCandidate(
  zk: Operations,
  path: string,
): Promise<{ name: string; identity: Buffer } | null> {
  for (const name of inOrder(await zk.getChildren(path).catch(unless([NoNode], [])))) {
    const node = await zk.getData(childPath(path, name)).catch(unless([NoNode], null));
    if (node === null) return firstCandidate(zk, path);
    if (isContender(name, node.stat)) return { name, identity: node.data ?? Buffer.alloc(0) };
  }
  return null;
}
