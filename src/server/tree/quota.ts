/**
 * Quotas limit the number of nodes and bytes below a path. Limits and usage are stored as znodes
 * below /zookeeper/quota<path>, so the quota of a path is found by walking that subtree. (Apache
 * keeps a separate trie of the same shape.) Usage is not part of any txn: each server counts it
 * while applying.
 */
import { crc32 } from "./store/crc32.ts";
import { PathBytes } from "./store/path-bytes.ts";
import { DATA_LENGTH, NO_NODE, ROOT, type Znode } from "./store/znode-records.ts";
import type { ZnodeStore } from "./store/znode-store.ts";

const QUOTA_ROOT = Buffer.from("/zookeeper/quota");
const QUOTA_ROOT_CRC = crc32(QUOTA_ROOT, 0, QUOTA_ROOT.length, 0);
const LIMITS = Buffer.from("/zookeeper_limits");
/** When a quota's node with this name is created, all nodes below the quota's path are counted. */
export const STATS_NAME = "/zookeeper_stats";
const STATS = Buffer.from(STATS_NAME);
const SLASH = 0x2f;
/**
 * Limits and usage are parsed for each write below the quota. All four numbers take less than half
 * of this.
 */
const LONGEST_TEXT_BYTES = 256;

/** Content of `zookeeper_limits` and `zookeeper_stats` (StatsTrack). -1: no limit. */
export interface StatsTrack {
  count: number;
  bytes: number;
  readonly countHardLimit: number;
  readonly byteHardLimit: number;
}

/**
 * `count=N,bytes=N`, optionally followed by `=;byteHardLimit=N;countHardLimit=N`. A number that
 * cannot be parsed means no limit.
 */
export function parseStats(text: string): StatsTrack {
  const values = new Map<string, number>();
  for (const pair of text.split(/[,;]+/)) {
    const [key = "", value = ""] = pair.split("=");
    values.set(key, /^[+-]?\d+$/.test(value) ? Number(value) : -1);
  }
  return {
    count: values.get("count") ?? -1,
    bytes: values.get("bytes") ?? -1,
    countHardLimit: values.get("countHardLimit") ?? -1,
    byteHardLimit: values.get("byteHardLimit") ?? -1,
  };
}

/**
 * Whether the data can be parsed as limits. Unknown keys are allowed, as in Apache; empty text
 * means no limits.
 */
export function areLimits(data: Buffer | null): boolean {
  if (data === null) return true;
  return (
    data.length <= LONGEST_TEXT_BYTES &&
    /^(\w+=[+-]?\d*=?([,;]+|$))*$/.test(data.toString("latin1"))
  );
}

/** Text of `zookeeper_stats`. */
export function formatUsage(count: number, bytes: number): string {
  return `count=${count},bytes=${bytes}`;
}

export class Quotas {
  readonly #store: ZnodeStore;
  readonly #path = new PathBytes();
  #top = NO_NODE;

  constructor(store: ZnodeStore) {
    this.#store = store;
  }

  /** Called when the store is reset, after which the cached record may not exist. */
  reset(): void {
    this.#top = NO_NODE;
  }

  /** Whether any path has a quota. */
  get exist(): boolean {
    const top = this.#findTop();
    return top !== NO_NODE && this.#store.firstChild(top) !== NO_NODE;
  }

  /** The node below /zookeeper/quota with the limits for this path; NO_NODE if there is none. */
  of(path: string): Znode {
    this.#path.set(path);
    return this.#find(this.#path.bytes, this.#path.length);
  }

  /**
   * Whether a write would exceed a hard limit.
   * @param bytes and `count`: increase of the usage by this write
   * @param pending increase by earlier writes that have not been applied yet
   */
  exceeds(
    quota: Znode,
    bytes: number,
    count: number,
    pending: { bytes: number; count: number },
  ): boolean {
    if (quota === NO_NODE) return false;
    const limits = this.#read(quota, LIMITS);
    const usage = this.#read(quota, STATS);
    if (limits === null || usage === null) return false;
    if (
      count !== 0 &&
      limits.countHardLimit > -1 &&
      usage.count + pending.count + count > limits.countHardLimit
    ) {
      return true;
    }
    return (
      bytes !== 0 &&
      limits.byteHardLimit > -1 &&
      usage.bytes + pending.bytes + bytes > limits.byteHardLimit
    );
  }

