/**
 * The first part of the proof of Zab: what holds of each single epoch, and of each single server.
 * across-epochs.proof.ts builds on it, and docs/proof-argument.md tells the whole argument.
 *
 * The solver proves the `invariants` of each lemma by induction over all actions, and its
 * `theorems` directly, from only what the lemma `uses`. Theorems whose names are one word, such as
 * LocalPrimaryOrder, are results; all else leads to them. `given(a, b).holds(c)` reads "if a and b,
 * then c", for all values of the logical variables:
 *
 *     s         a server
 *     l, k      leaders
 *     q         a set of servers
 *     d, e      epochs
 *     g, h      histories
 *     c         a configuration, named by its reconfig txn
 *
 * A history also stands for its last txn, so `prefix(g, h)` says that h contains the txn g. A
 * server "promises" an epoch with ACKEPOCH, and "joins" it by acknowledging NEWLEADER. An epoch has
 * "begun" when its leader has chosen its initial history, and is "established" when a quorum has
 * joined.
 */
import {
  APPEND_AXIOMS,
  atMost,
  below,
  blocks,
  CONFIGURATION_AXIOMS,
  c,
  configOf,
  EPOCH_AXIOMS,
  e,
  empty,
  epoch0,
  g,
  type History,
  h,
  isReconfig,
  k,
  l,
  lastEpoch,
  member,
  PHASE_AXIOMS,
  PREFIX_AXIOMS,
  prefix,
  previousConfigOf,
  QUORUM_AXIOMS,
  quorumOf,
  s,
  ZXID_AXIOMS,
  zxidAtMost,
} from "./axioms.ts";
import { and, equal, exists, type Formula, given, type Lemma, not, or } from "./logic.ts";
import { isCommittedBefore } from "./zab.ts";
import {
  acceptedEpoch,
  acked,
  alarmed,
  begun,
  broadcast,
  commitQuorum,
  committed,
  currentEpoch,
  damaged,
  delivered,
  emptied,
  established,
  handedOver,
  handoverQuorum,
  hasAcked,
  hasCommitted,
  history,
  historyInAck,
  initial,
  isIn,
  isWitness,
  joined,
  lastCommitted,
  lastProposed,
  leading,
  leadQuorum,
  mayLead,
  mayPromise,
  notMoreRecent,
  offered,
  position,
  promised,
  proposed,
  reconfigured,
  repairing,
  reportedEpoch,
  reportedHistory,
  reportOf,
  snapshot,
  successor,
  syncEpoch,
  winQuorum,
  winWitnesses,
  won,
} from "./zab-state.ts";

/** With reconfiguration, this needs nearly the whole proof. Yet nearly every step relies on it. */
export const BEGINS_ONCE = "an epoch begins once";

const ALL_BEFORE_ARE_PROPOSED = "the txns before a proposal are proposals";

/** A server promises each epoch once, and a leader has won its epoch with such promises. */
export const promises = {
  uses: [EPOCH_AXIOMS],
  invariants: {
    "a promise is on the disk": given(promised(s, e, l)).holds(
      below(epoch0, e),
      atMost(e, acceptedEpoch(s)),
    ),
    "an epoch that may be promised has not been": given(mayPromise(s), promised(s, e, l)).holds(
      below(e, acceptedEpoch(s)),
    ),
    "an epoch that may be promised has not been followed": and(
      atMost(syncEpoch(s), acceptedEpoch(s)),
      given(mayPromise(s)).holds(below(syncEpoch(s), acceptedEpoch(s))),
    ),
    "a server promises an epoch once": given(promised(s, e, l), promised(s, e, k)).holds(
      equal(l, k),
    ),
    "a winner has promised its own epoch": given(won(l, e)).holds(promised(l, e, l)),
    "a winner has the promises of servers that are not ahead": given(
      won(l, e),
      member(s, winQuorum(l, e)),
    ).holds(promised(s, e, l), or(equal(s, l), notMoreRecent(reportOf(s, e), reportOf(l, e)))),
    "a server that leads, or may, has won": given(or(leading(l), mayLead(l))).holds(
      won(l, acceptedEpoch(l)),
    ),
    "a server that leads has begun its epoch": given(leading(l)).holds(begun(acceptedEpoch(l))),
  },
} satisfies Lemma;

