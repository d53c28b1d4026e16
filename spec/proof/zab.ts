/**
 * Zab as Zoetrope runs it, with DIFF, TRUNC, SNAP and repair: its state and its actions. Step
 * numbers are those of "Zab: High-performance broadcast for primary-backup systems" (DSN 2011).
 * zab.proof.ts says what is proved about it.
 *
 * Every write to a disk is an action of its own, and a server can crash between any two actions. A
 * message is a fact that its sender records. Its receiver may act on it at any later time, or
 * never, except that a new synchronization ends the connection before it. Any server may try to
 * lead any epoch.
 */
import {
  atMost,
  below,
  d,
  type Epoch,
  e,
  each,
  empty,
  epoch0,
  everybody,
  type History,
  h,
  l,
  lastEpoch,
  oneMore,
  prefix,
  q,
  quorum,
  type Server,
  s,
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
  TRUE,
  variable,
} from "./logic.ts";

// --- On the disk of s

export const acceptedEpoch = variable("acceptedEpoch", [s], epoch0);
export const currentEpoch = variable("currentEpoch", [s], epoch0);
/** Snapshot and log, as a restart after a power failure would find them. */
export const history = variable("history", [s], empty);
/** False from damage until the end of the repair (decision 14). */
export const intact = variable("intact", [s], TRUE);

// --- In the memory of s, which a crash erases

/** It has just raised its acceptedEpoch, and has given that to no leader yet. */
export const mayPromise = variable("mayPromise", [s], FALSE);
/** It leads its acceptedEpoch. */
export const leading = variable("leading", [s], FALSE);
export const lastProposed = variable("lastProposed", [s], empty);
export const lastCommitted = variable("lastCommitted", [s], empty);

// --- What a leader of e has sent: NEWLEADER, UPTODATE, COMMIT, PROPOSAL. Epoch 0 has no leader,
// and the empty history.

export const begun = variable("begun", [e], equal(e, epoch0));
export const established = variable("established", [e], equal(e, epoch0));
export const initial = variable("initial", [e], empty);
export const committed = variable("committed", [e], empty);
export const proposed = variable("proposed", [e], empty);

// --- Messages between s and the leader of e

/** ACKEPOCH, with the currentEpoch and the last zxid in it. */
export const promised = variable("promised", [s, e, l], FALSE);
export const reportedEpoch = variable("reportedEpoch", [s, e], epoch0);
export const reportedHistory = variable("reportedHistory", [s, e], empty);
/** The latest connection of s in e has carried the history `offered`, and no ack yet. */
export const synchronizing = variable("synchronizing", [s, e], FALSE);
export const offered = variable("offered", [s, e], empty);
/** The ACK of NEWLEADER, and how far the acks of s count. */
export const joined = variable("joined", [s, e], equal(e, epoch0));
export const acked = variable("acked", [s, e], empty);

// --- Records for the proof, which no guard reads

/** Some leader has proposed the last txn of h. */
export const broadcast = variable("broadcast", [h], equal(h, empty));
export const led = variable("led", [l, e], FALSE);
export const leadQuorum = variable("leadQuorum", [e], everybody);
export const commitQuorum = variable("commitQuorum", [e], everybody);
/** Clients have seen h in epoch e. That includes the answer to the write that is its last txn. */
export const delivered = variable("delivered", [e, h], FALSE);

type Standing = readonly [currentEpoch: Epoch, history: History];

export const standingOf = (server: Server): Standing => [currentEpoch(server), history(server)];

/** The order of step ℓ.1.2: by currentEpoch, then by last zxid. */
export const notMoreRecent = ([epochA, a]: Standing, [epochB, b]: Standing): Formula =>
  or(below(epochA, epochB), and(equal(epochA, epochB), zxidAtMost(a, b)));

export const hasAcked = (server: Server, epoch: Epoch, txn: History): Formula =>
  and(joined(server, epoch), prefix(txn, acked(server, epoch)));

