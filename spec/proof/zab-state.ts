/**
 * The state of the abstract protocol: what each server has on its disk and in its memory, and the
 * messages that were sent. zab.ts, synchronization.ts, repair.ts and lost-disk.ts have the actions
 * that change it.
 *
 * `variable(name, parameters, initial value)` declares a part of the state. The logical variables:
 * s is a server, l a leader, e an epoch, c a configuration, and h a history. A history also
 * stands for its last txn, so `prefix(txn, h)` says that h has the txn.
 *
 * A message is a fact that its sender records. Its receiver may act on it at any later time, or
 * never.
 */
import {
  below,
  c,
  type Epoch,
  e,
  empty,
  epoch0,
  everybody,
  type History,
  h,
  l,
  nobody,
  PHASES,
  prefix,
  type Server,
  s,
  zxidAtMost,
} from "./axioms.ts";
import { and, equal, FALSE, type Formula, forAll, given, not, or, set, variable } from "./logic.ts";

// --- On the disk of s

/** The newest epoch that s has promised to follow. lost-disk.ts says what it is after a loss. */
export const acceptedEpoch = variable("acceptedEpoch", [s], epoch0);

/** The newest epoch whose leader's history s has stored. */
export const currentEpoch = variable("currentEpoch", [s], epoch0);

/** The snapshot and the log that s has made durable, and has not removed since. */
export const history = variable("history", [s], empty);

/** The beginning of `history` that came as a leader's tree. No log has its txns one by one. */
export const snapshot = variable("snapshot", [s], empty);

/** The files of s no longer hold `history`. No server can read this variable directly. */
export const damaged = variable("damaged", [s], FALSE);

/** s has given up its files, and has not stored a leader's history since. */
export const repairing = variable("repairing", [s], FALSE);

/** s has lost its disk, and has not stored a currentEpoch since. So its currentEpoch is 0. */
export const emptied = variable("emptied", [s], FALSE);

// --- In the memory of s

/** s has just raised its acceptedEpoch, and has not yet answered any leader of that epoch. */
export const mayPromise = variable("mayPromise", [s], FALSE);

/** s has won its acceptedEpoch, and has not begun to lead it yet. */
export const mayLead = variable("mayLead", [s], FALSE);

/** s is the leader of its acceptedEpoch. */
export const leading = variable("leading", [s], FALSE);

/** How far s has proposed and committed as a leader. */
export const lastProposed = variable("lastProposed", [s], empty);
export const lastCommitted = variable("lastCommitted", [s], empty);

/** s believes that its files are damaged, rightly or not. It then has no vote. */
export const alarmed = variable("alarmed", [s], FALSE);

/**
 * The servers that s has heard from since its alarm, while they had no alarm themselves. They have
 * nothing to do with the witnesses of a leader.
 */
export const witnesses = variable("witnesses", [s], nobody);

// --- What the leader of e has sent. Epoch 0 has no leader, and has the empty history.

/** The leader has chosen the initial history of e, and may send NEWLEADER. */
export const begun = variable("begun", [e], equal(e, epoch0));

/** A quorum has acknowledged NEWLEADER, and the leader may send UPTODATE. */
export const established = variable("established", [e], equal(e, epoch0));

/** The history with which e began. */
export const initial = variable("initial", [e], empty);

/** The initial history, and the txns for which the leader has sent COMMIT. */
export const committed = variable("committed", [e], empty);

/** The initial history, and the txns for which the leader has sent PROPOSAL. */
export const proposed = variable("proposed", [e], empty);

// --- Messages from s to the leader of e

/** s has sent ACKEPOCH for e to l, and has reported this currentEpoch and this history in it. */
export const promised = variable("promised", [s, e, l], FALSE);
export const reportedEpoch = variable("reportedEpoch", [s, e], epoch0);
export const reportedHistory = variable("reportedHistory", [s, e], empty);

/** s has acknowledged NEWLEADER of e. */
export const joined = variable("joined", [s, e], equal(e, epoch0));

/** The history up to which the acks of s count in e. */
export const acked = variable("acked", [s, e], empty);

// --- The latest connection of s to a leader

/** How far the synchronization has come. */
export const phase = variable("phase", [s], PHASES.unconnected);

/** The server at the other end. */
export const leaderOf = variable("leaderOf", [s], s);

/** The acceptedEpoch that s has named in FOLLOWERINFO. */
export const epochInInfo = variable("epochInInfo", [s], epoch0);

/** The epoch of the last ACKEPOCH that s has sent, or that s has last led. */
export const syncEpoch = variable("syncEpoch", [s], epoch0);

/** The history whose last zxid s has named in that ACKEPOCH. */
export const historyInAck = variable("historyInAck", [s], empty);

