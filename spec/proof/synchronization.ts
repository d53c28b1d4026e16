/**
 * Zab's phase 2 as abstract actions: how a learner gets its leader's history. A learner may also
 * join, or come back, during phase 3. Step numbers such as f.2.1 are those of the paper (see
 * zab.ts).
 *
 *     learner s                                      leader l
 *     connect            FOLLOWERINFO          ->
 *     reportZxid         ACKEPOCH              ->
 *                                              <-    sendDiff, sendTrunc or sendSnap
 *     truncate, installSnapshot, append
 *     enterEpoch
 *     ackNewLeader       ACK                   ->
 *
 * Neither side can see the other's history. The leader knows its own log, and of the learner only
 * two numbers: an epoch and a zxid. So its guards read `historyInAck` only through its zxid. The
 * learner knows its own disk and the packets, and appends each txn to whatever its log holds. That
 * the two histories then agree is a theorem (SynchronizedMeansEqual), and not a guard.
 *
 * Production chooses the plan in spec/ensemble/sync-plan.ts. `npm run check -- proof` also runs
 * that function, and checks each of its answers against the guards here.
 */
import {
  atMost,
  d,
  e,
  g,
  type History,
  h,
  l,
  lastEpoch,
  oneMore,
  PHASES,
  prefix,
  s,
  sameLastTxn,
  sameZxid,
  zxidAtMost,
} from "./axioms.ts";
import {
  type Actions,
  and,
  equal,
  FALSE,
  type Formula,
  forAll,
  given,
  ifElse,
  not,
  or,
  set,
  type Term,
  TRUE,
} from "./logic.ts";
import {
  ACCEPTED,
  acceptedEpoch,
  acked,
  alarmed,
  currentEpoch,
  damaged,
  emptied,
  epochInInfo,
  history,
  historyInAck,
  isIn,
  joined,
  LEADS,
  lastCommitted,
  leaderOf,
  mayPromise,
  offered,
  phase,
  position,
  proposed,
  repairing,
  snapshot,
  snapshotEpoch,
  syncEpoch,
} from "./zab-state.ts";

// --- Parts that several actions share

/** The effects of ACKEPOCH, with a zxid or without. */
const answers = (next: Term<"Phase">) => [
  set(phase(s), next),
  set(syncEpoch(s), e),
  set(mayPromise(s), FALSE),
];

/** s has sent ACKEPOCH for e to l, and has had no answer yet. */
const waitsIn = (...phases: ("awaitingPlan" | "awaitingTree")[]): Formula =>
  and(isIn(...phases), equal(leaderOf(s), l), equal(syncEpoch(s), e));

const HAS_REPORTED = { "s has reported a zxid to l, and waits": waitsIn("awaitingPlan") };
const UP_TO_COMMITTED = { "h is the leader's committed history": equal(h, lastCommitted(l)) };

/**
 * The effects of every plan: s must reach h, and is sent the txns after `after`. A learner that
 * comes back may be told to remove txns that it has acknowledged but that are not committed yet.
 * Those acks must stop counting.
 */
const sendsPlan = (next: Term<"Phase">, after: History) => [
  set(phase(s), next),
  set(offered(s), h),
  set(position(s), after),
  set(acked(s, e), ifElse(prefix(acked(s, e), h), acked(s, e), h)),
];

const CATCHING_UP = {
  "s is catching up with the leader of e": and(isIn("catchingUp"), equal(syncEpoch(s), e)),
  "all that was sent before NEWLEADER is on the disk": zxidAtMost(offered(s), history(s)),
};

/** h has every txn of the history of s up to the zxid that the leader has named. */
const keepsOfferedTxns = forAll("History", (txn) =>
  given(prefix(txn, history(s)), zxidAtMost(txn, offered(s))).holds(prefix(txn, h)),
);

/** A TRUNC cannot cut a snapshot, so it removes the whole snapshot if that reaches too far. */
const losesSnapshot = and(isIn("truncating"), not(zxidAtMost(snapshot(s), offered(s))));