/** Each epoch begins with the history that its winner has reported to itself. */
export const beginnings = {
  uses: [EPOCH_AXIOMS, promises.invariants],
  usesBeforeStep: [BEGINS_ONCE],
  invariants: {
    "an epoch that has begun has a winner": given(begun(e), below(epoch0, e)).holds(
      exists("Server", (winner) =>
        and(
          won(winner, e),
          equal(initial(e), reportedHistory(winner, e)),
          equal(leadQuorum(e), winQuorum(winner, e)),
          not(and(mayLead(winner), equal(acceptedEpoch(winner), e))),
        ),
      ),
    ),
    "epoch 0 stays empty": and(begun(epoch0), established(epoch0), equal(proposed(epoch0), empty)),
  },
} satisfies Lemma;

/** What a leader sends in its epoch is one growing history. */
export const leaders = {
  uses: [
    PREFIX_AXIOMS,
    promises.invariants["a server that leads, or may, has won"],
    promises.invariants["a server that leads has begun its epoch"],
  ],
  usesBeforeStep: [BEGINS_ONCE, "OneLeaderPerEpoch", "an established epoch has begun"],
  invariants: {
    "a leader knows all that was sent in its epoch": given(leading(l)).holds(
      equal(lastProposed(l), proposed(acceptedEpoch(l))),
      equal(lastCommitted(l), committed(acceptedEpoch(l))),
    ),
    "a leader's history only grows": and(
      prefix(initial(e), committed(e)),
      prefix(committed(e), proposed(e)),
    ),
    "only an established leader proposes": or(established(e), equal(proposed(e), initial(e))),
    "what is delivered is committed": given(delivered(e, h)).holds(hasCommitted(e, h)),
  },
} satisfies Lemma;

export const GROWS = leaders.invariants["a leader's history only grows"];

/** A server that lacks the files that it wrote has an alarm, or else has no currentEpoch. */
export const alarms = {
  uses: [],
  invariants: {
    "a server without whole files has an alarm": given(or(damaged(s), repairing(s))).holds(
      alarmed(s),
    ),
    "an emptied server has no currentEpoch": given(emptied(s)).holds(
      equal(currentEpoch(s), epoch0),
    ),
  },
} satisfies Lemma;

/** The history of the leader that s is connected to, or was last. */
const LEADERS_HISTORY = proposed(syncEpoch(s));

/** A learner's log is the leader's, from the moment at which it begins to append. */
export const connections = {
  uses: [
    PREFIX_AXIOMS,
    APPEND_AXIOMS,
    ZXID_AXIOMS,
    PHASE_AXIOMS,
    leaders.invariants,
    promises.invariants["a server that leads has begun its epoch"],
    alarms.invariants,
  ],
  usesBeforeStep: [
    BEGINS_ONCE,
    "a DIFF begins at the learner's history",
    "a learner that is told to truncate has all of the leader's txns",
    "a TRUNC never reaches into a snapshot",
  ],
  invariants: {
    "a learner that waits has what it has reported": given(isIn("awaitingPlan")).holds(
      equal(historyInAck(s), history(s)),
    ),
    "a plan leads to a committed history": given(
      isIn("truncating", "installing", "catchingUp", "following"),
    ).holds(
      begun(syncEpoch(s)),
      prefix(initial(syncEpoch(s)), offered(s)),
      prefix(offered(s), committed(syncEpoch(s))),
    ),
    "a learner that truncates has the leader's history, and not in one piece with more": given(
      isIn("truncating"),
    ).holds(prefix(offered(s), history(s)), prefix(snapshot(s), offered(s))),
    "the txns that follow a TRUNC or SNAP come after its history": given(
      isIn("truncating", "installing"),
    ).holds(equal(position(s), offered(s))),
    "a learner appends to the leader's history": given(isIn("catchingUp", "following")).holds(
      equal(history(s), position(s)),
      prefix(history(s), LEADERS_HISTORY),
    ),
  },
} satisfies Lemma;

/** An ack is about the history of its epoch. */
export const acks = {
  uses: [
    PREFIX_AXIOMS,
    PHASE_AXIOMS,
    QUORUM_AXIOMS,
    leaders.invariants,
    connections.invariants,
    promises.invariants["a server that leads has begun its epoch"],
  ],
  usesBeforeStep: [BEGINS_ONCE],
  invariants: {
    "a plan has all that still counts as acknowledged": given(
      isIn("truncating", "installing", "catchingUp"),
    ).holds(prefix(acked(s, syncEpoch(s)), offered(s))),
    "a learner follows after it has joined": given(isIn("following")).holds(
      joined(s, syncEpoch(s)),
    ),
    "an ack is for the history of its epoch": given(joined(s, e)).holds(
      begun(e),
      prefix(initial(e), acked(s, e)),
      prefix(acked(s, e), proposed(e)),
    ),
    "the first ack is that of NEWLEADER": or(joined(s, e), equal(acked(s, e), empty)),
    "an established epoch has begun": given(established(e)).holds(begun(e)),
  },
} satisfies Lemma;

