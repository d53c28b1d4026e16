/**
 * What the proofs know about epochs, histories and quorums. There are no integers and no sequences,
 * and no sort has a size ("Paxos Made EPR", OOPSLA 2017). model-tests/proof/axioms.test.ts checks
 * each axiom on zxids and on spec/quorum.ts.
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
export type Servers = Term<"Servers">;
export type Epoch = Term<"Epoch">;
/**
 * A sequence of txns with ascending zxids. It also stands for its last txn, and for the tree that
 * its txns make.
 */
export type History = Term<"History">;

// The names in all formulas. l is a leader or a candidate.
export const s = named("Server", "s");
export const l = named("Server", "l");
export const k = named("Server", "k");
export const d = named("Epoch", "d");
export const e = named("Epoch", "e");
export const g = named("History", "g");
export const h = named("History", "h");
export const q = named("Servers", "q");
const f = named("Epoch", "f");
const i = named("History", "i");
const p = named("Servers", "p");

export const epoch0 = constant("epoch0", [], "Epoch")();
export const atMost = constant("atMost", [d, e], "Bool");
export const below = (a: Epoch, b: Epoch): Formula => not(atMost(b, a));

export const EPOCH_AXIOMS = {
  "epochs are ordered": or(atMost(d, e), atMost(e, d)),
  "the order of epochs is transitive": given(atMost(d, e), atMost(e, f)).holds(atMost(d, f)),
  "the order of epochs is antisymmetric": given(atMost(d, e), atMost(e, d)).holds(equal(d, e)),
  "epoch 0 is the first": atMost(epoch0, e),
};

export const empty = constant("empty", [], "History")();
/** h begins with g, or is g. */
export const prefix = constant("prefix", [g, h], "Bool");
/** h is g and one more txn. */
export const oneMore = constant("oneMore", [g, h], "Bool");
/** Compares the last zxids. That is all that servers tell each other about their histories. */
export const zxidAtMost = constant("zxidAtMost", [g, h], "Bool");
/** The epoch in the last zxid. */
export const lastEpoch = constant("lastEpoch", [h], "Epoch");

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

export const member = constant("member", [s, q], "Bool");
export const quorum = constant("quorum", [q], "Bool");
export const everybody = constant("everybody", [], "Servers")();

export const each = (servers: Servers, holds: (server: Server) => Formula): Formula =>
  forAll("Server", (server) => given(member(server, servers)).holds(holds(server)));
export const some = (servers: Servers, holds: (server: Server) => Formula): Formula =>
  not(each(servers, (server) => not(holds(server))));

export const QUORUM_AXIOMS = {
  "there is a quorum": quorum(everybody),
  "two quorums share a server": given(quorum(p), quorum(q)).holds(
    some(p, (server) => member(server, q)),
  ),
};
