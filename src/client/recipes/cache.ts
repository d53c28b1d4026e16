/**
 * Nodes cached in memory and kept up to date across connections and sessions, like Curator's
 * CuratorCache. Requires servers of ZooKeeper 3.6 or later.
 */

import { FUNCTION, requireOptions, SIGNAL } from "../arguments.ts";
import { AsyncQueue, type Loop } from "../async-queue.ts";
import { ClientClosed, InvalidValue, NoAuth, NoNode } from "../errors.ts";
import { awaitedBy, type Limit, type WaitOptions } from "../limit.ts";
import { childPath, parentOf } from "../paths.ts";
import type { DataResult } from "../replies.ts";
import { unless } from "../trees.ts";
import {
  decode,
  FORMAT,
  type Format,
  type FormatOption,
  type NodeValue,
  type ValueOf,
} from "../values.ts";
import type { Operations, ZooKeeper } from "../zookeeper.ts";
import type { FollowOptions } from "./options.ts";
import { Changes, callLimit, follow, persistently, workLimit } from "./waiting.ts";

export interface FollowNodeOptions<F extends Format> extends FollowOptions, FormatOption<F> {
  /**
   * Gets the error for data that does not fit the format, and the loop skips that data. Default:
   * the loop throws.
   */
  readonly onInvalid?: (error: InvalidValue) => void;
}

/**
 * The states of one node: the current one, then the new one each time its data has changed; null
 * while it does not exist. Intermediate states may be skipped, but never the latest one. While the
 * client is disconnected, the last state may be outdated.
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
  let seen: DataResult | null | undefined;
  return follow(zk, path, { signal }, async (operations, _, limit) => {
    const node = await operations.getData(path).catch(unless([NoNode], null));
    if (seen !== undefined && isSame(seen, node)) return undefined;
    seen = node;
    try {
      return node && { ...node, value: await limit.race(decode(path, node.data, as), path) };
    } catch (error) {
      if (onInvalid === undefined || !(error instanceof InvalidValue)) throw error;
      return void onInvalid(error);
    }
  });
}

/** An ensemble that was set up anew uses the same zxids again. */
function isSame(a: DataResult | null, b: DataResult | null): boolean {
  return a?.stat.mzxid === b?.stat.mzxid && a?.stat.mtime === b?.stat.mtime;
}

export interface TreeChange {
  readonly type: "added" | "changed" | "removed";
  readonly path: string;
  /** The node's present data and stat; if it was removed, the last ones. */
  readonly node: DataResult;
}

/**
 * A cache of a node and everything below it that the client may read. Each node shows a state that
 * existed at some moment, and is updated within a round trip. While the client is disconnected, the
 * cache is not updated; afterwards it reads the whole tree again and reports the changes.
 */
export class TreeCache implements AsyncDisposable {
  /**
   * Aborted when the cache is no longer updated: it was closed, the client has ended, or the root
   * cannot be read.
   */
  readonly lost: AbortSignal;
  readonly #zk: ZooKeeper;
  readonly #root: string;
  readonly #limit: Limit;
  readonly #nodes = new Map<string, DataResult>();
  readonly #listeners = new Set<AsyncQueue<TreeChange>>();
  readonly #lost = new AbortController();
  #failure: unknown;

  /** Resolves when the whole tree has been loaded. The options limit only this wait. */
  static async of(zk: ZooKeeper, path: string, options: WaitOptions = {}): Promise<TreeCache> {
    const call = callLimit(zk, options);
    call.check(path);
    const cache = new TreeCache(zk, path);
    try {
      await call.race(
        new Promise<void>((resolve, reject) => void cache.#follow(resolve).catch(reject)),
        path,
      );
      return cache;
    } catch (error) {
      cache.close();
      throw error;
    }
  }

  private constructor(zk: ZooKeeper, path: string) {
    this.#zk = zk;
    this.#root = path;
    this.#limit = workLimit(zk);
    this.lost = this.#lost.signal;
  }

  get(path: string): DataResult | undefined {
    return this.#nodes.get(path);
  }

  get size(): number {
    return this.#nodes.size;
  }

  /** All nodes, in no particular order. */
  entries(): IterableIterator<[string, DataResult]> {
    return this.#nodes.entries();
  }

  /**
   * All changes from now on. Ends when the cache or the client is closed; throws any other reason
   * of `lost`.
   */
  changes(): Loop<TreeChange> {
    const inbox: AsyncQueue<TreeChange> = new AsyncQueue(
      () => void this.#listeners.delete(inbox),
      awaitedBy(this.#zk),
    );
    if (this.lost.aborted) {
      inbox.end(this.#failure);
    } else {
      this.#listeners.add(inbox);
    }
    return inbox;
  }

  close(): void {
    this.#end(undefined);
  }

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

  async #follow(complete: () => void): Promise<void> {
    const changes = new Changes(this.#zk, this.#root, this.#limit, true);
    try {
      for (;;) {
        const changed = await changes.next();
        const read = (zk: Operations) =>
          changed === null ? this.#readAll(zk) : this.#readSome(zk, [...changed]);
        this.#apply(await persistently(this.#zk, this.#root, this.#limit, read));
        complete();
      }
    } catch (error) {
      this.#end(error);
      throw error;
    } finally {
      changes.close();
    }
  }

  #unlessHidden(path: string): (error: unknown) => null {
    return unless(path === this.#root ? [NoNode] : [NoNode, NoAuth], null);
  }

  async #readSome(
    zk: Operations,
    paths: readonly string[],
  ): Promise<Map<string, DataResult | null>> {
    const nodes = await Promise.all(
      paths.map((path) => zk.getData(path).catch(this.#unlessHidden(path))),
    );
    return new Map(paths.map((path, index) => [path, nodes[index] ?? null]));
  }

  async #readAll(zk: Operations): Promise<Map<string, DataResult | null>> {
    const found = new Map<string, DataResult | null>(
      [...this.#nodes.keys()].map((path) => [path, null]),
    );
    const visit = async (path: string): Promise<void> => {
      const [node, names] = await Promise.all([
        zk.getData(path).catch(this.#unlessHidden(path)),
        zk.getChildren(path).catch(this.#unlessHidden(path)),
      ]);
      found.set(path, node);
      await Promise.all((names ?? []).map((name) => visit(childPath(path, name))));
    };
    await visit(this.#root);
    return found;
  }

  /** Children are removed before their parents, and added after them. */
  #apply(read: ReadonlyMap<string, DataResult | null>): void {
    const paths = [...read.keys()].sort();
    for (const path of [...paths].reverse()) {
      const node = this.#nodes.get(path);
      if (node === undefined || read.get(path) !== null) continue;
      this.#nodes.delete(path);
      this.#tell({ type: "removed", path, node });
    }
    for (const path of paths) {
      const before = this.#nodes.get(path) ?? null;
      const node = read.get(path) ?? null;
      if (
        node === null ||
        isSame(before, node) ||
        (path !== this.#root && !this.#nodes.has(parentOf(path)))
      ) {
        continue;
      }
      this.#nodes.set(path, node);
      this.#tell({ type: before === null ? "added" : "changed", path, node });
    }
  }

  #tell(change: TreeChange): void {
    for (const listener of this.#listeners) listener.push(change);
  }
}
