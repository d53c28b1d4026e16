/**
 * Barriers, at which clients wait for each other. They are compatible with Curator's
 * DistributedBarrier and DistributedDoubleBarrier, and with kazoo's DoubleBarrier.
 *
 * A simple barrier is one node: it is closed while the node exists.
 *
 * A double barrier lets a group start together and finish together. Each member creates an
 * ephemeral child of the barrier's node. A member that sees enough of them creates the child
 * `ready`, which lets all in. To leave, a member deletes its child and waits until the others are
 * gone. Then `ready` is deleted, and the next round can begin.
 */

import { mapInBatches } from "../batches.ts";
import { BadVersion, fallbackOn, NoAuth, NodeExists, NoNode } from "../errors.ts";
import { subscribe } from "../events.ts";
import type { Limit, WaitOptions } from "../limit.ts";
import { OPEN_ACL } from "../operations.ts";
import { childPath } from "../paths.ts";
import { createWithParents } from "../trees.ts";
import type { WatchedEvent } from "../watches.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import type { GuardedClient } from "./lease.ts";
import { uniqueId } from "./nodes.ts";
import { type RecipeOptions, requireCount } from "./options.ts";
import { callLimit, limitsOf, retrying, waitBriefly, waitUntil, workLimit } from "./waiting.ts";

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
  await created.catch(fallbackOn([NodeExists], null));
}

/** Opens a barrier, so that all clients that wait in `passBarrier` go on. */
export async function openBarrier(
  zk: GuardedClient,
  path: string,
  options: WaitOptions = {},
): Promise<void> {
  await zk
    .with(limitsOf(options))
    .delete(path)
    .catch(fallbackOn([NoNode], null));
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
  const readStat = () => retrying(zk, path, limit, (operations) => operations.exists(path));

  const closed = await readStat();
  if (closed === null) return;

  // A node with another czxid was created later, so the barrier has been open in between.
  await waitUntil(zk, path, limit, async () => {
    const current = await readStat();
    return current?.czxid === closed.czxid ? undefined : true;
  });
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

/**
 * Makes the names of this client's members sort after every name of Curator and kazoo.
 *
 * In those libraries the member with the lowest name keeps its node until all others are gone, and
 * the others take the deletion of that node as the end of the round. A member of this client
 * deletes its node as soon as it leaves or gives up, so it must never have the lowest name.
 */
const OWN_PREFIX = "zoetrope-";

/**
 * The name of a member's node is a UUID: with dashes from Curator, without from kazoo, and with
 * dashes and the prefix from this client.
 */
const MEMBER = new RegExp(`^(${OWN_PREFIX})?[0-9a-f]{8}(-?[0-9a-f]{4}){3}-?[0-9a-f]{12}$`);
const isKazooMember = (member: string): boolean => !member.includes("-");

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
  call.throwIfEnded(path);

  // A failure can be ignored here: if this watch is refused, so is the one of `waitUntil` below.
  const unsubscribe = subscribe(zk, path, {
    recursive: true,
    watcher: (event) => member.onEvent(event),
    failed: () => {},
  });

  try {
    await waitUntil(zk, path, call, () =>
      retrying(zk, path, call, (operations) => member.tryEnter(operations, members, options)),
    );
  } catch (error) {
    await waitBriefly(zk, member.remove(), call).catch(() => {});
    throw error;
  } finally {
    unsubscribe();
  }

  return { leave: async (leaveOptions = {}) => member.leave(callLimit(zk, leaveOptions)) };
}

/** One client's part in a double barrier. */
class Member {
  readonly #zk: ZooKeeper;
  readonly #path: string;
  readonly #ownPath: string;
  readonly #readyPath: string;

  /** Whether a create of the member's node may have been sent. */
  #mayExist = false;

  /**
   * The latest creation that events have shown, of first the member's node and then `ready`.
   * Curator and kazoo delete `ready` while members are inside, so a slow member may never read that
   * node, and see only the event of its creation.
   */
  #lastCreated: "nothing" | "own node" | "ready" = "nothing";

  /**
   * Identifies the member's round: the czxid of the `ready` that has let it in. If that node was
   * already gone, it is the client's last zxid at that moment.
   */
  #round = 0;

  constructor(zk: ZooKeeper, path: string) {
    this.#zk = zk;
    this.#path = path;
    this.#ownPath = childPath(path, OWN_PREFIX + uniqueId(zk));
    this.#readyPath = childPath(path, READY);
  }

