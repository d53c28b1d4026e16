/**
 * Session leases as an abstract protocol on top of zab.ts: their state and their actions.
 * Without reconfigs, no owner of an ephemeral node believes in a session that has expired: that is
 * the theorem ConnectedMeansAlive in lease.proof.ts.
 *
 * Only the leader expires sessions, but any server answers clients, and an answer makes a client
 * believe that its session is alive. So it answers an owner only while it has a "lease": the leader
 * has confirmed that it counts the session's timeout from no earlier than a certain time, and a
 * quorum has followed that leader since (docs/sessions.md).
 *
 * The logical variables: s is a server, l a leader, e its epoch, q a set of servers, h a history
 * (or its last txn), x a session, and t a time. An action can happen whenever its guards hold.
 *
 * All times are true times, which no server knows. A server measures durations on its own clock, so
 * a guard says only what follows from that measurement if the clock is as wrong as the axioms
 * allow. Any time may pass between two actions. A standalone server is an ensemble of one, and each
 * of its processes leads a new epoch.
 */
import { ANSWER_UNTIL } from "../session/lease-renewal.machine.ts";
import {
  atMost,
  e,
  each,
  empty,
  epoch0,
  type History,
  h,
  l,
  prefix,
  q,
  quorum,
  s,
} from "./axioms.ts";
import {
  type Actions,
  and,
  constant,
  equal,
  FALSE,
  type Formula,
  forAll,
  given,
  ifElse,
  minus,
  named,
  not,
  notAfter,
  set,
  type Term,
  TRUE,
  time,
  times,
  variable,
} from "./logic.ts";
import { ZAB_ACTIONS } from "./zab.ts";
import { acceptedEpoch, established, initial } from "./zab-state.ts";

/**
 * A client gives up its connection after a silence of this fraction of the timeout
 * (ClientCnxn.readTimeout).
 */
const CLIENT_WAITS = 2 / 3;

/** A session. */
export const x = named("Session", "x");
/** A point in time. */
const t = named("Time", "t");

/** The timeout of the session x. */
const timeout = constant("timeout", [x], "Time");

/** How much longer than its timeout the leader keeps x: half a tick, or more. */
const margin = constant("margin", [x], "Time");

/** The longest time that an answer takes to reach the client of x, if it arrives at all. */
const delay = constant("delay", [x], "Time");

/**
 * By how much a clock may be wrong about one of the durations below: that of the client about its
 * silence, that of its server about the age of a lease, and that of the leader about the timeout.
 */
const clientError = constant("clientError", [x], "Time");
const serverError = constant("serverError", [x], "Time");
const leaderError = constant("leaderError", [x], "Time");

/** The last txn of h is an expiry: a closeSession that no client has asked for. */
export const isExpiry = constant("isExpiry", [h], "Bool");

/** The session of the last txn of h. */
export const sessionOf = constant("sessionOf", [h], "Session");

/** All that is assumed about sessions. */
export const LEASE_AXIOMS = {
  "a timeout is positive": not(notAfter(timeout(x), time(0))),
  "no delay or error is negative": and(
    ...[delay, clientError, serverError, leaderError].map((bound) => notAfter(time(0), bound(x))),
  ),
  "the delay and the errors together are less than the margin": not(
    notAfter([clientError(x), serverError(x), leaderError(x)].reduce(minus, margin(x)), delay(x)),
  ),
  "the empty history ends no session": not(isExpiry(empty)),
};

/** The true time. */
export const now = variable("now", [], time(0))();

/** When s has last sent a PING or an ACK to the leader of e. */
export const followedAt = variable("followedAt", [s, e], time(0));

// --- The session tracker of the leader of e

/** The leader of e has started the timeout of x. */
export const tracks = variable("tracks", [e, x], FALSE);

/** The leader of e has found that x has timed out. */
export const expired = variable("expired", [e, x], FALSE);

/** When the leader was last told that the client of x is alive. */
export const reportedAt = variable("reportedAt", [e, x], time(0));

/** The time from which the leader counts the timeout. It follows `reportedAt` until x expires. */
export const touchedAt = variable("touchedAt", [e, x], time(0));

// --- The connection of x at s

/** Whether s has a lease for x, the time from which it counts, and the epoch that confirmed it. */
export const hasLease = variable("hasLease", [s, x], FALSE);
export const leaseFrom = variable("leaseFrom", [s, x], time(0));
export const leaseEpoch = variable("leaseEpoch", [s, x], epoch0);

/**
 * Whether s has sent anything to the client of x while x owned an ephemeral node, and when it last
 * did. What s sends at other times lets nobody believe in a lock, and is no action here.
 */
export const hasAnswered = variable("hasAnswered", [s, x], FALSE);
export const answeredAt = variable("answeredAt", [s, x], time(0));

// --- Abbreviations for formulas

type Time = Term<"Time">;

