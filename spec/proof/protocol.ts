/**
 * The whole abstract protocol: Zab with reconfiguration and repair, leader election, and the
 * leases and moves of sessions, as one state machine in first-order logic (docs/proof.md).
 *
 * It is used twice. The proof check has an SMT solver prove its lemmas, for any number of servers.
 * The refinement check verifies that each step of a simulated server is one of its actions.
 */

import type { ActionName } from "../abstract-actions.ts";
import { ACROSS_EPOCHS_PROOF } from "./across-epochs.proof.ts";
import {
  APPEND_AXIOMS,
  CONFIGURATION_AXIOMS,
  EPOCH_AXIOMS,
  PHASE_AXIOMS,
  PREFIX_AXIOMS,
  QUORUM_AXIOMS,
  WITNESS_AXIOMS,
  ZXID_AXIOMS,
} from "./axioms.ts";
import { ELECTION_ACTIONS, ELECTION_PROOF } from "./election.ts";
import { LEASE_PROOF } from "./lease.proof.ts";
import { LEASE_ACTIONS, LEASE_AXIOMS } from "./lease.ts";
import type { Action, Lemma, Protocol, Statements } from "./logic.ts";
import { MOVE_ACTIONS, MOVE_AXIOMS, MOVE_PROOF } from "./moves.ts";
import { REPAIR_PROOF } from "./repair.proof.ts";
import { SYNCHRONIZATION_PROOF } from "./synchronization.proof.ts";
import { WITHIN_EPOCH_PROOF } from "./within-epoch.proof.ts";
import { ZAB_PROOF } from "./zab.proof.ts";
import { ZAB_ACTIONS } from "./zab.ts";

/** The lemmas about Zab, in the order in which they are proved. */
const ABOUT_ZAB: readonly Lemma[] = [
  ...WITHIN_EPOCH_PROOF,
  ...ACROSS_EPOCHS_PROOF,
  ...SYNCHRONIZATION_PROOF,
  ...ZAB_PROOF,
  ...REPAIR_PROOF,
];

/**
 * Axioms, actions and lemmas. The type ensures that each action that a statechart can name exists.
 */
export const PROTOCOL = {
  axioms: {
    ...EPOCH_AXIOMS,
    ...PREFIX_AXIOMS,
    ...APPEND_AXIOMS,
    ...ZXID_AXIOMS,
    ...CONFIGURATION_AXIOMS,
    ...PHASE_AXIOMS,
    ...QUORUM_AXIOMS,
    ...WITNESS_AXIOMS,
    ...LEASE_AXIOMS,
    ...MOVE_AXIOMS,
  },
  // LEASE_ACTIONS and MOVE_ACTIONS each replace `propose` with a version that has more guards.
  actions: { ...ZAB_ACTIONS, ...ELECTION_ACTIONS, ...LEASE_ACTIONS, ...MOVE_ACTIONS },
  proof: [...ABOUT_ZAB, ELECTION_PROOF, ...LEASE_PROOF, ...MOVE_PROOF],
} satisfies Protocol<Record<ActionName, Action>>;

/** The theorems whose names are one word. The others, named by sentences, only lead to these. */
function resultsOf(lemmas: readonly Lemma[]): Statements {
  const theorems = lemmas.flatMap((lemma) => Object.entries(lemma.theorems ?? {}));
  return Object.fromEntries(theorems.filter(([name]) => !name.includes(" ")));
}

/** All that the proof shows, and the part of it that is about Zab. */
export const RESULTS = resultsOf(PROTOCOL.proof);
export const ZAB_RESULTS = resultsOf(ABOUT_ZAB);
