/**
 * Barriers: clients that wait for each other. Compatible with Curator's DistributedBarrier and
 * DistributedDoubleBarrier, and with kazoo's DoubleBarrier.
 */
import { BadVersion, NoAuth, NodeExists, NoNode } from "../errors.ts";
import { subscribe } from "../events.ts";
import type { Limit, WaitOptions } from "../limit.ts";
import { OPEN_ACL } from "../operations.ts";
import { childPath } from "../paths.ts";
import { createWithParents, unless } from "../trees.ts";
import type { WatchedEvent } from "../watches.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import type { GuardedClient } from "./lease.ts";
import { uniqueId } from "./nodes.ts";
import { type RecipeOptions, requireCount } from "./options.ts";
import { briefly, callLimit, limitsOf, persistently, until, workLimit } from "./waiting.ts";

/**
 * Closes a barrier, so that clients that call `passBarrier` wait. It remains closed when this
 * client ends.
 */
export async function closeBarrier(
  zk: GuardedClient,
  path: string,
  options: RecipeOptions = {},
): Promise<void> {
  const created = zk
    .with(limitsOf(options))
    .create(path, null, { acl: options.acl ?? OPEN_ACL, parents: true });
  await created.catch(unless([NodeExists], null));
}

export async function openBarrier(
  zk: GuardedClient,
  path: string,
  options: WaitOptions = {},
): Promise<void> {
  await zk
    .with(limitsOf(options))
    .delete(path)
    .catch(unless([NoNode], null));
}

/**
 * Resolves when the barrier has been open at some moment since the call; it may have been closed
 * again.
 */
export async function passBarrier(
  zk: ZooKeeper,
  path: string,
  options: WaitOptions = {},
): Promise<void> {
  const limit = callLimit(zk, options, { linearizable: true });
  const look = () => persistently(zk, path, limit, (operations) => operations.exists(path));
  const closed = await look();
  if (closed === null) return;
  await until(zk, path, limit, async () => (await look())?.czxid !== closed.czxid || undefined);
}

/** Membership between entering and leaving. A member whose session ends counts as having left. */
export interface BarrierMembership {
  /**
   * Resolves when all members have left. After a rejection this member has left too, or will in the
   * background.
   */
  leave(options?: WaitOptions): Promise<void>;
}

const READY = "ready";
/** Curator and kazoo name members by a UUID. */
const MEMBER = /^[0-9a-f]{8}(-?[0-9a-f]{4}){3}-?[0-9a-f]{12}$/;
const isOfKazoo = (member: string): boolean => !member.includes("-");

/**
 * Resolves when `members` clients have entered, so that they start together; `leave` lets them
 * finish together. Clients that come later enter at once. When all have left, the barrier can be
 * used again.
 */
export async function enterBarrier(
  zk: ZooKeeper,
  path: string,
  members: number,
  options: RecipeOptions = {},
): Promise<BarrierMembership> {
  requireCount(path, "members", members);
  const call = callLimit(zk, options);
  const member = new Member(zk, path);
  call.check(path);
  // If the watch is refused, so is that of `until`.
  const unsubscribe = subscribe(zk, path, {
    recursive: true,
    watcher: (event) => member.hear(event),
    failed: () => {},
  });
  try {
    await until(zk, path, call, () =>
      persistently(zk, path, call, (zk) => member.enters(zk, members, options)),
    );
  } catch (error) {
    await briefly(zk, member.remove(), call).catch(() => {});
    throw error;
  } finally {
    unsubscribe();
  }
  return { leave: async (waiting = {}) => member.leave(callLimit(zk, waiting)) };
}

class Member {
  readonly #zk: ZooKeeper;
  readonly #path: string;
  readonly #own: string;
  readonly #ready: string;
  #mayExist = false;
  /**
   * Curator and kazoo delete `ready` while members are inside, so a slow one may see only the event
   * of its creation.
   */
  #heard: "nothing" | "own node" | "ready" = "nothing";
  /**
   * Zxid of the node `ready` that has let this member in; if that was gone, of the moment of
   * entering.
   */
  #round = 0;

