/** All checks and mutants, by name. New models must be added here. */

import type { Check, Mutant } from "../checker/search.ts";
import { CLIENT_MUTANTS } from "../model-mutants/client-mutants.ts";
import { CONTENDER_MUTANTS } from "../model-mutants/contender-mutants.ts";
import { ELECTION_MUTANTS } from "../model-mutants/election-mutants.ts";
import { JOINED_MUTANTS } from "../model-mutants/joined-mutants.ts";
import { LOGIN_MUTANTS } from "../model-mutants/login-mutants.ts";
import { RECONFIG_MUTANTS } from "../model-mutants/reconfig-mutants.ts";
import { ZAB_PRODUCTION_MUTANTS } from "../model-mutants/zab-mutants.ts";
import { CLIENT_CHECKS } from "../models/client-searches.ts";
import { CONTENDER_CHECKS } from "../models/contender-model.ts";
import { ELECTION_CHECKS } from "../models/election/election-searches.ts";
import { IDENTITY_CHECKS, IDENTITY_MUTANTS } from "../models/identity-model.ts";
import { JOINED_CHECKS } from "../models/joined/joined-searches.ts";
import { LOGIN_CHECKS } from "../models/login/login-model.ts";
import { RECONFIG_CHECKS } from "../models/reconfig/reconfig-searches.ts";
import { SERVERS_CHECKS } from "../models/servers/servers-searches.ts";
import { ZAB_CHECKS } from "../models/zab/zab-searches.ts";
import { ZAB_COUNTS } from "../models/zab-tla/zab-counts.ts";
import { boundsText, createModel } from "../models/zab-tla/zab-model.ts";
import { ZAB_MUTANTS } from "../models/zab-tla/zab-mutants.ts";
import { SPECIFIED } from "../models/zab-tla/zab-rules.ts";

/** ZooKeeper's protocol specification. Its known state counts verify the explorer. */
const zabTla: Check[] = ZAB_COUNTS.map(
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

export const CHECKS: readonly Check[] = [
  ...zabTla,
  ...ZAB_CHECKS,
  ...LOGIN_CHECKS,
  ...IDENTITY_CHECKS,
  ...ELECTION_CHECKS,
  ...JOINED_CHECKS,
  ...RECONFIG_CHECKS,
  ...CLIENT_CHECKS,
  ...CONTENDER_CHECKS,
  ...SERVERS_CHECKS,
];

export const MUTANTS: readonly Mutant[] = [
  ...ZAB_MUTANTS,
  ...ZAB_PRODUCTION_MUTANTS,
  ...LOGIN_MUTANTS,
  ...IDENTITY_MUTANTS,
  ...ELECTION_MUTANTS,
  ...JOINED_MUTANTS,
  ...RECONFIG_MUTANTS,
  ...CLIENT_MUTANTS,
  ...CONTENDER_MUTANTS,
];

export function checkNamed(name: string): Check {
  const check = CHECKS.find((candidate) => candidate.name === name);
  if (check === undefined) throw new Error(`There is no check named ${name}.`);
  return check;
}
