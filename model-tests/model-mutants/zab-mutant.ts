/**
 * The form in which the mutants of the Zab model are written, and its conversion to what the model
 * checker runs. A mutant replaces some of a server's charts or classes by faulty ones.
 */

import { ZAB_LIVENESS } from "../../spec/invariants/zab.invariants.ts";
import type { Mutant } from "../checker/search.ts";
import type { ZabProperties } from "../models/zab/abstract.ts";
import type { ZabBounds } from "../models/zab/layout.ts";
import { PRODUCTION, type ZabParts } from "../models/zab/server/member.ts";
import { ALL_PROPERTIES, boundsText, zabModel } from "../models/zab/zab-model.ts";
import { ONE_CRASH, REPAIR_PROPERTIES } from "../models/zab/zab-searches.ts";

export interface ZabMutant {
  readonly name: string;
  /** What is wrong, and what harm it does. */
  readonly story: string;
  /** The faulty replacements. */
  readonly parts: Partial<ZabParts>;
  /** In addition to the default of one crash, one txn and two epochs. */
  readonly bounds?: Partial<ZabBounds>;
  /** The property that must detect the mutant. */
  readonly killer: string;
  /** Number of states in the shortest counterexample. */
  readonly depth: number;
  /** Whether to check only the assigned invariant, because another one fails first. */
  readonly checksKillerOnly?: boolean;
}

function withKillerOnly(killer: string, { always, neverStep }: ZabProperties): ZabProperties {
  const isKiller = ({ id, name }: { readonly id: string; readonly name: string }) =>
    `${id} ${name}` === killer;
  return {
    always: always.filter(isKiller),
    neverStep: neverStep.filter(isKiller),
    sometimes: [],
    reachable: ZAB_LIVENESS.filter(isKiller),
  };
}

export function asMutant(mutant: ZabMutant): Mutant {
  const { name, story, killer, depth, checksKillerOnly = false } = mutant;
  const bounds = { ...ONE_CRASH, ...mutant.bounds };
  const all = bounds.repairs ? REPAIR_PROPERTIES : ALL_PROPERTIES;
  const properties = checksKillerOnly ? withKillerOnly(killer, all) : all;

  const parts = { ...PRODUCTION, ...mutant.parts };
  const load = async () => zabModel({ bounds, parts, properties });
  return { name, story, killer, depth, bounds: boundsText(bounds), symmetry: true, load };
}
