/**
 * Writes a tree to the disk as the beginning of a new history, when an operator restores a backup.
 *
 * The tree counts as the initial history of an epoch of its own. That epoch must be later than
 * every epoch that this server or its clients have seen, so that no zxid is used twice. The files
 * of the earlier history may remain, because they end before the new one.
 *
 * The history is marked as restored. With that origin it cannot replace the data of intact servers,
 * however late its epoch is (spec/ensemble/histories.ts).
 */
import { epochOf, MAX_EPOCH, makeZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { required } from "../../common/assert.ts";
import type { Environment } from "../../common/io/environment.ts";
import { OPEN_ACL_KEY } from "../tree/acl/acl-cache.ts";
import { nodesBelow } from "../tree/data-tree.ts";
import type { Database } from "../tree/database.ts";
import { crc32 } from "../tree/store/crc32.ts";
import type { DiskClient } from "./disk-client.ts";
import { EpochFiles } from "./epoch-files.ts";
import { IDENTITY_FILE } from "./identity-file.ts";
import { type Job, remove } from "./job.ts";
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
 * @param givenEpoch the epoch that the operator has chosen, decimal or with 0x
 * @throws EpochError
 */
export function firstZxidAfter(newest: Zxid, givenEpoch: string | null = null): Zxid {
  const lastEpoch = epochOf(newest);
  const epoch = givenEpoch === null ? lastEpoch + EPOCHS_SKIPPED : Number(givenEpoch);

  const isUsable = Number.isInteger(epoch) && epoch > lastEpoch && epoch <= MAX_FIRST_EPOCH;
  if (!isUsable) {
    const range = `from ${lastEpoch + 1} to ${MAX_FIRST_EPOCH}`;
    throw new EpochError(`The new epoch must be a number ${range}, not ${givenEpoch ?? epoch}.`);
  }

  return makeZxid(epoch, 0);
}

export interface NewHistoryOptions {
  readonly disk: DiskClient;
  /**
   * The tree to write. It loses its sessions, ephemeral nodes and configuration, and nothing else
   * may change it until the job has ended.
   */
  readonly database: Database;
  /** The first zxid of the new history, from `firstZxidAfter`. */
  readonly zxid: Zxid;
  /** The id of the new ensemble. Without one, its servers choose it in their first election. */
  readonly ensembleId?: string | null;
  readonly environment: Environment;
}

/** Deletes all ephemeral nodes, as if a txn with this zxid had done it. */
export function removeEphemerals(database: Database, zxid: Zxid): void {
  for (const owner of [...database.ephemeralOwners()]) {
    for (const path of database.ephemeralsOf(owner)) database.edits.delete(path, zxid);
  }
}

/** Writes the epoch files and the first snapshot of the new history. */
export function* beginHistory(options: NewHistoryOptions): Job {
  const { disk, database, zxid, ensembleId = null, environment } = options;
  const epochs = new EpochFiles(disk);

  // No session continues: its client would rely on locks, watches and values of a history that no
  // longer exists.
  removeEphemerals(database, zxid);
  database.sessions.clear();

  // The members of the new ensemble come from its own configuration.
  database.setConfigText("", 0 as Zxid, 0);
  database.lastProcessedZxid = zxid;

  // Each server is restored at another moment, so only the tree can show that they belong together.
  // A salvage writes one database to several directories, so it may have this period already.
  const { periods, lastChange } = database.lineage.current;
  const earlier = periods.filter(({ last }) => last < zxid);
  const restore = { writer: "restore", first: zxid, last: zxid, id: checksumOf(database) } as const;
  database.lineage.adopt({ periods: [...earlier, restore], lastChange, lastTxnId: null });

  // The epoch files go first. If the process dies before the snapshot, the old history only counts
  // as a restored one, and cannot win an election with the new epoch.
  yield* epochs.store("acceptedEpoch", epochOf(zxid));
  yield* epochs.store("currentEpoch", epochOf(zxid), "restored");
  yield* writeSnapshot({ disk, database, environment, ensembleId, digestEnabled: true });

  // The old id must not stay. If the snapshot has a new one, the server stores that at its start.
  yield* remove(disk, "snap", IDENTITY_FILE);
}

/** The tree's digest, and what that leaves out: the ACLs, and the nodes below /zookeeper. */
function checksumOf({ tree, store, digest }: Database): string {
  let sum = required(digest, "A tree that is restored has a digest.").lo >>> 0;

  for (const node of nodesBelow(tree, tree.root)) {
    const isSystem = store.isSystem(node);
    if (!isSystem && tree.aclKey(node) === OPEN_ACL_KEY) continue;

    const content = [tree.path(node), tree.acl(node), isSystem ? tree.data(node) : null];
    const bytes = Buffer.from(JSON.stringify(content));
    sum = (sum + crc32(bytes, 0, bytes.length, 0)) >>> 0;
  }
  return sum.toString(16);
}
