/** The exceptions to the rule of witnesses (docs/proof.md), as the refinement check sees them. */
import { WORTH } from "../../spec/ensemble/standing.ts";
import type { PeerContext } from "../../spec/peer/setup.ts";
import { votersOf } from "../../spec/quorum.ts";
import { EMPTY } from "./abstract-state/histories.ts";

/**
 * Whether a leader may do without witnesses: its ensemble looks new, or an operator has said so.
 * @param counted the followers whose promises it relies on
 * @param tree its history
 */
export function beginsAnew(
  { self, quorum, standings }: PeerContext,
  counted: readonly number[],
  tree: number,
): boolean {
  const isComplete = votersOf(quorum).every((id) => id === self || counted.includes(id));
  const isWaived = Object.values(standings).some(
    (standing) => WORTH[standing].waives !== "nothing",
  );
  return (isComplete && tree === EMPTY) || isWaived;
}
