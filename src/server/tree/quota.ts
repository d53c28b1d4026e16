/**
 * Quotas limit the number of nodes and bytes below a path. As in Apache ZooKeeper, limits and usage
 * are stored as znodes. A quota on /app looks like this:
 *
 *     /zookeeper/quota/app                    the "quota node" of /app
 *     /zookeeper/quota/app/zookeeper_limits   count=100,bytes=-1   (written by the operator)
 *     /zookeeper/quota/app/zookeeper_stats    count=7,bytes=2048   (maintained by the server)
 *
 * So the quota of a path is found by walking that subtree. (Apache keeps a separate trie of the
 * same shape.) Usage is not part of any txn: each server counts it while it applies txns.
 */
import { reportProgress } from "../../common/progress.ts";
import { crc32 } from "./store/crc32.ts";
import { PathBytes } from "./store/path-bytes.ts";
import { DATA_LENGTH, NO_NODE, ROOT, type Znode } from "./store/znode-records.ts";
import type { ZnodeStore } from "./store/znode-store.ts";

/** The quota node of a path has this prefix. */
export const QUOTA_PATH = "/zookeeper/quota";
const QUOTA_ROOT = Buffer.from(QUOTA_PATH);
const QUOTA_ROOT_CRC = crc32(QUOTA_ROOT, 0, QUOTA_ROOT.length, 0);
const LIMITS = Buffer.from("/zookeeper_limits");

/** When a quota's node with this name is created, all nodes below the quota's path are counted. */
export const STATS_NAME = "/zookeeper_stats";
const STATS = Buffer.from(STATS_NAME);

const SLASH = 0x2f;

/**
 * Limits and usage are parsed for each write below the quota, so their text must be short. All four
 * numbers take less than half of this.
 */
const MAX_TEXT_BYTES = 256;

/** Pairs of `key=number`, separated by commas or semicolons. */
const LIMITS_SYNTAX = /^(\w+=[+-]?\d*=?([,;]+|$))*$/;

/** Content of `zookeeper_limits` and `zookeeper_stats` (StatsTrack). -1: no limit. */
export interface StatsTrack {
  count: number;
  bytes: number;
  readonly countHardLimit: number;
  readonly byteHardLimit: number;
}

/**
 * Parses `count=N,bytes=N`, optionally followed by `=;byteHardLimit=N;countHardLimit=N`. A number
 * that cannot be parsed means no limit.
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
export function isValidLimitsText(data: Buffer | null): boolean {
  if (data === null) return true;
  return data.length <= MAX_TEXT_BYTES && LIMITS_SYNTAX.test(data.toString("latin1"));
}

/** Text of `zookeeper_stats`. */
export function formatUsage(count: number, bytes: number): string {
  return `count=${count},bytes=${bytes}`;
}

/** Finds the quota of a path, checks its hard limits, and keeps its usage up to date. */
export class Quotas {
  readonly #store: ZnodeStore;
  readonly #path = new PathBytes();

  /** The node /zookeeper/quota, as last found; see `#findQuotaRoot`. */
  #quotaRoot = NO_NODE;

  constructor(store: ZnodeStore) {
    this.#store = store;
  }

  /** Called when the store is reset, after which the cached record may not exist. */
  reset(): void {
    this.#quotaRoot = NO_NODE;
  }

  /** Whether any path has a quota. */
  get hasAny(): boolean {
    const quotaRoot = this.#findQuotaRoot();
    return quotaRoot !== NO_NODE && this.#store.firstChild(quotaRoot) !== NO_NODE;
  }

  /** The quota node whose limits apply to this path; NO_NODE if there is none. */
  of(path: string): Znode {
    this.#path.set(path);
    return this.#find(this.#path.bytes, this.#path.length);
  }

  /**
   * Whether a write would exceed a hard limit.
   *
   * @param quota a quota node, or NO_NODE
   * @param bytes increase of the data size by this write
   * @param count increase of the number of nodes by this write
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

    const exceedsCount =
      count !== 0 &&
      limits.countHardLimit > -1 &&
      usage.count + pending.count + count > limits.countHardLimit;
    const exceedsBytes =
      bytes !== 0 &&
      limits.byteHardLimit > -1 &&
      usage.bytes + pending.bytes + bytes > limits.byteHardLimit;
    return exceedsCount || exceedsBytes;
  }

  /**
   * Updates the usage after the node at `path[0, length)` was created (`count` 1), deleted (-1) or
   * changed (0), and the data grew by `bytes`. Only the quota with the longest matching path counts
   * the change.
   */
  addUsage(path: Uint8Array, length: number, bytes: number, count: number): void {
    const quota = this.#find(path, length);
    if (quota === NO_NODE) return;

    const usage = this.#read(quota, STATS);
    if (usage !== null) this.#writeUsage(quota, usage.count + count, usage.bytes + bytes);
  }

