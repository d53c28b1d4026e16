/**
 * Removes the snapshots and logs that no recovery needs any more (PurgeTxnLog). The decision
 * depends on the zxids in their names, never on their age.
 */
import type { Logger } from "../../common/io/environment.ts";
import type { DiskClient } from "./disk-client.ts";
import { type LogFile, logsOf, type SnapshotFile, snapshotsOf } from "./file-names.ts";
import { failureOf, type Job, list, remove } from "./job.ts";
import { inspectSnapshot } from "./snapshot/snapshot-reader.ts";
import { isSealed } from "./verify-file.ts";

/** The names of the files to remove. */
export interface PurgePlan {
  readonly snapshots: readonly string[];
  readonly logs: readonly string[];
}

const NOTHING: PurgePlan = { snapshots: [], logs: [] };

/** `removeOldFiles` for a running server. A disk error is only logged: no needed file is lost. */
export function* purge(disk: DiskClient, retainCount: number, logger: Logger): Job {
  const failure = yield* failureOf(removeOldFiles(disk, retainCount, logger));
  if (failure === null) return;

  logger({
    level: "warn",
    message: `Removing old snapshots and logs failed: ${failure.message}`,
    data: { code: failure.code },
  });
}

/**
 * Removes all but the newest `retainCount` valid snapshots and the logs that these need.
 * @throws StorageError
 */
export function* removeOldFiles(disk: DiskClient, retainCount: number, logger: Logger): Job {
  const snapshots = snapshotsOf(yield* list(disk, "snap"));
  const logs = logsOf(yield* list(disk, "log"));

  // Reading a snapshot is expensive, so first see whether anything is old enough.
  const atMost = planPurge(snapshots, snapshots, logs, retainCount);
  if (atMost.snapshots.length + atMost.logs.length === 0) return;

  // An incomplete snapshot must not count, or the last usable one could be removed in its favour.
  const valid: SnapshotFile[] = [];
  for (const file of snapshots) {
    if (valid.length >= retainCount) break;

    const verdict = yield* inspectSnapshot(disk, file);
    if (verdict.type !== "whole") continue;

    // No recovery goes back past an intact snapshot, so only the oldest one that stays is verified.
    const isOldest = valid.length === retainCount - 1;
    if (!isOldest || (yield* isSealed(disk, file))) {
      valid.push(file);
    } else {
      const message = `The checksum of snap/${file.name} does not match, so older files are kept.`;
      logger({ level: "warn", message, data: { code: "BAD_SNAPSHOT" } });
    }
  }

  // Logs go first, then snapshots, each oldest first and one at a time. A snapshot from a leader is
  // the only sign that txns are missing in the log before it, so it must outlive that log, even if
  // a crash interrupts the purge.
  const plan = planPurge(snapshots, valid, logs, retainCount);
  const files = [
    ...plan.logs.map((file) => ({ area: "log", file }) as const),
    ...plan.snapshots.toReversed().map((file) => ({ area: "snap", file }) as const),
  ];
  if (files.length === 0) return;

  const data = { code: "PURGE", files: files.map(({ area, file }) => `${area}/${file}`) };
  logger({ level: "info", message: "Removed old snapshots and logs.", data });
  for (const { area, file } of files) yield* remove(disk, area, file);
}

/**
 * Keeps the newest `retainCount` valid snapshots, and the logs that are needed to replay from the
 * oldest of them. Removes nothing if there are fewer valid snapshots.
 *
 * @param snapshots all snapshots, newest first
 * @param valid those that look complete, newest first; the newest `retainCount` are enough
 * @param logs all logs, oldest first
 */
export function planPurge(
  snapshots: readonly SnapshotFile[],
  valid: readonly SnapshotFile[],
  logs: readonly LogFile[],
  retainCount: number,
): PurgePlan {
  const oldestKept = valid[retainCount - 1];
  if (oldestKept === undefined) return NOTHING;

  // The newest log that starts at or before that snapshot may contain the txns right after it.
  const { zxid } = oldestKept;
  const firstKept = logs.findLast((log) => log.zxid <= zxid)?.zxid ?? zxid;

  return {
    snapshots: snapshots.filter((file) => file.zxid < zxid).map((file) => file.name),
    logs: logs.filter((log) => log.zxid < firstKept).map((log) => log.name),
  };
}
