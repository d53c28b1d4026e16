/**
 * Zab as Zoetrope runs it, with reconfiguration, written as a state machine in first-order logic.
 * This file has discovery, broadcast and recovery. synchronization.ts has the phase between the
 * first two, repair.ts has damaged files, lost-disk.ts has emptied servers, and zab-state.ts
 * declares the state. Step numbers such as f.1.2 are those of "Zab: High-performance broadcast for
 * primary-backup systems" (DSN 2011). docs/proof-argument.md tells the argument of the proof.
 *
 * An action can happen for any values of its `params` for which all its `guards` hold, and then has
 * all its `effects` at once. The logical variables: s is a server, l a leader, d and e are epochs,
 * q and w are sets of servers, and h is a history. A history also stands for its last txn, so
 * `prefix(txn, h)` says that h has the txn.
 *
 * Every write to a disk is an action of its own, and a server can crash between any two actions.
 * Any server may try to lead any epoch.
 *
 * A reconfig is a txn. From its proposal until its commit, every decision needs a quorum of the old
 * and of the new configuration ("Dynamic Reconfiguration of Primary/Backup Clusters", ATC 2012).
 */
import {
  atMost,
  below,
  blocks,
  configOf,
  d,
  type Epoch,
  e,
  each,
  type History,
  h,
  isReconfig,
  l,
  lastEpoch,
  member,
  oneMore,
  PHASES,
  prefix,
  previousConfigOf,
  q,
  quorumOf,
  s,
  w,
  zxidAtMost,
} from "./axioms.ts";
import {
  type Actions,
  and,
  equal,
  exists,
  FALSE,
  type Formula,
  given,
  ifElse,
  not,
  or,
  set,
  TRUE,
} from "./logic.ts";
import { LOST_DISK_ACTIONS } from "./lost-disk.ts";
import { REPAIR_ACTIONS } from "./repair.ts";
import { SYNCHRONIZATION_ACTIONS } from "./synchronization.ts";
import {
  ACCEPTED,
  acceptedEpoch,
  acked,
  alarmed,
  begun,
  broadcast,
  commitQuorum,
  committed,
  currentEpoch,
  delivered,
  emptied,
  established,
  handedOver,
  handoverQuorum,
  hasCommitted,
  history,
  initial,
  isIn,
  isWitness,
  joined,
  LEADS,
  LOSES_ROLE,
  lastCommitted,
  lastProposed,
  leading,
  leadQuorum,
  mayLead,
  mayPromise,
  NO_ALARM,
  notMoreRecent,
  offered,
  phase,
  position,
  promised,
  proposed,
  recencyOf,
  reconfigured,
  reportedEpoch,
  reportedHistory,
  reportOf,
  successor,
  syncEpoch,
  winQuorum,
  winWitnesses,
  won,
} from "./zab-state.ts";

/** A leader before this epoch has committed the txn. A server knows that from its COMMIT. */
export const isCommittedBefore = (epoch: Epoch, txn: History): Formula =>
  exists("Epoch", (earlier) => and(below(earlier, epoch), hasCommitted(earlier, txn)));

/** The guards that say that the servers q may begin or establish e with this initial history. */
const decidesFor = (start: History) => ({
  "q is a quorum of the last configuration in the history": quorumOf(configOf(start), q),
  "q is a quorum of the one before too, unless the last one is committed": or(
    quorumOf(previousConfigOf(start), q),
    isCommittedBefore(e, configOf(start)),
  ),
});

/** Records for the proof whether q has made the configuration `old` hand over to `next`. */
const handsOver = (old: History, next: History) => [
  set(handedOver(e, old), and(quorumOf(old, q), not(equal(old, next)))),
  set(successor(e, old), next),
  set(handoverQuorum(e, old), q),
];

const ESTABLISHED = { "e is established": established(e) };

