/**
 * The rules for histories that an operator has copied, restored or run alone
 * (docs/design/lineage.md). They keep two promises:
 *
 * 1. Nothing that is done to a minority of the servers replaces the data of an intact majority.
 * 2. A server never drops a write that it knows was acknowledged: either its leader has it, or it
 *    stops and waits for its operator.
 */
import {
  counterOf,
  type Epoch,
  epochOf,
  makeZxid,
  NO_ZXID,
  ZERO_ZXID,
  type Zxid,
} from "../vocabulary.ts";
import {
  areSame,
  type Finding,
  isAlone,
  isCompleteAfter,
  type Lineage,
  lastCommon,
  lastUpTo,
  lastZxidOf,
  match,
  type Period,
  periodAt,
  reuseZxids,
} from "./lineage.ts";

// ---- what a server knows of its own history

/** "ensemble" once a quorum or a leader has accepted the history; until then, who wrote its end. */
export type Origin = "ensemble" | "standalone" | "restored";

/** The origin of a history whose directory has no file `currentEpoch` that could tell. */
export function originOf(lineage: Lineage): Origin {
  const lastEpoch = epochOf(lastZxidOf(lineage));
  const isInEpochOfRestore = lineage.periods.some(
    ({ writer, last }) => writer === "restore" && epochOf(last) === lastEpoch,
  );

  if (isInEpochOfRestore) return "restored";
  return lineage.periods.at(-1)?.writer === "standalone" ? "standalone" : "ensemble";
}

/**
 * Makes a lineage agree with the origin in the file `currentEpoch`. Earlier builds logged no start
 * txn and stored no lineage, so what they wrote alone looks like the work of a leader. A server
 * that runs alone stays in its epoch, but nothing shows where in that epoch it began.
 * @returns the same object if the lineage names these writers already
 */
export function withOrigin(lineage: Lineage, origin: Origin): Lineage {
  if (origin === "ensemble") return lineage;

  const { periods, lastTxnId } = lineage;
  const restore = periods.findLast(({ writer }) => writer === "restore");
  const isRestored = origin === "restored";
  const epoch = epochOf(isRestored && restore !== undefined ? restore.last : lastZxidOf(lineage));

  // A start txn shows where a leader's period has ended. The epoch of a restore has had no leader.
  const isInDoubt = (period: Period): boolean =>
    epochOf(period.last) === epoch &&
    !isAlone(period) &&
    (isRestored || period.writer === "unknown" || period === periods.at(-1));
  if (!periods.some(isInDoubt)) return lineage;

  const writtenAlone = (period: Period): Period => {
    // The id of a snapshot is a checksum of its tree. But a first txn may be the leader's too.
    if (period.first !== ZERO_ZXID) {
      return { ...period, writer: "standalone", id: lastTxnId ?? period.id };
    }
    return { ...period, writer: isRestored ? "restore" : "standalone" };
  };
  return { ...lineage, periods: periods.map((one) => (isInDoubt(one) ? writtenAlone(one) : one)) };
}

/**
 * The lineage with which the only voter of an ensemble joins other voters. It has led its epochs
 * without them, and they may have used the same zxids.
 */
export function asWrittenAlone(lineage: Lineage): Lineage {
  const periods = lineage.periods.map(
    (period): Period => (isAlone(period) ? period : { ...period, writer: "standalone" }),
  );
  return { ...lineage, periods };
}

/**
 * Whether a server that joins an ensemble should begin with an empty directory. It has run alone
 * and never had a node, so it has nothing to lose. With the zxids of its sessions, it could win an
 * election against a server that has data.
 */
export function hasNothingToKeep(origin: Origin, lineage: Lineage): boolean {
  const lastZxid = lastZxidOf(lineage);
  const hasOnlyRunAlone = origin === "standalone" && lastZxid > 0 && epochOf(lastZxid) === 0;
  return hasOnlyRunAlone && lineage.lastChange === ZERO_ZXID;
}

/** Whether no node has changed since the restore, so that the tree is older than its epoch. */
export function isOnlyRestored(origin: Origin, lineage: Lineage): boolean {
  return origin === "restored" && epochOf(lineage.lastChange) < epochOf(lastZxidOf(lineage));
}