export const HAS_BEGUN = acks.invariants["an established epoch has begun"];

/** Every txn on a disk was proposed by the leader of the epoch in its zxid. */
export const proposals = {
  uses: [
    PREFIX_AXIOMS,
    APPEND_AXIOMS,
    PHASE_AXIOMS,
    leaders.invariants,
    connections.invariants,
    HAS_BEGUN,
  ],
  usesBeforeStep: [BEGINS_ONCE, ALL_BEFORE_ARE_PROPOSED],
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
    "a history on a disk consists of proposals": broadcast(history(s)),
    "a reported history consists of proposals": broadcast(reportedHistory(s, e)),
  },
} satisfies Lemma;

const IS_OF_ITS_EPOCH = proposals.invariants["a proposal is in the history of its epoch"];

/** How the epochs on a server's disk relate to each other, and to what the server has sent. */
export const epochFiles = {
  uses: [
    EPOCH_AXIOMS,
    APPEND_AXIOMS,
    PHASE_AXIOMS,
    ZXID_AXIOMS,
    PREFIX_AXIOMS["the empty history has the zxid 0"],
    PREFIX_AXIOMS["prefix is transitive"],
    PREFIX_AXIOMS["a history begins with itself and with the empty one"],
    promises.invariants["an epoch that may be promised has not been followed"],
    promises.invariants["a server that leads, or may, has won"],
    promises.invariants["a winner has promised its own epoch"],
    leaders.invariants,
    connections.invariants,
    proposals.invariants,
    HAS_BEGUN,
  ],
  invariants: {
    "a leader has no txn of a later epoch": atMost(lastEpoch(proposed(e)), e),
    "a disk has nothing of an epoch that was not followed": and(
      atMost(currentEpoch(s), syncEpoch(s)),
      atMost(lastEpoch(history(s)), syncEpoch(s)),
    ),
    "currentEpoch has begun": begun(currentEpoch(s)),
    "currentEpoch is not behind an ack": given(joined(s, e)).holds(
      atMost(e, syncEpoch(s)),
      or(emptied(s), atMost(e, currentEpoch(s))),
    ),
    "a promise reports earlier epochs": given(promised(s, e, l)).holds(
      begun(reportedEpoch(s, e)),
      below(reportedEpoch(s, e), e),
      below(lastEpoch(reportedHistory(s, e)), e),
    ),
  },
} satisfies Lemma;

