/**
 * Leader election among clients. It is a lock whose nodes carry the candidates' identities: each
 * candidate creates an ephemeral sequential node, and the one with the lowest number leads.
 * contender.ts does the queueing and keeps the leader's lease.
 */

import { oneOf } from "../arguments.ts";
import type { Loop } from "../async-queue.ts";
import { BadArguments, fallbackOn, NoNode } from "../errors.ts";
import type { Data } from "../operations.ts";
import { childPath } from "../paths.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import { contend } from "./contender.ts";
import type { Lease } from "./lease.ts";
import { sortBySequence } from "./nodes.ts";
import {
  copyRecipeData,
  type FollowOptions,
  type ReadOptions,
  type RecipeOptions,
} from "./options.ts";
import { isContender } from "./turn.ts";
import { callLimit, follow, retrying } from "./waiting.ts";

/** What the leader of an election holds. It leads until `lost` is aborted or it resigns. */
export interface Leadership extends Lease {
  /** The same as `release`. */
  resign(): Promise<void>;
}

/** How each library names the node of a candidate, before the sequence number. */
const NODE_NAMES = { LeaderLatch: "latch-", LeaderSelector: "lock-", kazoo: "__lock__" } as const;

/** The type of the option `peers`. @internal */
export const PEERS = oneOf(...Object.keys(NODE_NAMES));

/** The options of `lead`. */
export interface CandidateOptions extends RecipeOptions {
  /**
   * The other library that takes part in the election: Curator's LeaderLatch (default) or
   * LeaderSelector, or kazoo's Election. Each of the three overlooks the candidates of the other
   * two, and would lead at the same time as they do. Without this option, the call rejects with
   * BadArguments if it finds a candidate of LeaderSelector or kazoo.
   */
  readonly peers?: "LeaderLatch" | "LeaderSelector" | "kazoo";
}

/**
 * Resolves when this client leads. It remains a candidate across lost connections and expired
 * sessions. After the leadership is lost, call it again; `runAsLeader` does that for you.
 * @param path parent of the candidates' nodes; created as a container if it is missing
 * @param identity returned by `currentLeader` to other clients, for example an address
 */
export async function lead(
  zk: ZooKeeper,
  path: string,
  identity: Data,
  options: CandidateOptions = {},
): Promise<Leadership> {
  const call = callLimit(zk, options, {}, { peers: PEERS });
  const { peers = "LeaderLatch", acl } = options;

  const contest = {
    path,
    names: [NODE_NAMES[peers]],
    data: copyRecipeData(path, identity),
    acl,
    checkNames: (names: readonly string[]) => {
      if (options.peers === undefined) rejectOtherLibraries(path, names);
    },
  } as const;
  const lease = await contend(zk, contest, call);
  return Object.assign(lease, { resign: lease.release });
}

/** @throws BadArguments if one of these candidates would overlook a node with the default name */
function rejectOtherLibraries(path: string, names: readonly string[]): void {
  for (const peers of ["LeaderSelector", "kazoo"] as const) {
    const isTheirs = (name: string): boolean =>
      name.replace(/\d{10}$/, "").endsWith(NODE_NAMES[peers]);
    if (!names.some(isTheirs)) continue;

    throw new BadArguments(
      path,
      `The election has a candidate of ${peers}, which would lead at the same time as this ` +
        `client. Pass the option peers: "${peers}"`,
    );
  }
}

/**
 * The identity of the first candidate, or null if there is none. A leader that is cut off from the
 * servers is still named until its session has expired, although it has stepped down before that.
 */
export async function currentLeader(
  zk: ZooKeeper,
  path: string,
  options: ReadOptions = {},
): Promise<Buffer | null> {
  const first = await retrying(zk, path, callLimit(zk, options), (operations) =>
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
  // The name of the leader's node: undefined before the first read, null without a leader.
  let previousName: string | null | undefined;

  return follow(zk, path, { signal }, async (operations) => {
    const first = await firstCandidate(operations, path);
    const name = first?.name ?? null;
    // The loop yields nothing for undefined.
    if (name === previousName) return undefined;

    previousName = name;
    return first?.identity ?? null;
  });
}

/** Finds the candidate with the lowest sequence number, and skips nodes that are no candidates. */
async function firstCandidate(
  zk: Operations,
  path: string,
): Promise<{ name: string; identity: Buffer } | null> {
  const names = await zk.getChildren(path).catch(fallbackOn([NoNode], []));

  for (const name of sortBySequence(names)) {
    const node = await zk.getData(childPath(path, name)).catch(fallbackOn([NoNode], null));
    // The candidate has just left, so the list is outdated.
    if (node === null) return firstCandidate(zk, path);
    if (isContender(name, node.stat)) return { name, identity: node.data ?? Buffer.alloc(0) };
  }
  return null;
}
