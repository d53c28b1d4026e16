/**
 * Nodes cached in memory and kept up to date across connections and sessions, like Curator's
 * CuratorCache: `followNode` for one node, and `TreeCache` for a subtree. Both set a persistent
 * watch and read what its events name. After a reconnect they read everything, because events may
 * have been missed. They require servers of ZooKeeper 3.6 or later.
 */

import { FUNCTION, requireOptions, SIGNAL } from "../arguments.ts";
import { AsyncQueue, type Loop } from "../async-queue.ts";
import { forEachInBatches, type Sequence } from "../batches.ts";
import { ClientClosed, fallbackOn, InvalidValue, NoAuth, NoNode } from "../errors.ts";
import { type Limit, trackWaits, type WaitOptions } from "../limit.ts";
import { parentOf } from "../paths.ts";
import type { DataResult } from "../replies.ts";
import {
  decode,
  FORMAT,
  type Format,
  type FormatOption,
  isJsonFormat,
  type NodeValue,
  type ValueOf,
} from "../values.ts";
import { walkPaths } from "../walk.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import type { FollowOptions } from "./options.ts";
import { Changes, callLimit, follow, retrying, workLimit } from "./waiting.ts";

/** The options of `followNode`. */
export interface FollowNodeOptions<F extends Format> extends FollowOptions, FormatOption<F> {
  /**
   * Is called with the error for data that does not fit the format, and the loop then skips that
   * data. Without this option the loop throws the error.
   */
  readonly onInvalid?: (error: InvalidValue) => void;
}

/**
 * The states of one node: the current one, then the new one each time its data has changed; null
 * while it does not exist. Intermediate states may be skipped, but never the latest one. While the
 * client is disconnected, the last state may be outdated. A write at a time when the client may not
 * read the node is missed, because servers send no event for it.
 *
 * ```ts
 * for await (const node of followNode(zk, "/config", { as: "json" })) apply(node?.value);
 * ```
 */
export function followNode<const F extends Format = "text">(
  zk: ZooKeeper,
  path: string,
  options: FollowNodeOptions<F> = {},
): Loop<(DataResult & NodeValue<ValueOf<F>>) | null> {
  requireOptions(options, { signal: SIGNAL, as: FORMAT, onInvalid: FUNCTION });
  const { signal, as, onInvalid } = options;

  // What was read last: undefined before the first read, null for a missing node.
  let previous: DataResult | null | undefined;

  // The loop yields nothing for a result of undefined.
  return follow(zk, path, { signal }, async (operations, _changed, limit) => {
    const node = await operations.getData(path).catch(fallbackOn([NoNode], null));
    if (previous !== undefined && isSame(previous, node)) return undefined;

    previous = node;
    if (node === null) return null;

    try {
      return { ...node, value: await limit.race(decode(path, node.data, as), path) };
    } catch (error) {
      if (onInvalid === undefined || !(error instanceof InvalidValue)) throw error;
      onInvalid(error);
      return undefined;
    }
  });
}

/**
 * Whether two reads show the same write. The time is compared too, because an ensemble that was set
 * up anew uses the same zxids again.
 */
function isSame(a: DataResult | null, b: DataResult | null): boolean {
  return a?.stat.mzxid === b?.stat.mzxid && a?.stat.mtime === b?.stat.mtime;
}

/** The options of `TreeCache.of`. `timeoutMs` and `signal` limit only the first load. */
export interface TreeCacheOptions<F extends Format> extends WaitOptions, FormatOption<F> {
  /**
   * Is called with the error for data that does not fit the format. The node is then cached with
   * the value undefined. Without this option, such data ends the cache with that error.
   */
  readonly onInvalid?: (error: InvalidValue) => void;
}

/** A node in a `TreeCache`: its bytes, its stat and its decoded value. */
export interface CachedNode<T = string> extends DataResult {
  /**
   * The node's data in the format of the cache. With "json" or a schema, it is undefined for a node
   * without data, as most parents are, and for data that was reported to `onInvalid`.
   */
  readonly value: T | undefined;
}

/** Converts the data of a node to its value in a `TreeCache`. */
type Decoder<T> = (path: string, data: Buffer | null) => Promise<T | undefined>;

