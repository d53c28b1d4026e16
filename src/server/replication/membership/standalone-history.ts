/**
 * Protects acknowledged writes when an operator changes a server from standalone mode to an
 * ensemble, or back. The "epoch metadata" in the second line of the file `currentEpoch` shows how
 * the data directory was used last. The texts here tell the operator why the server does not
 * continue with it, and what to do.
 */
import { votersOf } from "../../../../spec/quorum.ts";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import { REPAIR_METADATA } from "../../persistence/storage-facts.ts";
import { parseConfigurations } from "./joint-configuration.ts";

/**
 * A server that belonged to an ensemble may lack writes that the others have acknowledged.
 * @param epochMetadata the epoch metadata
 * @returns why the server must not run standalone, or null if it may
 */
export function refusalToRunStandalone(
  epochMetadata: string | null,
  dataDir: string,
): string | null {
  if (epochMetadata === REPAIR_METADATA) {
    return (
      "this directory belongs to an ensemble, and its history is incomplete because a repair has " +
      "begun. Start the server with its configuration again"
    );
  }

  const voters = (parseConfigurations(epochMetadata) ?? []).flatMap((configuration) =>
    votersOf(configuration),
  );
  const members: readonly ServerId[] = [...new Set(voters)].sort((a, b) => a - b);
  if (members.length < 2) return null;

  return (
    `this directory belongs to an ensemble of the servers ${members.join(", ")}; ` +
    "alone, this server may lack writes that the others acknowledged. " +
    "Start it with its configuration again, or, to continue with the data that it has, run: " +
    forgetConfigurationsCommand(dataDir)
  );
}

/**
 * The command after which only the configuration in the files counts. Recovery takes the epoch from
 * the log; `acceptedEpoch` stays, so that no epoch is used twice.
 */
export function forgetConfigurationsCommand(dataDir: string): string {
  return `rm ${dataDir}/version-2/currentEpoch`;
}

/** Message for a server whose standalone history would be replaced by that of a leader. */
export const STANDALONE_HISTORY_AT_STAKE =
  "this server acknowledged its history as a standalone server, " +
  "and the ensemble in its configuration was founded without it: " +
  "joining would lose those writes. " +
  "Stop the other servers, empty their data directories if their data is not needed, and " +
  "start this server together with them; " +
  "or empty this server's directory if its writes are not needed";