/** The last txn that the leader has sent before NEWLEADER, as a DIFF, TRUNC or SNAP. */
export const offered = variable("offered", [s], empty);

/** The place in the leader's stream of txns after which the next txn for the log of s comes. */
export const position = variable("position", [s], empty);

// --- Records for the proof, which no server reads

/** Some leader has proposed the last txn of h. */
export const broadcast = variable("broadcast", [h], equal(h, empty));

/** Some leader has proposed a reconfig. */
export const reconfigured = variable("reconfigured", [], FALSE)();

/** l has won e, with the promises of the servers `winQuorum`, among them `winWitnesses`. */
export const won = variable("won", [l, e], FALSE);
export const winQuorum = variable("winQuorum", [l, e], everybody);
export const winWitnesses = variable("winWitnesses", [l, e], everybody);

/** The servers whose promises began e. */
export const leadQuorum = variable("leadQuorum", [e], everybody);

/** The servers whose acks made the latest commit of e. */
export const commitQuorum = variable("commitQuorum", [e], everybody);

/**
 * In e, the configuration c has handed over to the reconfig `successor`: that reconfig was
 * committed with the acks of `handoverQuorum`, which is a quorum of c.
 */
export const handedOver = variable("handedOver", [e, c], FALSE);
export const successor = variable("successor", [e, c], empty);
export const handoverQuorum = variable("handoverQuorum", [e, c], everybody);

/** The epoch of the leader that has sent `snapshot`. */
export const snapshotEpoch = variable("snapshotEpoch", [s], epoch0);

/** Clients have seen h in epoch e. That includes the answer to the write that is its last txn. */
export const delivered = variable("delivered", [e, h], FALSE);

// --- Abbreviations for formulas

/** What decides which of two servers has the more recent history. */
type Recency = readonly [currentEpoch: Epoch, history: History];

/** The currentEpoch and the history on the server's disk. */
export const recencyOf = (server: Server): Recency => [currentEpoch(server), history(server)];

/** The currentEpoch and the history that the server has reported with its promise. */
export const reportOf = (server: Server, epoch: Epoch): Recency => [
  reportedEpoch(server, epoch),
  reportedHistory(server, epoch),
];

/** The first is not more recent than the second: by currentEpoch, then by last zxid (ℓ.1.2). */
export const notMoreRecent = ([epochA, historyA]: Recency, [epochB, historyB]: Recency): Formula =>
  or(below(epochA, epochB), and(equal(epochA, epochB), zxidAtMost(historyA, historyB)));

/** The server has neither given up its files nor lost them, or has synchronized since. */
export const hasItsFiles = (server: Server): Formula =>
  and(not(repairing(server)), not(emptied(server)));

/** The server's acks in this epoch include the txn. */
export const hasAcked = (server: Server, epoch: Epoch, txn: History): Formula =>
  and(joined(server, epoch), prefix(txn, acked(server, epoch)));

/**
 * The leader of e, whose history is `start`, may rely on a server that has reported `reported` as
 * its currentEpoch. A real leader can see only the first case. The other two show when it does no
 * harm to begin without witnesses, as a new ensemble does.
 */
export const isWitness = (server: Server, reported: Epoch, start: History): Formula =>
  or(
    below(epoch0, reported),

    // The server is new, so it cannot have forgotten anything.
    inEachEarlier((epoch) => given(joined(server, epoch)).holds(equal(epoch, epoch0))),

    // The ensemble begins without a txn, and the server has never acknowledged one.
    and(
      equal(start, empty),
      inEachEarlier((epoch) => equal(acked(server, epoch), empty)),
    ),
  );

/** The formula holds for each epoch before e. */
const inEachEarlier = (holds: (epoch: Epoch) => Formula): Formula =>
  forAll("Epoch", (epoch) => given(below(epoch, e)).holds(holds(epoch)));

/** The leader of this epoch has committed the txn. */
export const hasCommitted = (epoch: Epoch, txn: History): Formula =>
  and(established(epoch), prefix(txn, committed(epoch)));

/** The connection of s is in one of these phases. */
export const isIn = (...phases: (keyof typeof PHASES)[]): Formula =>
  or(...phases.map((name) => equal(phase(s), PHASES[name])));

// --- Guards and effects that actions in several files share

export const LEADS = { "l leads e": and(leading(l), equal(acceptedEpoch(l), e)) };
export const ACCEPTED = { "e is the acceptedEpoch on the disk": equal(acceptedEpoch(s), e) };
export const NO_ALARM = { "s trusts its files": not(alarmed(s)) };

export const LOSES_ROLE = [
  set(mayPromise(s), FALSE),
  set(mayLead(s), FALSE),
  set(leading(s), FALSE),
  set(lastProposed(s), empty),
  set(lastCommitted(s), empty),
];
