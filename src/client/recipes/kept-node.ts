/** A node that shows that a client is alive, like Curator's PersistentNode. */
import type { Acl } from "../../../spec/vocabulary.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { BadVersion, NodeExists, NoNode, OperationTimeout } from "../errors.ts";
import { Limit } from "../limit.ts";
import { catchUp } from "../limited-operations.ts";
import { type Data, OPEN_ACL } from "../operations.ts";
import { createWithParents, unless } from "../trees.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import { limitedData, type RecipeOptions } from "./options.ts";
import { briefly, Changes, callLimit, persistently, until, workLimit } from "./waiting.ts";

/**
 * Both methods resolve when the change is made; without a connection at once, and after a second at
 * the latest.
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
 * never removes the node of another client: it waits until that is gone, as the node of a crashed
 * predecessor soon is.
 * @throws NodeExists if another node is still there after two session timeouts, or is persistent
 */
export function keepNode(
  zk: ZooKeeper,
  path: string,
  data: Data,
  options: RecipeOptions = {},
): Promise<KeptNode> {
  return keepBelow(zk, path, data, options, 0);
}

/** @param containers number of missing ancestors that are created as containers @internal */
export async function keepBelow(
  zk: ZooKeeper,
  path: string,
  data: Data,
  options: RecipeOptions,
  containers: number,
): Promise<KeptNode> {
  const call = callLimit(zk, options);
  const keeper = new Keeper(zk, path, limitedData(path, data), options.acl ?? OPEN_ACL, containers);
  try {
    await keeper.begin(call);
  } catch (error) {
    await briefly(zk, keeper.remove(), call).catch(() => {});
    throw error;
  }
  return keeper.keep();
}

class Keeper {
  readonly #zk: ZooKeeper;
  readonly #path: string;
  readonly #containers: number;
  readonly #acl: readonly Acl[];
  /** The sessions in which the node may have been created. */
  readonly #sessions = new Set<bigint>();
  #data: Buffer | null;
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

  async begin(call: Limit): Promise<void> {
    const zk = this.#zk;
    const path = this.#path;
    let owner = await this.#claim(call);
    if (owner === null) return;
    const patience = new Limit(zk, { timeoutMs: 2 * zk.sessionTimeoutMs, retry: true }, call);
    const look = async () => {
      owner = await this.#claim(patience);
      return owner === null || owner === 0n || undefined;
    };
    await until(zk, path, patience, look).catch((error: unknown) => {
      if (call.isOver || !(error instanceof OperationTimeout)) throw error;
    });
    if (owner === null) return;
    const whose =
      owner === 0n
        ? "is persistent"
        : `belongs to the session 0x${BigInt.asUintN(64, owner).toString(16)}`;
    throw new NodeExists(ErrorCode.NODEEXISTS, path, `${path} exists and ${whose}`);
  }

  keep(): KeptNode {
    const zk = this.#zk;
    const path = this.#path;
    const limit = workLimit(zk);
    const lost = new AbortController();
    const changes = new Changes(zk, path, limit);
    const writers: (() => void)[] = [];
    const loop = async (): Promise<never> => {
      for (;;) {
        await changes.next();
        const count = writers.length;
        await this.#claim(limit);
        for (const written of writers.splice(0, count)) written();
      }
    };
    const removed = loop().catch((error: unknown) => {
      changes.close();
      if (!limit.isOver) lost.abort(error);
      for (const written of writers.splice(0)) written();
      return this.remove();
    });
    removed.catch(() => {});
    const release = (): Promise<void> => {
      limit.cancel();
      return briefly(zk, removed);
    };
    const setData = async (data: Data): Promise<void> => {
      if (limit.isOver) throw new NoNode(ErrorCode.NONODE, path, `${path} was released`);
      lost.signal.throwIfAborted();
      this.#data = limitedData(path, data);
      changes.add(path);
      if (zk.core.serves) await briefly(zk, new Promise<void>((resolve) => writers.push(resolve)));
      lost.signal.throwIfAborted();
    };
    return { lost: lost.signal, setData, release, [Symbol.asyncDispose]: release };
  }

  async remove(): Promise<void> {
    if (this.#sessions.size === 0) return;
    await persistently(this.#zk, this.#path, workLimit(this.#zk), async (operations) => {
      // A create without an answer may have gone to another server.
      await catchUp(operations);
      const stat = await operations.exists(this.#path);
      if (stat !== null && this.#sessions.has(stat.ephemeralOwner)) await this.#delete(operations);
    });
  }

  /**
   * Makes the node this session's, with the present data.
   * @returns the owner of another node in its place, or null
   */
  #claim(limit: Limit): Promise<bigint | null> {
    const zk = this.#zk;
    const path = this.#path;
    const acl = this.#acl;
    return persistently(zk, path, limit, async (operations) => {
      for (;;) {
        const stat = await operations.exists(path);
        const data = this.#data;
        const session = zk.sessionId;
        if (session === 0n) continue;
        if (stat !== null && stat.ephemeralOwner !== session) {
          if (!this.#sessions.has(stat.ephemeralOwner)) return stat.ephemeralOwner;
          await this.#delete(operations);
          continue;
        }
        this.#sessions.add(session);
        if (stat !== null && this.#written === data) return null;
        this.#written = undefined;
        const node = { path, data, options: { acl, ephemeral: true } };
        const done = await (stat === null
          ? createWithParents(operations, [node], { acl, containers: this.#containers }).catch(
              unless([NodeExists], null),
            )
          : operations.setData(path, data, stat.version).catch(unless([NoNode, BadVersion], null)));
        if (done === null) continue;
        this.#written = data;
        return null;
      }
    });
  }

  #delete(operations: Operations): Promise<void> {
    return operations.delete(this.#path).catch(unless([NoNode], undefined));
  }
}
