/**
 * The proof of LastCopyIsKept: without reconfigs, servers never give up the last copy of an
 * acknowledged write, however many of them raise an alarm. within-epoch.proof.ts explains how to
 * read the formulas.
 *
 * The argument: of the servers in any quorum, take the one whose alarm came last. It can have heard
 * from none of the others since. But each quorum that it could hear from contains one of them. So
 * it keeps its files until one of the others is repaired.
 */
import {
  CONFIGURATION_AXIOMS,
  e,
  each,
  h,
  member,
  PREFIX_AXIOMS,
  prefix,
  QUORUM_AXIOMS,
  quorum,
  type Server,
  some,
} from "./axioms.ts";
import { and, exists, type Formula, forAll, given, type Lemma, named, not, or } from "./logic.ts";
import { alarms, commits, GROWS, leaders, proposals, reconfigs } from "./within-epoch.proof.ts";
import { nothingIsLost } from "./zab.proof.ts";
import {
  alarmed,
  delivered,
  emptied,
  history,
  reconfigured,
  repairing,
  witnesses,
} from "./zab-state.ts";

/** One arbitrary set of servers, which stays the same throughout the induction. */
const Q = named("Servers", "Q");

/** The server has its files, and may not give them up before it hears from a server in Q. */
const holdsOut = (server: Server): Formula =>
  and(
    not(repairing(server)),
    or(
      not(alarmed(server)),
      each(Q, (other) => not(member(other, witnesses(server)))),
    ),
  );

const holdingOut = {
  uses: [QUORUM_AXIOMS, alarms.invariants],
  fixes: [Q],
  invariants: {
    "one server of each quorum keeps its files": given(quorum(Q)).holds(some(Q, holdsOut)),
  },
} satisfies Lemma;

const lastCopy = {
  uses: [
    PREFIX_AXIOMS["prefix is transitive"],
    CONFIGURATION_AXIOMS["configOf is a reconfig in the history"],
    QUORUM_AXIOMS["the empty history names the first configuration"],
    GROWS,
    leaders.invariants["what is delivered is committed"],
    proposals.invariants["a leader proposes txns of its epoch"],
    commits.invariants,
    reconfigs.invariants["a reconfig is recorded"],
    nothingIsLost.theorems[
      "those that have committed a txn keep it, until they give up their files"
    ],
    holdingOut.invariants,
  ],
  theorems: {
    /**
     * Some server has written each acknowledged write to its disk, and has neither removed it nor
     * given up its files. That server's files may be damaged: nobody can know that a witness stays
     * whole. So alarms and repairs alone lose nothing, and real damage may. This is proved for an
     * ensemble that keeps its configuration, because a damaged server may not know the latest one.
     * It holds whenever all servers that have lost a disk have synchronized again.
     */
    LastCopyIsKept: given(
      delivered(e, h),
      not(reconfigured),
      forAll("Server", (server) => not(emptied(server))),
    ).holds(exists("Server", (server) => prefix(h, history(server)))),
  },
} satisfies Lemma;

/** The lemmas, in the order in which they are proved. */
export const REPAIR_PROOF = [holdingOut, lastCopy];
