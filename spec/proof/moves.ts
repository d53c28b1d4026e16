/**
 * The connections of a session, as an abstract protocol on top of lease.ts, with its proof: only a
 * session's newest connection writes, and a client is told that its session has expired only if the
 * session's closeSession is committed. No clock is involved (docs/sessions.md).
 *
 * A connection is named by the txn that *opens* it: the session's createSession, or a move. These
 * txns and the session's closeSession are its *fences*. A server forwards a write together with the
 * history that it has applied, and only if no fence in that history follows the write's connection.
 * The leader rejects the write if it has proposed a fence since. It remembers only the last fence
 * of its own epoch, because the sender has applied those of all earlier epochs.
 *
 * The logical variables: s is a server, l a leader, d and e are epochs, x is a session, c is the
 * txn that opens a connection, and g and h are histories (or their last txns).
 */

import { oneBeginning } from "./across-epochs.proof.ts";
import {
  below,
  c,
  d,
  e,
  empty,
  g,
  type History,
  h,
  l,
  oneMore,
  PREFIX_AXIOMS,
  prefix,
  s,
} from "./axioms.ts";
import { LEASE_ACTIONS, sessionOf, x } from "./lease.ts";
import {
  type Actions,
  and,
  constant,
  equal,
  exists,
  FALSE,
  type Formula,
  forAll,
  given,
  ifElse,
  type Lemma,
  not,
  or,
  set,
  TRUE,
  variable,
} from "./logic.ts";
import { BEGINS_ONCE, GROWS, HAS_BEGUN, leaders, proposals } from "./within-epoch.proof.ts";
import { nothingIsLost } from "./zab.proof.ts";
import {
  begun,
  broadcast,
  committed,
  delivered,
  established,
  initial,
  proposed,
} from "./zab-state.ts";

/** The last txn of h is a createSession or a move; a closeSession; a write that has succeeded. */
const opens = constant("opens", [h], "Bool");
const closes = constant("closes", [h], "Bool");
const isWrite = constant("isWrite", [h], "Bool");

export const MOVE_AXIOMS = {
  "a txn is of one kind": and(
    not(and(opens(h), closes(h))),
    given(isWrite(h)).holds(not(opens(h)), not(closes(h))),
  ),
  "the empty history has no txn": not(or(opens(empty), closes(empty), isWrite(empty))),
};

/** Some connection is served as c; and a second one is too, which only the proof reads. */
const attached = variable("attached", [c], FALSE);
const shared = variable("shared", [c], FALSE);

/** A server that had applied g has sent the leader of e a write of the connection c. */
const forwarded = variable("forwarded", [e, c, g], FALSE);

/** The last fence of x that the leader of e has proposed; the empty history if there is none. */
const lastFence = variable("lastFence", [e, x], empty);

/** The leader has found that the last txn of h may be proposed; it is a write of c. */
const admitted = variable("admitted", [h], FALSE);
const writtenBy = variable("writtenBy", [h, c], FALSE);

/** A server of e has told a client that its session has expired, because of the txn g. */
const told = variable("told", [e, g], FALSE);

const isFence = (txn: History): Formula => or(opens(txn), closes(txn));
const ofSameSession = (a: History, b: History): Formula => equal(sessionOf(a), sessionOf(b));

/** No fence of the connection's session follows c in this history. */
const isNewestIn = (history: History): Formula =>
  forAll("History", (txn) =>
    given(isFence(txn), ofSameSession(txn, c), prefix(txn, history)).holds(prefix(txn, c)),
  );

/** The history has no closeSession of this txn's session. */
const isOpenIn = (history: History, ofSession: History): Formula =>
  forAll("History", (txn) =>
    not(and(closes(txn), ofSameSession(txn, ofSession), prefix(txn, history))),
  );

