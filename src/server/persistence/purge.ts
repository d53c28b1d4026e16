import type { Reporter } from "../../common/io/environment.ts";
import type { DiskClient } from "./disk-client.ts";
import { type LogFile, logsOf, type SnapshotFile, snapshotsOf } from "./file-names.ts";
import { inspectSnapshot } from "./snapshot/snapshot-reader.ts";
import type { StorageFailure } from "./storage-facts.ts";

/**
 * Removes old logs, then old snapshots, oldest first and one at a time. A snapshot from a leader is the only sign that
 * txns are missing in the log before it, so it must outlive that log, even if a crash interrupts the purge. Disk errors
 * are reported but not fatal, since no needed file is lost. Always calls `over` at the end.
 */
export class Purge {
  readonly #disk: DiskClient;
  readonly #retain: number;
  readonly #report: Reporter;
  readonly #over: () => void;
  #cancelled = false;

  constructor(disk: DiskClient, retain: number, report: Reporter, over: () => void) {
    this.#disk = disk;
    this.#retain = retain;
    this.#report = report;
    this.#over = over;
  }

  start(): void {
    this.#disk.list("snap", (snapFailure, snapFiles) => {
      if (snapFailure !== null) return this.#failed(snapFailure);
      this.#disk.list("log", (logFailure, logFiles) => {
        if (logFailure !== null) return this.#failed(logFailure);
        this.#inspect(snapshotsOf(snapFiles), 0, [], logsOf(logFiles));
      });
    });
  }

  /** Removes nothing more and calls `over` at once. */
  cancel(): void {
    if (this.#cancelled) return;
    this.#cancelled = true;
    this.#over();
  }

  #inspect(all: readonly SnapshotFile[], index: number, valid: SnapshotFile[], logs: readonly LogFile[]): void {
    if (this.#cancelled) return;
    const file = all[index];
    if (file === undefined || valid.length === this.#retain) return this.#remove(all, valid, logs);
    inspectSnapshot(this.#disk, file, (verdict) => {
      if (verdict.type === "failed") return this.#failed(verdict.failure);
      if (verdict.type === "whole") valid.push(file);
      this.#inspect(all, index + 1, valid, logs);
    });
  }

  #remove(all: readonly SnapshotFile[], valid: readonly SnapshotFile[], logs: readonly LogFile[]): void {
    const plan = planPurge(all, valid, logs, this.#retain);
    const files = [
      ...plan.logs.map((file) => ({ area: "log", file }) as const),
      ...plan.snapshots.toReversed().map((file) => ({ area: "snap", file }) as const),
    ];
    if (files.length > 0) {
      const data = { code: "PURGE", files: files.map(({ area, file }) => `${area}/${file}`) };
      this.#report({ level: "info", message: "Old snapshots and logs are removed.", data });
    }
    const next = (index: number): void => {
      if (this.#cancelled) return;
      const file = files[index];
      if (file === undefined) return this.cancel();
      this.#disk.remove(file.area, file.file, (failure) => {
        if (failure !== null) this.#failed(failure);
        else next(index + 1);
      });
    };
    next(0);
  }

  #failed(failure: StorageFailure): void {
    if (this.#cancelled) return;
    this.#report({ level: "warn", message: `Purge stopped: ${failure.message}`, data: { code: failure.code } });
    this.cancel();
  }
}

// Determines the files that no recovery needs any more (PurgeTxnLog), by the zxids in their names, never by their age.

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
