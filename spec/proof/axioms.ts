/**
 * The vocabulary of the proofs, and all that they assume about epochs, histories, configurations
 * and quorums.
 *
 * These are uninterpreted sorts: the solver knows no integers and no sequences, only the axioms
 * below, and no sort has a size ("Paxos Made EPR", OOPSLA 2017). So the proofs hold for any number
 * of servers, epochs and txns. A test checks each axiom on real zxids and on spec/quorum.ts.
 *
 * An axiom holds for all values of its logical variables. `given(a, b).holds(c)` reads "if a and b,
 * then c", and `constant(name, parameters, sort)` declares a function or relation.
 */
import {
  and,
  constant,
  equal,
  type Formula,
  forAll,
  given,
  named,
  not,
  or,
  type Term,
} from "./logic.ts";

export type Server = Term<"Server">;

/** A set of servers. */
export type Servers = Term<"Servers">;

export type Epoch = Term<"Epoch">;

/**
 * A sequence of txns with ascending zxids. It also stands for its last txn, and for the tree that
 * its txns make. So "the txn g is in the history h" is written `prefix(g, h)`.
 */
export type History = Term<"History">;

// --- The logical variables of all formulas

/** Any server. */
export const s = named("Server", "s");
/** A leader or a candidate. */
export const l = named("Server", "l");
/** A second leader. */
export const k = named("Server", "k");

/** An epoch; where a formula orders two, usually the earlier one. */
export const d = named("Epoch", "d");
/** An epoch. */
export const e = named("Epoch", "e");

/** A history or txn; where a formula orders two, usually the earlier one. */
export const g = named("History", "g");
/** A history or txn. */
export const h = named("History", "h");
/** A configuration, which is named by the reconfig txn that has introduced it. */
export const c = named("History", "c");

/** A set of servers, usually a quorum. */
export const q = named("Servers", "q");
/** The witnesses in a quorum. */
export const w = named("Servers", "w");

// A third epoch, a third history and a second set of servers, which only the axioms need.
const f = named("Epoch", "f");
const i = named("History", "i");
const p = named("Servers", "p");

// --- Epochs

/** The epoch of a new server. */
export const epoch0 = constant("epoch0", [], "Epoch")();

/** d <= e. */
export const atMost = constant("atMost", [d, e], "Bool");

/** a < b. */
export const below = (a: Epoch, b: Epoch): Formula => not(atMost(b, a));

/** Epochs are totally ordered. */
export const EPOCH_AXIOMS = {
  "epochs are ordered": or(atMost(d, e), atMost(e, d)),
  "the order of epochs is transitive": given(atMost(d, e), atMost(e, f)).holds(atMost(d, f)),
  "the order of epochs is antisymmetric": given(atMost(d, e), atMost(e, d)).holds(equal(d, e)),
  "epoch 0 is the first": atMost(epoch0, e),
};

// --- Histories

/** The history without any txn. */
export const empty = constant("empty", [], "History")();

/** h begins with g, or is g. */
export const prefix = constant("prefix", [g, h], "Bool");

/** h is g and one more txn. */
export const oneMore = constant("oneMore", [g, h], "Bool");

/** g and h end in the same txn: one zxid and one content, perhaps after different txns. */
export const sameLastTxn = constant("sameLastTxn", [g, h], "Bool");

/**
 * The last zxid of g is at most that of h. Servers tell each other no more about their histories.
 */
export const zxidAtMost = constant("zxidAtMost", [g, h], "Bool");

/** The two histories end with the same zxid. */
export const sameZxid = (a: History, b: History): Formula =>
  and(zxidAtMost(a, b), zxidAtMost(b, a));

/** The epoch in the last zxid of h. */
export const lastEpoch = constant("lastEpoch", [h], "Epoch");

/** Histories form a tree: they may branch, but never join again. */
export const PREFIX_AXIOMS = {
  "a history begins with itself and with the empty one": and(prefix(h, h), prefix(empty, h)),
  "the empty history has the zxid 0": equal(lastEpoch(empty), epoch0),
  "prefix is transitive": given(prefix(g, h), prefix(h, i)).holds(prefix(g, i)),
  "prefix is antisymmetric": given(prefix(g, h), prefix(h, g)).holds(equal(g, h)),
  "two prefixes of a history are ordered": given(prefix(g, i), prefix(h, i)).holds(
    or(prefix(g, h), prefix(h, g)),
  ),
  "one more txn makes a longer history": given(oneMore(g, h)).holds(prefix(g, h), not(equal(g, h))),
  "one more txn makes one more prefix": given(oneMore(g, h), prefix(i, h)).holds(
    or(prefix(i, g), equal(i, h)),
  ),
};

/** What makes two logs equal. */
export const APPEND_AXIOMS = {
  "the same txn after the same history makes the same history": given(
    oneMore(i, g),
    oneMore(i, h),
    sameLastTxn(g, h),
  ).holds(equal(g, h)),
};