// ---- elections
//
// Every server votes with its last zxid, as in Zab. So a server wins against its older copies.

/**
 * The epoch with which a server votes. A restored history has a late epoch, so that no zxid is used
 * twice. But no leader has established that epoch, and it must not win against intact servers.
 */
export function epochInVotes(origin: Origin, currentEpoch: Epoch): Epoch {
  return origin === "restored" ? (0 as Epoch) : currentEpoch;
}

// ---- the leader decides whether a learner may keep its history

/**
 * Whether a plan that was made from zxids (sync-plan.ts) is right. If not, the leader sends a SNAP.
 * @param learner has only its last period
 * @param finding what the leader has at the learner's last zxid
 */
export function mayKeepHistory(
  plan: "DIFF" | "TRUNC",
  leader: Lineage,
  learner: Lineage,
  finding: Finding,
): boolean {
  if (finding !== "unknown") return finding === "same";

  const theirs = learner.periods.at(-1);
  const own = theirs && periodAt(leader, theirs.last);
  if (theirs === undefined || own === undefined) return false;

  // After a TRUNC, nobody compares the txn that is then the last one. So a guess is not enough.
  return plan === "DIFF" ? match(own, theirs) : areSame(own, theirs) && !isAlone(own);
}

/**
 * Whether an observer master must catch up before it synchronizes an observer, which has txns of
 * their common leader that the master has not applied. They may be committed, and in a snapshot.
 * @param learner has only its last period; Apache's observers name none
 */
export function lagsBehind(
  master: Lineage,
  epoch: Epoch,
  learner: Lineage,
  learnerZxid: Zxid,
): boolean {
  const ownZxid = lastZxidOf(master);
  if (learnerZxid <= ownZxid || epochOf(learnerZxid) !== epoch) return false;

  // The start of an epoch is no txn.
  if (counterOf(learnerZxid) === 0) return false;

  // With another history, the observer would wait in vain, and not be told why.
  const canCompare = epochOf(ownZxid) === epoch && learner.periods.length > 0;
  return !canCompare || mayKeepHistory("TRUNC", master, learner, "unknown");
}

/**
 * Whether the leader must turn away one of Apache's learners, which gives up any history when it is
 * told to. Its last zxid can show in two ways that this ensemble has started without it.
 * @param lastProposed the last zxid of the leader's epoch so far; null at an observer master
 */
export function wouldEraseOtherHistory(
  leader: Lineage,
  lastProposed: Zxid | null,
  learnerZxid: Zxid,
): boolean {
  // Another leader has had the same epoch.
  if (lastProposed !== null && learnerZxid > lastProposed) return true;

  // Only a standalone server writes txns of the epoch 0, so they were acknowledged.
  const wasStandalone = learnerZxid > 0 && epochOf(learnerZxid) === 0;
  return wasStandalone && lastUpTo(leader, learnerZxid) === ZERO_ZXID;
}

// ---- the learner decides whether it gives up its history

/** What a leader, or a follower that serves observers, says of itself with a TRUNC or SNAP. */
export interface Sender {
  readonly lineage: Lineage;

  /** What it has at the learner's last zxid. */
  readonly finding: Finding;

  /** Whether a quorum follows the leader already, so that it does not depend on this learner. */
  readonly isEstablished: boolean;

  /** Whether it may not have applied all committed txns yet. */
  readonly mayLag: boolean;
}

/** Apache's servers say nothing but the zxid of the packet, and the epoch before it. */
export function apacheSender(zxid: Zxid, epoch: Epoch, { isObserver = false } = {}): Sender {
  const period = { writer: "unknown", first: ZERO_ZXID, last: zxid, id: "" } as const;
  return {
    lineage: { periods: [period], lastChange: ZERO_ZXID, lastTxnId: null },
    finding: "unknown",
    isEstablished: true,

    // Apache's leader commits a txn before it applies it, and an observer may have a slow master.
    mayLag: isObserver || epochOf(zxid) === epoch,
  };
}

