/**
 * Session leases on top of zab.ts (decision 9): state and actions. lease.proof.ts says what is
 * proved about them.
 *
 * All times are true times, which no server knows. A server measures durations on its own clock, so
 * a guard says only what follows from that measurement if the clock is as wrong as MAX_DRIFT
 * allows. Any time may pass between two actions.
 */
import { ANSWER_UNTIL, EXPIRY_MARGIN } from "../serving/lease-renewal.machine.ts";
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
import { acceptedEpoch, established, initial, ZAB_ACTIONS } from "./zab.ts";

/**
 * Assumed: no clock of a server or a client is faster or slower by more than this. NTP slews a
 * clock by half as much.
 */
const MAX_DRIFT = 1 / 1000;
/** Assumed: an answer reaches its client within this part of the session's timeout, or never. */
const MAX_DELAY = 1 / 150;
/**
 * A client gives up its connection after a silence of this part of the timeout
 * (ClientCnxn.readTimeout).
 */
const CLIENT_WAITS = 2 / 3;

export const x = named("Session", "x");
const t = named("Time", "t");

const timeout = constant("timeout", [x], "Time");
/**
 * Whether the last txn of h is a closeSession that no client has asked for, and of which session.
 */
export const isExpiry = constant("isExpiry", [h], "Bool");
export const sessionOf = constant("sessionOf", [h], "Session");

export const LEASE_AXIOMS = {
  "a timeout is positive": not(notAfter(timeout(x), time(0))),
  "the empty history ends no session": not(isExpiry(empty)),
};

export const now = variable("now", [], time(0))();
/** When s has last sent a PING or an ACK to the leader of e. */
export const followedAt = variable("followedAt", [s, e], time(0));

// --- The session tracker of the leader of e

export const tracks = variable("tracks", [e, x], FALSE);
export const expired = variable("expired", [e, x], FALSE);
/** When the leader has last been told of the client; the same, but not after the expiry. */
export const reportedAt = variable("reportedAt", [e, x], time(0));
export const touchedAt = variable("touchedAt", [e, x], time(0));

// --- The connection of x at s

export const hasLease = variable("hasLease", [s, x], FALSE);
export const leaseFrom = variable("leaseFrom", [s, x], time(0));
export const leaseEpoch = variable("leaseEpoch", [s, x], epoch0);
export const hasAnswered = variable("hasAnswered", [s, x], FALSE);
export const answeredAt = variable("answeredAt", [s, x], time(0));

type Time = Term<"Time">;

/** Some clock shows that `duration` is at most, or at least, this part of the timeout. */
export const seemsAtMost = (duration: Time, part: number): Formula =>
  notAfter(duration, times(part / (1 - MAX_DRIFT), timeout(x)));
const seemsAtLeast = (duration: Time, part: number): Formula =>
  notAfter(times(part / (1 + MAX_DRIFT), timeout(x)), duration);

export const expires = (txn: History): Formula => and(isExpiry(txn), equal(sessionOf(txn), x));
export const isOverdue = seemsAtLeast(minus(now, touchedAt(e, x)), 1 + EXPIRY_MARGIN);
/** The client of x may take itself for connected to s. */
export const believes = and(
  hasAnswered(s, x),
  seemsAtMost(minus(minus(now, answeredAt(s, x)), times(MAX_DELAY, timeout(x))), CLIENT_WAITS),
);

const CONFIRMED = {
  "the leader tracks x": tracks(e, x),
  "the lease does not get older": notAfter(leaseFrom(s, x), t),
  "q is a quorum": quorum(q),
  "all in q have followed the leader since t": each(q, (server) =>
    notAfter(t, followedAt(server, e)),
  ),
};
const NEW_LEASE = [set(hasLease(s, x), TRUE), set(leaseFrom(s, x), t), set(leaseEpoch(s, x), e)];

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
      "The leader of e has confirmed the session for which a new connection asked s at the time t.",
    params: { s, e, x, t, q },
    guards: { ...CONFIRMED, "the leader has found x alive since t": notAfter(t, touchedAt(e, x)) },
    effects: NEW_LEASE,
  },
  renewLease: {
    about:
      "The leader of e has confirmed the report that s heard the client at the time t. " +
      "It does not say if x is alive.",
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
    about: "s sends something to the client of x.",
    params: { s, x },
    guards: {
      "s has a lease": hasLease(s, x),
      "the lease is young enough": seemsAtMost(minus(now, leaseFrom(s, x)), ANSWER_UNTIL),
    },
    effects: [set(hasAnswered(s, x), TRUE), set(answeredAt(s, x), now)],
  },
} satisfies Actions;