export const MOVE_ACTIONS = {
  attach: {
    about: "s begins to accept the writes of a connection, for which the txn c was made.",
    params: { s, c },
    guards: { "no other connection is served as c": not(attached(c)) },
    effects: [set(attached(c), TRUE), set(shared(c), attached(c))],
  },

  forward: {
    about: "s has applied g, and sends the leader of e a write of the connection c.",
    params: { s, e, c, g },
    guards: {
      "s has applied the txn that opens c": and(opens(c), prefix(c, g)),
      "the session has not moved or ended since": isNewestIn(g),
      "s has the initial history of e, and only committed txns": and(
        established(e),
        prefix(initial(e), g),
        prefix(g, committed(e)),
      ),
    },
    effects: [set(forwarded(e, c, g), TRUE)],
  },

  admit: {
    about: "l makes the last txn of h from a write of c, which was sent after the history g.",
    params: { l, e, c, g, h },
    guards: {
      "the write was forwarded": and(forwarded(e, c, g), ofSameSession(c, h)),
      "its txn is the next to be proposed": and(isWrite(h), oneMore(proposed(e), h)),
      "its sender had applied the session's last move, and the session is not closing": prefix(
        lastFence(e, sessionOf(c)),
        g,
      ),
    },
    effects: [set(admitted(h), TRUE), set(writtenBy(h, c), TRUE)],
  },

  propose: {
    ...LEASE_ACTIONS.propose,
    guards: {
      ...LEASE_ACTIONS.propose.guards,
      "a write is admitted": given(isWrite(h)).holds(admitted(h)),
      "a session that the txn opens or moves has not ended": given(opens(h)).holds(isOpenIn(h, h)),
    },
    effects: [
      ...LEASE_ACTIONS.propose.effects,
      set(lastFence(e, sessionOf(h)), ifElse(isFence(h), h, lastFence(e, sessionOf(h)))),
    ],
  },

  reportExpired: {
    about:
      "s shows the tree h, and tells a client that its session has expired. Its last fence is g.",
    params: { s, e, g, h },
    guards: {
      "g closes the session": closes(g),
      "g is committed": and(delivered(e, h), prefix(g, h)),
    },
    effects: [set(told(e, g), TRUE)],
  },
} satisfies Actions;

/** The leader needs to remember only the last fence of its own epoch. */
const fences = {
  uses: [
    PREFIX_AXIOMS,
    MOVE_AXIOMS,
    GROWS,
    HAS_BEGUN,
    oneBeginning.theorems[BEGINS_ONCE],
    leaders.invariants,
  ],
  invariants: {
    "a move serves one connection": not(shared(c)),
    "a fence is inherited, or is not after the last one": given(
      isFence(g),
      prefix(g, proposed(e)),
    ).holds(or(prefix(g, initial(e)), prefix(g, lastFence(e, sessionOf(g))))),
    "a write is sent on the newest connection that its server knows": given(
      forwarded(e, c, g),
    ).holds(
      established(e),
      opens(c),
      prefix(c, g),
      prefix(initial(e), g),
      prefix(g, proposed(e)),
      isNewestIn(g),
    ),
  },
} satisfies Lemma;

const writes = {
  uses: [PREFIX_AXIOMS, MOVE_AXIOMS, fences.invariants],
  invariants: {
    "a write is admitted from the newest connection": given(writtenBy(h, c)).holds(
      opens(c),
      ofSameSession(c, h),
      prefix(c, h),
      isNewestIn(h),
    ),
    "a write is proposed after it is admitted": given(broadcast(h), isWrite(h)).holds(admitted(h)),
    "an ended session does not open again": given(broadcast(c), opens(c)).holds(isOpenIn(c, c)),
  },
} satisfies Lemma;

const connections = {
  uses: [PREFIX_AXIOMS["prefix is transitive"], proposals.invariants, writes.invariants],
  theorems: {
    /**
     * A write comes from the connection that the session's last createSession or move has opened,
     * and no closeSession precedes it. Each proposed write is admitted, and so has a connection.
     */
    NewestConnectionWrites: given(broadcast(h), writtenBy(h, c)).holds(
      opens(c),
      prefix(c, h),
      isNewestIn(h),
      isOpenIn(h, c),
    ),
  },
} satisfies Lemma;

const expiries = {
  uses: [
    PREFIX_AXIOMS["prefix is transitive"],
    GROWS,
    HAS_BEGUN,
    leaders.invariants["what is delivered is committed"],
    nothingIsLost.theorems.LeaderCompleteness,
  ],
  invariants: {
    "a client is told of a close that clients have seen": given(told(e, g)).holds(
      closes(g),
      exists("History", (tree) => and(delivered(e, tree), prefix(g, tree))),
    ),
  },
  theorems: {
    /** The session of a client that is told so has a closeSession, which every later leader has. */
    ExpiredOnlyIfClosed: given(told(d, g)).holds(
      closes(g),
      prefix(g, committed(d)),
      given(begun(e), below(d, e)).holds(prefix(g, initial(e))),
    ),
  },
} satisfies Lemma;

/** The lemmas, in the order in which they are proved. */
export const MOVE_PROOF = [fences, writes, connections, expiries];