  constructor(zk: ZooKeeper, path: string) {
    this.#zk = zk;
    this.#path = path;
    this.#own = childPath(path, uniqueId(zk));
    this.#ready = childPath(path, READY);
  }

  hear({ type, path }: WatchedEvent): void {
    if (type === "NodeCreated" && path === this.#own) this.#heard = "own node";
    if (type === "NodeCreated" && path === this.#ready && this.#heard === "own node") {
      this.#heard = "ready";
    }
  }

  async enters(
    zk: Operations,
    members: number,
    { acl = OPEN_ACL }: RecipeOptions,
  ): Promise<true | undefined> {
    for (;;) {
      const wasReady = this.#heard === "ready";
      const [own, { ready, inside }] = await Promise.all([zk.exists(this.#own), this.#look(zk)]);
      if (own === null) {
        // The members of an earlier round have all crashed, or given up.
        if (ready !== null && inside.length === 0) await this.#endRound(zk, ready.czxid);
        this.#mayExist = true;
        this.#heard = "nothing";
        const node = { path: this.#own, data: null, options: { acl, ephemeral: true } };
        await createWithParents(zk, [node], { acl }).catch(unless([NodeExists], null));
      } else if (own.ephemeralOwner !== this.#zk.sessionId) {
        await zk.delete(this.#own).catch(unless([NoNode], null));
      } else if (ready !== null || wasReady) {
        this.#round = ready?.czxid ?? this.#zk.lastZxid;
        return true;
      } else if (inside.length < members) {
        return undefined;
      } else {
        await zk.create(this.#ready, null, { acl }).catch(unless([NodeExists, NoNode], null));
      }
    }
  }

  async leave(call: Limit): Promise<void> {
    const zk = this.#zk;
    const path = this.#path;
    await call.race(this.remove(), path);
    const haveLeft = async (operations: Operations) => {
      const { ready, inside } = await this.#look(operations);
      // Once `ready` is gone, the members that are younger than it count for the next round.
      if (ready?.czxid !== this.#round) {
        const stats = await Promise.all(
          inside.map((name) =>
            operations.exists(childPath(path, name)).catch(unless([NoAuth], null)),
          ),
        );
        return stats.every((stat) => stat === null || stat.czxid > this.#round) || undefined;
      }
      // kazoo would wait for `ready` as for a member.
      if (inside.some(isOfKazoo)) {
        await operations.delete(this.#ready).catch(unless([NoNode], null));
      }
      if (inside.length === 0) await this.#endRound(operations, this.#round);
      // The change that this has caused leads to another look.
      return undefined;
    };
    await until(zk, path, call, () => persistently(zk, path, call, haveLeft));
  }

  async remove(): Promise<void> {
    if (!this.#mayExist) return;
    const remove = (zk: Operations) => zk.delete(this.#own).catch(unless([NoNode], null));
    await persistently(this.#zk, this.#path, workLimit(this.#zk), remove);
  }

  async #look(zk: Operations) {
    const [names, ready] = await Promise.all([
      zk.getChildren(this.#path).catch(unless([NoNode], [])),
      zk.exists(this.#ready),
    ]);
    return { ready, inside: names.filter((name) => MEMBER.test(name)) };
  }

  /**
   * Deletes the `ready` of this round and no later one, however late the request arrives: the
   * deletion also changes the parent's version, and requires the version that was read while that
   * `ready` existed. That takes WRITE on the parent; a client without it deletes as Curator does.
   */
  async #endRound(zk: Operations, round: number): Promise<void> {
    const parent = await zk.getData(this.#path).catch(unless([NoNode], null));
    const { ready, inside } = await this.#look(zk);
    if (parent === null || ready?.czxid !== round || inside.length > 0) return;
    const ending = zk
      .transaction()
      .setData(this.#path, parent.data, parent.stat.version)
      .delete(this.#ready);
    const unguarded = (error: unknown) =>
      error instanceof NoAuth ? zk.delete(this.#ready) : Promise.reject(error);
    await ending
      .commit()
      .catch(unguarded)
      .catch(unless([NoNode, BadVersion], null));
  }
}
