import type { Logger } from "../../common/io/environment.ts";
import type { DiskClient } from "./disk-client.ts";
import { type LogFile, logsOf, type SnapshotFile, snapshotsOf } from "./file-names.ts";
import { failureOf, type Job, list, remove } from "./job.ts";
import { inspectSnapshot } from "./snapshot/snapshot-reader.ts";

/**
 * Removes old logs, then old snapshots, oldest first and one at a time. A snapshot from a leader is
 * the only sign that txns are missing in the log before it, so it must outlive that log, even if a
 * crash interrupts the purge. Disk errors are only reported, since no needed file is lost.
 */
export function* purge(disk: DiskClient, retain: number, logger: Logger): Job {
  const failure = yield* failureOf(removeOldFiles(disk, retain, logger));
  if (failure !== null) {
    logger({
      level: "warn",
      message: `Purge stopped: ${failure.message}`,
      data: { code: failure.code },
    });
  }
}

/** The same, but a disk error is thrown. */
export function* removeOldFiles(disk: DiskClient, retain: number, logger: Logger): Job {
  const snapshots = snapshotsOf(yield* list(disk, "snap"));
  const logs = logsOf(yield* list(disk, "log"));
  const valid: SnapshotFile[] = [];
  for (const file of snapshots) {
    if (valid.length < retain && (yield* inspectSnapshot(disk, file)).type === "whole") {
      valid.push(file);
    }
  }
  const plan = planPurge(snapshots, valid, logs, retain);
  const files = [
    ...plan.logs.map((file) => ({ area: "log", file }) as const),
    ...plan.snapshots.toReversed().map((file) => ({ area: "snap", file }) as const),
  ];
  if (files.length === 0) return;
  const data = { code: "PURGE", files: files.map(({ area, file }) => `${area}/${file}`) };
  logger({ level: "info", message: "Old snapshots and logs are removed.", data });
  for (const { area, file } of files) yield* remove(disk, area, file);
}

// Determines the files that no recovery needs any more (PurgeTxnLog), by the zxids in their names,
// never by their age.

export interface PurgePlan {
  readonly snapshots: readonly string[];
  readonly logs: readonly string[];
}

const NOTHING: PurgePlan = { snapshots: [], logs: [] };

/**
 * Keeps the `retain` newest valid snapshots, and every log from the newest one that starts at or
 * before the oldest of these snapshots, since that log may contain the txns right after it. Removes
 * nothing if there are fewer valid snapshots.
 *
 * @param valid snapshots whose last bytes are valid, newest first; at least the `retain` newest of
 * them
 */
export function planPurge(
  all: readonly SnapshotFile[],
  valid: readonly SnapshotFile[],
  logs: readonly LogFile[],
  retain: number,
): PurgePlan {
  const oldestKept = valid[retain - 1];
  if (oldestKept === undefined) return NOTHING;
  const { zxid } = oldestKept;
  const firstKept = logs.findLast((log) => log.zxid <= zxid)?.zxid ?? zxid;
  return {
    snapshots: all.filter((snapshot) => snapshot.zxid < zxid).map((snapshot) => snapshot.name),
    logs: logs.filter((log) => log.zxid < firstKept).map((log) => log.name),
  };
}
