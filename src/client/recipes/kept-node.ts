/**
 * An ephemeral node that shows that a client is alive, like Curator's PersistentNode. A plain
 * ephemeral node is gone for good when its session expires. A kept node is watched, and is created
 * again whenever it is missing. Groups and service discovery are built on it.
 */
import type { Acl } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { BadVersion, fallbackOn, NodeExists, NoNode, OperationTimeout } from "../errors.ts";
import { Limit } from "../limit.ts";
import { catchUp } from "../limited-operations.ts";
import { type Data, OPEN_ACL } from "../operations.ts";
import { createWithParents } from "../trees.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import { copyRecipeData, type RecipeOptions } from "./options.ts";
import { Changes, callLimit, retrying, waitBriefly, waitUntil, workLimit } from "./waiting.ts";

/**
 * The handle of a node that `keepNode` keeps. Both methods resolve when the change is made, but
 * wait no longer than a second, and not at all without a connection. The change then goes on in the
 * background.
 */
export interface KeptNode extends AsyncDisposable {
  /**
   * Aborted when the node is no longer kept, because the client has ended or a server refuses it.
   */
  readonly lost: AbortSignal;

  /** The node gets this data as soon as possible, and whenever it is created again. */
  setData(data: Data): Promise<void>;

  /** Removes the node as soon as possible. */
  release(): Promise<void>;
}

/**
 * Creates an ephemeral node, and creates it again after a deletion and in each new session. It
 * never removes the node of another client, but waits until that node is gone. The node of a
 * crashed predecessor goes when its session expires.
 * @throws NodeExists if another node is still there after two session timeouts, or is persistent
 */
export function keepNode(
  zk: ZooKeeper,
  path: string,
  data: Data,
  options: RecipeOptions = {},
): Promise<KeptNode> {
  return keepNodeInContainers(zk, path, data, options, { containers: 0 });
}

/**
 * Like `keepNode`, with a choice of how missing ancestors are created.
 * @param containers how many of the nearest ancestors are created as containers
 * @internal
 */
export async function keepNodeInContainers(
  zk: ZooKeeper,
  path: string,
  data: Data,
  options: RecipeOptions,
  { containers }: { readonly containers: number },
): Promise<KeptNode> {
  const call = callLimit(zk, options);
  const keeper = new Keeper(
    zk,
    path,
    copyRecipeData(path, data),
    options.acl ?? OPEN_ACL,
    containers,
  );

  try {
    await keeper.begin(call);
  } catch (error) {
    await waitBriefly(zk, keeper.remove(), call).catch(() => {});
    throw error;
  }

  return keeper.keep();
}

/** Creates, watches and finally removes one node. */
class Keeper {
  readonly #zk: ZooKeeper;
  readonly #path: string;
  readonly #containers: number;
  readonly #acl: readonly Acl[];

  /** The sessions of this client in which the node may have been created. */
  readonly #sessions = new Set<bigint>();

  /** The data that the node should have. */
  #data: Buffer | null;

  /** The data that was last written; undefined if that is not known. */
  #written: Buffer | null | undefined;

  constructor(
    zk: ZooKeeper,
    path: string,
    data: Buffer | null,
    acl: readonly Acl[],
    containers: number,
  ) {
    this.#zk = zk;
    this.#path = path;
    this.#data = data;
    this.#acl = acl;
    this.#containers = containers;
  }

  /** Creates the node for the first time. @throws NodeExists if another node stays in its place */
  async begin(call: Limit): Promise<void> {
    const zk = this.#zk;
    const path = this.#path;
    let owner = await this.#claim(call);
    if (owner === null) return;

    // Another node is in the way. If its owner has crashed, it goes when that session expires. A
    // persistent node, whose owner is 0n, is not waited for.
    const expiryLimit = new Limit(zk, { timeoutMs: 2 * zk.sessionTimeoutMs, retry: true }, call);
    const claimAgain = async () => {
      owner = await this.#claim(expiryLimit);
      return owner === null || owner === 0n ? true : undefined;
    };
    await waitUntil(zk, path, expiryLimit, claimAgain).catch((error: unknown) => {
      if (call.hasEnded || !(error instanceof OperationTimeout)) throw error;
    });
    if (owner === null) return;

    const ownership =
      owner === 0n
        ? "is persistent"
        : `belongs to the session 0x${BigInt.asUintN(64, owner).toString(16)}`;
    throw new NodeExists(ErrorCode.NODEEXISTS, path, `${path} exists and ${ownership}`);
  }

