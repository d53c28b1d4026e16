/**
 * The main theorems about Zab as zab.ts defines it: the properties of atomic broadcast, and that no
 * leader lacks an acknowledged write. All of them hold across any number of reconfigs. The work is
 * done in the other files `*.proof.ts`, of which within-epoch.proof.ts explains how to read the
 * formulas.
 */
import { BEGINS_WITH_ALL, keeping, STAYS_DROPPED } from "./across-epochs.proof.ts";
import {
  below,
  configOf,
  d,
  EPOCH_AXIOMS,
  e,
  each,
  g,
  h,
  lastEpoch,
  member,
  PREFIX_AXIOMS,
  prefix,
  QUORUM_AXIOMS,
  q,
  quorumOf,
  s,
  some,
  ZXID_AXIOMS,
} from "./axioms.ts";
import { and, given, type Lemma, not, or } from "./logic.ts";
import { alarms, commits, GROWS, HAS_BEGUN, leaders, proposals } from "./within-epoch.proof.ts";
import {
  alarmed,
  begun,
  broadcast,
  commitQuorum,
  committed,
  damaged,
  delivered,
  emptied,
  established,
  hasItsFiles,
  history,
  initial,
} from "./zab-state.ts";

const IS_COMMITTED = leaders.invariants["what is delivered is committed"];

/** An acknowledged write reaches every later leader, and stays on the disks. */
export const nothingIsLost = {
  uses: [
    PREFIX_AXIOMS["prefix is transitive"],
    QUORUM_AXIOMS["two quorums of a configuration share a server"],
    IS_COMMITTED,
    alarms.invariants,
    commits.invariants,
    keeping.invariants["a server keeps what it has acknowledged"],
    BEGINS_WITH_ALL,
  ],
  theorems: {
    /** Every later leader begins with an acknowledged write, whatever happens to the disks. */
    LeaderCompleteness: given(delivered(d, h), begun(e), below(d, e)).holds(prefix(h, initial(e))),

    "those that have committed a txn keep it, until they give up their files": given(
      delivered(e, h),
      member(s, commitQuorum(e)),
      hasItsFiles(s),
    ).holds(prefix(h, history(s))),

    /**
     * At every moment, each quorum of servers that are neither alarmed nor emptied has an
     * acknowledged write on a disk that is not damaged. The configuration is the last one that the
     * write's epoch has committed.
     */
    Durability: given(
      delivered(e, h),
      quorumOf(configOf(committed(e)), q),
      each(q, (server) => not(or(alarmed(server), emptied(server)))),
    ).holds(some(q, (server) => and(not(damaged(server)), prefix(h, history(server))))),
  },
} satisfies Lemma;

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

/** What clients see of a txn that a later leader lacks. */
export const droppedTxns = {
  uses: [
    EPOCH_AXIOMS,
    PREFIX_AXIOMS["prefix is transitive"],
    GROWS,
    HAS_BEGUN,
    IS_COMMITTED,
    proposals.invariants["a leader proposes txns of its epoch"],
    nothingIsLost.theorems.LeaderCompleteness,
    STAYS_DROPPED,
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
export const ZAB_PROOF = [nothingIsLost, oneHistory, leadersInOrder, droppedTxns];
