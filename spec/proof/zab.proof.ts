/**
 * The safety proof of Zab as zab.ts defines it, lemma by lemma. The theorems whose names are one
 * word, such as Agreement, are the results; all else leads to them.
 *
 * The solver proves the `invariants` of each lemma by induction over all actions, and its
 * `theorems` directly, from only what the lemma `uses`. `given(a, b).holds(c)` reads "if a and b,
 * then c", for all values of the logical variables:
 *
 *     s         a server
 *     l, k      leaders
 *     q         a set of servers
 *     d, e      epochs
 *     g, h      histories
 *     E, H, Q   an epoch, a history and a set of servers that a lemma keeps fixed
 *
 * A history also stands for its last txn, so `prefix(g, h)` says that h contains the txn g. A
 * server "promises" an epoch with ACKEPOCH, and "joins" it by acknowledging NEWLEADER. An epoch has
 * "begun" when its leader has chosen its initial history, and is "established" when a quorum has
 * joined. A server is "intact" unless its files are damaged.
 */
import {
  atMost,
  below,
  d,
  EPOCH_AXIOMS,
  e,
  each,
  empty,
  epoch0,
  g,
  h,
  k,
  l,
  lastEpoch,
  PREFIX_AXIOMS,
  prefix,
  QUORUM_AXIOMS,
  q,
  quorum,
  s,
  some,
  ZXID_AXIOMS,
  zxidAtMost,
} from "./axioms.ts";
import { and, equal, forAll, given, type Lemma, named, not, or } from "./logic.ts";
import {
  acceptedEpoch,
  acked,
  begun,
  broadcast,
  commitQuorum,
  committed,
  currentEpoch,
  delivered,
  established,
  hasAcked,
  history,
  initial,
  intact,
  joined,
  lastCommitted,
  lastProposed,
  leading,
  leadQuorum,
  led,
  mayPromise,
  offered,
  promised,
  proposed,
  reportedEpoch,
  reportedHistory,
  synchronizing,
} from "./zab.ts";

/** An epoch has one leader, because each server promises it once and two quorums share a server. */
const oneLeader = {
  uses: [EPOCH_AXIOMS, QUORUM_AXIOMS],
  invariants: {
    "a promise is on the disk": given(promised(s, e, l)).holds(
      below(epoch0, e),
      atMost(e, acceptedEpoch(s)),
    ),
    "an epoch that may be promised has not been": given(mayPromise(s), promised(s, e, l)).holds(
      below(e, acceptedEpoch(s)),
    ),
    "nobody promises epoch 0": given(mayPromise(s)).holds(below(epoch0, acceptedEpoch(s))),
    "a server promises an epoch once": given(promised(s, e, l), promised(s, e, k)).holds(
      equal(l, k),
    ),
    "a leader has the promises of a quorum": given(led(l, e)).holds(
      and(begun(e), promised(l, e, l), quorum(leadQuorum(e))),
      each(leadQuorum(e), (server) => promised(server, e, l)),
    ),
    "an epoch that has begun has a leader": given(
      begun(e),
      forAll("Server", (server) => not(led(server, e))),
    ).holds(equal(e, epoch0)),
    "a server that leads has begun its epoch": given(leading(l)).holds(
      begun(acceptedEpoch(l)),
      led(l, acceptedEpoch(l)),
    ),
  },
  theorems: {
    OneLeaderPerEpoch: given(led(l, e), led(k, e)).holds(equal(l, k)),
    "an epoch begins once": given(
      and(mayPromise(l), quorum(q)),
      each(q, (server) => or(equal(server, l), promised(server, acceptedEpoch(l), l))),
    ).holds(not(begun(acceptedEpoch(l)))),
  },
} satisfies Lemma;

/** The facts about epochs that most later lemmas use. */
const EPOCHS = [
  oneLeader.theorems["an epoch begins once"],
  oneLeader.invariants["a server that leads has begun its epoch"],
];

/** All that is sent and acknowledged in one epoch is a prefix of its leader's history. */
const withinEpoch = {
  uses: [PREFIX_AXIOMS, QUORUM_AXIOMS, ...EPOCHS, oneLeader.theorems.OneLeaderPerEpoch],
  invariants: {
    "a leader knows all that was sent in its epoch": given(leading(l)).holds(
      equal(lastProposed(l), proposed(acceptedEpoch(l))),
      equal(lastCommitted(l), committed(acceptedEpoch(l))),
    ),
    "a leader's history only grows": and(
      prefix(initial(e), committed(e)),
      prefix(committed(e), proposed(e)),
    ),
    "an established epoch has begun": given(established(e)).holds(begun(e)),
    "an offer has all that still counts as acknowledged": given(synchronizing(s, e)).holds(
      and(begun(e), prefix(initial(e), offered(s, e)), prefix(offered(s, e), proposed(e))),
      prefix(acked(s, e), offered(s, e)),
    ),
    "an ack is for the history of its epoch": given(joined(s, e)).holds(
      begun(e),
      prefix(initial(e), acked(s, e)),
      prefix(acked(s, e), proposed(e)),
    ),
    "the first ack is that of NEWLEADER": or(joined(s, e), equal(acked(s, e), empty)),
  },
} satisfies Lemma;

