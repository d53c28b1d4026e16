/**
 * Nodes cached in memory and kept up to date, like Curator's NodeCache and TreeCache. Requires servers of ZooKeeper 3.6
 * or later.
 */
import { AsyncQueue } from "../async-queue.ts";
import type { DataResult } from "../replies.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import { child, persistently, unlessThere } from "./turn-queue.ts";

/**
 * The states of one node: the current one, then the new one each time its data has changed; null while it does not
 * exist. Intermediate states may be skipped, but never the latest one. While the client is disconnected, the last state
 * may be outdated.
 *
 * ```ts
 * for await (const node of followNode(zk, "/config")) apply(node?.data);
 * ```
 */
export async function* followNode(
  zk: ZooKeeper,
  path: string,
  options: { readonly signal?: AbortSignal } = {},
): AsyncGenerator<DataResult | null, void, void> {
  let seen: number | null | undefined;
  for await (const _ of zk.watch(path, options)) {
    const node = await persistently(() => zk.getData(path)).catch(unlessThere);
    const now = node === null ? null : node.stat.mzxid;
    if (now === seen) continue;
    seen = now;
    yield node;
  }
}

export interface TreeChange {
  readonly type: "added" | "changed" | "removed";
  readonly path: string;
  /** The node's present data and stat; if it was removed, the last ones. */
  readonly node: DataResult;
}

/**
 * A cache of a node and everything below it. Each node shows a state that existed at some moment, and is updated within
 * a round trip. While the client is disconnected, the cache is not updated; afterwards it catches up and reports the
 * changes.
 */
export class TreeCache implements AsyncDisposable {
  /** Aborted when the session ends and the cache is no longer updated. */
  readonly lost: AbortSignal;
  readonly #zk: ZooKeeper;
  readonly #root: string;
  readonly #nodes = new Map<string, DataResult>();
  readonly #listeners = new Set<AsyncQueue<TreeChange>>();
  readonly #stop = new AbortController();
  readonly #lost = new AbortController();

  /** Resolves when the whole tree has been loaded. */
  static async of(zk: ZooKeeper, path: string): Promise<TreeCache> {
    const cache = new TreeCache(zk, path);
    await new Promise<void>((resolve, reject) => void cache.#follow(resolve).catch(reject));
    return cache;
  }

  private constructor(zk: ZooKeeper, path: string) {
    this.#zk = zk;
    this.#root = path;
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

  /** All changes from now on. Ends when the cache is closed; throws the error that ended the session. */
  changes(): AsyncIterableIterator<TreeChange> & AsyncDisposable {
    const inbox: AsyncQueue<TreeChange> = new AsyncQueue(() => void this.#listeners.delete(inbox));
    this.#listeners.add(inbox);
    return inbox;
  }

  close(): void {
    this.#stop.abort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  async #follow(complete: () => void): Promise<void> {
    try {
      for await (const event of this.#zk.watch(this.#root, { recursive: true, signal: this.#stop.signal })) {
        if (event.path === null) await this.#readAll();
        else await this.#read(event.path);
        complete();
      }
    } catch (error) {
      const ended = this.#stop.signal.aborted ? undefined : error;
      for (const listener of this.#listeners) listener.end(ended);
      this.#lost.abort(ended);
      // Until the tree is complete, `of` reports errors to its caller; afterwards `lost` and `changes` do.
      throw error;
    }
  }

  async #read(path: string): Promise<void> {
    const node = await persistently(() => this.#zk.getData(path)).catch(unlessThere);
    if (node === null) this.#remove(path);
    else this.#set(path, node);
  }

  /** Called after events may have been missed: reads all nodes and removes those that no longer exist. */
  async #readAll(): Promise<void> {
    const found = new Set<string>();
    const visit = async (path: string): Promise<void> => {
      const [node, children] = await Promise.all([
        persistently(() => this.#zk.getData(path)).catch(unlessThere),
        persistently(() => this.#zk.getChildren(path)).catch(unlessThere),
      ]);
      if (node === null) return;
      found.add(path);
      this.#set(path, node);
      await Promise.all((children ?? []).map((name) => visit(child(path, name))));
    };
    await visit(this.#root);
    for (const path of [...this.#nodes.keys()]) if (!found.has(path)) this.#remove(path);
  }

  #set(path: string, node: DataResult): void {
    const before = this.#nodes.get(path);
    if (before !== undefined && before.stat.mzxid >= node.stat.mzxid) return;
    this.#nodes.set(path, node);
    this.#tell({ type: before === undefined ? "added" : "changed", path, node });
  }

  #remove(path: string): void {
    const node = this.#nodes.get(path);
    if (node === undefined) return;
    this.#nodes.delete(path);
    this.#tell({ type: "removed", path, node });
  }

  #tell(change: TreeChange): void {
    for (const listener of this.#listeners) listener.push(change);
  }
}