  /**
   * Called when a node was created (count 1), deleted (-1) or changed (0). Only the quota with the
   * longest matching path counts it.
   */
  used(path: Uint8Array, length: number, bytes: number, count: number): void {
    const quota = this.#find(path, length);
    if (quota === NO_NODE) return;
    const usage = this.#read(quota, STATS);
    if (usage !== null) this.#writeUsage(quota, usage.count + count, usage.bytes + bytes);
  }

  /**
   * Called for new nodes below /zookeeper. If the node is the `zookeeper_stats` of a quota, counts
   * the nodes that exist.
   */
  created(node: Znode): void {
    const quota = this.#store.parent(node);
    if (this.#store.findChild(quota, STATS, 0, STATS.length) !== node) return;
    if (this.#isQuota(quota)) this.#recount(quota);
  }

  /** Called after loading a snapshot, whose usage may be older or newer than its nodes. */
  recountAll(): void {
    const store = this.#store;
    const top = this.#findTop();
    if (top === NO_NODE) return;
    const end = store.after(top);
    for (let node = store.firstChild(top); node !== NO_NODE && node !== end; ) {
      if (this.#child(node, LIMITS) !== NO_NODE) this.#recount(node);
      const child = store.firstChild(node);
      node = child === NO_NODE ? store.after(node) : child;
    }
  }

  /**
   * /zookeeper/quota, which every write needs: cached as long as its record still belongs to it.
   */
  #findTop(): Znode {
    const store = this.#store;
    if (this.#top === NO_NODE || store.pathCrc(this.#top) !== QUOTA_ROOT_CRC) {
      this.#top = store.find(QUOTA_ROOT, 0, QUOTA_ROOT.length);
    }
    return this.#top;
  }

  /** The node below /zookeeper/quota for the longest prefix of this path that has limits. */
  #find(path: Uint8Array, length: number): Znode {
    const store = this.#store;
    let node = this.#findTop();
    if (node === NO_NODE || store.firstChild(node) === NO_NODE) return NO_NODE;
    let longest = NO_NODE;
    for (let slash = 0; slash < length && node !== NO_NODE; ) {
      let end = slash + 1;
      while (end < length && path[end] !== SLASH) end++;
      node = store.findChild(node, path, slash, end);
      if (node !== NO_NODE && this.#child(node, LIMITS) !== NO_NODE) longest = node;
      slash = end;
    }
    return longest;
  }

  /** Whether the node is below /zookeeper/quota, not that node itself: the root has no quota. */
  #isQuota(node: Znode): boolean {
    const store = this.#store;
    const top = this.#findTop();
    for (let here = node === top ? NO_NODE : node; here !== NO_NODE; here = store.parent(here)) {
      if (here === top) return true;
    }
    return false;
  }

  #recount(quota: Znode): void {
    if (this.#child(quota, STATS) === NO_NODE) return;
    const store = this.#store;
    const length = store.pathBytes(quota);
    const path = Buffer.allocUnsafe(length);
    store.writePathBefore(quota, path, length);
    const top = store.find(path, QUOTA_ROOT.length, length);
    let count = 0;
    let bytes = 0;
    const end = top === NO_NODE || top === ROOT ? NO_NODE : store.after(top);
    for (let node = top; node !== NO_NODE && node !== end; ) {
      count++;
      bytes += Math.max(0, store.word(node, DATA_LENGTH));
      const child = store.firstChild(node);
      node = child === NO_NODE ? store.after(node) : child;
    }
    this.#writeUsage(quota, count, bytes);
  }

  #writeUsage(quota: Znode, count: number, bytes: number): void {
    this.#store.setData(this.#child(quota, STATS), Buffer.from(formatUsage(count, bytes)));
  }

  #read(quota: Znode, name: Buffer): StatsTrack | null {
    const node = this.#child(quota, name);
    if (node === NO_NODE) return null;
    const from = this.#store.dataOffset(node);
    const length = Math.min(LONGEST_TEXT_BYTES, Math.max(0, this.#store.word(node, DATA_LENGTH)));
    return parseStats(this.#store.cellBytes(node).toString("utf8", from, from + length));
  }

  #child(node: Znode, name: Buffer): Znode {
    return this.#store.findChild(node, name, 0, name.length);
  }
}
