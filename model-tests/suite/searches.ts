/**
 * The lists of all searches and all mutants of the model checker. New models must be added here.
 *
 * A search is a model with its bounds, named `family/subject`. A mutant is a faulty variant of a
 * model, named `family: what is wrong`, which one of the invariants must detect. The commands
 * `check:models` and `check:model-mutants` select from these lists by family or by name.
 */

import type { Mutant, Search } from "../checker/search.ts";
import { CONTENDER_MUTANTS } from "../model-mutants/contender-mutants.ts";
import { ELECTION_MUTANTS } from "../model-mutants/election-mutants.ts";
import { JOINED_MUTANTS } from "../model-mutants/joined-mutants.ts";
import { LOGIN_MUTANTS } from "../model-mutants/login-mutants.ts";
import { RECONFIG_MUTANTS } from "../model-mutants/reconfig-mutants.ts";
import { ZAB_PRODUCTION_MUTANTS } from "../model-mutants/zab-mutants.ts";
import { CONTENDER_SEARCHES } from "../models/contender-model.ts";
import { ELECTION_SEARCHES } from "../models/election/election-searches.ts";
import { IDENTITY_MUTANTS, IDENTITY_SEARCHES } from "../models/identity-model.ts";
import { JOINED_SEARCHES } from "../models/joined/joined-searches.ts";
import { LOGIN_SEARCHES } from "../models/login/login-model.ts";
import { RECONFIG_SEARCHES } from "../models/reconfig/reconfig-searches.ts";
import { SERVERS_SEARCHES } from "../models/servers/servers-searches.ts";
import { ZAB_SEARCHES } from "../models/zab/zab-searches.ts";
import { ZAB_COUNTS } from "../models/zab-tla/zab-counts.ts";
import { boundsText, createModel } from "../models/zab-tla/zab-model.ts";
import { ZAB_MUTANTS } from "../models/zab-tla/zab-mutants.ts";
import { SPECIFIED } from "../models/zab-tla/zab-rules.ts";

/** Searches of ZooKeeper's protocol specification. Their known state counts verify the explorer. */
const zabTla: Search[] = ZAB_COUNTS.map(
  ({ bounds, epochs, text, symmetry, length, distinct, generated, depth }) => {
    const [servers, txns, timeouts, restarts] = bounds;
    const zabBounds = { servers, txns, timeouts, restarts, epochs };
    const rules = { ...SPECIFIED, restartNeedsTimeoutBudget: text === "apache" };

    const variant = [
      bounds.join(","),
      ...(text === "both" ? [] : [text]),
      ...(symmetry ? ["symmetry"] : []),
    ].join(" ");

    return {
      name: `zab-tla/${variant}`,
      bounds: boundsText(zabBounds),
      length,
      symmetry,
      load: async () => createModel({ bounds: zabBounds, rules }),
      expected: { distinct, generated, depth },
    };
  },
);

export const SEARCHES: readonly Search[] = [
  ...zabTla,
  ...ZAB_SEARCHES,
  ...LOGIN_SEARCHES,
  ...IDENTITY_SEARCHES,
  ...ELECTION_SEARCHES,
  ...JOINED_SEARCHES,
  ...RECONFIG_SEARCHES,
  ...CONTENDER_SEARCHES,
  ...SERVERS_SEARCHES,
];

export const MUTANTS: readonly Mutant[] = [
  ...ZAB_MUTANTS,
  ...ZAB_PRODUCTION_MUTANTS,
  ...LOGIN_MUTANTS,
  ...IDENTITY_MUTANTS,
  ...ELECTION_MUTANTS,
  ...JOINED_MUTANTS,
  ...RECONFIG_MUTANTS,
  ...CONTENDER_MUTANTS,
];

/** Throws if there is no such search. */
export function searchNamed(name: string): Search {
  const search = SEARCHES.find((candidate) => candidate.name === name);
  if (search === undefined) throw new Error(`There is no search named ${name}.`);
  return search;
}
