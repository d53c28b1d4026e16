/**
 * The whole abstract protocol: Zab, leader election and session leases as one state machine in
 * first-order logic (docs/proof.md).
 *
 * It is used twice. The proof check has an SMT solver prove its lemmas, for any number of servers.
 * The refinement check verifies that each step of a simulated server is one of its actions.
 */

import type { ActionName } from "../abstract-actions.ts";
import { EPOCH_AXIOMS, PREFIX_AXIOMS, QUORUM_AXIOMS, ZXID_AXIOMS } from "./axioms.ts";
import { ELECTION_ACTIONS, ELECTION_PROOF } from "./election.ts";
import { LEASE_PROOF } from "./lease.proof.ts";
import { LEASE_ACTIONS, LEASE_AXIOMS } from "./lease.ts";
import type { Action, Protocol } from "./logic.ts";
import { ZAB_PROOF } from "./zab.proof.ts";
import { ZAB_ACTIONS } from "./zab.ts";

/**
 * Axioms, actions and lemmas. The type ensures that each action that a statechart can name exists.
 */
export const PROTOCOL = {
  axioms: { ...EPOCH_AXIOMS, ...PREFIX_AXIOMS, ...ZXID_AXIOMS, ...QUORUM_AXIOMS, ...LEASE_AXIOMS },
  // LEASE_ACTIONS replaces Zab's `propose` with a version that has one more guard.
  actions: { ...ZAB_ACTIONS, ...ELECTION_ACTIONS, ...LEASE_ACTIONS },
  proof: [...Object.values(ZAB_PROOF), ELECTION_PROOF, ...LEASE_PROOF],
} satisfies Protocol<Record<ActionName, Action>>;
