/**
 * Assigns to each invariant the mutants (faulty variants of a model) that it detects, or "kills".
 * An invariant that no mutant violates may be vacuous, so there must be a written reason why none
 * can violate it. `npm run check:model-mutants` prints the result.
 */

import { CONTENDER_INVARIANTS } from "../../spec/invariants/contender.invariants.ts";
import {
  ELECTION_GOALS,
  ELECTION_INVARIANTS,
  ELECTION_STEP_INVARIANTS,
  EVERYONE_SETTLES,
} from "../../spec/invariants/election.invariants.ts";
import { LOGIN_INVARIANTS } from "../../spec/invariants/login.invariants.ts";
import {
  MEMBERSHIP_INVARIANTS,
  MEMBERSHIP_LIVENESS,
  MEMBERSHIP_STEP_INVARIANTS,
} from "../../spec/invariants/membership.invariants.ts";
import { COUNTER_INVARIANTS, REPLAY_INVARIANTS } from "../../spec/invariants/replay.invariants.ts";
import { SYNC_INVARIANTS } from "../../spec/invariants/sync.invariants.ts";
import {
  ZAB_INVARIANTS as PRODUCTION_INVARIANTS,
  REPAIR_INVARIANT,
  REPAIR_STEP_INVARIANT,
  ZAB_LIVENESS,
  ZAB_STEP_INVARIANTS,
} from "../../spec/invariants/zab.invariants.ts";
import { formatTable } from "../../src/cli/table.ts";
import type { Mutant } from "../checker/search.ts";
import { DEPOSED_SYNC } from "../model-mutants/client-mutants.ts";
import { CONTENDER_MUTANTS } from "../model-mutants/contender-mutants.ts";
import { ELECTION_MUTANTS } from "../model-mutants/election-mutants.ts";
import { JOINED_MUTANTS } from "../model-mutants/joined-mutants.ts";
import { LOGIN_MUTANTS } from "../model-mutants/login-mutants.ts";
import { RECONFIG_MUTANTS } from "../model-mutants/reconfig-mutants.ts";
import { REPLAY_MUTANTS } from "../model-mutants/replay-mutants.ts";
import { ZAB_PRODUCTION_MUTANTS } from "../model-mutants/zab-mutants.ts";
import { CALLER_IS_ANSWERED, CLEANS_UP } from "../models/contender-model.ts";
import { IDENTITY_MUTANTS } from "../models/identity-model.ts";
import { LOGIN_IS_INVISIBLE, MEMBERS_GET_THROUGH } from "../models/login/login-model.ts";
import { ZAB_INVARIANTS } from "../models/zab-tla/zab-invariants.ts";
import { ZAB_MUTANTS } from "../models/zab-tla/zab-mutants.ts";

/** The invariants of one model, and its mutants. */
export interface Family {
  readonly name: string;
  readonly invariants: readonly string[];
  readonly mutants: readonly Mutant[];
  /** For invariants that no mutant violates: the reason. */
  readonly reasons?: Readonly<Record<string, string>>;
}

const titles = (list: readonly { readonly id: string; readonly name: string }[]) =>
  list.map(({ id, name }) => `${id} ${name}`);
const names = (list: readonly { readonly name: string }[]) => list.map(({ name }) => name);

export const FAMILIES: readonly Family[] = [
  { name: "zab-tla", invariants: names(ZAB_INVARIANTS), mutants: ZAB_MUTANTS },
  {
    name: "zab",
    invariants: titles([
      ...PRODUCTION_INVARIANTS,
      ...ZAB_STEP_INVARIANTS,
      ...ZAB_LIVENESS,
      REPAIR_INVARIANT,
      REPAIR_STEP_INVARIANT,
    ]),
    mutants: ZAB_PRODUCTION_MUTANTS,
  },
  {
    name: "login",
    invariants: [...titles(LOGIN_INVARIANTS), LOGIN_IS_INVISIBLE, MEMBERS_GET_THROUGH],
    mutants: LOGIN_MUTANTS,
  },
  {
    name: "election",
    invariants: titles([
      ...ELECTION_INVARIANTS,
      ...ELECTION_STEP_INVARIANTS,
      EVERYONE_SETTLES,
      ELECTION_GOALS.withoutOne,
    ]),
    mutants: ELECTION_MUTANTS,
  },
  // The invariants are those of elections and of Zab; this lists the ones that only the joined
  // model can violate.
  {
    name: "joined",
    invariants: ["E3 ElectedIsMostRecent", "L1 AllServersConverge"],
    mutants: JOINED_MUTANTS,
  },
  {
    name: "reconfig",
    invariants: [
      ...titles([...MEMBERSHIP_INVARIANTS, ...MEMBERSHIP_STEP_INVARIANTS, ...MEMBERSHIP_LIVENESS]),
      "the configuration changes twice",
    ],
    mutants: RECONFIG_MUTANTS,
  },
  {
    name: "contender",
    invariants: [...titles(CONTENDER_INVARIANTS), CALLER_IS_ANSWERED, CLEANS_UP],
    mutants: CONTENDER_MUTANTS,
  },
  { name: "identity", invariants: ["OneIdentity"], mutants: IDENTITY_MUTANTS },
  {
    name: "replay",
    invariants: names([...REPLAY_INVARIANTS, ...COUNTER_INVARIANTS]),
    mutants: REPLAY_MUTANTS,
  },
  { name: "sync", invariants: names(SYNC_INVARIANTS), mutants: [DEPOSED_SYNC] },
];

/**
 * Returns a table with the mutants that each invariant has killed, and the invariants that are
 * unaccounted for: they have neither killed a mutant nor a reason.
 */
export function killersOf(
  families: readonly Family[],
  isKilled: (mutant: Mutant) => boolean,
): { readonly lines: readonly string[]; readonly unaccounted: readonly string[] } {
  const rows: string[][] = [];
  const unaccounted: string[] = [];

  for (const { name, invariants, mutants, reasons = {} } of families) {
    for (const invariant of invariants) {
      const killed = mutants.filter((mutant) => mutant.killer === invariant && isKilled(mutant));
      const reason = reasons[invariant];
      if (killed.length === 0 && reason === undefined) unaccounted.push(`${name}: ${invariant}`);

      const [first, ...others] = killed;
      const more = others.length === 0 ? "" : ` and ${others.length} more`;
      const text =
        first === undefined ? `no mutant: ${reason ?? "NO REASON GIVEN"}` : `${first.name}${more}`;
      rows.push([name, invariant, text]);
    }
  }

  return { lines: formatTable(rows), unaccounted };
}
