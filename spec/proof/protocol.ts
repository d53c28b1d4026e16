/**
 * The whole abstract protocol, which `npm run check:proof` proves and which simulated servers must
 * follow.
 */

import type { ActionName } from "../abstract-actions.ts";
import { EPOCH_AXIOMS, PREFIX_AXIOMS, QUORUM_AXIOMS, ZXID_AXIOMS } from "./axioms.ts";
import { ELECTION_ACTIONS, ELECTION_PROOF } from "./election.ts";
import { LEASE_PROOF } from "./lease.proof.ts";
import { LEASE_ACTIONS, LEASE_AXIOMS } from "./lease.ts";
import type { Action, Protocol } from "./logic.ts";
import { ZAB_PROOF } from "./zab.proof.ts";
import { ZAB_ACTIONS } from "./zab.ts";

export const PROTOCOL = {
  axioms: { ...EPOCH_AXIOMS, ...PREFIX_AXIOMS, ...ZXID_AXIOMS, ...QUORUM_AXIOMS, ...LEASE_AXIOMS },
  actions: { ...ZAB_ACTIONS, ...ELECTION_ACTIONS, ...LEASE_ACTIONS },
  proof: [...Object.values(ZAB_PROOF), ELECTION_PROOF, ...LEASE_PROOF],
} satisfies Protocol<Record<ActionName, Action>>;
