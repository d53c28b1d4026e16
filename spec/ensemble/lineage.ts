/**
 * A lineage says who wrote which zxids of a history, like Couchbase's failover log
 * (docs/design/lineage.md).
 *
 * Zab assumes that a zxid names one txn, because each epoch has one leader. Operators break this
 * assumption: a copy of a directory goes on with the zxids that its original uses too. The lineages
 * of the two then show where they fork, even after their logs are purged.
 */
import { ZERO_ZXID, type Zxid } from "../vocabulary.ts";

/**
 * - leader: the leader of one epoch, which may be Apache's.
 * - standalone: one server from its start to its stop.
 * - restore: `restore`, `salvage` or `cut` has made a tree the beginning of a new epoch.
 * - unknown: leaders that left no record, because their txns are in a snapshot without a lineage.
 *   Apache ZooKeeper writes such snapshots.
 */
export const WRITERS = ["leader", "standalone", "restore", "unknown"] as const;
export type Writer = (typeof WRITERS)[number];

/** A run of consecutive txns by one writer. */
export interface Period {
  readonly writer: Writer;

  /** Zero for all that is in a snapshot without a lineage. */
  readonly first: Zxid;
  readonly last: Zxid;

  /** The id of its first txn, or a checksum of the tree if it begins with none. */
  readonly id: string;
}

export interface Lineage {
  /** Oldest first; none for an empty history. */
  readonly periods: readonly Period[];

  /** No znode has changed after this txn. Zero if none ever has. */
  readonly lastChange: Zxid;

  /** The id of the last txn, which consists of its time and session; null if it is not known. */
  readonly lastTxnId: string | null;
}

/** That of an empty history. */
export const NO_LINEAGE: Lineage = { periods: [], lastChange: ZERO_ZXID, lastTxnId: null };

/** A lineage forgets older periods, which then match nothing. */
export const MAX_PERIODS = 1000;

/** What one history has at the last zxid of another: that txn, another one, or none in reach. */
export type Finding = "same" | "other" | "unknown";

export function findingOf(txnId: string | null, otherTxnId: string | null): Finding {
  if (txnId === null || otherTxnId === null) return "unknown";
  return txnId === otherTxnId ? "same" : "other";
}

export function lastZxidOf({ periods }: Lineage): Zxid {
  return periods.at(-1)?.last ?? ZERO_ZXID;
}

/** Whether no quorum was asked for this period. All of it counts as acknowledged. */
export function isAlone({ writer }: Period): boolean {
  return writer === "standalone" || writer === "restore";
}

/** The last period that has begun at or before this zxid. */
export function periodAt({ periods }: Lineage, zxid: Zxid): Period | undefined {
  return periods.findLast(({ first }) => first <= zxid);
}

/** The periods that have zxids after this one. */
export function periodsAfter({ periods }: Lineage, zxid: Zxid): Period[] {
  return periods.filter(({ last }) => last > zxid);
}

/** The last txn of this history that is not after `zxid`. */
export function lastUpTo(lineage: Lineage, zxid: Zxid): Zxid {
  return Math.min(zxid, periodAt(lineage, zxid)?.last ?? ZERO_ZXID) as Zxid;
}

/**
 * Adds what a log shows: that the txn `next` came directly after `previous`. A snapshot without a
 * lineage does not say where its epochs ended.
 */
export function withJump(lineage: Lineage, previous: Zxid, next: Zxid): Lineage {
  const periods = lineage.periods.flatMap((period) => {
    const hasJump = period.first <= previous && next <= period.last;
    return hasJump
      ? [
          { ...period, last: previous },
          { ...period, first: next },
        ]
      : period;
  });
  return { ...lineage, periods: periods.slice(-MAX_PERIODS) };
}

/** Whether one writer wrote both. One of them is then the beginning of the other. */
export function areSame(one: Period, other: Period): boolean {
  return one.first === other.first && one.id === other.id;
}

/**
 * Whether two periods are taken to have the same txns, as far as both go. If a writer is unknown,
 * only the zxids can be compared. Those prove nothing of a period that was written alone.
 */
export function match(one: Period, other: Period): boolean {
  if (areSame(one, other)) return true;

  const isUnknown = one.writer === "unknown" || other.writer === "unknown";
  return isUnknown && overlap(one, other) && !isAlone(one) && !isAlone(other);
}

function overlap(one: Period, other: Period): boolean {
  return one.first <= other.last && other.first <= one.last;
}

/**
 * The last zxid that both histories have; zero if there is none.
 * @param finding what `other` has at the last zxid of `own`. Such a txn outranks the periods, as in
 * Raft's log matching (Ongaro and Ousterhout, 2014, section 5.3). A machine that was rolled back
 * with its memory continues its period with other txns.
 */
export function lastCommon(own: Lineage, other: Lineage, finding: Finding = "unknown"): Zxid {
  if (finding === "same") return lastZxidOf(own);

  // Another txn is no news if `other` has begun another period before that zxid.
  const last = own.periods.at(-1);
  const theirs = last && periodAt(other, last.last);
  const isContradicted = finding === "other" && theirs !== undefined && match(last!, theirs);

  const candidates = isContradicted ? own.periods.slice(0, -1) : own.periods;
  const matches = isContradicted ? areSame : match;

  for (const period of candidates.toReversed()) {
    const counterpart = other.periods.findLast((one) => matches(period, one));
    if (counterpart !== undefined) return Math.min(period.last, counterpart.last) as Zxid;
  }
  return ZERO_ZXID;
}

/** Whether a period that both have shows that they share this txn, and not only its zxid. */
export function haveSamePeriodAt(one: Lineage, other: Lineage, zxid: Zxid): boolean {
  const own = periodAt(one, zxid);
  return own !== undefined && other.periods.some((theirs) => areSame(own, theirs));
}

/** Whether some zxid after `common` names different txns in the two histories. */
export function reuseZxids(one: Lineage, other: Lineage, common: Zxid): boolean {
  const theirs = periodsAfter(other, common);
  return periodsAfter(one, common).some((own) => theirs.some((period) => overlap(own, period)));
}

/** Whether the lineage names the writer of each txn after this zxid. */
export function isCompleteAfter(lineage: Lineage, zxid: Zxid): boolean {
  const later = periodsAfter(lineage, zxid);
  return later.length < MAX_PERIODS && later.every(({ first }) => first !== ZERO_ZXID);
}
