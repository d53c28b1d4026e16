/**
 * Removes everything after a zxid from the disk, without loading the database. This is needed when
 * a leader's tree (SNAP) replaces this server's history, which may have txns that no leader ever
 * committed.
 *
 * Those txns must leave the log before the leader's snapshot gets its name, or a restart would
 * replay them. Later snapshots are removed only afterwards, because until then they may be the only
 * files with some committed txns.
 */
import type { Zxid } from "../../../../spec/vocabulary.ts";
import type { DiskClient } from "../disk-client.ts";
import { logsOf, snapshotsOf } from "../file-names.ts";
import { type Job, list, remove, truncateLog } from "../job.ts";
import { LogCursor } from "./log-cursor.ts";

/** Removes the txns after `zxid` from the logs. */
export function* cutLogAfter(disk: DiskClient, zxid: Zxid): Job {
  const logs = logsOf(yield* list(disk, "log"));

  // The newest file goes first, so that a crash at any point leaves a history without gaps.
  for (const file of logs.toReversed()) {
    if (file.zxid > zxid) yield* remove(disk, "log", file.name);
  }

  const lastKept = logs.findLast((file) => file.zxid <= zxid);
  if (lastKept === undefined) return;

  const length = yield* lengthUpTo(new LogCursor(disk, lastKept), zxid);
  yield* truncateLog(disk, lastKept.name, length);
}

/** Removes the snapshots that are named after a later txn than `zxid`. */
export function* removeSnapshotsAfter(disk: DiskClient, zxid: Zxid): Job {
  const snapshots = snapshotsOf(yield* list(disk, "snap"));

  // The newest one goes last. An older one may belong to yet another history, which a crash must
  // not bring back.
  for (const file of snapshots.toReversed()) {
    if (file.zxid > zxid) yield* remove(disk, "snap", file.name);
  }
}

/** The offset at which the records up to `zxid` end. */
function* lengthUpTo(log: LogCursor, zxid: Zxid): Job<number> {
  while (yield* log.read()) {
    while (log.next()) {
      if (log.zxid > zxid) return log.offset;
    }
  }

  return log.end.length;
}
