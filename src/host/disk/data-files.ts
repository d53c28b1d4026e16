/**
 * Lists the data directories for monitoring commands such as `dirs`. Monitors ask most urgently
 * when the volume is in trouble, so neither its delays nor its errors may reach the server.
 */
import type { Stats } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import type { DataFiles } from "../../server/admin/view.ts";
import { snapshotsOf } from "../../server/persistence/file-names.ts";
import type { DiskDirs } from "./disk.ts";

/** If a listing takes longer, monitors get the figures of the one before. */
const MAX_WAIT_MS = 1000;

export class DataFilesListing {
  /** What the last complete listing has found. */
  latest: DataFiles = { dataDirBytes: -1, logDirBytes: -1, lastSnapshot: null };

  readonly #dirs: DiskDirs;

  /** The wait for the listing that is under way; null if there is none. */
  #wait: Promise<void> | null = null;

  constructor(dirs: DiskDirs) {
    this.#dirs = dirs;
  }

  /**
   * Resolves when `latest` is up to date, or after a second. All callers share one listing, so they
   * occupy only one of the threads that also write the log.
   */
  refresh(): Promise<void> {
    this.#wait ??= new Promise((resolve) => {
      const timer = setTimeout(resolve, MAX_WAIT_MS).unref();
      void this.#list().then((found) => {
        clearTimeout(timer);
        this.latest = found;
        this.#wait = null;
        resolve();
      });
    });
    return this.#wait;
  }

  async #list(): Promise<DataFiles> {
    const { snap, log } = this.#dirs;
    const inSnap = await examine(snap);
    const inLog = log === snap ? inSnap : await examine(log);

    return {
      dataDirBytes: totalBytes(inSnap),
      logDirBytes: totalBytes(inLog),
      lastSnapshot: inSnap && lastSnapshot(inSnap),
    };
  }
}

/**
 * The files of a directory by their names; null if it cannot be read. An entry that cannot be
 * examined is left out, as in Apache ZooKeeper. A purge may just have removed it.
 */
async function examine(directory: string): Promise<Map<string, Stats> | null> {
  const names = await readdir(directory).catch(() => null);
  if (names === null) return null;

  const files = new Map<string, Stats>();
  for (const name of names) {
    const stats = await stat(join(directory, name)).catch(() => null);
    if (stats?.isFile()) files.set(name, stats);
  }
  return files;
}

function totalBytes(files: Map<string, Stats> | null): number {
  return files === null ? -1 : [...files.values()].reduce((sum, { size }) => sum + size, 0);
}

function lastSnapshot(files: Map<string, Stats>): DataFiles["lastSnapshot"] {
  const [last] = snapshotsOf([...files].map(([name, { size }]) => ({ name, size })));
  return last === undefined ? null : { zxid: last.zxid, takenAtMs: files.get(last.name)!.mtimeMs };
}