  /** Keeps the node in the background, and returns the application's handle. */
  keep(): KeptNode {
    const zk = this.#zk;
    const path = this.#path;
    const limit = workLimit(zk);
    const lost = new AbortController();
    const changes = new Changes(zk, path, limit);

    // Resolves the calls of `setData` that wait for their data to be written.
    const writers: (() => void)[] = [];

    const claimAfterEachChange = async (): Promise<never> => {
      for (;;) {
        await changes.next();

        // Calls that come during the claim may have newer data than it writes, so they wait on.
        const count = writers.length;
        await this.#claim(limit);
        for (const resolve of writers.splice(0, count)) resolve();
      }
    };

    // The loop ends only by an error. After `release`, that is the cancellation of its limit.
    const removed = claimAfterEachChange().catch((error: unknown) => {
      changes.close();
      if (!limit.hasEnded) lost.abort(error);
      for (const resolve of writers.splice(0)) resolve();
      return this.remove();
    });
    removed.catch(() => {});

    const release = (): Promise<void> => {
      limit.cancel();
      return waitBriefly(zk, removed);
    };

    const setData = async (data: Data): Promise<void> => {
      if (limit.hasEnded)
        throw new NoNode(
          ErrorCode.NONODE,
          path,
          `The data of ${path} cannot be set, because the node was released`,
        );
      lost.signal.throwIfAborted();

      // The loop above does the writing, so that it never races with another write of this client.
      this.#data = copyRecipeData(path, data);
      changes.add(path);
      if (zk.core.isServing) {
        await waitBriefly(zk, new Promise<void>((resolve) => writers.push(resolve)));
      }
      lost.signal.throwIfAborted();
    };

    return { lost: lost.signal, setData, release, [Symbol.asyncDispose]: release };
  }

  /** Deletes the node if it belongs to a session of this client, however long that takes. */
  async remove(): Promise<void> {
    if (this.#sessions.size === 0) return;

    await retrying(this.#zk, this.#path, workLimit(this.#zk), async (operations) => {
      // A create without a reply may have gone to another server, and the current one may not have
      // applied it yet.
      await catchUp(operations);

      const stat = await operations.exists(this.#path);
      if (stat !== null && this.#sessions.has(stat.ephemeralOwner)) await this.#delete(operations);
    });
  }

  /**
   * Makes sure that the node exists, belongs to the current session, and has the current data.
   * @returns null if it does; otherwise the owner of the foreign node that is in its place
   */
  #claim(limit: Limit): Promise<bigint | null> {
    const zk = this.#zk;
    const path = this.#path;
    const acl = this.#acl;

    return retrying(zk, path, limit, async (operations) => {
      for (;;) {
        const stat = await operations.exists(path);
        const data = this.#data;
        const session = zk.sessionId;
        // The session has just expired. The next read waits for a new one.
        if (session === 0n) continue;

        // A node from an earlier session of this client would soon vanish, so it is replaced.
        if (stat !== null && stat.ephemeralOwner !== session) {
          if (!this.#sessions.has(stat.ephemeralOwner)) return stat.ephemeralOwner;
          await this.#delete(operations);
          continue;
        }

        this.#sessions.add(session);
        if (stat !== null && this.#written === data) return null;

        // If the reply to the write is lost, nobody knows which data the node has.
        this.#written = undefined;
        const node = { path, data, options: { acl, ephemeral: true } };
        const write =
          stat === null
            ? createWithParents(operations, [node], { acl, containers: this.#containers }).catch(
                fallbackOn([NodeExists], null),
              )
            : operations
                .setData(path, data, stat.version)
                .catch(fallbackOn([NoNode, BadVersion], null));

        // Null means that the node has changed since it was read.
        if ((await write) === null) continue;

        this.#written = data;
        return null;
      }
    });
  }

  #delete(operations: Operations): Promise<void> {
    return operations.delete(this.#path).catch(fallbackOn([NoNode], undefined));
  }
}
