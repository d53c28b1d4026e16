/**
 * The rules for histories that an operator has copied, restored or run alone. Servers, `restore`,
 * `salvage`, `cut` and `check-migration` all decide with this module
 * (docs/decisions/0019-histories-are-compared.md). It keeps two promises:
 *
 * 1. Nothing that is done to a minority of the servers replaces the data of an intact majority.
 * 2. A server gives up its changes of nodes only if its leader has them, or its operator says so.
 *
 * Zab assumes that a zxid names one txn, because each epoch has one leader. Operators break this
 * assumption: every standalone server writes the zxids 1, 2, 3, and a copy of a directory goes on
 * with the zxids that its original uses too. So a learner names its last txn by a *stamp*, and the
 * leader looks that txn up in its own history, as in Raft's log matching (Ongaro and Ousterhout,
 * 2014, section 5.3).
 */
import {
  counterOf,
  type Epoch,
  epochOf,
  NO_ZXID,
  type SessionId,
  type Vote,
  ZERO_ZXID,
  type Zxid,
} from "../vocabulary.ts";

// ---- what a server knows of its own history

/**
 * Who has written the end of a history.
 * - ensemble: a leader, whose epoch a quorum had accepted.
 * - standalone: one server, alone or as an ensemble of one. All its txns count as acknowledged.
 * - restored: a command has made an earlier tree the beginning of a new epoch (`restore`, `salvage`
 *   or `cut`), and no quorum has accepted that yet.
 */
export type Origin = "ensemble" | "standalone" | "restored";

/** Tells a txn from another one with the same zxid. */
export interface Stamp {
  readonly zxid: Zxid;

  /** The time in the txn, in ms since 1970. A node keeps it as its mtime. */
  readonly timeMs: number;

  /** The session that asked for the txn; null if the txn is known only from a node. */
  readonly sessionId: SessionId | null;

  /** A node that has this zxid and time, so that a leader can check them without its log. */
  readonly path?: string;
}

/** How a history ends. A stamp is null if the server does not have that txn any more. */
export interface HistoryEnd {
  readonly origin: Origin;
  readonly lastZxid: Zxid;
  readonly lastTxn: Stamp | null;

  /**
   * The last txn that is known to have changed a node. The end of a session is such a txn if it has
   * removed an ephemeral node.
   */
  readonly lastChange: Stamp | null;

  /**
   * No node has changed after this zxid. Zero if none ever has. This is the zxid of `lastChange`,
   * or a later one if the last change may be hidden in a snapshot.
   */
  readonly changedUpTo: Zxid;
}

/**
 * Whether a server that joins an ensemble should begin with an empty directory. It has run alone
 * and never had a node, so it has nothing to lose. With the zxids of its sessions, it could win an
 * election against a server that has data.
 */
export function hasNothingToKeep({ origin, lastZxid, changedUpTo }: HistoryEnd): boolean {
  const hasOnlyRunAlone = origin === "standalone" && lastZxid > 0 && epochOf(lastZxid) === 0;
  return hasOnlyRunAlone && changedUpTo === ZERO_ZXID;
}

