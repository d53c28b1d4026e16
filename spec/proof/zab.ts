/**
 * Zab as Zoetrope runs it, with DIFF, TRUNC, SNAP and the repair of damaged servers, written as a
 * state machine in first-order logic. Step numbers such as f.1.2 are those of "Zab:
 * High-performance broadcast for primary-backup systems" (DSN 2011). zab.proof.ts says what is
 * proved about it.
 *
 * `variable(name, parameters, initial value)` declares a part of the state. An action can happen
 * for any values of its `params` for which all its `guards` hold, and then has all its `effects` at
 * once. The logical variables: s is a server, l a leader, d and e are epochs, q is a set of
 * servers, and h is a history. A history also stands for its last txn, so `prefix(txn, h)` says
 * that h has the txn.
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

/** The newest epoch that s has promised to follow. */
export const acceptedEpoch = variable("acceptedEpoch", [s], epoch0);

/** The newest epoch whose leader's history s has stored. */
export const currentEpoch = variable("currentEpoch", [s], epoch0);

/** Snapshot and log, as a restart after a power failure would find them. */
export const history = variable("history", [s], empty);

/** False from the time that the files of s are damaged until a leader has repaired them. */
export const intact = variable("intact", [s], TRUE);

// --- In the memory of s, which a crash erases

/** s has just raised its acceptedEpoch, and has not yet promised that epoch to any leader. */
export const mayPromise = variable("mayPromise", [s], FALSE);

/** s is the leader of its acceptedEpoch. */
export const leading = variable("leading", [s], FALSE);

/** How far s has proposed and committed as a leader. */
export const lastProposed = variable("lastProposed", [s], empty);
export const lastCommitted = variable("lastCommitted", [s], empty);

// --- What the leader of e has sent. Epoch 0 has no leader, and has the empty history.

/** The leader has chosen the initial history of e, and may send NEWLEADER. */
export const begun = variable("begun", [e], equal(e, epoch0));

/** A quorum has acknowledged NEWLEADER, and the leader may send UPTODATE. */
export const established = variable("established", [e], equal(e, epoch0));

/** The history with which e began. */
export const initial = variable("initial", [e], empty);

/** The initial history, and the txns for which the leader has sent COMMIT. */
export const committed = variable("committed", [e], empty);

/** The initial history, and the txns for which the leader has sent PROPOSAL. */
export const proposed = variable("proposed", [e], empty);

// --- Messages between s and the leader of e

/** s has sent ACKEPOCH for e to l, and has reported this currentEpoch and this history in it. */
export const promised = variable("promised", [s, e, l], FALSE);
export const reportedEpoch = variable("reportedEpoch", [s, e], epoch0);
export const reportedHistory = variable("reportedHistory", [s, e], empty);

/**
 * On its latest connection in e, s was sent the history `offered`, and has not acknowledged it yet.
 */
export const synchronizing = variable("synchronizing", [s, e], FALSE);
export const offered = variable("offered", [s, e], empty);

/** s has acknowledged NEWLEADER of e. */
export const joined = variable("joined", [s, e], equal(e, epoch0));

/** The history up to which the acks of s count in e. */
export const acked = variable("acked", [s, e], empty);

// --- Records for the proof, which no guard reads

/** Some leader has proposed the last txn of h. */
export const broadcast = variable("broadcast", [h], equal(h, empty));

/** l is or was the leader of e. */
export const led = variable("led", [l, e], FALSE);

/** The quorum whose promises began e. */
export const leadQuorum = variable("leadQuorum", [e], everybody);

/** The quorum whose acks made the latest commit of e. */
export const commitQuorum = variable("commitQuorum", [e], everybody);

/** Clients have seen h in epoch e. That includes the answer to the write that is its last txn. */
export const delivered = variable("delivered", [e, h], FALSE);

// --- Abbreviations for formulas

/** What decides which of two servers has the more recent history. */
type Recency = readonly [currentEpoch: Epoch, history: History];

/** The currentEpoch and the history on the server's disk. */
export const recencyOf = (server: Server): Recency => [currentEpoch(server), history(server)];

/** The first is not more recent than the second: by currentEpoch, then by last zxid (ℓ.1.2). */
export const notMoreRecent = ([epochA, historyA]: Recency, [epochB, historyB]: Recency): Formula =>
  or(below(epochA, epochB), and(equal(epochA, epochB), zxidAtMost(historyA, historyB)));

/** The server's acks in this epoch include the txn. */
export const hasAcked = (server: Server, epoch: Epoch, txn: History): Formula =>
  and(joined(server, epoch), prefix(txn, acked(server, epoch)));

// Guards that several actions share.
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

/** The steps of Zab. Each guard is named by the sentence that it expresses. */
export const ZAB_ACTIONS = {
  // --- Phase 1: discovery

  acceptEpoch: {
    about: "s writes e into acceptedEpoch (f.1.2).",
    params: { s, e },
    guards: { "acceptedEpoch grows": below(acceptedEpoch(s), e) },
    effects: [set(acceptedEpoch(s), e), set(mayPromise(s), TRUE), set(leading(s), FALSE)],
  },

  // A server promises each epoch only once, so two leaders cannot both have a quorum for it.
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

  // The quorum shares a server with each quorum that has committed something. So a leader that is
  // behind none of them has all that was committed.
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
          notMoreRecent([reportedEpoch(other, e), reportedHistory(other, e)], recencyOf(l)),
        ),
      ),
    },
    effects: [
      // The leader's own promise.
      set(promised(l, e, l), TRUE),
      set(mayPromise(l), FALSE),
      set(reportedEpoch(l, e), currentEpoch(l)),
      set(reportedHistory(l, e), h),

      // The epoch begins.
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

  // A learner that comes back may be told to truncate txns that it has acknowledged but that are
  // not committed yet. Those acks must stop counting.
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
    // Without HAS_OFFER, a crash could leave a new currentEpoch beside an old history, which would
    // then win an election and lose committed txns (ZOOKEEPER-4643).
    guards: { ...SYNCHRONIZING, ...HAS_OFFER },
    effects: [set(currentEpoch(s), e), set(intact(s), TRUE)],
  },

  ackNewLeader: {
    about: "s acknowledges NEWLEADER (f.2.1).",
    params: { s, e },
    // Without HAS_OFFER, the leader would commit txns that a crash of s can still lose
    // (ZOOKEEPER-3911).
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

  // Txns of an epoch exist only once it is established, so a server that has one has that epoch's
  // initial history too.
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
