/**
 * The second part of the proof of Zab: a leader has all that earlier epochs have committed, and
 * nothing that they have dropped. within-epoch.proof.ts explains how to read the formulas.
 *
 * Both claims are proved in the same two steps. First, invariants say what a server's promise shows
 * of one txn H, provided that all leaders so far have treated H rightly. Then an induction over the
 * epochs shows that every leader does. E and H stay the same throughout a lemma.
 */
import {
  APPEND_AXIOMS,
  atMost,
  below,
  CONFIGURATION_AXIOMS,
  c,
  configOf,
  d,
  EPOCH_AXIOMS,
  type Epoch,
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
  WITNESS_AXIOMS,
  ZXID_AXIOMS,
} from "./axioms.ts";
import {
  and,
  equal,
  exists,
  type Formula,
  forAll,
  given,
  type Lemma,
  named,
  not,
  or,
} from "./logic.ts";
import {
  acks,
  alarms,
  BEGINS_ONCE,
  beginnings,
  commits,
  connections,
  epochFiles,
  GROWS,
  HAS_BEGUN,
  handovers,
  hasWonIn,
  IS_WITNESS,
  inheritance,
  leaders,
  promises,
  proposals,
  succession,
  WINNERS_HISTORY,
  winners,
  winnersWitnesses,
  zxids,
} from "./within-epoch.proof.ts";
import { isCommittedBefore } from "./zab.ts";
import {
  acceptedEpoch,
  begun,
  committed,
  currentEpoch,
  established,
  handedOver,
  hasAcked,
  hasCommitted,
  hasItsFiles,
  history,
  initial,
  joined,
  mayLead,
  notMoreRecent,
  promised,
  repairing,
  reportedEpoch,
  reportedHistory,
  reportOf,
  successor,
  syncEpoch,
  winQuorum,
  winWitnesses,
  won,
} from "./zab-state.ts";

// One arbitrary epoch and one arbitrary txn.
const E = named("Epoch", "E");
const H = named("History", "H");

/** The formula holds for each epoch that has begun, and is in the range. */
const inEachBegun = (
  isInRange: (epoch: Epoch) => Formula,
  holds: (epoch: Epoch) => Formula,
): Formula => forAll("Epoch", (epoch) => given(begun(epoch), isInRange(epoch)).holds(holds(epoch)));

/** What the steps of both inductions over actions rely on. */
const ABOUT_SERVERS = [
  EPOCH_AXIOMS,
  PREFIX_AXIOMS,
  APPEND_AXIOMS,
  ZXID_AXIOMS,
  PHASE_AXIOMS,
  promises.invariants["a promise is on the disk"],
  promises.invariants["an epoch that may be promised has not been"],
  promises.invariants["an epoch that may be promised has not been followed"],
  leaders.invariants,
  alarms.invariants,
  connections.invariants,
  acks.invariants,
  proposals.invariants,
  epochFiles.invariants,
];

// --- Nothing that is committed is lost

const beginsWithH = (epoch: Epoch): Formula => prefix(H, initial(epoch));

/** Every leader after E has begun with H, up to the last one that s has followed. */
const isKeptForServer = inEachBegun(
  (epoch) => and(below(E, epoch), atMost(epoch, syncEpoch(s))),
  beginsWithH,
);

/** Every leader between E and e has begun with H. */
const isKeptUntilE = inEachBegun((epoch) => and(below(E, epoch), below(epoch, e)), beginsWithH);

/** s has promised e to l, and has reported a currentEpoch. So it was not emptied at that time. */
const hasReportedEpoch = and(promised(s, e, l), below(epoch0, reportedEpoch(s, e)));

/**
 * A server loses a txn that it has acknowledged only to a later leader that lacks it, or together
 * with its files. It then has the txn again before it stores a currentEpoch.
 */
export const keeping = {
  uses: ABOUT_SERVERS,
  usesBeforeStep: [BEGINS_ONCE],
  fixes: [E, H],
  invariants: {
    "a server keeps what it has acknowledged": given(
      isKeptForServer,
      hasItsFiles(s),
      hasAcked(s, E, H),
    ).holds(prefix(H, history(s))),
    "a server keeps what its currentEpoch began with": given(
      isKeptForServer,
      hasItsFiles(s),
      atMost(E, currentEpoch(s)),
      beginsWithH(currentEpoch(s)),
    ).holds(prefix(H, history(s))),
    "a promise reports what was acknowledged": given(
      isKeptUntilE,
      hasReportedEpoch,
      below(E, e),
      hasAcked(s, E, H),
    ).holds(prefix(H, reportedHistory(s, e))),
    "a promise reports what its currentEpoch began with": given(
      isKeptUntilE,
      hasReportedEpoch,
      atMost(E, reportedEpoch(s, e)),
      beginsWithH(reportedEpoch(s, e)),
    ).holds(prefix(H, reportedHistory(s, e))),
    "a promise reports the epochs that were joined": given(
      hasReportedEpoch,
      below(E, e),
      joined(s, E),
    ).holds(atMost(E, reportedEpoch(s, e))),
  },
} satisfies Lemma;

