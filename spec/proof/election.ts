/**
 * Fast leader election as an abstract protocol on top of zab.ts, and the proof that the winner is
 * not behind a quorum of voters (ElectedIsMostRecent).
 *
 * No theorem about Zab rests on this, because a leader compares histories again in the action
 * `win`. The election only makes that comparison succeed. So a server may also join a leader, or
 * appoint one, without these actions.
 *
 * An action can happen whenever its guards hold. `given(a).holds(b)` reads "if a, then b". The
 * logical variables: s is a server, l a candidate, d and h the currentEpoch and the history that
 * the candidate has named, r a round of the election, and q a set of servers.
 */
import { d, each, h, l, q, quorum, type Server, s } from "./axioms.ts";
import {
  type Actions,
  and,
  equal,
  exists,
  FALSE,
  type Formula,
  given,
  type Lemma,
  named,
  not,
  or,
  set,
  TRUE,
  variable,
} from "./logic.ts";
import { alarmed, currentEpoch, history, NO_ALARM, notMoreRecent, recencyOf } from "./zab-state.ts";

const r = named("Round", "r");

// --- The state: relations that are false at the start

/** l has proposed itself with the currentEpoch d and the history h. */
const stood = variable("stood", [l, d, h], FALSE);

/** s has voted in round r for l with d and h. */
export const voted = variable("voted", [s, r, l, d, h], FALSE);

/** Some server has counted a quorum of such votes. */
const elected = variable("elected", [r, l, d, h], FALSE);

// --- Records for the proof, which no guard reads

/** s trusted its files and had d and h on its disk when it proposed itself. */
const hadAsCandidate = variable("hadAsCandidate", [s, d, h], FALSE);

/** s trusted its files and had d and h on its disk when it voted in round r. */
const hadAsVoter = variable("hadAsVoter", [s, r, d, h], FALSE);

// The entries of these records for what s has on its disk now.
const asCandidate = hadAsCandidate(s, ...recencyOf(s));
const asVoter = hadAsVoter(s, r, ...recencyOf(s));

/** The steps of an election. */
export const ELECTION_ACTIONS = {
  stand: {
    about:
      "s begins to look for a leader, " +
      "and proposes itself with the currentEpoch d and the history h.",
    params: { s, d, h },
    guards: {
      ...NO_ALARM,
      "d is the currentEpoch on the disk": equal(d, currentEpoch(s)),
      "h is the history on the disk": equal(h, history(s)),
    },
    effects: [set(stood(s, d, h), TRUE), set(asCandidate, or(asCandidate, not(alarmed(s))))],
  },

  vote: {
    about: "s votes in round r for l, with the currentEpoch d and the history h.",
    params: { s, r, l, d, h },
    guards: {
      ...NO_ALARM,
      "l has proposed itself so": stood(l, d, h),
      "s has no more recent history": notMoreRecent(recencyOf(s), [d, h]),
    },
    effects: [set(voted(s, r, l, d, h), TRUE), set(asVoter, or(asVoter, not(alarmed(s))))],
  },

  elect: {
    about: "s counts the votes of q in round r, and takes l for the leader.",
    params: { s, r, l, d, h, q },
    guards: {
      "q is a quorum": quorum(q),
      "all in q have cast this vote": each(q, (voter) => voted(voter, r, l, d, h)),
    },
    effects: [set(elected(r, l, d, h), TRUE)],
  },
} satisfies Actions;

/** When it voted in round r, the voter had nothing more recent than d and h. */
const wasNotAhead = (voter: Server): Formula =>
  exists("Epoch", (epoch) =>
    exists("History", (own) =>
      and(hadAsVoter(voter, r, epoch, own), notMoreRecent([epoch, own], [d, h])),
    ),
  );

/** There is a quorum for each of whose servers the formula holds. */
const someQuorum = (holds: (voter: Server) => Formula): Formula =>
  exists("Servers", (voters) => and(quorum(voters), each(voters, holds)));

/** The invariants are proved by induction over the actions, and the theorem follows from them. */
export const ELECTION_PROOF = {
  uses: [],
  invariants: {
    "a candidate names what it has": given(stood(l, d, h)).holds(hadAsCandidate(l, d, h)),
    "a vote is for a candidate that is not behind": given(voted(s, r, l, d, h)).holds(
      stood(l, d, h),
      wasNotAhead(s),
    ),
    "an election has the votes of a quorum": given(elected(r, l, d, h)).holds(
      someQuorum((voter) => voted(voter, r, l, d, h)),
    ),
  },
  theorems: {
    /** The winner has had a history at least as recent as those that a quorum had in that round. */
    ElectedIsMostRecent: given(elected(r, l, d, h)).holds(
      someQuorum((voter) => and(hadAsCandidate(l, d, h), wasNotAhead(voter))),
    ),
  },
} satisfies Lemma;