  /** Gets the events of the barrier's children. */
  onEvent({ type, path }: WatchedEvent): void {
    if (type === "NodeCreated" && path === this.#ownPath) this.#lastCreated = "own node";
    if (type === "NodeCreated" && path === this.#readyPath && this.#lastCreated === "own node") {
      this.#lastCreated = "ready";
    }
  }

  /**
   * Takes all steps towards entering that are possible now. It is safe to repeat after a lost
   * connection, because each step begins by reading.
   * @returns true if the member has entered; undefined if it must wait for others
   */
  async tryEnter(
    operations: Operations,
    members: number,
    { acl = OPEN_ACL }: RecipeOptions,
  ): Promise<true | undefined> {
    for (;;) {
      const wasReady = this.#lastCreated === "ready";
      const [own, { ready, inside }] = await Promise.all([
        operations.exists(this.#ownPath),
        this.#readBarrier(operations),
      ]);

      if (own === null) {
        // A `ready` without members is left from a round whose members have all crashed or given
        // up. It would let this member in at once.
        if (ready !== null && inside.length === 0) await this.#endRound(operations, ready.czxid);

        this.#mayExist = true;
        this.#lastCreated = "nothing";
        const node = { path: this.#ownPath, data: null, options: { acl, ephemeral: true } };
        await createWithParents(operations, [node], { acl }).catch(fallbackOn([NodeExists], null));
      } else if (own.ephemeralOwner !== this.#zk.sessionId) {
        // The node is from an earlier session of this client, and would vanish with that session.
        await operations.delete(this.#ownPath).catch(fallbackOn([NoNode], null));
      } else if (ready !== null || wasReady) {
        this.#round = ready?.czxid ?? this.#zk.lastZxid;
        return true;
      } else if (inside.length < members) {
        return undefined;
      } else {
        await operations
          .create(this.#readyPath, null, { acl })
          .catch(fallbackOn([NodeExists, NoNode], null));
      }
    }
  }

  /** Removes the member's node, and waits until the other members of its round are gone. */
  async leave(call: Limit): Promise<void> {
    const zk = this.#zk;
    const path = this.#path;
    await call.race(this.remove(), path);

    const haveLeft = async (operations: Operations) => {
      const { ready, inside } = await this.#readBarrier(operations);

      // Once this round's `ready` is gone, nodes that were created after it belong to the next
      // round, and are not waited for.
      if (ready?.czxid !== this.#round) {
        const stats = mapInBatches(inside, (name) =>
          operations.exists(childPath(path, name)).catch(fallbackOn([NoAuth], null)),
        );
        for await (const stat of stats) {
          if (stat !== null && stat.czxid <= this.#round) return undefined;
        }
        return true;
      }

      // A member from kazoo would wait for `ready` to go, as if it were another member.
      if (inside.some(isKazooMember)) {
        await operations.delete(this.#readyPath).catch(fallbackOn([NoNode], null));
      }
      if (inside.length === 0) await this.#endRound(operations, this.#round);

      // If `ready` was deleted above, the event of that deletion makes this function run again.
      return undefined;
    };

    await waitUntil(zk, path, call, () => retrying(zk, path, call, haveLeft));
  }

  /** Deletes the member's node, however long that takes. */
  async remove(): Promise<void> {
    if (!this.#mayExist) return;

    const remove = (operations: Operations) =>
      operations.delete(this.#ownPath).catch(fallbackOn([NoNode], null));
    await retrying(this.#zk, this.#path, workLimit(this.#zk), remove);
  }

  /** Reads the stat of `ready`, and the names of the members that are inside. */
  async #readBarrier(operations: Operations) {
    const [names, ready] = await Promise.all([
      operations.getChildren(this.#path).catch(fallbackOn([NoNode], [])),
      operations.exists(this.#readyPath),
    ]);
    return { ready, inside: names.filter((name) => MEMBER.test(name)) };
  }

  /**
   * Deletes the `ready` of this round, if no member is inside.
   *
   * A delayed request must not delete the `ready` of a later round. So the deletion is a
   * transaction that also raises the parent's version, and requires the version that was read while
   * this round's `ready` existed. That needs the permission WRITE on the parent. A client without
   * it deletes unconditionally, as Curator does.
   */
  async #endRound(operations: Operations, round: number): Promise<void> {
    const parent = await operations.getData(this.#path).catch(fallbackOn([NoNode], null));
    const { ready, inside } = await this.#readBarrier(operations);
    if (parent === null || ready?.czxid !== round || inside.length > 0) return;

    const transaction = operations
      .transaction()
      .setData(this.#path, parent.data, parent.stat.version)
      .delete(this.#readyPath);
    const deleteIfNoAuth = (error: unknown) =>
      error instanceof NoAuth ? operations.delete(this.#readyPath) : Promise.reject(error);

    await transaction
      .commit()
      .catch(deleteIfNoAuth)
      .catch(fallbackOn([NoNode, BadVersion], null));
  }
}