/** The steps of Zab. Each guard is named by the sentence that it expresses. */
export const ZAB_ACTIONS = {
  // --- Phase 1: discovery

  acceptEpoch: {
    about: "s writes e into acceptedEpoch (f.1.2).",
    params: { s, e },
    guards: { "acceptedEpoch grows": below(acceptedEpoch(s), e) },
    effects: [
      set(acceptedEpoch(s), e),
      set(mayPromise(s), TRUE),
      set(mayLead(s), FALSE),
      set(leading(s), FALSE),
    ],
  },

  // A server promises each epoch only once, so two leaders cannot both have a quorum for it.
  promise: {
    about:
      "s sends l an ACKEPOCH that counts for e, " +
      "and reports the currentEpoch d and the history h (f.1.2).",
    params: { s, e, l, d, h },
    guards: {
      ...ACCEPTED,
      ...NO_ALARM,
      "s has only now accepted e": mayPromise(s),
      "d is the currentEpoch on the disk": equal(d, currentEpoch(s)),
      "h is the history on the disk": equal(h, history(s)),
    },
    effects: [
      set(promised(s, e, l), TRUE),
      set(reportedEpoch(s, e), d),
      set(reportedHistory(s, e), h),
      set(mayPromise(s), FALSE),
    ],
  },

  // Each quorum that has committed something has a server among the witnesses w, and a witness has
  // not forgotten what it acknowledged. So a leader that is behind none of them has all that was
  // committed. As long as no disk is lost, w can be all of q.
  win: {
    about: "l has the promises of q for e, and finds its history h behind none of theirs (ℓ.1.2).",
    params: { l, e, h, q, w },
    guards: {
      "e is the acceptedEpoch on the disk": equal(acceptedEpoch(l), e),
      "l has only now accepted e": mayPromise(l),
      "l trusts its files": not(alarmed(l)),
      "h is the history on the disk": equal(h, history(l)),
      ...decidesFor(h),
      "the others in q have promised e to l": each(q, (other) =>
        or(equal(other, l), promised(other, e, l)),
      ),
      "none of them has reported a more recent history": each(q, (other) =>
        or(equal(other, l), notMoreRecent(reportOf(other, e), recencyOf(l))),
      ),
      "those in w are in q, and are witnesses": each(w, (server) =>
        and(
          member(server, q),
          isWitness(server, ifElse(equal(server, l), currentEpoch(l), reportedEpoch(server, e)), h),
        ),
      ),
      "the servers outside w are no quorum of the last configuration": blocks(configOf(h), w),
      "the servers outside w are no quorum of the one before, unless the last one is committed": or(
        blocks(previousConfigOf(h), w),
        isCommittedBefore(e, configOf(h)),
      ),
    },
    effects: [
      // The leader's own promise.
      set(promised(l, e, l), TRUE),
      set(reportedEpoch(l, e), currentEpoch(l)),
      set(reportedHistory(l, e), h),
      set(mayPromise(l), FALSE),

      set(mayLead(l), TRUE),
      set(won(l, e), TRUE),
      set(winQuorum(l, e), q),
      set(winWitnesses(l, e), w),
    ],
  },

  // A server takes this step together with `win`. They are apart so that the proof can speak of two
  // winners of one epoch, and show that there are none.
  lead: {
    about: "l makes its own history h the initial history of e (ℓ.2.1).",
    params: { l, e, h },
    guards: {
      "l has just won e": and(mayLead(l), equal(acceptedEpoch(l), e)),
      "h is the history with which it has won": equal(h, reportedHistory(l, e)),
      "h is still on a disk that l trusts": and(equal(h, history(l)), not(alarmed(l))),
    },
    effects: [
      set(mayLead(l), FALSE),
      set(leading(l), TRUE),
      set(lastCommitted(l), h),
      set(lastProposed(l), h),

      // The epoch begins.
      set(begun(e), TRUE),
      set(leadQuorum(e), winQuorum(l, e)),
      set(initial(e), h),
      set(committed(e), h),
      set(proposed(e), h),

      // From here on, it is also a follower of itself.
      set(phase(l), PHASES.catchingUp),
      set(syncEpoch(l), e),
      set(offered(l), h),
      set(position(l), h),
    ],
  },

  // --- Phase 2: synchronization

  ...SYNCHRONIZATION_ACTIONS,

  establish: {
    about: "l commits the initial history of e, and begins to serve (ℓ.2.2).",
    params: { l, e, q },
    guards: {
      "e is not established yet": not(established(e)),
      ...decidesFor(initial(e)),
      "all in q have acknowledged NEWLEADER": each(q, (server) => joined(server, e)),
    },
    effects: [
      set(established(e), TRUE),
      set(commitQuorum(e), q),
      ...handsOver(previousConfigOf(initial(e)), configOf(initial(e))),
    ],
  },

  // --- Phase 3: broadcast

  propose: {
    about: "l proposes the last txn of h (ℓ.3.1).",
    params: { l, e, h },
    guards: {
      ...LEADS,
      ...ESTABLISHED,
      "the txn follows the last proposal": oneMore(lastProposed(l), h),
      "its zxid has the epoch e": equal(lastEpoch(h), e),
      // A server keeps only two configurations. With a third, it would forget one that still
      // decides.
      "if it is a reconfig, the reconfig before it is committed": given(isReconfig(h)).holds(
        prefix(configOf(lastProposed(l)), lastCommitted(l)),
      ),
    },
    effects: [
      set(lastProposed(l), h),
      set(proposed(e), h),
      set(broadcast(h), TRUE),
      set(reconfigured, or(reconfigured, isReconfig(h))),
    ],
  },

  ack: {
    about: "s acknowledges the proposals up to h. The leader does so too (f.3.2).",
    params: { s, e, h },
    guards: {
      ...ACCEPTED,
      "s has acknowledged NEWLEADER on this connection": and(
        isIn("following"),
        equal(syncEpoch(s), e),
      ),
      "h is on the disk": prefix(h, history(s)),
    },
    effects: [set(acked(s, e), ifElse(prefix(h, acked(s, e)), acked(s, e), h))],
  },

  // The two configurations are the same, unless the txn is a reconfig.
  commit: {
    about: "l commits the last txn of h (ℓ.3.2).",
    params: { l, e, h, q },
    guards: {
      ...LEADS,
      "h is the oldest proposal that is not committed": and(
        oneMore(lastCommitted(l), h),
        prefix(h, lastProposed(l)),
      ),
      "q is a quorum of the configuration before the txn": quorumOf(configOf(lastCommitted(l)), q),
      "q is a quorum of the configuration after the txn": quorumOf(configOf(h), q),
      "all in q have acknowledged its zxid": each(q, (server) =>
        and(joined(server, e), zxidAtMost(h, acked(server, e))),
      ),
    },
    effects: [
      set(lastCommitted(l), h),
      set(committed(e), h),
      set(commitQuorum(e), q),
      ...handsOver(configOf(lastCommitted(l)), configOf(h)),
    ],
  },

  // That a learner's tree up to a committed zxid is the leader's h is SynchronizedMeansEqual.
  deliver: {
    about: "s shows the tree h to its clients, and answers the writes in it (f.3.3).",
    params: { s, e, h },
    guards: { ...ESTABLISHED, "the leader has committed h": prefix(h, committed(e)) },
    effects: [set(delivered(e, h), TRUE)],
  },

  // --- Failure and recovery

  // The connection stays as it is, because writes that s has begun may still reach the disk.
  leave: {
    about: "s crashes or gives up its role.",
    params: { s },
    guards: {},
    effects: LOSES_ROLE,
  },

  // Txns of an epoch exist only once it is established, so a server that has one has that epoch's
  // initial history too.
  catchUpEpoch: {
    about:
      "Recovery raises currentEpoch to e, " +
      "after a crash between the txns of a DIFF and currentEpoch.",
    params: { s, e },
    guards: {
      "e is the epoch of the last txn": equal(e, lastEpoch(history(s))),
      "e is after currentEpoch, and is accepted": and(
        below(currentEpoch(s), e),
        atMost(e, acceptedEpoch(s)),
      ),
      // It would become a witness with only a part of what it has acknowledged. A server cannot
      // tell whether it was emptied, so it never raises a currentEpoch of 0.
      "s has stored a currentEpoch since it last lost its disk": not(emptied(s)),
    },
    effects: [set(currentEpoch(s), e)],
  },

  ...REPAIR_ACTIONS,
  ...LOST_DISK_ACTIONS,
} satisfies Actions;