/** Whether no node has changed since the restore, so that the tree is older than its epoch. */
export function isOnlyRestored({
  origin,
  lastZxid,
  changedUpTo,
}: Pick<HistoryEnd, "origin" | "lastZxid" | "changedUpTo">): boolean {
  return origin === "restored" && epochOf(changedUpTo) < epochOf(lastZxid);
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

/**
 * Whether a server may help to elect this candidate. A restored server does not vote for the
 * history that the operator wants to replace. It follows that history only if other servers have
 * elected it, which shows that the restored servers are a minority.
 */
export function mayVoteFor(
  own: Pick<HistoryEnd, "origin" | "lastZxid">,
  { peerEpoch }: Pick<Vote, "peerEpoch">,
): boolean {
  const isFromBeforeRestore = peerEpoch > 0 && peerEpoch < epochOf(own.lastZxid);
  return own.origin !== "restored" || !isFromBeforeRestore;
}

// ---- the leader compares a learner's history with its own

/** What a history has at the zxid of a stamp: that txn, another one, or none that it can show. */
export type Finding = "same" | "other" | "unknown";

/** Compares two stamps with the same zxid. */
export function compareStamps(one: Stamp, other: Stamp): Finding {
  const isSessionKnown = one.sessionId !== null && other.sessionId !== null;
  const isSame =
    one.timeMs === other.timeMs && (!isSessionKnown || one.sessionId === other.sessionId);
  return isSame ? "same" : "other";
}

/**
 * How a learner's history relates to its leader's.
 * - shared: equal zxids name equal txns, as Zab assumes. Only then is a DIFF or a TRUNC right.
 * - sameChanges: the leader has the learner's last change of a node, and so all earlier txns.
 * - diverged: the leader has another txn in the place of that change.
 * - unproven: zxids cannot be trusted, and the leader cannot look up that change.
 */
export const RELATIONS = ["shared", "sameChanges", "diverged", "unproven"] as const;
export type Relation = (typeof RELATIONS)[number];

/** What the leader has found for the two stamps of a learner. */
export interface Findings {
  readonly lastTxn: Finding;
  readonly lastChange: Finding;
}

/**
 * Whether equal zxids may be trusted to name equal txns, if nothing contradicts that. They may if
 * leaders of one ensemble have written both histories.
 * @param areOfOneEnsemble false if the ids of the ensembles speak against that
 */
export function mayTrustZxids(origins: readonly Origin[], areOfOneEnsemble: boolean): boolean {
  return areOfOneEnsemble && origins.every((origin) => origin === "ensemble");
}

export function relationOf({ lastTxn, lastChange }: Findings, trustsZxids: boolean): Relation {
  if (lastTxn === "same") return "shared";

  // Leaders purge their logs, so most learners that were away for long cannot be looked up.
  const isContradicted = lastTxn === "other" || lastChange === "other";
  if (trustsZxids && !isContradicted) return "shared";

  if (lastChange === "same") return "sameChanges";
  return lastChange === "other" ? "diverged" : "unproven";
}

// ---- the learner decides whether it gives up its history

/** What a learner knows when a TRUNC or a SNAP arrives. */
export interface Replacement {
  readonly own: Omit<HistoryEnd, "lastTxn">;

  /** The last txn that the learner knows to be committed; NO_ZXID if there is none. */
  readonly committed: Zxid;

  /** What the leader has found; null if it does not compare histories, as Apache's. */
  readonly relation: Relation | null;

  /** The learner would lose its txns after this zxid. */
  readonly lastShared: Zxid;
}

/**
 * Up to which txn a learner must assume that its history is committed, if its files do not say so
 * because Apache has written them, or because they were copied without the commit mark.
 *
 * Its last txns may be committed or not. If a quorum follows the leader without this learner, that
 * quorum decides. Otherwise the learner must not help: it may belong to an intact majority, and the
 * leader may be the one whose files are wrong.
 */
export function committedWithoutMark(
  lastZxid: Zxid,
  { isLeaderEstablished }: { readonly isLeaderEstablished: boolean },
): Zxid {
  return isLeaderEstablished ? NO_ZXID : lastZxid;
}

/** Acknowledged changes of nodes that would be lost. */
export interface Loss {
  /** The changes after this zxid are concerned; null if it is unknown where they begin. */
  readonly after: Zxid | null;
  readonly upTo: Zxid;

  /** false if the leader may have these changes, but cannot show it. */
  readonly isCertain: boolean;
}

/**
 * What a learner would lose if the leader's history replaced its own; null if nothing. Zab never
 * asks for such a loss. If a leader does, the learner may have the last copy of these changes.
 */
export function lossBy(replacement: Replacement): Loss | null {
  const { own, committed, lastShared } = replacement;
  const relation = replacement.relation ?? (own.origin === "ensemble" ? "shared" : "unproven");

  // Zab itself removes txns that were never committed, so only committed ones count. There are none
  // if `committed` is NO_ZXID, or the start of an epoch, which has the counter 0 and is no txn.
  const isPlainZab = relation === "shared" && own.origin === "ensemble";
  if (isPlainZab && counterOf(committed) <= 0) return null;

  const upTo = (isPlainZab ? Math.min(committed, own.changedUpTo) : own.changedUpTo) as Zxid;
  if (upTo <= 0) return null;
  if (relation === "diverged") return { after: null, upTo, isCertain: true };

  if (lastShared < upTo) {
    return { after: relation === "unproven" ? null : lastShared, upTo, isCertain: true };
  }

  // A leader that lacks committed txns has left Zab's rules, and may have used their zxids again.
  const areZxidsInDoubt = isPlainZab && lastShared < committed;
  if (relation === "shared" && !areZxidsInDoubt) return null;

  // The change that the leader has found may not be the last one: a removed node leaves no stamp in
  // the tree. And a leader that has the zxid of a restore, but not its stamp, has another tree.
  const hasUnnamedChange = (own.lastChange?.zxid ?? ZERO_ZXID) < upTo;
  const isOtherRestore = counterOf(own.lastZxid) === 0 && lastShared >= own.lastZxid;
  const isUnproven = relation === "unproven" || hasUnnamedChange || isOtherRestore;
  return isUnproven ? { after: null, upTo, isCertain: false } : null;
}

/** A TRUNC or SNAP that does not say which of the learner's txns its sender lacks. */
export interface TruncOrSnap {
  /** The zxid in the packet, at which the learner's history would end. */
  readonly zxid: Zxid;

  /** The epoch of the packet's sender. */
  readonly epoch: Epoch;

  readonly isObserver: boolean;
}

/** `Replacement.lastShared` for such a packet. */
export function lastSharedBy({ zxid, epoch, isObserver }: TruncOrSnap, committed: Zxid): Zxid {
  // The sender's tree may lag behind what this learner knows to be committed: Apache's leader
  // commits a txn before it applies it, and a follower that serves observers may be slow. The
  // learner then gives up txns of the current epoch, but will be sent them again.
  const senderMayLag = epochOf(committed) >= epoch && (isObserver || epochOf(zxid) === epoch);
  return senderMayLag ? (Math.max(committed, zxid) as Zxid) : zxid;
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