function decoderFor<F extends Format>({ as, onInvalid }: TreeCacheOptions<F>): Decoder<ValueOf<F>> {
  return async (path, data) => {
    // Parents usually have no data, and the schema describes only the nodes that have some.
    if (isJsonFormat(as) && !data?.length) return undefined;

    try {
      return await decode(path, data, as);
    } catch (error) {
      if (onInvalid === undefined || !(error instanceof InvalidValue)) throw error;
      onInvalid(error);
      return undefined;
    }
  };
}

/** A change of one node in a `TreeCache`. */
export interface TreeChange<T = string> {
  /** What has happened to the node. "changed" means that its data was written. */
  readonly type: "added" | "changed" | "removed";
  /** The path of the node. */
  readonly path: string;
  /** The node's current data, value and stat; if it was removed, the last ones. */
  readonly node: CachedNode<T>;
}

/**
 * A cache of a node and everything below it that the client may read. Each node shows a state that
 * existed at some moment, and is updated within a round trip. While the client is disconnected, the
 * cache is not updated; afterwards it reads the whole tree again and reports the changes.
 *
 * ```ts
 * const cache = await TreeCache.of(zk, "/routes", { as: z.object({ port: z.number() }) });
 * console.log(cache.get("/routes/web")?.value?.port);
 * ```
 */
export class TreeCache<T = string> implements AsyncDisposable {
  /**
   * Aborted when the cache is no longer updated: it was closed, the client has ended, the root
   * cannot be read, or a node has invalid data and there is no `onInvalid`. Unless the cache or the
   * client was closed, `get`, `size` and `entries` then throw the reason.
   */
  readonly lost: AbortSignal;

  readonly #zk: ZooKeeper;
  readonly #root: string;
  readonly #limit: Limit;
  readonly #decode: Decoder<T>;
  readonly #nodes = new Map<string, CachedNode<T>>();
  readonly #listeners = new Set<AsyncQueue<TreeChange<T>>>();
  readonly #lost = new AbortController();

  /** What reads and loops throw after the end; undefined if the end was a `close`. */
  #failure: unknown;

  /**
   * Creates a cache, and resolves when it has loaded the whole tree.
   * @throws InvalidValue if a node's data does not fit the format and there is no `onInvalid`
   */
  static async of<const F extends Format = "text">(
    zk: ZooKeeper,
    path: string,
    options: TreeCacheOptions<F> = {},
  ): Promise<TreeCache<ValueOf<F>>> {
    const call = callLimit(zk, options, {}, { as: FORMAT, onInvalid: FUNCTION });
    call.throwIfEnded(path);

    const cache = new TreeCache(zk, path, decoderFor(options));
    try {
      const loaded = new Promise<void>((resolve, reject) => {
        cache.#follow(resolve).catch(reject);
      });
      await call.race(loaded, path);
      return cache;
    } catch (error) {
      cache.close();
      throw error;
    }
  }

  private constructor(zk: ZooKeeper, path: string, decoder: Decoder<T>) {
    this.#decode = decoder;
    this.#zk = zk;
    this.#root = path;
    this.#limit = workLimit(zk);
    this.lost = this.#lost.signal;
  }

  /** A cached node, by its full path; undefined if it is not in the cache. */
  get(path: string): CachedNode<T> | undefined {
    return this.#currentNodes().get(path);
  }

  /** Number of nodes in the cache. */
  get size(): number {
    return this.#currentNodes().size;
  }

  /** All nodes with their paths, in no particular order. */
  entries(): IterableIterator<[string, CachedNode<T>]> {
    return this.#currentNodes().entries();
  }

