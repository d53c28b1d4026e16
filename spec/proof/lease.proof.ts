/** What is proved about lease.ts. */
import { ANSWER_UNTIL } from "../serving/lease-renewal.machine.ts";
import {
  atMost,
  below,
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
  quorum,
  s,
} from "./axioms.ts";
import {
  answeredAt,
  believes,
  expired,
  expires,
  followedAt,
  hasAnswered,
  hasLease,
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
import { equal, given, type Lemma, minus, not, notAfter, or } from "./logic.ts";
import { ZAB_PROOF } from "./zab.proof.ts";
import {
  acceptedEpoch,
  begun,
  broadcast,
  delivered,
  established,
  initial,
  leadQuorum,
} from "./zab.ts";

const { oneLeader, withinEpoch, commits, proposals, nothingReturns } = ZAB_PROOF;
const EPOCHS = [
  oneLeader.theorems["an epoch begins once"],
  withinEpoch.invariants["an established epoch has begun"],
];

const deposed = {
  uses: [
    EPOCH_AXIOMS,
    QUORUM_AXIOMS["there is a quorum"],
    oneLeader.invariants["a promise is on the disk"],
  ],
  invariants: {
    "an epoch begins with a quorum": quorum(leadQuorum(e)),
    "that quorum follows no earlier leader": given(begun(e), member(s, leadQuorum(e))).holds(
      atMost(e, acceptedEpoch(s)),
    ),
  },
} satisfies Lemma;

const tracker = {
  uses: [LEASE_AXIOMS, ...EPOCHS, deposed.invariants],
  invariants: {
    "no ping is in the future": notAfter(followedAt(s, e), now),
    "no sign of life is in the future": notAfter(touchedAt(e, x), now),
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

const leases = {
  uses: [EPOCH_AXIOMS, QUORUM_AXIOMS, LEASE_AXIOMS, deposed.invariants, tracker.invariants],
  invariants: {
    "a lease is from a leader that tracks its session": given(hasLease(s, x)).holds(
      tracks(leaseEpoch(s, x), x),
      notAfter(leaseFrom(s, x), now),
    ),
    "that leader and all later ones count the timeout from no earlier time": given(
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

const belief = {
  uses: [
    LEASE_AXIOMS,
    PREFIX_AXIOMS["prefix is transitive"],
    tracker.invariants,
    expiries.invariants,
    leases.invariants,
    withinEpoch.invariants["a leader's history only grows"],
    commits.invariants["what is delivered is committed"],
    proposals.invariants["a leader proposes txns of its epoch"],
    nothingReturns.theorems,
  ],
  theorems: {
    /** While a client believes in its session, no client anywhere has seen that session expire. */
    ConnectedMeansAlive: given(believes, delivered(e, h), prefix(g, h)).holds(not(expires(g))),
  },
} satisfies Lemma;

export const LEASE_PROOF = [deposed, tracker, expiries, leases, belief];
