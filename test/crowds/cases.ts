/** Finds the cases of the check `crowds` by their names. */

import type { Case } from "./case.ts";
import { COSTS, caseOfCost } from "./costs/index.ts";
import { drawCrowd } from "./crowd.ts";
import { caseOfCrowd } from "./crowd-load.ts";
import { NAMED_CROWDS } from "./named-crowds.ts";
import { isWithinRule } from "./sizing.ts";

export const NAMED_CASES: readonly Case[] = [
  ...Object.entries(NAMED_CROWDS).map(([name, crowd]) => caseOfCrowd(name, crowd)),
  ...COSTS.map(caseOfCost),
];

export function caseOfSeed(seed: number): Case {
  const crowd = drawCrowd(seed);
  return { ...caseOfCrowd(`seed-${seed}`, crowd), isOversized: !isWithinRule(crowd) };
}

/** A drawn crowd has a name too, such as `seed-7`. */
export function findCase(name: string): Case | undefined {
  const seed = /^seed-(\d+)$/.exec(name)?.[1];
  if (seed !== undefined) return caseOfSeed(Number(seed));

  return NAMED_CASES.find((candidate) => candidate.name === name);
}