const REPORTS_JOINED = keeping.invariants["a promise reports the epochs that were joined"];

/** Why comparing currentEpoch and then the zxid finds the server that has a txn. */
const comparing = {
  uses: [
    EPOCH_AXIOMS,
    PREFIX_AXIOMS,
    ZXID_AXIOMS,
    acks.invariants["an ack is for the history of its epoch"],
    beginnings.invariants["epoch 0 stays empty"],
    HAS_BEGUN,
    proposals.invariants,
    epochFiles.invariants["a promise reports earlier epochs"],
    zxids.theorems,
    keeping.invariants["a promise reports what was acknowledged"],
    keeping.invariants["a promise reports what its currentEpoch began with"],
    REPORTS_JOINED,
  ],
  fixes: [E, H],
  theorems: {
    "a server that is not behind has what a witness has acknowledged": given(
      isKeptUntilE,
      below(E, e),
      hasAcked(s, E, H),
      promised(s, e, l),
      IS_WITNESS,
      promised(l, e, l),
      or(equal(s, l), notMoreRecent(reportOf(s, e), reportOf(l, e))),
    ).holds(prefix(H, WINNERS_HISTORY)),
  },
} satisfies Lemma;

/** c is a configuration in the history with which l has won e, and l has a quorum of it. */
const isWinnersConfig = (config: History): Formula =>
  and(isReconfig(config), prefix(config, WINNERS_HISTORY), hasWonIn(config));

const PREVIOUS_IS_COMMITTED =
  inheritance.theorems["a winner's previous configuration is committed"];

const LAST_CONFIG = configOf(WINNERS_HISTORY);

/**
 * The heart of the proof. The winner's witnesses meet each quorum of a committed configuration c.
 * Either c has decided all that was committed, or it has handed over to a later configuration. Then
 * the winner has that one too, has witnesses in it, and the same argument applies once more.
 */
const completeness = {
  uses: [
    EPOCH_AXIOMS,
    PREFIX_AXIOMS["a history begins with itself and with the empty one"],
    PREFIX_AXIOMS["prefix is transitive"],
    PREFIX_AXIOMS["prefix is antisymmetric"],
    PREFIX_AXIOMS["two prefixes of a history are ordered"],
    CONFIGURATION_AXIOMS,
    WITNESS_AXIOMS,
    promises.invariants["a winner has promised its own epoch"],
    promises.invariants["a winner has the promises of servers that are not ahead"],
    beginnings.invariants["an epoch that has begun has a winner"],
    GROWS,
    HAS_BEGUN,
    commits.invariants,
    winners.invariants,
    winnersWitnesses.invariants,
    handovers.invariants,
    succession.theorems["a configuration that was replaced before e has handed over before e"],
    comparing.theorems,
    PREVIOUS_IS_COMMITTED,
  ],
  inductionOver: e,
  theorems: {
    "a winner has what one of its witnesses has acknowledged, if that is committed": given(
      won(l, e),
      member(s, winWitnesses(l, e)),
      below(d, e),
      hasCommitted(d, h),
      hasAcked(s, d, h),
    ).holds(prefix(h, WINNERS_HISTORY)),

    "a winner has what its configuration has decided last": given(
      won(l, e),
      below(d, e),
      established(d),
      hasWonIn(configOf(committed(d))),
    ).holds(prefix(committed(d), WINNERS_HISTORY)),

    "a winner has what its configuration has handed over to": given(
      won(l, e),
      below(d, e),
      handedOver(d, c),
      hasWonIn(c),
    ).holds(prefix(successor(d, c), WINNERS_HISTORY)),

    "a winner has moved on from a configuration that was replaced": given(
      won(l, e),
      isWinnersConfig(c),
      or(equal(c, LAST_CONFIG), equal(c, previousConfigOf(WINNERS_HISTORY))),
      and(isReconfig(g), prefix(c, g), not(equal(c, g))),
      isCommittedBefore(e, g),
    ).holds(not(equal(c, LAST_CONFIG)), isCommittedBefore(e, LAST_CONFIG)),

    "a committed configuration is the last one of an earlier epoch, or comes before or after":
      given(isReconfig(c), isCommittedBefore(e, c), below(d, e), established(d)).holds(
        or(prefix(c, configOf(committed(d))), prefix(committed(d), c)),
      ),

    "a winner has all that is committed, unless its configuration was replaced": given(
      won(l, e),
      isWinnersConfig(c),
      or(equal(c, LAST_CONFIG), equal(c, previousConfigOf(WINNERS_HISTORY))),
      isCommittedBefore(e, c),
      below(d, e),
      established(d),
    ).holds(
      or(
        prefix(committed(d), WINNERS_HISTORY),
        and(not(equal(c, LAST_CONFIG)), isCommittedBefore(e, LAST_CONFIG)),
      ),
    ),

    "a winner has all that is committed": given(won(l, e), below(d, e), established(d)).holds(
      prefix(committed(d), WINNERS_HISTORY),
    ),

    "an epoch begins with all that is committed": given(
      begun(e),
      below(d, e),
      established(d),
    ).holds(prefix(committed(d), initial(e))),
  },
} satisfies Lemma;

