/**
 * Decides whether the tree may still grow (`zoetrope.treeMemory`). All members hold the same tree,
 * so one that outgrows their memory would end them all at once, and again after each start.
 * etcd's quota and ClickHouse Keeper's soft limit serve the same purpose.
 */
import type { Acl } from "../../../../spec/vocabulary.ts";
import type { MemoryUse } from "../../../common/memory-use.ts";
import type { BudgetSettings } from "../../config/settings.ts";
import type { Database } from "../../tree/database.ts";

/** More than an empty tree can keep: a slab for each size of cells, and a few spare ones. */
const MIN_FREE_GAP_BYTES = 8 * 2 ** 20;

/** What counts towards `zoetrope.treeMemory`, and that limit. */
export function treeMemoryUse(database: Database, limitBytes: number): MemoryUse {
  return { usedBytes: database.memoryBytes + countedGapBytes(database, limitBytes), limitBytes };
}

/**
 * New nodes fill the gaps that deleted ones have left, so a delete should make room. But a gap
 * takes only a node of a similar size. So gaps are free up to half of the limit, and no further.
 */
function countedGapBytes({ store }: Database, limitBytes: number): number {
  const freeBytes = Math.max(MIN_FREE_GAP_BYTES, Math.floor(limitBytes / 2));
  return Math.max(0, store.gapBytes - freeBytes);
}

export class TreeBudget {
  readonly #database: Database;
  readonly #config: BudgetSettings;

  /** The growth of all txns that were prepared, in bytes, and the zxid of the last of them. */
  #preparedBytes = 0;
  #lastZxid = 0;

  /** The part of that growth which the tree certainly shows already. */
  #appliedBytes = 0;

  /**
   * `#preparedBytes` as it was at an earlier txn. When that txn is applied, it becomes the new
   * `#appliedBytes`. One such mark is cheaper than a queue of all txns, and at worst counts the
   * writes that are under way twice.
   */
  #markedBytes = 0;
  #markedZxid = 0;

  constructor(database: Database, config: BudgetSettings) {
    this.#database = database;
    this.#config = config;
  }

  /** Describes the limit that forbids the tree to grow now; null if it may grow. */
  limitAgainstGrowth(): string | null {
    const { treeMemoryBytes } = this.#config;
    const gapBytes = countedGapBytes(this.#database, treeMemoryBytes);
    const usedBytes = this.#database.memoryBytes + gapBytes + this.#pendingBytes();
    if (usedBytes < treeMemoryBytes) return null;

    const advice =
      gapBytes > 0
        ? 'That includes gaps that deleted znodes have left: see "Memory" in ' +
          "docs/guide/troubleshoot.md"
        : "Delete znodes, or give all servers more memory";
    const limit = `${treeMemoryBytes} bytes (zoetrope.treeMemory)`;
    return `the tree has reached its limit of ${limit}. ${advice}`;
  }

  /** The same for a write that stores this ACL. Unlike znodes, ACLs are kept on Node's heap. */
  limitAgainstAcl(acl: readonly Acl[]): string | null {
    const { acls } = this.#database;
    const { aclMemoryBytes } = this.#config;
    if (acls.memoryBytes < aclMemoryBytes || acls.memoryToAdd(acl) === 0) return null;

    return (
      `the distinct ACLs of all znodes take ${aclMemoryBytes} bytes, which is half of the ` +
      "free heap. Delete znodes, or give all servers a larger heap"
    );
  }

  /** The txn with this zxid was prepared, and will add about this many bytes. */
  prepared(zxid: number, bytes: number): void {
    this.#preparedBytes += bytes;
    this.#lastZxid = zxid;
  }

  /** Forgets the txns that were prepared, because they will not be applied. */
  reset(): void {
    this.#lastZxid = 0;
  }

  /** At least the growth by the txns that are prepared, but not applied yet. */
  #pendingBytes(): number {
    const { lastProcessedZxid } = this.#database;

    if (lastProcessedZxid >= Math.min(this.#markedZxid, this.#lastZxid)) {
      const hasAppliedAll = lastProcessedZxid >= this.#lastZxid;
      this.#appliedBytes = hasAppliedAll ? this.#preparedBytes : this.#markedBytes;
      this.#markedBytes = this.#preparedBytes;
      this.#markedZxid = this.#lastZxid;
    }
    return this.#preparedBytes - this.#appliedBytes;
  }
}