/** Clients see only what is committed, and only what a quorum has acknowledged is committed. */
const commits = {
  uses: [PREFIX_AXIOMS, QUORUM_AXIOMS["there is a quorum"], ...EPOCHS, withinEpoch.invariants],
  invariants: {
    "only an established leader proposes": or(established(e), equal(proposed(e), initial(e))),
    "a quorum has acknowledged what is committed": given(established(e)).holds(
      quorum(commitQuorum(e)),
      each(commitQuorum(e), (server) => hasAcked(server, e, committed(e))),
    ),
    "what is delivered is committed": given(delivered(e, h)).holds(
      established(e),
      prefix(h, committed(e)),
    ),
  },
} satisfies Lemma;

/** Every txn on an intact disk was proposed by the leader of the epoch in its zxid. */
const proposals = {
  uses: [PREFIX_AXIOMS, ...EPOCHS, withinEpoch.invariants],
  invariants: {
    "a leader proposes txns of its epoch": given(prefix(h, proposed(e))).holds(
      broadcast(h),
      or(prefix(h, initial(e)), equal(lastEpoch(h), e)),
    ),
    "a proposal is in the history of its epoch": given(broadcast(h)).holds(
      established(lastEpoch(h)),
      prefix(initial(lastEpoch(h)), h),
      prefix(h, proposed(lastEpoch(h))),
    ),
    "an intact history consists of proposals": given(intact(s)).holds(broadcast(history(s))),
  },
} satisfies Lemma;

/** How the two epochs on a server's disk relate to each other, and to what the server has sent. */
const epochFiles = {
  uses: [EPOCH_AXIOMS, withinEpoch.invariants, proposals.invariants],
  invariants: {
    "currentEpoch is accepted": atMost(currentEpoch(s), acceptedEpoch(s)),
    "currentEpoch has begun": given(intact(s)).holds(begun(currentEpoch(s))),
    "currentEpoch is not behind an ack": given(joined(s, e)).holds(atMost(e, currentEpoch(s))),
  },
} satisfies Lemma;

const GROWS = withinEpoch.invariants["a leader's history only grows"];
const HAS_BEGUN = withinEpoch.invariants["an established epoch has begun"];

/** Within an epoch, comparing zxids is the same as comparing histories. */
const zxids = {
  uses: [
    PREFIX_AXIOMS,
    ZXID_AXIOMS,
    proposals.invariants["a proposal is in the history of its epoch"],
  ],
  theorems: {
    /**
     * A txn follows all that its leader has proposed before it. So a zxid names a whole history,
     * and a DIFF may begin after it.
     */
    LocalPrimaryOrder: given(
      broadcast(g),
      broadcast(h),
      equal(lastEpoch(g), lastEpoch(h)),
      zxidAtMost(g, h),
    ).holds(prefix(g, h)),
  },
} satisfies Lemma;

// One arbitrary epoch, txn and set of servers, which stay the same throughout an induction.
const E = named("Epoch", "E");
const H = named("History", "H");
const Q = named("Servers", "Q");

/**
 * Each server of the quorum Q has acknowledged H in E, or still could. Once this is false, it stays
 * false.
 */
const committable = and(
  quorum(Q),
  each(Q, (server) => or(hasAcked(server, E, H), atMost(acceptedEpoch(server), E))),
);

/** The heart of the proof: what is committed, or could yet be, reaches every later epoch. */
const acrossEpochs = {
  uses: [
    EPOCH_AXIOMS,
    PREFIX_AXIOMS,
    ZXID_AXIOMS,
    QUORUM_AXIOMS,
    ...EPOCHS,
    oneLeader.invariants["a promise is on the disk"],
    withinEpoch.invariants,
    proposals.invariants,
    epochFiles.invariants,
    zxids.theorems,
  ],
  fixes: [E, H, Q],
  invariants: {
    "a later leader begins with what is committable": given(
      committable,
      begun(e),
      below(E, e),
    ).holds(prefix(H, initial(e))),
    "a server keeps what it has acknowledged, if that is committable": given(
      committable,
      intact(s),
      hasAcked(s, E, H),
    ).holds(prefix(H, history(s))),
    "a server has what is committable, if its currentEpoch began with it": given(
      committable,
      intact(s),
      atMost(E, currentEpoch(s)),
      prefix(H, initial(currentEpoch(s))),
    ).holds(prefix(H, history(s))),
    "a promise reports what was acknowledged, if that is committable": given(
      committable,
      hasAcked(s, E, H),
      promised(s, e, l),
      below(E, e),
    ).holds(atMost(E, reportedEpoch(s, e)), prefix(H, reportedHistory(s, e))),
  },
} satisfies Lemma;