  /** Throws if the cache has failed, so that nobody goes on using old data without knowing it. */
  #currentNodes(): ReadonlyMap<string, CachedNode<T>> {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#nodes;
  }

  /**
   * All changes from now on. Ends when the cache or the client is closed; throws any other reason
   * of `lost`.
   */
  changes(): Loop<TreeChange<T>> {
    const listener: AsyncQueue<TreeChange<T>> = new AsyncQueue(
      () => this.#listeners.delete(listener),
      trackWaits(this.#zk),
    );

    if (this.lost.aborted) {
      listener.end(this.#failure);
    } else {
      this.#listeners.add(listener);
    }
    return listener;
  }

  /** Stops updating the cache. Its content can still be read. */
  close(): void {
    this.#end(undefined);
  }

  /** Closes the cache at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  #end(error: unknown): void {
    if (this.lost.aborted) return;

    this.#failure = error instanceof ClientClosed ? undefined : error;
    this.#limit.cancel();
    for (const listener of this.#listeners) listener.end(this.#failure);
    this.#listeners.clear();
    this.#lost.abort(error);
  }

  /** Keeps the cache up to date until it ends. `onUpdated` is called after each update. */
  async #follow(onUpdated: () => void): Promise<void> {
    const changes = new Changes(this.#zk, this.#root, this.#limit, { recursive: true });
    try {
      for (;;) {
        // Null means that any node may have changed: at the beginning, and after a reconnect.
        const changed = await changes.next();
        const read = (zk: Operations) =>
          changed === null ? this.#readAll(zk) : this.#readSome(zk, changed);
        const nodes = await retrying(this.#zk, this.#root, this.#limit, read);

        // A schema may be asynchronous. All is decoded first, so that the cache changes at once.
        this.#apply(await this.#limit.race(this.#withValues(nodes), this.#root));
        onUpdated();
      }
    } catch (error) {
      this.#end(error);
      throw error;
    } finally {
      changes.close();
    }
  }

  /**
   * A handler for `catch` by which a node that the client may not read counts as missing. For the
   * root, that remains an error.
   */
  #nullIfUnreadable(path: string): (error: unknown) => null {
    return fallbackOn(path === this.#root ? [NoNode] : [NoNode, NoAuth], null);
  }

  /** Reads these nodes. A missing one is null in the result. */
  async #readSome(
    zk: Operations,
    paths: Sequence<string>,
  ): Promise<Map<string, DataResult | null>> {
    const found = new Map<string, DataResult | null>();
    await forEachInBatches(paths, async (path) => {
      found.set(path, await zk.getData(path).catch(this.#nullIfUnreadable(path)));
    });
    return found;
  }

  /** Reads the whole tree. A cached node that no longer exists is null in the result. */
  async #readAll(zk: Operations): Promise<Map<string, DataResult | null>> {
    // If the root may not be read, the reading of its data fails.
    const found = await this.#readSome(zk, walkPaths(zk, this.#root, { onUnreadable: () => {} }));

    for (const path of this.#nodes.keys()) {
      if (!found.has(path)) found.set(path, null);
    }
    return found;
  }

  /** Adds its value to each node that was read. Only new data is decoded. */
  async #withValues(
    read: ReadonlyMap<string, DataResult | null>,
  ): Promise<Map<string, CachedNode<T> | null>> {
    const decoded = new Map<string, CachedNode<T> | null>();
    for (const [path, node] of read) {
      const cached = this.#nodes.get(path) ?? null;
      if (node === null) {
        decoded.set(path, null);
      } else if (isSame(cached, node)) {
        decoded.set(path, cached);
      } else {
        decoded.set(path, { ...node, value: await this.#decode(path, node.data) });
      }
    }
    return decoded;
  }

  /** Brings the cache in line with what was read, and reports each change. */
  #apply(read: ReadonlyMap<string, CachedNode<T> | null>): void {
    // A parent sorts before its children.
    const paths = [...read.keys()].sort();

    // Children are removed before their parents.
    for (const path of [...paths].reverse()) {
      const node = this.#nodes.get(path);
      if (node === undefined || read.get(path) !== null) continue;

      this.#nodes.delete(path);
      this.#publish({ type: "removed", path, node });
    }

    // Parents are added before their children, and no node is added without its parent.
    for (const path of paths) {
      const before = this.#nodes.get(path) ?? null;
      const node = read.get(path) ?? null;
      const isOrphan = path !== this.#root && !this.#nodes.has(parentOf(path));
      if (node === null || isSame(before, node) || isOrphan) continue;

      this.#nodes.set(path, node);
      this.#publish({ type: before === null ? "added" : "changed", path, node });
    }
  }

  #publish(change: TreeChange<T>): void {
    for (const listener of this.#listeners) listener.push(change);
  }
}
