/**
 * Writes a tree to the disk as the beginning of a new history, for a restore by the operator. It
 * counts as the initial history of its own epoch, which must be later than every epoch that this
 * server or its clients have seen. Files of the earlier history may remain, because they end before
 * it.
 *
 * No session continues: its client would rely on locks, watches and values of a history that no
 * longer exists.
 */
import { epochOf, MAX_EPOCH, makeZxid, type Zxid } from "../../../spec/vocabulary.ts";
import type { Environment } from "../../common/io/environment.ts";
import type { Database } from "../tree/database.ts";
import type { DiskClient } from "./disk-client.ts";
import { EpochFiles } from "./epoch-files.ts";
import type { Job } from "./job.ts";
import { writeSnapshot } from "./snapshot/snapshot-writer.ts";

/**
 * Number of elections that the old ensemble may have had after the backup. It is a constant, so
 * that all servers that are restored from one backup get the same history.
 */
const EPOCHS_SKIPPED = 1000;
/** Leaves epochs for the elections of the new ensemble. */
const MAX_FIRST_EPOCH = MAX_EPOCH - 100_000;

/** The epoch for a new history cannot be used. The message is a sentence for the operator. */
export class EpochError extends Error {
  override readonly name = "EpochError";
}

/**
 * The zxid at which a new history begins.
 * @param newest the last zxid that is known of the old history
 * @param given the operator's epoch, decimal or with 0x
 * @throws EpochError
 */
export function firstZxidAfter(newest: Zxid, given: string | null = null): Zxid {
  const last = epochOf(newest);
  const epoch = given === null ? last + EPOCHS_SKIPPED : Number(given);
  if (Number.isInteger(epoch) && epoch > last && epoch <= MAX_FIRST_EPOCH) {
    return makeZxid(epoch, 0);
  }
  throw new EpochError(
    `The new epoch must be a number from ${last + 1} to ${MAX_FIRST_EPOCH}, not ${given ?? epoch}.`,
  );
}

export interface NewHistoryOptions {
  readonly disk: DiskClient;
  /** Loses its sessions, ephemeral nodes and configuration. Must not be changed until the end. */
  readonly database: Database;
  /** From `firstZxidAfter`. */
  readonly zxid: Zxid;
  readonly environment: Environment;
}

export function removeEphemerals(database: Database, zxid: Zxid): void {
  for (const owner of [...database.ephemeralOwners()]) {
    for (const path of database.ephemeralsOf(owner)) database.edits.delete(path, zxid);
  }
}

export function* beginHistory({ disk, database, zxid, environment }: NewHistoryOptions): Job {
  const epochs = new EpochFiles(disk);
  removeEphemerals(database, zxid);
  database.sessions.clear();
  // The members of the new ensemble come from its own configuration.
  database.setConfigText("", 0 as Zxid, 0);
  database.lastProcessedZxid = zxid;
  // This promise is harmless if the process dies here. With it, the next start recognizes that the
  // snapshot belongs to the epoch after currentEpoch.
  yield* epochs.store("acceptedEpoch", epochOf(zxid));
  yield* writeSnapshot({ disk, database, environment, digestEnabled: true });
  yield* epochs.store("currentEpoch", epochOf(zxid));
}