  /**
   * Called for each new node below /zookeeper. If the node is the `zookeeper_stats` of a quota, the
   * quota starts with the usage of the nodes that already exist.
   */
  systemNodeCreated(node: Znode): void {
    const quota = this.#store.parent(node);
    if (this.#store.findChild(quota, STATS, 0, STATS.length) !== node) return;
    if (this.#isQuota(quota)) this.#recount(quota);
  }

  /** Recounts every quota. The usage in a fuzzy snapshot may be older or newer than its nodes. */
  recountAll(): void {
    const store = this.#store;
    const quotaRoot = this.#findQuotaRoot();
    if (quotaRoot === NO_NODE) return;

    // Walk the subtree depth first. `end` is the first node that is outside it.
    const end = store.nextAfterSubtree(quotaRoot);
    for (let node = store.firstChild(quotaRoot); node !== NO_NODE && node !== end;) {
      if (this.#child(node, LIMITS) !== NO_NODE) this.#recount(node);
      const child = store.firstChild(node);
      node = child === NO_NODE ? store.nextAfterSubtree(node) : child;
    }
  }

  /**
   * The node /zookeeper/quota. Every write needs it, so it is cached. If it was deleted, its record
   * has been cleared or reused, and has another path CRC.
   */
  #findQuotaRoot(): Znode {
    const store = this.#store;
    if (this.#quotaRoot === NO_NODE || store.pathCrc(this.#quotaRoot) !== QUOTA_ROOT_CRC) {
      this.#quotaRoot = store.find(QUOTA_ROOT, 0, QUOTA_ROOT.length);
    }
    return this.#quotaRoot;
  }

  /**
   * The quota node for the longest prefix of `path[0, length)` that has limits; NO_NODE if none.
   */
  #find(path: Uint8Array, length: number): Znode {
    const store = this.#store;
    let node = this.#findQuotaRoot();
    if (node === NO_NODE || store.firstChild(node) === NO_NODE) return NO_NODE;

    // Follow the components of the path below /zookeeper/quota, as far as they exist there.
    let deepestQuota = NO_NODE;
    for (let slash = 0; slash < length && node !== NO_NODE;) {
      let end = slash + 1;
      while (end < length && path[end] !== SLASH) end++;

      node = store.findChild(node, path, slash, end);
      if (node !== NO_NODE && this.#child(node, LIMITS) !== NO_NODE) deepestQuota = node;
      slash = end;
    }
    return deepestQuota;
  }

  /** Whether the node is below /zookeeper/quota, not that node itself: the root has no quota. */
  #isQuota(node: Znode): boolean {
    const store = this.#store;
    const quotaRoot = this.#findQuotaRoot();
    if (node === quotaRoot) return false;

    for (let here = node; here !== NO_NODE; here = store.parent(here)) {
      if (here === quotaRoot) return true;
    }
    return false;
  }

  /** Sets the usage of a quota by counting the subtree that it limits. */
  #recount(quota: Znode): void {
    if (this.#child(quota, STATS) === NO_NODE) return;

    // The limited path is the path of the quota node without the leading /zookeeper/quota.
    const store = this.#store;
    const length = store.pathBytes(quota);
    const path = Buffer.allocUnsafe(length);
    store.writePathBefore(quota, path, length);
    const top = store.find(path, QUOTA_ROOT.length, length);

    let count = 0;
    let bytes = 0;
    const end = top === NO_NODE || top === ROOT ? NO_NODE : store.nextAfterSubtree(top);
    for (let node = top; node !== NO_NODE && node !== end;) {
      reportProgress();
      count++;
      bytes += Math.max(0, store.word(node, DATA_LENGTH));
      const child = store.firstChild(node);
      node = child === NO_NODE ? store.nextAfterSubtree(node) : child;
    }

    this.#writeUsage(quota, count, bytes);
  }

  #writeUsage(quota: Znode, count: number, bytes: number): void {
    this.#store.setData(this.#child(quota, STATS), Buffer.from(formatUsage(count, bytes)));
  }

  /** Parses the quota's child LIMITS or STATS; null if that child does not exist. */
  #read(quota: Znode, name: Buffer): StatsTrack | null {
    const node = this.#child(quota, name);
    if (node === NO_NODE) return null;

    // The first part of long data is longer than any valid text.
    let text = "";
    this.#store.forEachPart(node, (bytes, from, to) => {
      text ||= bytes.toString("utf8", from, Math.min(to, from + MAX_TEXT_BYTES));
    });
    return parseStats(text);
  }

  /** `name` begins with a slash. */
  #child(node: Znode, name: Buffer): Znode {
    return this.#store.findChild(node, name, 0, name.length);
  }
}