const WINNER_HAS_ALL = completeness.theorems["a winner has all that is committed"];
export const BEGINS_WITH_ALL = completeness.theorems["an epoch begins with all that is committed"];

/** This reconfig was committed in an epoch before e. */
const isCommittedConfig = (config: History): Formula =>
  and(isReconfig(config), isCommittedBefore(e, config));

/** Which configurations a winner has a quorum of. */
const winnersQuorums = {
  uses: [
    PREFIX_AXIOMS["a history begins with itself and with the empty one"],
    PREFIX_AXIOMS["prefix is transitive"],
    PREFIX_AXIOMS["prefix is antisymmetric"],
    CONFIGURATION_AXIOMS,
    winners.invariants,
    PREVIOUS_IS_COMMITTED,
    WINNER_HAS_ALL,
  ],
  theorems: {
    "a winner has each committed configuration": given(won(l, e), isCommittedConfig(c)).holds(
      prefix(c, WINNERS_HISTORY),
    ),
    "a winner has a quorum of each of its configurations that is not replaced for good": given(
      won(l, e),
      isReconfig(c),
      prefix(c, WINNERS_HISTORY),
    ).holds(
      or(
        hasWonIn(c),
        exists("History", (next) =>
          and(isWinnersConfig(next), prefix(c, next), isCommittedBefore(e, next)),
        ),
      ),
    ),
    "a winner has a quorum of all committed configurations from one of them on": given(
      won(l, e),
    ).holds(
      exists("History", (first) =>
        and(
          isCommittedConfig(first),
          forAll("History", (later) =>
            given(isReconfig(later), prefix(first, later), prefix(later, WINNERS_HISTORY)).holds(
              quorumOf(later, winQuorum(l, e)),
            ),
          ),
        ),
      ),
    ),
  },
} satisfies Lemma;

/** Two winners of an epoch have quorums of one configuration, so one server has promised both. */
const oneLeader = {
  uses: [
    PREFIX_AXIOMS["a history begins with itself and with the empty one"],
    PREFIX_AXIOMS["two prefixes of a history are ordered"],
    QUORUM_AXIOMS["two quorums of a configuration share a server"],
    promises.invariants["a server promises an epoch once"],
    promises.invariants["a winner has the promises of servers that are not ahead"],
    winnersQuorums.theorems["a winner has each committed configuration"],
    winnersQuorums.theorems[
      "a winner has a quorum of all committed configurations from one of them on"
    ],
  ],
  theorems: {
    "two winners have quorums of one configuration": given(won(l, e), won(k, e)).holds(
      exists("History", (config) =>
        and(quorumOf(config, winQuorum(l, e)), quorumOf(config, winQuorum(k, e))),
      ),
    ),
    OneLeaderPerEpoch: given(won(l, e), won(k, e)).holds(equal(l, k)),
  },
} satisfies Lemma;

/** The fact that all earlier lemmas have assumed before each step. */
export const oneBeginning = {
  uses: [
    promises.invariants,
    beginnings.invariants["an epoch that has begun has a winner"],
    oneLeader.theorems.OneLeaderPerEpoch,
  ],
  theorems: { [BEGINS_ONCE]: given(mayLead(l)).holds(not(begun(acceptedEpoch(l)))) },
} satisfies Lemma;

// --- Nothing that is dropped returns

const beginsWithoutH = (epoch: Epoch): Formula => not(beginsWithH(epoch));

/** H is a txn of an epoch before E. */
const isOlder = below(lastEpoch(H), E);