/** A delivered txn is committable, so the lemma above applies to it. */
const nothingIsLost = {
  uses: [
    PREFIX_AXIOMS["prefix is transitive"],
    QUORUM_AXIOMS,
    commits.invariants,
    acrossEpochs.invariants["a later leader begins with what is committable"],
    acrossEpochs.invariants["a server keeps what it has acknowledged, if that is committable"],
  ],
  theorems: {
    /** Every later leader begins with an acknowledged write, however many servers are damaged. */
    LeaderCompleteness: given(delivered(d, h), begun(e), below(d, e)).holds(prefix(h, initial(e))),

    /**
     * At every moment, each quorum of intact servers has an acknowledged write on one of its disks.
     */
    Durability: given(delivered(e, h), quorum(q), each(q, intact)).holds(
      some(q, (server) => prefix(h, history(server))),
    ),
  },
} satisfies Lemma;

const IS_COMMITTED = commits.invariants["what is delivered is committed"];

/** The properties of atomic broadcast, as the paper names them. */
const oneHistory = {
  uses: [
    EPOCH_AXIOMS,
    PREFIX_AXIOMS,
    GROWS,
    HAS_BEGUN,
    IS_COMMITTED,
    proposals.invariants,
    nothingIsLost.theorems.LeaderCompleteness,
  ],
  theorems: {
    /** Nothing is delivered but what a leader has proposed. */
    Integrity: given(delivered(e, h)).holds(broadcast(h)),

    /** Agreement and total order: all that clients ever see is one history. */
    Agreement: given(delivered(d, g), delivered(e, h)).holds(or(prefix(g, h), prefix(h, g))),

    /**
     * A leader proposes only after it has committed all that is ever delivered in earlier epochs.
     */
    PrimaryIntegrity: given(broadcast(h), delivered(d, g), below(d, lastEpoch(h))).holds(
      established(lastEpoch(h)),
      prefix(g, initial(lastEpoch(h))),
      prefix(g, h),
    ),
  },
} satisfies Lemma;

/** The order of txns from different leaders follows from Agreement. */
const leadersInOrder = {
  uses: [ZXID_AXIOMS, oneHistory.theorems.Agreement],
  theorems: {
    /** The txns of an earlier leader are delivered before those of a later one. */
    GlobalPrimaryOrder: given(
      delivered(d, g),
      delivered(e, h),
      below(lastEpoch(g), lastEpoch(h)),
    ).holds(prefix(g, h)),
  },
} satisfies Lemma;

/** Each server of Q has acknowledged NEWLEADER in E, or still could. */
const establishable = and(
  quorum(Q),
  each(Q, (server) => or(joined(server, E), atMost(acceptedEpoch(server), E))),
);

/** H is a txn of an earlier leader, and E began without it. */
const dropped = and(establishable, below(lastEpoch(H), E), not(prefix(H, initial(E))));

/** The counterpart of `acrossEpochs`: a txn that an epoch has dropped reaches no later epoch. */
const afterDropping = {
  uses: [
    EPOCH_AXIOMS,
    PREFIX_AXIOMS,
    QUORUM_AXIOMS,
    ...EPOCHS,
    oneLeader.invariants["a promise is on the disk"],
    withinEpoch.invariants,
    proposals.invariants,
    epochFiles.invariants,
  ],
  fixes: [E, H, Q],
  invariants: {
    "a promise reports the epochs that were joined": given(
      joined(s, E),
      promised(s, e, l),
      below(E, e),
    ).holds(atMost(E, reportedEpoch(s, e))),
    "an epoch that can be established begins before later ones": given(
      establishable,
      begun(e),
      below(E, e),
    ).holds(begun(E)),
    "no later leader has a dropped txn": given(dropped, begun(e), atMost(E, e)).holds(
      not(prefix(H, proposed(e))),
    ),
    "no server of a later currentEpoch has a dropped txn": given(
      dropped,
      intact(s),
      atMost(E, currentEpoch(s)),
    ).holds(not(prefix(H, history(s)))),
  },
} satisfies Lemma;

/** The lemma above, applied to an epoch that is established. */
const nothingReturns = {
  uses: [
    PREFIX_AXIOMS["prefix is transitive"],
    GROWS,
    HAS_BEGUN,
    commits.invariants,
    afterDropping.invariants["no later leader has a dropped txn"],
    nothingIsLost.theorems.LeaderCompleteness,
  ],
  theorems: {
    /**
     * A txn that an established epoch has dropped is never delivered. So a server may submit that
     * write again to the new leader, without the risk that it takes effect twice.
     */
    NoTxnReturns: given(
      established(e),
      below(lastEpoch(g), e),
      delivered(d, h),
      prefix(g, h),
    ).holds(prefix(g, initial(e))),
  },
} satisfies Lemma;

/** The lemmas, in the order in which they are proved. */
export const ZAB_PROOF = {
  oneLeader,
  withinEpoch,
  commits,
  proposals,
  epochFiles,
  zxids,
  acrossEpochs,
  nothingIsLost,
  oneHistory,
  leadersInOrder,
  afterDropping,
  nothingReturns,
};