/** How the order of zxids relates to prefixes and to epochs. */
export const ZXID_AXIOMS = {
  "the order of zxids is transitive": given(zxidAtMost(g, h), zxidAtMost(h, i)).holds(
    zxidAtMost(g, i),
  ),
  "zxids ascend in a history": given(prefix(g, h)).holds(
    zxidAtMost(g, h),
    equal(zxidAtMost(h, g), equal(g, h)),
  ),
  "the epoch is the upper part of a zxid": given(zxidAtMost(g, h)).holds(
    atMost(lastEpoch(g), lastEpoch(h)),
  ),
};

// --- Configurations

/** The last txn of c is a reconfig. The empty history stands for the first configuration. */
export const isReconfig = constant("isReconfig", [c], "Bool");

/** The last reconfig in h, whether it is committed or not. */
export const configOf = constant("configOf", [h], "History");

/** The reconfig before the last one in h. If h has no reconfig, this is the empty history too. */
export const previousConfigOf = constant("previousConfigOf", [h], "History");

/** The definitions of `configOf` and `previousConfigOf`. */
export const CONFIGURATION_AXIOMS = {
  "there is a first configuration": isReconfig(empty),
  "configOf is a reconfig in the history": and(isReconfig(configOf(h)), prefix(configOf(h), h)),
  "no reconfig follows configOf": given(isReconfig(c), prefix(c, h)).holds(prefix(c, configOf(h))),
  "previousConfigOf is an earlier reconfig, if there is one": and(
    isReconfig(previousConfigOf(h)),
    prefix(previousConfigOf(h), configOf(h)),
    or(not(equal(previousConfigOf(h), configOf(h))), equal(configOf(h), empty)),
  ),
  "only one reconfig follows previousConfigOf": given(isReconfig(c), prefix(c, h)).holds(
    or(prefix(c, previousConfigOf(h)), equal(c, configOf(h))),
  ),
};

// --- Quorums

/** s is in the set q. */
export const member = constant("member", [s, q], "Bool");

/** The set q is a quorum of the configuration c. */
export const quorumOf = constant("quorumOf", [c, q], "Bool");

/**
 * The set q is a quorum of the first configuration. Elections, leases and the giving up of files
 * are described only for an ensemble that keeps this configuration.
 */
export const quorum = constant("quorum", [q], "Bool");

/** The servers that are not in the set w are no quorum of the configuration c. */
export const blocks = constant("blocks", [c, w], "Bool");

/** The set of all servers. */
export const everybody = constant("everybody", [], "Servers")();

/** The empty set. */
export const nobody = constant("nobody", [], "Servers")();

/** The formula holds for each server of the set. */
export const each = (servers: Servers, holds: (server: Server) => Formula): Formula =>
  forAll("Server", (server) => given(member(server, servers)).holds(holds(server)));

/** The formula holds for at least one server of the set. */
export const some = (servers: Servers, holds: (server: Server) => Formula): Formula =>
  not(each(servers, (server) => not(holds(server))));

/**
 * The quorums of one configuration need only intersect, so the proofs cover majorities, weights and
 * groups alike. Two configurations need not have any server in common.
 */
export const QUORUM_AXIOMS = {
  "there is a quorum": quorum(everybody),
  "the empty set has no member": not(member(s, nobody)),
  "the empty history names the first configuration": equal(quorum(q), quorumOf(empty, q)),
  "two quorums of a configuration share a server": given(quorumOf(c, p), quorumOf(c, q)).holds(
    some(p, (server) => member(server, q)),
  ),
};

/** This follows from the meaning of `blocks`, because a quorum with more servers is a quorum. */
export const WITNESS_AXIOMS = {
  "a set that blocks a configuration has a server of each quorum": given(
    blocks(c, w),
    quorumOf(c, q),
  ).holds(some(q, (server) => member(server, w))),
};

// --- The phases of a learner's connection to its leader

const phase = (name: string) => constant(name, [], "Phase")();

/** Names for the steps of synchronization, in their order. synchronization.ts uses them. */
export const PHASES = {
  /** The learner has no connection. */
  unconnected: phase("unconnected"),
  /** It has sent FOLLOWERINFO. */
  introduced: phase("introduced"),
  /** It has sent ACKEPOCH with its last zxid, and waits for DIFF, TRUNC or SNAP. */
  awaitingPlan: phase("awaitingPlan"),
  /** It has sent ACKEPOCH without a zxid, because it has given up its files. */
  awaitingTree: phase("awaitingTree"),
  /** It was sent TRUNC, and still has txns to remove. */
  truncating: phase("truncating"),
  /** It was sent SNAP, and the tree is not on its disk yet. */
  installing: phase("installing"),
  /** It logs the leader's txns, and has not acknowledged NEWLEADER. */
  catchingUp: phase("catchingUp"),
  /** It has acknowledged NEWLEADER. */
  following: phase("following"),
};

export const PHASE_AXIOMS = {
  "the phases differ": and(
    ...Object.values(PHASES).flatMap((one, index, all) =>
      all.slice(0, index).map((other) => not(equal(one, other))),
    ),
  ),
};