/** A server's slow clock may show that `duration` is at most this fraction of the timeout of x. */
export const seemsAtMost = (duration: Time, fraction: number): Formula =>
  notAfter(minus(duration, serverError(x)), times(fraction, timeout(x)));

/** A leader's fast clock may show that the timeout of x and its margin have passed since then. */
export const hasTimedOutSince = (since: Time): Formula =>
  notAfter(timeout(x), minus(minus(now, since), minus(margin(x), leaderError(x))));

/** This txn is the expiry of x. */
export const expires = (txn: History): Formula => and(isExpiry(txn), equal(sessionOf(txn), x));

/** By the clock of the leader of e, the timeout of x and a margin may have passed. */
export const isOverdue = hasTimedOutSince(touchedAt(e, x));

/** The client of x may still consider itself connected to s, because of the last answer. */
export const believes = and(
  hasAnswered(s, x),
  notAfter(
    [answeredAt(s, x), delay(x), clientError(x)].reduce(minus, now),
    times(CLIENT_WAITS, timeout(x)),
  ),
);

/** The guards of every new lease. The quorum shows that no later leader had begun at the time t. */
const CONFIRMED = {
  "the leader tracks x": tracks(e, x),
  "the lease does not get older": notAfter(leaseFrom(s, x), t),
  "q is a quorum": quorum(q),
  "all in q have followed the leader since t": each(q, (server) =>
    notAfter(t, followedAt(server, e)),
  ),
};

const NEW_LEASE = [set(hasLease(s, x), TRUE), set(leaseFrom(s, x), t), set(leaseEpoch(s, x), e)];

/** The steps of the leader's session tracker, and of the server that the client is connected to. */
export const LEASE_ACTIONS = {
  wait: {
    about: "Time passes until t.",
    params: { t },
    guards: { "time does not go back": notAfter(now, t) },
    effects: [set(now, t)],
  },

  follow: {
    about: "s sends a PING or an ACK to the leader of e, or is that leader.",
    params: { s, e },
    guards: { "e is the acceptedEpoch on the disk": equal(acceptedEpoch(s), e) },
    effects: [set(followedAt(s, e), now)],
  },

  track: {
    about: "l starts the timeout of a session that it has inherited or that it creates.",
    params: { l, e, x },
    guards: {
      "e is established": established(e),
      "x has not expired in e": not(expired(e, x)),
      "x has not expired in the initial history": forAll("History", (txn) =>
        not(and(expires(txn), prefix(txn, initial(e)))),
      ),
    },
    effects: [set(tracks(e, x), TRUE), set(reportedAt(e, x), now), set(touchedAt(e, x), now)],
  },

  touch: {
    about: "l learns that the client of x was heard. An expiry is final.",
    params: { l, e, x },
    guards: {},
    effects: [
      set(reportedAt(e, x), now),
      set(touchedAt(e, x), ifElse(expired(e, x), touchedAt(e, x), now)),
    ],
  },

  expire: {
    about: "l finds that x has timed out.",
    params: { l, e, x },
    guards: {
      "the leader tracks x": tracks(e, x),
      "the timeout and its margin have passed": isOverdue,
    },
    effects: [set(expired(e, x), TRUE)],
  },

  // Zab's own action, with one more guard.
  propose: {
    ...ZAB_ACTIONS.propose,
    guards: {
      ...ZAB_ACTIONS.propose.guards,
      "a session that the txn ends has timed out": given(isExpiry(h)).holds(
        expired(e, sessionOf(h)),
      ),
    },
  },

  grantLease: {
    about:
      "The leader of e has confirmed that x was alive after s had heard its client at the time t.",
    params: { s, e, x, t, q },
    guards: { "the leader has found x alive since t": notAfter(t, touchedAt(e, x)), ...CONFIRMED },
    effects: NEW_LEASE,
  },

  renewLease: {
    about:
      "The leader of e has confirmed the report that s heard the client at the time t. " +
      "It does not say if x is alive, as during an upgrade.",
    params: { s, e, x, t, q },
    guards: {
      ...CONFIRMED,
      "the leader has been told of x since t": notAfter(t, reportedAt(e, x)),
      "s has a lease, and not from a later leader": and(
        hasLease(s, x),
        atMost(leaseEpoch(s, x), e),
      ),
      "that lease is younger than the timeout": seemsAtMost(minus(now, leaseFrom(s, x)), 1),
    },
    effects: NEW_LEASE,
  },

  answer: {
    about: "s sends something to the client of x, which owns an ephemeral node in the tree of s.",
    params: { s, x },
    guards: {
      "s has a lease": hasLease(s, x),
      "the lease is young enough": seemsAtMost(minus(now, leaseFrom(s, x)), ANSWER_UNTIL),
    },
    effects: [set(hasAnswered(s, x), TRUE), set(answeredAt(s, x), now)],
  },
} satisfies Actions;
