/**
 * The work of the two commands that change how a stopped server stands to its ensemble. With
 * `rejoin`, the server gives up its data in favour of the others'. With `force-new-ensemble`, it
 * gives up the others in favour of its data. Neither command deletes a txn.
 */
import type { Declaration } from "../../../spec/ensemble/standing.machine.ts";
import {
  type Epoch,
  epochOf,
  NO_EPOCH,
  type ServerId,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { COMMIT_MARK_FILE } from "../../server/persistence/commit-mark.ts";
import { EpochFiles } from "../../server/persistence/epoch-files.ts";
import { originIn, REPAIR_METADATA, votersIn } from "../../server/persistence/epoch-metadata.ts";
import { IDENTITY_FILE } from "../../server/persistence/identity-file.ts";
import { remove, write } from "../../server/persistence/job.ts";
import { placed, setAside } from "../../server/persistence/set-aside.ts";
import type { DataDirectory } from "./data-directory.ts";
import { runJob } from "./disk-calls.ts";
import { Refusal } from "./refusal.ts";

/**
 * Makes the server count as damaged, so that it has no vote and is repaired
 * (docs/design/repair.md). It renames its files only when a quorum of other servers has a leader.
 */
export async function revokeVote(directory: DataDirectory): Promise<void> {
  const { disk } = directory;
  const epochs = new EpochFiles(disk);
  const promise = await promiseOf(directory);

  // The vote goes first, because the next two steps may make the server forget something.
  await runJob(epochs.store("currentEpoch", NO_EPOCH, REPAIR_METADATA));
  await runJob(epochs.store("acceptedEpoch", promise));
  await runJob(remove(disk, "snap", IDENTITY_FILE));
}

/**
 * Makes the server an empty one, and renames its files with `prefix`. This is for a server without
 * which the others are no quorum, as one of two. They have acknowledged every committed txn too.
 */
export async function startAfresh(directory: DataDirectory, prefix: string): Promise<void> {
  const { disk } = directory;
  const files = [
    ...placed("log", await directory.logs()),
    ...placed("snap", await directory.snapshots()),
  ];

  // If the command is interrupted, the server does not start with the remaining files.
  await revokeVote(directory);
  await runJob(setAside(disk, files, prefix));
  for (const area of ["log", "snap"] as const) await runJob(remove(disk, area, COMMIT_MARK_FILE));
  await runJob(new EpochFiles(disk).store("currentEpoch", 0 as Epoch));
}

/** The latest epoch that the server may have promised to follow, as far as any file shows. */
async function promiseOf(directory: DataDirectory): Promise<Epoch> {
  const { acceptedEpoch, currentEpoch, epochMetadata } = await directory.readEpochFiles();

  // A restore has written this epoch, and no leader has asked for it. It would only keep the server
  // from joining the present leader.
  if (originIn(epochMetadata) === "restored" && acceptedEpoch === currentEpoch) return 0 as Epoch;
  if (epochMetadata === REPAIR_METADATA) return acceptedEpoch;

  const lastZxid = Math.max(0, await directory.lastZxid()) as Zxid;
  return Math.max(acceptedEpoch, currentEpoch ?? 0, epochOf(lastZxid)) as Epoch;
}

/**
 * Makes the server forget the voters under which it has last served, so that it needs only a quorum
 * of those in its configuration. At its next start, it also waits for no server with data.
 * @param options.hasOtherVoters whether its configuration names servers that may have data
 * @returns the voters that it has forgotten
 * @throws Refusal if the new ensemble could have no whole history
 */
export async function forgetVoters(
  directory: DataDirectory,
  { hasOtherVoters = false } = {},
): Promise<readonly ServerId[]> {
  const { disk } = directory;
  const { currentEpoch, epochMetadata } = await directory.readEpochFiles();

  // A directory without epoch files is not that of a server that waits, so its path may be wrong.
  const mayBeEmpty = hasOtherVoters && currentEpoch !== null;
  if (epochMetadata === REPAIR_METADATA || (currentEpoch === NO_EPOCH && !mayBeEmpty)) {
    throw new Refusal(
      "This server was waiting for the data of the others, so its history may be incomplete. " +
        "Continue from another server, or see `zoetrope salvage --help`.",
    );
  }
  if ((await directory.lastZxid()) <= 0 && !mayBeEmpty) {
    throw new Refusal(
      "This server has no transaction on its disk, so the new ensemble would be empty. Check " +
        "its dataDir. An observer stores transactions only with syncEnabled=true.",
    );
  }

  const voters = votersIn(epochMetadata);
  if (voters.length > 0 && currentEpoch !== null) {
    await runJob(new EpochFiles(disk).store("currentEpoch", currentEpoch));
  }

  const declaration: Declaration = "force-new-ensemble";
  await runJob(write(disk, "data", declaration, 0, [], { sync: true }));
  return voters;
}
