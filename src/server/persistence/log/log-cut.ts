/**
 * Removes everything after a zxid from the log on disk, without loading the database. After a SNAP
 * has replaced this server's history, its log may contain txns that no leader ever committed. They
 * must be removed before the snapshot appears, or a restart would replay them. Later snapshots are
 * removed only after it has appeared, because they may have committed txns that are not in the log.
 */
import type { Zxid } from "../../../../spec/vocabulary.ts";
import type { DiskClient } from "../disk-client.ts";
import { logsOf, snapshotsOf } from "../file-names.ts";
import { type Job, list, remove, truncate } from "../job.ts";
import { LogCursor } from "./log-cursor.ts";

/**
 * Cuts the newest file first, as in recovery, so that a crash at any point leaves a history without
 * gaps.
 */
export function* cutLogAfter(disk: DiskClient, zxid: Zxid): Job {
  const logs = logsOf(yield* list(disk, "log"));
  for (const file of logs.toReversed()) if (file.zxid > zxid) yield* remove(disk, "log", file.name);
  const last = logs.findLast((file) => file.zxid <= zxid);
  if (last !== undefined) {
    yield* truncate(disk, "log", last.name, yield* lengthUpTo(new LogCursor(disk, last), zxid));
  }
}

/**
 * Removes the newest one last. An older one may be of yet another history, which a crash must not
 * bring back.
 */
export function* removeSnapshotsAfter(disk: DiskClient, zxid: Zxid): Job {
  const snapshots = snapshotsOf(yield* list(disk, "snap"));
  for (const file of snapshots.toReversed()) {
    if (file.zxid > zxid) yield* remove(disk, "snap", file.name);
  }
}

function* lengthUpTo(log: LogCursor, zxid: Zxid): Job<number> {
  while (yield* log.read()) while (log.next()) if (log.zxid > zxid) return log.offset;
  return log.end.length;
}