const LEADS = { "l leads e": and(leading(l), equal(acceptedEpoch(l), e)) };
const ACCEPTED = { "e is the acceptedEpoch on the disk": equal(acceptedEpoch(s), e) };
const SYNCHRONIZING = { ...ACCEPTED, "the leader is synchronizing s": synchronizing(s, e) };
const HAS_OFFER = {
  "the leader's history is on the disk": and(
    prefix(offered(s, e), history(s)),
    prefix(history(s), proposed(e)),
  ),
};
const INTACT = { "s is not damaged": intact(s) };
const QUORUM = { "q is a quorum": quorum(q) };
const ESTABLISHED = { "e is established": established(e) };

export const ZAB_ACTIONS = {
  // --- Phase 1: discovery

  acceptEpoch: {
    about: "s writes e into acceptedEpoch (f.1.2).",
    params: { s, e },
    guards: { "acceptedEpoch grows": below(acceptedEpoch(s), e) },
    effects: [set(acceptedEpoch(s), e), set(mayPromise(s), TRUE), set(leading(s), FALSE)],
  },
  promise: {
    about:
      "s sends l an ACKEPOCH that counts for e, " +
      "and reports the currentEpoch d and the history h (f.1.2).",
    params: { s, e, l, d, h },
    guards: {
      ...ACCEPTED,
      ...INTACT,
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
  lead: {
    about: "l has the promises of q, and makes its own history h the initial history of e (ℓ.1.2).",
    params: { l, e, q, h },
    guards: {
      "e is the acceptedEpoch on the disk": equal(acceptedEpoch(l), e),
      "l has only now accepted e": mayPromise(l),
      "l is not damaged": intact(l),
      "h is the history on the disk": equal(h, history(l)),
      ...QUORUM,
      "the others in q have promised e to l": each(q, (other) =>
        or(equal(other, l), promised(other, e, l)),
      ),
      "none of them has reported a more recent history": each(q, (other) =>
        or(
          equal(other, l),
          notMoreRecent([reportedEpoch(other, e), reportedHistory(other, e)], standingOf(l)),
        ),
      ),
    },
    effects: [
      // Its own promise.
      set(promised(l, e, l), TRUE),
      set(mayPromise(l), FALSE),
      set(reportedEpoch(l, e), currentEpoch(l)),
      set(reportedHistory(l, e), h),
      set(leading(l), TRUE),
      set(begun(e), TRUE),
      set(led(l, e), TRUE),
      set(leadQuorum(e), q),
      set(initial(e), h),
      set(committed(e), h),
      set(proposed(e), h),
      set(lastCommitted(l), h),
      set(lastProposed(l), h),
      // From here on, it is also a follower of itself.
      set(synchronizing(l, e), TRUE),
      set(offered(l, e), h),
    ],
  },

  // --- Phase 2: synchronization. A follower may also join, or come back, during phase 3.

  synchronize: {
    about:
      "l sends s the history h by DIFF, TRUNC or SNAP, " +
      "and forgets what s has acknowledged beyond h (ℓ.2.1, ℓ.3.3).",
    params: { l, e, s, h },
    guards: { ...LEADS, "h is the leader's committed history": equal(h, lastCommitted(l)) },
    effects: [
      set(synchronizing(s, e), TRUE),
      set(offered(s, e), h),
      set(acked(s, e), ifElse(prefix(acked(s, e), h), acked(s, e), h)),
    ],
  },
  truncate: {
    about:
      "s cuts its history back to h, for a TRUNC or before a SNAP. That may take several steps.",
    params: { s, e, h },
    guards: {
      ...SYNCHRONIZING,
      "h is a prefix of the history": prefix(h, history(s)),
      "only txns after the leader's last zxid are removed": forAll("History", (txn) =>
        given(prefix(txn, history(s)), zxidAtMost(txn, offered(s, e))).holds(prefix(txn, h)),
      ),
    },
    effects: [set(history(s), h)],
  },
  installSnapshot: {
    about: "s replaces its history by the tree h of a SNAP.",
    params: { s, e, h },
    guards: { ...SYNCHRONIZING, "h is the leader's history": equal(h, offered(s, e)) },
    effects: [set(history(s), h)],
  },
  append: {
    about:
      "A txn of a DIFF or a proposal reaches the disk of s, " +
      "perhaps long after its leader has gone (f.2.1, f.3.2).",
    params: { s, e, h },
    guards: {
      "the history grows by one txn": oneMore(history(s), h),
      "the leader of e has this txn after these same txns": and(begun(e), prefix(h, proposed(e))),
      "s has entered no later epoch": atMost(currentEpoch(s), e),
    },
    effects: [set(history(s), h)],
  },
  enterEpoch: {
    about: "s writes e into currentEpoch, which also ends a repair (f.2.1).",
    params: { s, e },
    // Without HAS_OFFER: ZOOKEEPER-4643.
    guards: { ...SYNCHRONIZING, ...HAS_OFFER },
    effects: [set(currentEpoch(s), e), set(intact(s), TRUE)],
  },
  ackNewLeader: {
    about: "s acknowledges NEWLEADER (f.2.1).",
    params: { s, e },
    // Without HAS_OFFER: ZOOKEEPER-3911.
    guards: {
      ...SYNCHRONIZING,
      ...HAS_OFFER,
      "e is the currentEpoch on the disk": equal(currentEpoch(s), e),
    },
    effects: [
      set(synchronizing(s, e), FALSE),
      set(joined(s, e), TRUE),
      set(acked(s, e), offered(s, e)),
    ],
  },
  establish: {
    about: "l commits the initial history of e, and begins to serve (ℓ.2.2).",
    params: { l, e, q },
    guards: {
      "e is not established yet": not(established(e)),
      ...QUORUM,
      "all in q have acknowledged NEWLEADER": each(q, (server) => joined(server, e)),
    },
    effects: [set(established(e), TRUE), set(commitQuorum(e), q)],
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
    },
    effects: [set(lastProposed(l), h), set(proposed(e), h), set(broadcast(h), TRUE)],
  },
  ack: {
    about: "s acknowledges the proposals up to h. The leader does so too (f.3.2).",
    params: { s, e, h },
    guards: {
      ...ACCEPTED,
      "s has acknowledged NEWLEADER on this connection": and(
        joined(s, e),
        not(synchronizing(s, e)),
      ),
      "the leader has proposed h": prefix(h, proposed(e)),
      "h is on the disk": prefix(h, history(s)),
    },
    effects: [set(acked(s, e), ifElse(prefix(h, acked(s, e)), acked(s, e), h))],
  },
  commit: {
    about: "l commits the proposals up to h (ℓ.3.2).",
    params: { l, e, h, q },
    guards: {
      ...LEADS,
      "h continues what is committed": prefix(lastCommitted(l), h),
      ...QUORUM,
      "all in q have acknowledged h": each(q, (server) => hasAcked(server, e, h)),
    },
    effects: [set(lastCommitted(l), h), set(committed(e), h), set(commitQuorum(e), q)],
  },
  deliver: {
    about: "s shows the tree h to its clients, and answers the writes in it (f.3.3).",
    params: { s, e, h },
    guards: { ...ESTABLISHED, "the leader has committed h": prefix(h, committed(e)) },
    effects: [set(delivered(e, h), TRUE)],
  },

  // --- Failure and recovery

  leave: {
    about: "s crashes or gives up its role.",
    params: { s },
    guards: {},
    effects: [
      set(mayPromise(s), FALSE),
      set(leading(s), FALSE),
      set(lastProposed(s), empty),
      set(lastCommitted(s), empty),
    ],
  },
  catchUpEpoch: {
    about:
      "Recovery raises currentEpoch to e, " +
      "after a crash between the txns of a DIFF and currentEpoch.",
    params: { s, e },
    guards: {
      "e is the epoch of the last txn": equal(e, lastEpoch(history(s))),
      "currentEpoch grows": below(currentEpoch(s), e),
      "s has accepted e": atMost(e, acceptedEpoch(s)),
    },
    effects: [set(currentEpoch(s), e)],
  },
  loseHistory: {
    about:
      "The files of s are damaged or set aside, so that it has any history h. " +
      "It notices that, and keeps acceptedEpoch.",
    params: { s, h },
    guards: {},
    effects: [set(intact(s), FALSE), set(history(s), h)],
  },
} satisfies Actions;