/** What a learner finds before it obeys a TRUNC or SNAP. The peer chart decides by it. */
export interface Comparison {
  /** The learner's last change of a node that may have been acknowledged. */
  readonly lastAcknowledged: Zxid;

  /** The learner would lose its txns after this zxid. */
  readonly lastCommon: Zxid;

  /** false if the leader may have these txns, but the lineages cannot show it. */
  readonly isCertain: boolean;

  readonly isLeaderEstablished: boolean;

  /** Whether the learner's files have txns that Zab would never have removed. */
  readonly isOtherHistory: boolean;
}

/**
 * @param mark the last txn that the learner has recorded as committed; null if Apache has written
 * its files, or if they were copied without the commit mark
 * @param epoch that of the sender
 * @param options.isAccepted whether a leader of this ensemble has accepted the learner's history
 */
export function compareHistories(
  own: Lineage,
  mark: Zxid | null,
  sender: Sender,
  epoch: Epoch,
  { isAccepted = false } = {},
): Comparison {
  const { lineage, finding, isEstablished, mayLag } = sender;
  const writtenAlone = own.periods.findLast(isAlone)?.last ?? NO_ZXID;

  // Without a mark, the last txns may be committed or not. If a quorum follows the leader, that
  // quorum decides. Otherwise the learner must not help: it may belong to an intact majority.
  const unmarked = isEstablished ? NO_ZXID : lastZxidOf(own);
  const committed = Math.max(mark ?? unmarked, writtenAlone) as Zxid;

  let common = lastCommon(own, lineage, finding);
  if (isAccepted) common = Math.max(common, lastInherited(own, sender)) as Zxid;

  // A sender that only lags behind in its own epoch will send the missing txns again.
  const isOnlyBehind = mayLag && common >= Math.max(lineage.lastChange, writtenAlone);
  if (isOnlyBehind && epochOf(committed) >= epoch) common = Math.max(common, committed) as Zxid;

  // The start of an epoch has the counter 0, and is no txn.
  const dropsCommitted = mark !== null && mark > common && counterOf(mark) > 0;
  const lastAcknowledged = Math.min(committed, own.lastChange) as Zxid;
  return {
    lastAcknowledged,
    lastCommon: common,
    isCertain:
      finding === "other" ||
      lastZxidOf(lineage) < lastAcknowledged ||
      (isCompleteAfter(own, common) && isCompleteAfter(lineage, common)),
    isLeaderEstablished: isEstablished,
    isOtherHistory: dropsCommitted || writtenAlone > common || reuseZxids(own, lineage, common),
  };
}

/**
 * The last txn that two members have from the standalone server from which their ensemble grew. A
 * snapshot without a lineage does not name that server, so only the zxids can be compared.
 */
function lastInherited(own: Lineage, { lineage, finding }: Sender): Zxid {
  const areWritersKnown = isCompleteAfter(own, ZERO_ZXID) && isCompleteAfter(lineage, ZERO_ZXID);

  // Apache's servers do not say whether they have any znode, so they may have been emptied.
  const mayBeEmpty = lineage.lastChange === ZERO_ZXID;
  if (areWritersKnown || mayBeEmpty || finding === "other") return ZERO_ZXID;

  const beforeFirstLeader = (makeZxid(1 as Epoch, 0) - 1) as Zxid;
  const inheritedBy = (member: Lineage): Zxid => {
    const period = periodAt(member, beforeFirstLeader);
    const isLaterFork = period !== undefined && isAlone(period) && epochOf(period.last) > 0;
    return isLaterFork ? ZERO_ZXID : lastUpTo(member, beforeFirstLeader);
  };
  return Math.min(inheritedBy(own), inheritedBy(lineage)) as Zxid;
}

// ---- what may be done to a part of an ensemble

/**
 * Whether these many servers may go on by themselves, as a standalone server or after a salvage.
 * The other voters may have acknowledged writes that they lack, and may elect a leader too.
 * @param voters those of the configurations under which the history was last written
 */
export function isWholeEnsemble(servers: number, voters: readonly unknown[]): boolean {
  return servers >= voters.length;
}
