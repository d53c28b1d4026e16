/**
 * Finds and opens the files that an operator's argument refers to: a zoo.cfg, a data directory, a
 * backup, its `version-2` folder, or a single log or snapshot. All commands in this folder accept
 * these forms.
 */
import { chmodSync, existsSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { formatZxid, type ServerId, type Zxid } from "../../../../spec/vocabulary.ts";
import type { DiskEffect } from "../../../common/io/disk-io.ts";
import { loadConfig } from "../../../host/config/load-config.ts";
import { makeDirectory } from "../../../host/disk/directories.ts";
import { checkLogDirectory, hasLostLog } from "../../../host/disk/directory-marks.ts";
import { type DiskDirs, diskDirs, NodeDisk, OWNER_ONLY } from "../../../host/disk/disk.ts";
import { copyPermissions, readIfThere, rejectsChmod } from "../../../host/disk/files.ts";
import { refuseRenamedFiles } from "../../../host/disk/renamed-files.ts";
import { environment } from "../../../host/environment.ts";
import type { ServerPaths } from "../../../server/config/operator-advice.ts";
import { storageConfig } from "../../../server/config/storage-config.ts";
import { DiskClient } from "../../../server/persistence/disk-client.ts";
import { originIn } from "../../../server/persistence/epoch-metadata.ts";
import { parseLogName, parseSnapshotName } from "../../../server/persistence/file-names.ts";
import {
  DEFAULT_STORAGE_CONFIG,
  type StorageConfig,
} from "../../../server/persistence/storage-facts.ts";
import { stderr } from "../../output.ts";
import { megabytes, showProgress } from "../../progress-line.ts";
import { DataDirectory } from "../data-directory.ts";
import { Refusal } from "../refusal.ts";

/** Long enough for a server that is writing to its log to complete a txn. */
const WRITE_MS = 300;

/** The permission bits of a file's group and of all other users. */
const GROUP_AND_OTHERS = 0o077;

/** The permission bits without those for execution. */
const READ_AND_WRITE_BITS = 0o666;

/** Where the files are that an argument refers to. */
export interface Place {
  readonly dirs: DiskDirs;
  /** Name of the log or snapshot if the argument is a single file; otherwise null. */
  readonly file: string | null;
}

/** The place exists, but no server has written to it yet. */
export class NoData extends Refusal {}

function isLogOrSnapshot(name: string): boolean {
  return (parseLogName({ name, size: 0 }) ?? parseSnapshotName({ name, size: 0 })) !== null;
}

/**
 * Finds the snapshots and logs that a command-line argument refers to.
 *
 * @throws Refusal, ConfigError, StartError
 */
export function placeOf(given: string): Place {
  if (!existsSync(given)) throw new Refusal(`${given} does not exist.`);

  const isFile = !statSync(given).isDirectory();
  const name = basename(given);
  if (isFile && isLogOrSnapshot(name)) {
    const directory = dirname(given);
    return { dirs: { data: directory, snap: directory, log: directory }, file: name };
  }
  if (isFile && /^(log|snapshot)\.[0-9a-f]+\b/i.test(name)) {
    throw new Refusal(`${given} is not named like a log or a snapshot. Unpack or rename it.`);
  }

  // Any other file is taken for a zoo.cfg.
  const dirs = isFile ? dirsOfConfig(given) : dirsOfDirectory(given);
  refuseRenamedFiles(dirs);
  return { dirs, file: null };
}

function dirsOfConfig(file: string): DiskDirs {
  const { dataDir, dataLogDir } = loadConfig(file).config;
  const dirs = diskDirs(dataDir, dataLogDir);
  if (existsSync(dirs.snap) && existsSync(dirs.log)) return dirs;

  throw new NoData(`The data directory that ${file} names has no snapshots or logs yet.`);
}

function dirsOfDirectory(given: string): DiskDirs {
  if (existsSync(join(given, "version-2"))) return diskDirs(given, given);
  if (readdirSync(given).some(isLogOrSnapshot)) return { data: given, snap: given, log: given };

  throw new NoData(
    `${given} is not a data directory: it has no version-2, no logs and no snapshots.`,
  );
}

/**
 * Like `placeOf`, for commands that need a whole history: it also checks that the logs belong to
 * the snapshots. With `mayLackLog`, it accepts the zoo.cfg of a server that has lost its logs.
 *
 * @throws Refusal, ConfigError, StartError
 */
export function historyOf(given: string, { mayLackLog = false } = {}): Place {
  const place = placeOf(given);
  if (place.file !== null) throw new Refusal(`${given} is a single file: give its directory.`);
  const isConfigFile = !statSync(given).isDirectory();

  // Only a zoo.cfg shows that a log is lost: the log of a bare directory may just be elsewhere.
  if (mayLackLog && isConfigFile && hasLostLog(place.dirs)) return place;

  checkLogDirectory(
    place.dirs,
    isConfigFile ? "Is its volume mounted?" : "If the server has a dataLogDir, give its zoo.cfg.",
  );
  return place;
}

/**
 * The storage settings of the server that owns these files. Without its zoo.cfg the defaults apply,
 * and the files show whether the server is a member of an ensemble.
 */
export function settingsOf(given: string, { snap }: DiskDirs): StorageConfig {
  if (statSync(given).isFile()) return storageConfig(loadConfig(given).config);

  // A standalone server has epoch files only if their metadata says why.
  const [epoch, epochMetadata = null] = readIfThere(join(snap, "currentEpoch"))?.split("\n") ?? [];
  const isMember =
    epoch !== undefined &&
    originIn(epochMetadata) === "ensemble" &&
    existsSync(join(snap, "..", "myid"));
  return { ...DEFAULT_STORAGE_CONFIG, epochFiles: isMember };
}

/** The voters in a zoo.cfg; none for a standalone server, and null if `given` is a directory. */
export function votersOfConfig(given: string): readonly ServerId[] | null {
  if (!statSync(given).isFile()) return null;

  const { standalone, servers } = loadConfig(given).config;
  return standalone ? [] : servers.filter(({ kind }) => kind === "participant").map(({ id }) => id);
}

/** The paths for a message about these files, with the argument that has named them. */
export function pathsOf(given: string, { snap, log }: DiskDirs): ServerPaths {
  return { file: given, dataDir: dirname(snap), dataLogDir: dirname(log) };
}

/**
 * Runs a change of a server's own directory. The server may run as another user, so the files that
 * the change writes get the owner and permissions of an earlier one, or else those of the folder.
 */
export async function keepingOwner<T>(dirs: DiskDirs, change: () => Promise<T>): Promise<T> {
  const names = () =>
    readdirSync(dirs.snap).filter((name) => /^(snapshot\.|currentEpoch|acceptedEpoch)/.test(name));

  const before = names();
  const [existing = "."] = before;
  const template = statSync(join(dirs.snap, existing));
  template.mode &= READ_AND_WRITE_BITS;

  const result = await change();
  for (const name of names()) {
    const isOldSnapshot = name.startsWith("snapshot.") && before.includes(name);
    if (!isOldSnapshot) await copyPermissions(template, join(dirs.snap, name));
  }
  return result;
}

/** Directory for the copy of everything that was removed after this txn. */
export function asideDirs(directory: string, after: Zxid): DiskDirs {
  const aside = join(directory, `set-aside-after-${formatZxid(after)}`);
  return diskDirs(aside, aside);
}

/**
 * Creates the directory for a backup or a restore, accessible only to its owner. An existing
 * `version-2` that is empty is closed to other users too, to protect what will be written to it.
 */
export function makePrivate(directory: string): DiskDirs {
  const dirs = diskDirs(directory, directory);
  for (const path of [directory, dirs.snap]) {
    makeDirectory(path, OWNER_ONLY.directory, OWNER_ONLY.directory);
  }

  const { mode, uid } = statSync(dirs.snap);
  const isOpenToOthers = (mode & GROUP_AND_OTHERS) !== 0;
  if (isOpenToOthers && uid === process.getuid?.() && readdirSync(dirs.snap).length === 0) {
    try {
      chmodSync(dirs.snap, OWNER_ONLY.directory);
    } catch (error) {
      if (!rejectsChmod(error)) throw error;

      stderr.print(`Other users may be able to read ${dirs.snap}: its volume rejects chmod.\n`);
    }
  }
  return dirs;
}

/** A data directory with open files. Disposing of it closes them. */
export interface OpenDirectory extends AsyncDisposable {
  readonly directory: DataDirectory;
}

/**
 * Opens a data directory on the real disk. Only the owner can read the files that are created in
 * it, because their originals may be protected by any directory above them.
 */
export function openDirectory(dirs: DiskDirs): OpenDirectory {
  const push = (effect: DiskEffect): void => {
    showDiskProgress(effect);
    disk.perform(effect);
  };
  const client: DiskClient = new DiskClient(() => ({ push }), { logger: () => {}, environment });
  const disk = new NodeDisk(dirs, (input) => client.input(input), OWNER_ONLY);
  const withPaths = (message: string) =>
    message.replace(/(?<!\S)(snap|log)(?=\/\w)/g, (_, area: "snap" | "log") => dirs[area]);
  return {
    directory: new DataDirectory(client, { withPaths, pause: () => sleep(WRITE_MS) }),
    [Symbol.asyncDispose]: () => disk.close(),
  };
}

/** Long work on a directory goes through its files from start to end, so that is its progress. */
function showDiskProgress(effect: DiskEffect): void {
  if (effect.type !== "disk.read" && effect.type !== "disk.write") return;

  const verb = effect.type === "disk.read" ? "Reading" : "Writing";
  showProgress(() => `${verb} ${effect.file}: ${megabytes(effect.offset)}`);
}

/** Parses a zxid as servers print it, or a time, which stands for the last txn up to that time. */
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