/** Within an epoch, comparing zxids is the same as comparing histories. */
export const zxids = {
  uses: [
    PREFIX_AXIOMS,
    ZXID_AXIOMS,
    IS_OF_ITS_EPOCH,
    proposals.invariants["a leader proposes txns of its epoch"],
  ],
  theorems: {
    [ALL_BEFORE_ARE_PROPOSED]: given(broadcast(h), prefix(g, h)).holds(broadcast(g)),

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

/** What the steps of lemmas about quorums of acks rely on. */
const ABOUT_ACKS = [
  PREFIX_AXIOMS,
  PHASE_AXIOMS,
  ZXID_AXIOMS["zxids ascend in a history"],
  leaders.invariants,
  acks.invariants,
  connections.invariants["a learner appends to the leader's history"],
];

/** Only what a quorum of the newest committed configuration has acknowledged is committed. */
export const commits = {
  uses: [
    ...ABOUT_ACKS,
    CONFIGURATION_AXIOMS["configOf is a reconfig in the history"],
    QUORUM_AXIOMS["there is a quorum"],
    QUORUM_AXIOMS["the empty history names the first configuration"],
  ],
  usesBeforeStep: [BEGINS_ONCE],
  invariants: {
    "a quorum has made the latest commit": given(established(e)).holds(
      quorumOf(configOf(committed(e)), commitQuorum(e)),
    ),
    "that quorum has acknowledged all that is committed": given(
      established(e),
      member(s, commitQuorum(e)),
    ).holds(hasAcked(s, e, committed(e))),
  },
} satisfies Lemma;

/** At most one reconfig is uncommitted, so a server never needs more than two configurations. */
export const reconfigs = {
  uses: [PREFIX_AXIOMS, CONFIGURATION_AXIOMS, leaders.invariants, proposals.invariants, HAS_BEGUN],
  usesBeforeStep: [BEGINS_ONCE],
  invariants: {
    "a leader has committed all reconfigs before the one that it proposes": given(
      broadcast(h),
      isReconfig(h),
      isReconfig(c),
      prefix(c, h),
      not(equal(c, h)),
    ).holds(prefix(c, committed(lastEpoch(h)))),
    "a reconfig is recorded": given(broadcast(c), isReconfig(c)).holds(
      or(equal(c, empty), reconfigured),
    ),
  },
} satisfies Lemma;

/** The history with which l has won e. */
export const WINNERS_HISTORY = reportedHistory(l, e);

/** l has won e with a quorum of this configuration, and with a witness in each of its quorums. */
export const hasWonIn = (config: History): Formula =>
  and(quorumOf(config, winQuorum(l, e)), blocks(config, winWitnesses(l, e)));

/** l may rely on the promise of s for e. */
export const IS_WITNESS = isWitness(s, reportedEpoch(s, e), WINNERS_HISTORY);

/** A winner has a quorum of its last configuration, and of the last one that it knows committed. */
export const winners = {
  uses: [EPOCH_AXIOMS, PREFIX_AXIOMS, promises.invariants, leaders.invariants, HAS_BEGUN],
  usesBeforeStep: [BEGINS_ONCE],
  invariants: {
    "a winner has both quorums": given(won(l, e)).holds(
      hasWonIn(configOf(WINNERS_HISTORY)),
      or(
        hasWonIn(previousConfigOf(WINNERS_HISTORY)),
        isCommittedBefore(e, configOf(WINNERS_HISTORY)),
      ),
    ),
  },
} satisfies Lemma;

/** A witness has promised e, so it acknowledges nothing more in earlier epochs. */
export const winnersWitnesses = {
  uses: [EPOCH_AXIOMS, PREFIX_AXIOMS, promises.invariants],
  invariants: {
    "a witness stays one": given(won(l, e), member(s, winWitnesses(l, e))).holds(
      member(s, winQuorum(l, e)),
      IS_WITNESS,
    ),
  },
} satisfies Lemma;

/** What a handover from one configuration to the next one means. */
export const handovers = {
  uses: [...ABOUT_ACKS, CONFIGURATION_AXIOMS],
  usesBeforeStep: [BEGINS_ONCE],
  invariants: {
    "a configuration hands over to a later one that is committed": given(handedOver(e, c)).holds(
      isReconfig(successor(e, c)),
      prefix(c, successor(e, c)),
      not(equal(c, successor(e, c))),
      hasCommitted(e, successor(e, c)),
      quorumOf(c, handoverQuorum(e, c)),
    ),
    "its quorum has acknowledged the later one": given(
      handedOver(e, c),
      member(s, handoverQuorum(e, c)),
    ).holds(hasAcked(s, e, successor(e, c))),
  },
} satisfies Lemma;

/** The reconfig before the last one in a leader's initial history is committed already. */
export const inheritance = {
  uses: [
    EPOCH_AXIOMS,
    PREFIX_AXIOMS["a history begins with itself and with the empty one"],
    PREFIX_AXIOMS["prefix is transitive"],
    PREFIX_AXIOMS["prefix is antisymmetric"],
    ZXID_AXIOMS,
    CONFIGURATION_AXIOMS["configOf is a reconfig in the history"],
    CONFIGURATION_AXIOMS["previousConfigOf is an earlier reconfig, if there is one"],
    promises.invariants["a promise is on the disk"],
    promises.invariants["a winner has promised its own epoch"],
    beginnings.invariants,
    proposals.invariants,
    epochFiles.invariants["a promise reports earlier epochs"],
    reconfigs.invariants["a leader has committed all reconfigs before the one that it proposes"],
    zxids.theorems[ALL_BEFORE_ARE_PROPOSED],
  ],
  theorems: {
    "a winner's last configuration was proposed in an earlier epoch": given(won(l, e)).holds(
      broadcast(configOf(WINNERS_HISTORY)),
      below(lastEpoch(configOf(WINNERS_HISTORY)), e),
    ),
    "that epoch had committed the winner's previous configuration": given(won(l, e)).holds(
      hasCommitted(lastEpoch(configOf(WINNERS_HISTORY)), previousConfigOf(WINNERS_HISTORY)),
    ),
    "a winner's previous configuration is committed": given(won(l, e)).holds(
      isCommittedBefore(e, previousConfigOf(WINNERS_HISTORY)),
    ),
    "an epoch's previous configuration is committed": given(begun(e), below(epoch0, e)).holds(
      isCommittedBefore(e, previousConfigOf(initial(e))),
    ),
  },
} satisfies Lemma;

/** c and g are reconfigs, and c is the earlier one. */
const IS_REPLACED = and(isReconfig(c), isReconfig(g), prefix(c, g), not(equal(c, g)));

/** The last two configurations in the initial history of e. */
const FIRST_CONFIG = configOf(initial(e));
const CONFIG_BEFORE = previousConfigOf(initial(e));

/** A leader commits a reconfig only with a handover, unless an earlier leader has committed it. */
const replacements = {
  uses: [
    PREFIX_AXIOMS,
    CONFIGURATION_AXIOMS["configOf is a reconfig in the history"],
    CONFIGURATION_AXIOMS["no reconfig follows configOf"],
    leaders.invariants,
    HAS_BEGUN,
    handovers.invariants["a configuration hands over to a later one that is committed"],
  ],
  usesBeforeStep: [BEGINS_ONCE],
  invariants: {
    "a leader's own configuration hands over": given(
      IS_REPLACED,
      hasCommitted(e, g),
      prefix(FIRST_CONFIG, c),
    ).holds(handedOver(e, c)),
  },
} satisfies Lemma;

/** The same for the reconfig that a leader finds in its history. */
const inheritedReplacements = {
  uses: [
    ...replacements.uses,
    replacements.invariants,
    CONFIGURATION_AXIOMS["previousConfigOf is an earlier reconfig, if there is one"],
  ],
  usesBeforeStep: [BEGINS_ONCE],
  invariants: {
    "an inherited configuration hands over, unless it has before": given(established(e)).holds(
      or(
        equal(CONFIG_BEFORE, FIRST_CONFIG),
        handedOver(e, CONFIG_BEFORE),
        isCommittedBefore(e, FIRST_CONFIG),
      ),
    ),
  },
} satisfies Lemma;

/** The configuration c has handed over in an epoch before e. */
const HAS_HANDED_OVER = exists("Epoch", (epoch) => and(below(epoch, e), handedOver(epoch, c)));

const IS_BEFORE_FIRST_CONFIG = and(
  isReconfig(c),
  prefix(c, FIRST_CONFIG),
  not(equal(c, FIRST_CONFIG)),
);

/** A configuration stops deciding only when one of its own quorums has the next one. */
export const succession = {
  uses: [
    EPOCH_AXIOMS,
    PREFIX_AXIOMS,
    CONFIGURATION_AXIOMS,
    GROWS,
    HAS_BEGUN,
    beginnings.invariants["epoch 0 stays empty"],
    inheritance.theorems["an epoch's previous configuration is committed"],
    replacements.invariants,
    inheritedReplacements.invariants,
  ],
  inductionOver: e,
  theorems: {
    "a configuration that was replaced before e has handed over before e": given(
      IS_REPLACED,
      isCommittedBefore(e, g),
    ).holds(HAS_HANDED_OVER),
    "an epoch that inherits a reconfig has the one before it committed": given(
      established(e),
      IS_BEFORE_FIRST_CONFIG,
    ).holds(prefix(c, CONFIG_BEFORE), isCommittedBefore(e, CONFIG_BEFORE)),
    "a configuration that was replaced before e began has handed over": given(
      established(e),
      IS_BEFORE_FIRST_CONFIG,
    ).holds(or(handedOver(e, c), HAS_HANDED_OVER)),
    "a configuration that was replaced has handed over": given(
      IS_REPLACED,
      hasCommitted(e, g),
    ).holds(or(handedOver(e, c), HAS_HANDED_OVER)),
  },
} satisfies Lemma;

/** The lemmas, in the order in which they are proved. */
export const WITHIN_EPOCH_PROOF = [
  promises,
  beginnings,
  leaders,
  alarms,
  connections,
  acks,
  proposals,
  epochFiles,
  zxids,
  commits,
  reconfigs,
  winners,
  winnersWitnesses,
  handovers,
  inheritance,
  replacements,
  inheritedReplacements,
  succession,
];
