/**
 * The proof of ConnectedMeansAlive: in the protocol of lease.ts, and without reconfigs, no owner of
 * an ephemeral node believes in a session that has expired.
 *
 * The argument: a server answers only early in a lease, and a client believes an answer for only a
 * part of the timeout. The leader that confirmed the lease, and every later leader, counts the
 * timeout from no earlier than the start of the lease. So the belief ends before any of them can
 * expire the session. An expiry that an earlier leader proposed is never delivered.
 *
 * The solver proves the `invariants` of each lemma by induction over all actions, and its
 * `theorems` directly, from only what the lemma `uses`. `given(a, b).holds(c)` reads "if a and b,
 * then c", for all values of the logical variables: s is a server, d and e are epochs, g and h are
 * histories (or their last txns), and x is a session.
 */
import { ANSWER_UNTIL } from "../session/lease-renewal.machine.ts";
import { oneBeginning } from "./across-epochs.proof.ts";
import {
  atMost,
  below,
  CONFIGURATION_AXIOMS,
  d,
  EPOCH_AXIOMS,
  e,
  g,
  h,
  lastEpoch,
  member,
  PREFIX_AXIOMS,
  prefix,
  QUORUM_AXIOMS,
  q,
  quorum,
  s,
  some,
} from "./axioms.ts";
import {
  answeredAt,
  believes,
  expired,
  expires,
  followedAt,
  hasAnswered,
  hasLease,
  hasTimedOutSince,
  isExpiry,
  isOverdue,
  LEASE_AXIOMS,
  leaseEpoch,
  leaseFrom,
  now,
  reportedAt,
  seemsAtMost,
  sessionOf,
  touchedAt,
  tracks,
  x,
} from "./lease.ts";
import { and, equal, given, type Lemma, minus, not, notAfter, or } from "./logic.ts";
import {
  BEGINS_ONCE,
  beginnings,
  GROWS,
  HAS_BEGUN,
  leaders,
  promises,
  proposals,
  reconfigs,
  winners,
  zxids,
} from "./within-epoch.proof.ts";
import { droppedTxns } from "./zab.proof.ts";
import {
  acceptedEpoch,
  begun,
  broadcast,
  delivered,
  established,
  initial,
  leadQuorum,
  reconfigured,
} from "./zab-state.ts";

const EPOCHS = [oneBeginning.theorems[BEGINS_ONCE], HAS_BEGUN];

/** Once an epoch has begun, a quorum has promised not to follow earlier leaders. */
const deposed = {
  uses: [
    EPOCH_AXIOMS,
    CONFIGURATION_AXIOMS["configOf is a reconfig in the history"],
    QUORUM_AXIOMS["there is a quorum"],
    QUORUM_AXIOMS["the empty history names the first configuration"],
    promises.invariants,
    beginnings.invariants["an epoch that has begun has a winner"],
    proposals.invariants["a reported history consists of proposals"],
    zxids.theorems["the txns before a proposal are proposals"],
    reconfigs.invariants["a reconfig is recorded"],
    winners.invariants,
  ],
  invariants: {
    "an epoch begins with a quorum": or(reconfigured, quorum(leadQuorum(e))),
    "that quorum follows no earlier leader": given(begun(e), member(s, leadQuorum(e))).holds(
      atMost(e, acceptedEpoch(s)),
    ),
  },
} satisfies Lemma;

/** A leader expires a session only a whole timeout after its last sign of life. */
const tracker = {
  uses: [LEASE_AXIOMS, ...EPOCHS, deposed.invariants],
  invariants: {
    "no ping is in the future": notAfter(followedAt(s, e), now),
    "no sign of life is in the future": and(
      notAfter(touchedAt(e, x), now),
      notAfter(reportedAt(e, x), now),
    ),
    "a report touches a session that is alive": or(
      expired(e, x),
      equal(touchedAt(e, x), reportedAt(e, x)),
    ),
    "a session that has expired is overdue": given(expired(e, x)).holds(tracks(e, x), isOverdue),
    "only an established leader tracks": given(tracks(e, x)).holds(established(e)),
    "a timeout starts after earlier leaders have lost their quorum": given(
      tracks(e, x),
      member(s, leadQuorum(e)),
      below(d, e),
    ).holds(notAfter(followedAt(s, d), touchedAt(e, x))),
  },
} satisfies Lemma;

