/**
 * Decides whether the tree may still grow (`zoetrope.treeMemory`). All members hold the same tree,
 * so one that outgrows their memory would end them all at once, and again after each start.
 * etcd's quota and ClickHouse Keeper's soft limit serve the same purpose.
 *
 * One application that fills the tree must not stop the locks and elections of all others. So the
 * nodes that those need may use a reserve beyond the limit.
 */
import type { Acl, SessionId } from "../../../../spec/vocabulary.ts";
import type { BudgetSettings } from "../../config/settings.ts";
import type { Database } from "../../tree/database.ts";

/** What a write adds to the tree. A higher number has more right to the reserve. */
export const Purpose = {
  data: 0,
  /** An empty persistent node, which a lock may need as its parent. */
  parent: 1,
  /** An empty container. Curator must create such a parent again after each pause of a lock. */
  container: 2,
  /** An ephemeral node. */
  lock: 3,
} as const;
export type Purpose = (typeof Purpose)[keyof typeof Purpose];

/** The reserve, as a share of the limit. */
const RESERVE_SHARE = 1 / 4;

/** The shares of the reserve for parents, and for the locks of one session. */
const PARENTS_SHARE = 1 / 2;
const SESSION_SHARE = 1 / 4;

/** A write that adds more than this cannot use the reserve. */
const MAX_LOCK_BYTES = 4096;

/**
 * The last ordinary write can exceed the limit by a megabyte, which must not use up the reserve.
 */
const MIN_RESERVE_BYTES = 4 * 2 ** 20;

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

  /** Describes the limit that forbids this session to add `bytes` now; null if it may. */
  limitAgainstGrowth(bytes: number, purpose: Purpose, session: SessionId): string | null {
    const { treeMemoryBytes } = this.#config;
    const excessBytes = this.#database.memoryBytes + this.#pendingBytes() - treeMemoryBytes;
    if (excessBytes < 0) return null;

    const mayUseReserve = purpose !== Purpose.data && bytes <= MAX_LOCK_BYTES;
    if (mayUseReserve && this.#hasReserve(excessBytes, purpose, session)) return null;

    const reserve = mayUseReserve ? ", and the reserve for locks has no room for this write" : "";
    return (
      `the tree has reached its limit of ${treeMemoryBytes} bytes (zoetrope.treeMemory)` +
      `${reserve}. Delete znodes, or give all servers more memory`
    );
  }

  /** Neither empty nodes nor the locks of one session can take the whole reserve. */
  #hasReserve(excessBytes: number, purpose: Purpose, session: SessionId): boolean {
    const { owned } = this.#database;
    const reserveBytes = Math.max(this.#config.treeMemoryBytes * RESERVE_SHARE, MIN_RESERVE_BYTES);

    if (purpose !== Purpose.lock && excessBytes < reserveBytes * PARENTS_SHARE) return true;
    if (purpose === Purpose.parent) return false;

    // Containers belong to nobody, so together they get the share of one session.
    const held = purpose === Purpose.lock ? owned.countOf(session) : owned.containerCount;
    if (held * MAX_LOCK_BYTES >= reserveBytes * SESSION_SHARE) return false;

    // The locks are not charged for more of the excess than they can have added. That matters for a
    // tree that was already far beyond the limit when it was loaded.
    const locks = owned.ephemeralCount + owned.containerCount;
    return Math.min(excessBytes, locks * MAX_LOCK_BYTES + this.#pendingBytes()) < reserveBytes;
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
