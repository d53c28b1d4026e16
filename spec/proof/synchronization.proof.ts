/**
 * The proof that a zxid is enough to choose between DIFF, TRUNC and SNAP: after each plan that the
 * guards of synchronization.ts allow, the learner's log agrees with the leader's
 * (SynchronizedMeansEqual, TruncIsExact). within-epoch.proof.ts explains how to read the formulas.
 */
import { BEGINS_WITH_ALL, STAYS_DROPPED } from "./across-epochs.proof.ts";
import {
  atMost,
  EPOCH_AXIOMS,
  g,
  h,
  lastEpoch,
  PHASE_AXIOMS,
  PREFIX_AXIOMS,
  prefix,
  s,
  sameZxid,
  ZXID_AXIOMS,
  zxidAtMost,
} from "./axioms.ts";
import { and, equal, given, type Lemma, not } from "./logic.ts";
import {
  BEGINS_ONCE,
  beginnings,
  connections,
  epochFiles,
  GROWS,
  HAS_BEGUN,
  leaders,
  promises,
  proposals,
  zxids,
} from "./within-epoch.proof.ts";
import {
  begun,
  committed,
  epochInInfo,
  history,
  isIn,
  offered,
  proposed,
  snapshot,
  snapshotEpoch,
  syncEpoch,
} from "./zab-state.ts";

/** A tree that a server has received is one that a leader had committed. */
const snapshots = {
  uses: [
    EPOCH_AXIOMS,
    PREFIX_AXIOMS,
    PHASE_AXIOMS,
    promises.invariants["an epoch that may be promised has not been followed"],
    beginnings.invariants["epoch 0 stays empty"],
    leaders.invariants,
    connections.invariants,
  ],
  usesBeforeStep: [BEGINS_ONCE],
  invariants: {
    "a snapshot is the committed beginning of a history": and(
      prefix(snapshot(s), history(s)),
      begun(snapshotEpoch(s)),
      prefix(snapshot(s), committed(snapshotEpoch(s))),
    ),
    "a snapshot is from an epoch that was followed": atMost(snapshotEpoch(s), syncEpoch(s)),
    "FOLLOWERINFO names no epoch before that of the snapshot": given(
      isIn("introduced", "awaitingPlan"),
    ).holds(atMost(snapshotEpoch(s), epochInInfo(s))),
  },
} satisfies Lemma;

/** The committed history of the leader that s is connected to. */
const TARGET = committed(syncEpoch(s));

/** The guards of a TRUNC hold for s. */
const mayTruncate = and(
  isIn("awaitingPlan"),
  begun(syncEpoch(s)),
  zxidAtMost(TARGET, history(s)),
  not(zxidAtMost(history(s), TARGET)),
  atMost(epochInInfo(s), lastEpoch(history(s))),
);

/** What the steps sendDiff and sendTrunc rely on, and what follows from them. */
const plans = {
  uses: [
    EPOCH_AXIOMS,
    PREFIX_AXIOMS,
    ZXID_AXIOMS,
    GROWS,
    HAS_BEGUN,
    connections.invariants,
    proposals.invariants,
    epochFiles.invariants,
    zxids.theorems,
    BEGINS_WITH_ALL,
    STAYS_DROPPED,
    snapshots.invariants,
  ],
  theorems: {
    "a DIFF begins at the learner's history": given(
      prefix(g, proposed(syncEpoch(s))),
      sameZxid(g, history(s)),
    ).holds(equal(g, history(s))),

    "a learner that is told to truncate has all of the leader's txns": given(mayTruncate).holds(
      prefix(TARGET, history(s)),
    ),
    "a TRUNC never reaches into a snapshot": given(mayTruncate).holds(prefix(snapshot(s), TARGET)),

    /** A learner that carries out a TRUNC can cut its history back to exactly the leader's. */
    TruncIsExact: given(isIn("truncating")).holds(
      prefix(offered(s), history(s)),
      prefix(snapshot(s), offered(s)),
    ),

    /** Once a learner appends, its log and the leader's are the same up to any zxid of both. */
    SynchronizedMeansEqual: given(
      isIn("catchingUp", "following"),
      prefix(g, history(s)),
      prefix(h, proposed(syncEpoch(s))),
      zxidAtMost(g, h),
    ).holds(prefix(g, h)),
  },
} satisfies Lemma;

/** The lemmas, in the order in which they are proved. */
export const SYNCHRONIZATION_PROOF = [snapshots, plans];