/** An expiry is in a history only if the leader that proposed it had expired the session. */
const expiries = {
  uses: [LEASE_AXIOMS, ...EPOCHS, tracker.invariants["only an established leader tracks"]],
  invariants: {
    "an expiry is proposed after the timeout": given(broadcast(h), isExpiry(h)).holds(
      expired(lastEpoch(h), sessionOf(h)),
    ),
    "a leader inherits no expiry of what it tracks": given(tracks(e, x), expires(h)).holds(
      not(prefix(h, initial(e))),
    ),
  },
} satisfies Lemma;

/** A quorum that confirms a lease has a server that a later leader's quorum has too. */
const overlaps = {
  uses: [QUORUM_AXIOMS, deposed.invariants["an epoch begins with a quorum"]],
  theorems: {
    "a quorum meets that of every epoch": given(not(reconfigured), quorum(q)).holds(
      some(q, (server) => member(server, leadQuorum(e))),
    ),
  },
} satisfies Lemma;

/** No leader from the lease's epoch on counts the timeout from before the start of the lease. */
const leases = {
  uses: [
    EPOCH_AXIOMS,
    LEASE_AXIOMS,
    overlaps.theorems,
    tracker.invariants["no sign of life is in the future"],
    tracker.invariants["a report touches a session that is alive"],
    tracker.invariants["a session that has expired is overdue"],
    tracker.invariants["a timeout starts after earlier leaders have lost their quorum"],
    tracker.invariants["no ping is in the future"],
  ],
  invariants: {
    "a lease is from a leader that tracks its session": given(hasLease(s, x)).holds(
      tracks(leaseEpoch(s, x), x),
      notAfter(leaseFrom(s, x), now),
    ),
    "that leader and all later ones count the timeout from no earlier time": given(
      not(reconfigured),
      hasLease(s, x),
      tracks(e, x),
      atMost(leaseEpoch(s, x), e),
    ).holds(notAfter(leaseFrom(s, x), touchedAt(e, x))),
    "an answer is covered by the lease": given(hasAnswered(s, x)).holds(
      hasLease(s, x),
      seemsAtMost(minus(answeredAt(s, x), leaseFrom(s, x)), ANSWER_UNTIL),
    ),
  },
} satisfies Lemma;

/** The conclusion, from the lemmas above and from those about Zab. */
const belief = {
  uses: [
    LEASE_AXIOMS,
    PREFIX_AXIOMS["prefix is transitive"],
    tracker.invariants,
    expiries.invariants,
    leases.invariants,
    GROWS,
    leaders.invariants["what is delivered is committed"],
    proposals.invariants["a leader proposes txns of its epoch"],
    droppedTxns.theorems.NoTxnReturns,
  ],
  theorems: {
    /**
     * When any client sees a session expire, its timeout and margin have passed since each sign of
     * life that a leader with a quorum has confirmed to a server.
     */
    NoEarlyExpiry: given(
      not(reconfigured),
      hasLease(s, x),
      delivered(e, h),
      prefix(g, h),
      expires(g),
    ).holds(hasTimedOutSince(leaseFrom(s, x))),

    /**
     * While a client believes in its session, no client anywhere has seen that session expire. This
     * is proved for an ensemble that keeps its configuration.
     */
    ConnectedMeansAlive: given(not(reconfigured), believes, delivered(e, h), prefix(g, h)).holds(
      not(expires(g)),
    ),
  },
} satisfies Lemma;

/** The lemmas, in the order in which they are proved. */
export const LEASE_PROOF = [deposed, tracker, expiries, overlaps, leases, belief];
