/**
 * Finds the files that an operator's argument refers to: a zoo.cfg, a data directory, a backup, its
 * version-2, or a single log or snapshot.
 */
import { chmodSync, existsSync, mkdirSync, readdirSync, type Stats, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import type { Environment } from "../../../common/io/environment.ts";
import { loadConfig } from "../../../host/config/load-config.ts";
import { checkLogDirectory, hasLostLog } from "../../../host/disk/directory-marks.ts";
import { type DiskDirs, diskDirs, NodeDisk, OWNER_ONLY } from "../../../host/disk/disk.ts";
import { copyPermissions } from "../../../host/disk/files.ts";
import { storageConfig } from "../../../server/config/storage-config.ts";
import { DiskClient } from "../../../server/persistence/disk-client.ts";
import { filesOf } from "../../../server/persistence/epoch-files.ts";
import { snapshotName } from "../../../server/persistence/file-names.ts";
import { beginHistory } from "../../../server/persistence/new-history.ts";
import {
  DEFAULT_STORAGE_CONFIG,
  type StorageConfig,
} from "../../../server/persistence/storage-facts.ts";
import type { Database } from "../../../server/tree/database.ts";
import { DataDirectory } from "../data-directory.ts";
import { finished } from "../disk-calls.ts";
import { Refusal } from "../refusal.ts";

const FILE = /^(log|snapshot)\.[0-9a-f]+(\.gz|\.snappy)?$/i;

export const environment: Environment = {
  monotonicMs: () => performance.now(),
  wallMs: Date.now,
  random: Math.random,
};

export interface Place {
  readonly dirs: DiskDirs;
  /** Name of the log or snapshot if the argument is a single file; otherwise null. */
  readonly file: string | null;
}

/** @throws Refusal, ConfigError, StartError */
export function placeOf(given: string): Place {
  if (!existsSync(given)) throw new Refusal(`${given} does not exist.`);
  if (!statSync(given).isDirectory()) {
    const directory = dirname(given);
    if (FILE.test(basename(given))) {
      return { dirs: { data: directory, snap: directory, log: directory }, file: basename(given) };
    }
    const { dataDir, dataLogDir } = loadConfig(given).config;
    const dirs = diskDirs(dataDir, dataLogDir);
    if (existsSync(dirs.snap) && existsSync(dirs.log)) return { dirs, file: null };
    throw new Refusal(`The server of ${given} has no files yet.`);
  }
  if (existsSync(join(given, "version-2"))) return { dirs: diskDirs(given, given), file: null };
  if (readdirSync(given).some((name) => FILE.test(name))) {
    return { dirs: { data: given, snap: given, log: given }, file: null };
  }
  throw new Refusal(
    `${given} is not a data directory: it has no version-2, no logs and no snapshots.`,
  );
}

/**
 * Like `placeOf`, for commands that need snapshots and logs together.
 * @throws Refusal, ConfigError, StartError
 */
export function historyOf(given: string, { mayLackLog = false } = {}): Place {
  const place = placeOf(given);
  const isDirectory = statSync(given).isDirectory() || place.file !== null;
  // A directory may lack its log only because that is elsewhere.
  if (mayLackLog && !isDirectory && hasLostLog(place.dirs)) return place;
  checkLogDirectory(
    place.dirs,
    isDirectory ? "If the server has a dataLogDir, give its zoo.cfg." : "Is its volume mounted?",
  );
  return place;
}

/**
 * The settings of the server that owns these files. Without its zoo.cfg, they show whether it is a
 * member of an ensemble.
 */
export function settingsOf(given: string, { snap }: DiskDirs): StorageConfig {
  if (statSync(given).isFile()) return storageConfig(loadConfig(given).config);
  return {
    ...DEFAULT_STORAGE_CONFIG,
    epochFiles: existsSync(join(snap, "currentEpoch")) && existsSync(join(snap, "..", "myid")),
  };
}

/**
 * Begins a new history in a server's own directory. `like`: a file of that server, which may run as
 * another user.
 */
export async function beginHistoryIn(
  dirs: DiskDirs,
  { disk }: DataDirectory,
  database: Database,
  zxid: Zxid,
  like: Stats,
): Promise<void> {
  await finished(beginHistory({ disk, database, zxid, environment }));
  for (const name of [snapshotName(zxid), ...filesOf("acceptedEpoch"), "currentEpoch"]) {
    await copyPermissions(like, join(dirs.snap, name));
  }
}

/** Directory for the copy of everything that was removed after this txn. */
export function asideDirs(directory: string, after: Zxid): DiskDirs {
  const aside = join(directory, `set-aside-after-${formatZxid(after)}`);
  return diskDirs(aside, aside);
}

/**
 * Creates the directory for a copy. An empty `version-2` is closed to others too, for what a server
 * will write to it.
 */
export function makePrivate(directory: string): DiskDirs {
  const dirs = diskDirs(directory, directory);
  for (const path of [directory, dirs.snap]) {
    mkdirSync(path, { recursive: true, mode: OWNER_ONLY.directory });
  }
  const { mode, uid } = statSync(dirs.snap);
  if ((mode & 0o077) !== 0 && uid === process.getuid?.() && readdirSync(dirs.snap).length === 0) {
    chmodSync(dirs.snap, OWNER_ONLY.directory);
  }
  return dirs;
}

export interface OpenDirectory extends AsyncDisposable {
  readonly directory: DataDirectory;
}

/**
 * Only the owner can read what is created: the original may be protected by any directory above it.
 */
export function openDirectory(dirs: DiskDirs): OpenDirectory {
  const client: DiskClient = new DiskClient(() => ({ push: (effect) => disk.perform(effect) }), {
    logger: () => {},
    environment,
  });
  const disk = new NodeDisk(dirs, (input) => client.input(input), OWNER_ONLY);
  return { directory: new DataDirectory(client), [Symbol.asyncDispose]: () => disk.close() };
}

/** Parses a zxid as printed by servers, or a time. */
export async function momentOf(directory: DataDirectory, text: string): Promise<Zxid> {
  if (/^0x[0-9a-f]+$/i.test(text)) return Number(text) as Zxid;
  const timeMs = Date.parse(text);
  if (Number.isNaN(timeMs)) {
    throw new Refusal(
      `${text} is neither a time, such as 2026-12-18T09:30:00Z, nor a zxid, such as 0x500000012.`,
    );
  }
  return directory.lastZxidBy(timeMs);
}
