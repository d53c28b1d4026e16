/**
 * Determines the files that no recovery needs any more (PurgeTxnLog), by the zxids in their names, never by their age.
 */
import type { LogFile, SnapshotFile } from "./file-names.ts";

export interface PurgePlan {
  readonly snapshots: readonly string[];
  readonly logs: readonly string[];
}

const NOTHING: PurgePlan = { snapshots: [], logs: [] };

/**
 * Keeps the `retain` newest valid snapshots, and every log from the newest one that starts at or before the oldest of
 * these snapshots, since that log may contain the txns right after it. Removes nothing if there are fewer valid
 * snapshots.
 *
 * @param valid snapshots whose last bytes are valid, newest first; at least the `retain` newest of them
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
