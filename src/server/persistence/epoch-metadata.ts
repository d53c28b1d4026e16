/**
 * The *epoch metadata* is the second line of the file `currentEpoch`. It says how the directory was
 * last used, and is one of these:
 *
 * - a JSON array with the configurations that have decided the epoch;
 * - `standalone` or `restored`, the origin of a history that no ensemble has accepted yet;
 * - `repair`: the server has given up its vote, and has not acknowledged a leader's history since.
 *
 * Apache ZooKeeper ignores the line, and removes it with its next write of the file.
 */
import type { Origin } from "../../../spec/ensemble/histories.ts";
import { type QuorumConfig, votersOf } from "../../../spec/quorum.ts";
import type { ServerId } from "../../../spec/vocabulary.ts";

export const REPAIR_METADATA = "repair";

/** Says only that the file is not Apache's. */
export const NO_CONFIGURATIONS = "[]";

export function originIn(epochMetadata: string | null): Origin {
  const isOrigin = epochMetadata === "standalone" || epochMetadata === "restored";
  return isOrigin ? epochMetadata : "ensemble";
}

/** The configurations in epoch metadata; null if it has no valid ones. */
export function parseConfigurations(epochMetadata: string | null): readonly QuorumConfig[] | null {
  if (epochMetadata === null || !epochMetadata.startsWith("[")) return null;

  try {
    const configurations = JSON.parse(epochMetadata) as readonly QuorumConfig[];
    const isValid = configurations.every(
      ({ voters }) => Array.isArray(voters) && voters.every(Number.isInteger),
    );
    return isValid ? configurations : null;
  } catch {
    return null;
  }
}

/** The voters of all these configurations, in ascending order. */
export function votersIn(epochMetadata: string | null): ServerId[] {
  const voters = (parseConfigurations(epochMetadata) ?? []).flatMap((one) => votersOf(one));
  return [...new Set(voters)].sort((a, b) => a - b);
}