/** The counterpart of `keeping`: a server gets an old txn only from a leader that has it. */
const dropping = {
  uses: ABOUT_SERVERS,
  usesBeforeStep: [BEGINS_ONCE],
  fixes: [E, H],
  invariants: {
    "a server lacks an old txn that its leaders have lacked": given(
      isOlder,
      inEachBegun((epoch) => and(atMost(E, epoch), atMost(epoch, syncEpoch(s))), beginsWithoutH),
      not(repairing(s)),
      atMost(E, currentEpoch(s)),
    ).holds(not(prefix(H, history(s)))),
    "a promise reports no old txn that the leaders have lacked": given(
      isOlder,
      inEachBegun((epoch) => and(atMost(E, epoch), below(epoch, e)), beginsWithoutH),
      promised(s, e, l),
      atMost(E, reportedEpoch(s, e)),
    ).holds(not(prefix(H, reportedHistory(s, e)))),
  },
} satisfies Lemma;

/** E is established, and H is a txn of an earlier epoch. */
const isBeforeEstablished = and(established(E), isOlder);

const HAS_TXN = not(equal(WINNERS_HISTORY, empty));

/**
 * The winner's witnesses meet the quorum that has established E. Or else the winner has a
 * configuration that was committed after E, and so has a txn of E or of a later epoch. A winner
 * without any txn cannot bring one back.
 */
const nothingReturns = {
  uses: [
    EPOCH_AXIOMS,
    PREFIX_AXIOMS["a history begins with itself and with the empty one"],
    PREFIX_AXIOMS["prefix is transitive"],
    PREFIX_AXIOMS["prefix is antisymmetric"],
    ZXID_AXIOMS,
    CONFIGURATION_AXIOMS["configOf is a reconfig in the history"],
    CONFIGURATION_AXIOMS["no reconfig follows configOf"],
    WITNESS_AXIOMS,
    winnersWitnesses.invariants,
    promises.invariants["a winner has promised its own epoch"],
    promises.invariants["a winner has the promises of servers that are not ahead"],
    beginnings.invariants["an epoch that has begun has a winner"],
    GROWS,
    HAS_BEGUN,
    commits.invariants,
    proposals.invariants,
    epochFiles.invariants["a promise reports earlier epochs"],
    REPORTS_JOINED,
    WINNER_HAS_ALL,
    BEGINS_WITH_ALL,
    winnersQuorums.theorems[
      "a winner has a quorum of each of its configurations that is not replaced for good"
    ],
    dropping.invariants["a promise reports no old txn that the leaders have lacked"],
  ],
  inductionOver: e,
  theorems: {
    "a winner that meets the quorum of an epoch has entered it, or a later one": given(
      established(E),
      below(E, e),
      won(l, e),
      hasWonIn(configOf(committed(E))),
      HAS_TXN,
    ).holds(atMost(E, reportedEpoch(l, e))),

    "a winner that has entered an epoch has no txn that it dropped": given(
      isBeforeEstablished,
      won(l, e),
      atMost(E, reportedEpoch(l, e)),
      prefix(H, WINNERS_HISTORY),
    ).holds(beginsWithH(E)),

    "a winner with a txn of an epoch, or a later one, has no txn that it dropped": given(
      isBeforeEstablished,
      won(l, e),
      atMost(E, lastEpoch(WINNERS_HISTORY)),
      prefix(H, WINNERS_HISTORY),
    ).holds(beginsWithH(E)),

    "an old txn that is committed before e was committed by then": given(
      isBeforeEstablished,
      below(d, e),
      hasCommitted(d, H),
    ).holds(prefix(H, committed(E))),

    "a winner with a later configuration than an epoch has a txn of it, or a later one": given(
      established(E),
      and(isReconfig(c), prefix(c, WINNERS_HISTORY), isCommittedBefore(e, c)),
      prefix(configOf(committed(E)), c),
      not(equal(configOf(committed(E)), c)),
    ).holds(atMost(E, lastEpoch(WINNERS_HISTORY))),

    "a winner has entered each established epoch or a later one, or has a txn of one": given(
      established(E),
      below(E, e),
      won(l, e),
      HAS_TXN,
    ).holds(or(atMost(E, reportedEpoch(l, e)), atMost(E, lastEpoch(WINNERS_HISTORY)))),

    "a winner has no txn that an earlier epoch dropped": given(
      isBeforeEstablished,
      below(E, e),
      won(l, e),
      prefix(H, WINNERS_HISTORY),
    ).holds(beginsWithH(E)),

    "an epoch begins with no txn that an earlier one dropped": given(
      isBeforeEstablished,
      below(E, e),
      begun(e),
      beginsWithH(e),
    ).holds(beginsWithH(E)),
  },
} satisfies Lemma;

export const STAYS_DROPPED =
  nothingReturns.theorems["an epoch begins with no txn that an earlier one dropped"];

/** The lemmas, in the order in which they are proved. */
export const ACROSS_EPOCHS_PROOF = [
  keeping,
  comparing,
  completeness,
  winnersQuorums,
  oneLeader,
  oneBeginning,
  dropping,
  nothingReturns,
];
