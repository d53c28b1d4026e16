/** Finds the cases of the check `crowds` by their names. */

import { type Case, LATE_LEASES } from "./case.ts";
import { COSTS, caseOfCost } from "./costs/index.ts";
import { drawCrowd } from "./crowd.ts";
import { caseOfCrowd } from "./crowd-load.ts";
import { NAMED_CROWDS } from "./named-crowds.ts";

export const NAMED_CASES: readonly Case[] = [
  ...Object.entries(NAMED_CROWDS).map(([name, crowd]) => caseOfCrowd(name, crowd)),
  ...COSTS.map(caseOfCost),
];

/** Servers that are not throttled must confirm the leases of this many clients in time. */
const MODEST_CROWD = 1000;

export function caseOfSeed(seed: number): Case {
  const crowd = drawCrowd(seed);

  // Only a lack of CPU time excuses late leases. A slow disk does not, because a confirmation needs
  // no disk. And a standalone server needs no confirmation.
  const mayLackCpu = crowd.cpuShare !== undefined || crowd.clients > MODEST_CROWD;
  const isMarked = crowd.servers > 1 && mayLackCpu;
  return caseOfCrowd(`seed-${seed}`, isMarked ? { ...crowd, knownFault: LATE_LEASES } : crowd);
}

/** A drawn crowd has a name too, such as `seed-7`. */
export function findCase(name: string): Case | undefined {
  const seed = /^seed-(\d+)$/.exec(name)?.[1];
  if (seed !== undefined) return caseOfSeed(Number(seed));

  return NAMED_CASES.find((candidate) => candidate.name === name);
}