/** The steps of synchronization. Each guard is named by the sentence that it expresses. */
export const SYNCHRONIZATION_ACTIONS = {
  // --- The learner says where it stands

  connect: {
    about:
      "s sends l a FOLLOWERINFO with its acceptedEpoch d (f.1.1). " +
      "What earlier leaders have sent is on its disk by now, or never will be.",
    params: { s, l, d },
    guards: { "d is the acceptedEpoch on the disk": equal(d, acceptedEpoch(s)) },
    effects: [set(phase(s), PHASES.introduced), set(leaderOf(s), l), set(epochInInfo(s), d)],
  },

  reportZxid: {
    about: "s sends an ACKEPOCH for e with the last zxid of h, with a promise or without (f.1.2).",
    params: { s, e, h },
    guards: {
      ...ACCEPTED,
      "s has just sent FOLLOWERINFO": isIn("introduced"),
      "h is the history on a disk that s trusts": and(equal(h, history(s)), not(alarmed(s))),
    },
    effects: [...answers(PHASES.awaitingPlan), set(historyInAck(s), h)],
  },

  askForTree: {
    about: "s sends an ACKEPOCH for e that says that it has no history.",
    params: { s, e },
    guards: ACCEPTED,
    effects: answers(PHASES.awaitingTree),
  },

  // --- The leader chooses a plan (ℓ.2.1, ℓ.3.3)

  sendDiff: {
    about: "l sends s the txns after g, up to h.",
    params: { l, e, s, g, h },
    guards: {
      ...LEADS,
      ...HAS_REPORTED,
      "g has the zxid that s has reported": sameZxid(g, historyInAck(s)),
      "the leader's log has g": prefix(g, lastCommitted(l)),
      ...UP_TO_COMMITTED,
    },
    effects: sendsPlan(PHASES.catchingUp, g),
  },

  sendTrunc: {
    about: "l tells s to remove all txns after the zxid of h.",
    params: { l, e, s, h },
    guards: {
      ...LEADS,
      ...HAS_REPORTED,
      ...UP_TO_COMMITTED,
      "s has reported a later zxid than that of h": and(
        zxidAtMost(h, historyInAck(s)),
        not(zxidAtMost(historyInAck(s), h)),
      ),
      // Otherwise a later leader that failed may have sent s the unwanted txns in a snapshot.
      "s had accepted no epoch after that of its last txn": atMost(
        epochInInfo(s),
        lastEpoch(historyInAck(s)),
      ),
    },
    effects: sendsPlan(PHASES.truncating, h),
  },

  sendSnap: {
    about: "l sends s the whole tree of h. That is right whatever s has.",
    params: { l, e, s, h },
    guards: {
      ...LEADS,
      "s has sent ACKEPOCH to l, and waits": waitsIn("awaitingPlan", "awaitingTree"),
      ...UP_TO_COMMITTED,
    },
    effects: sendsPlan(PHASES.installing, h),
  },

  // --- The learner carries it out

  truncate: {
    about:
      "s cuts its history back to h, for a TRUNC or before a SNAP. That may take several steps.",
    params: { s, h },
    guards: {
      "the leader has sent TRUNC or SNAP": isIn("truncating", "installing"),
      "h is a prefix of the history": prefix(h, history(s)),
      "only txns after the leader's last zxid are removed": or(keepsOfferedTxns, losesSnapshot),
    },
    effects: [
      set(history(s), h),
      set(snapshot(s), ifElse(prefix(snapshot(s), h), snapshot(s), h)),
      set(
        phase(s),
        ifElse(and(isIn("truncating"), zxidAtMost(h, offered(s))), PHASES.catchingUp, phase(s)),
      ),
    ],
  },

  installSnapshot: {
    about: "s replaces its history by the tree h of a SNAP.",
    params: { s, h },
    guards: {
      "the leader has sent SNAP": isIn("installing"),
      "h is the tree in the SNAP": equal(h, offered(s)),
    },
    effects: [
      set(history(s), h),
      set(snapshot(s), h),
      set(snapshotEpoch(s), syncEpoch(s)),
      set(phase(s), PHASES.catchingUp),
    ],
  },

  // g is the txn in the leader's history, and h is what the learner's log becomes with it.
  append: {
    about:
      "The txn g of a DIFF or a proposal reaches the disk of s, which then has h. " +
      "The leader may be long gone (f.2.1, f.3.2).",
    params: { s, g, h },
    guards: {
      "s is ready for the leader's txns": isIn("catchingUp", "following"),
      "the leader has sent g": prefix(g, proposed(syncEpoch(s))),
      "g is the next txn on the connection": oneMore(position(s), g),
      "h is the history on the disk and one more txn": oneMore(history(s), h),
      "that txn is the one in the packet": sameLastTxn(g, h),
    },
    effects: [set(history(s), h), set(position(s), g)],
  },

  // If the history were not on the disk first, a crash could leave a new currentEpoch beside an old
  // history, which would then win an election and lose committed txns (ZOOKEEPER-4643).
  enterEpoch: {
    about: "s writes e into currentEpoch, which ends a repair, and makes s a witness (f.2.1).",
    params: { s, e },
    guards: CATCHING_UP,
    effects: [
      set(currentEpoch(s), e),
      set(emptied(s), FALSE),
      set(repairing(s), FALSE),
      set(alarmed(s), and(alarmed(s), or(not(repairing(s)), damaged(s)))),
    ],
  },

  // If the history were not on the disk first, the leader would commit txns that a crash of s can
  // still lose (ZOOKEEPER-3911).
  ackNewLeader: {
    about: "s acknowledges NEWLEADER (f.2.1).",
    params: { s, e },
    guards: {
      ...ACCEPTED,
      ...CATCHING_UP,
      "e is the currentEpoch on the disk": equal(currentEpoch(s), e),
    },
    effects: [
      set(phase(s), PHASES.following),
      set(joined(s, e), TRUE),
      set(acked(s, e), offered(s)),
    ],
  },
} satisfies Actions;
