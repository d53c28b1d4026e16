/**
 * Finds runs on disk. A run is a folder that `npm run faults` wrote: a manifest, the history, and
 * the files of each server (format.ts shows the layout). A history file alone also counts as a run.
 */

import { existsSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { UsageError } from "../../src/cli/command-line.ts";
import { decodeJson, readJsonFile, writeJsonFile } from "../../src/cli/json-files.ts";
import { readLines } from "../../src/cli/text-files.ts";
import { FileFormatError } from "../../src/common/errors.ts";
import {
  FileSizes,
  Header,
  HISTORY_FILE,
  MANIFEST_FILE,
  REPORT_FOLDER,
  RunManifest,
  SIZES_FILE,
  serverFolder,
} from "./format.ts";

export interface RunFolder {
  /** null if there is only a history without a run folder. */
  readonly folder: string | null;
  readonly historyFile: string;
  readonly manifest: RunManifest;
}

/**
 * The manifest for a history without a run folder: the servers are unknown, and one answered
 * operation is enough.
 */
export const bareManifest = (name: string): RunManifest => ({
  name,
  format: "zoetrope-history",
  version: 1,
  command: "",
  seed: 0,
  box: "black",
  system: "unknown",
  servers: [],
  workloads: [],
  nemeses: [],
  tickTimeMs: 2000,
  floors: { completed: 1 },
});

/**
 * Opens a run folder or a history file.
 * @throws UsageError, FileFormatError
 */
export function openRun(path: string): RunFolder {
  if (!existsSync(path)) {
    throw new UsageError(
      `${path} does not exist. Give the folder of a run, or a file with a history.`,
    );
  }

  if (!statSync(path).isDirectory()) {
    const folder = dirname(path);
    if (basename(path) === HISTORY_FILE && existsSync(join(folder, MANIFEST_FILE))) {
      return openRun(folder);
    }
    return {
      folder: null,
      historyFile: path,
      manifest: bareManifest(basename(path)),
    };
  }

  const historyFile = join(path, HISTORY_FILE);
  if (!existsSync(historyFile)) {
    throw new UsageError(
      `${path} has no ${HISTORY_FILE}. Give the folder of a run, or a folder of such folders.`,
    );
  }

  return {
    folder: path,
    historyFile,
    manifest: readManifest(join(path, MANIFEST_FILE), basename(path)),
  };
}

/** The runs in a folder, oldest first. */
export function runsUnder(folder: string): string[] {
  if (!existsSync(folder) || !statSync(folder).isDirectory()) return [];

  const paths = readdirSync(folder).map((name) => join(folder, name));
  return oldestFirst(paths.filter(isRunFolder));
}

export function isRunFolder(path: string): boolean {
  return markOf(path) !== undefined;
}

/** The file that shows a folder to be a run. A run without its history is still one. */
function markOf(folder: string): string | undefined {
  return [HISTORY_FILE, MANIFEST_FILE].map((name) => join(folder, name)).find(existsSync);
}

/** Sorts runs by their start. One that does not say when that was counts by its file's time. */
export function oldestFirst(runs: readonly string[]): string[] {
  return runs
    .map((run) => ({ run, atMs: startOf(run) ?? statSync(markOf(run)!).mtimeMs }))
    .sort((a, b) => a.atMs - b.atMs)
    .map(({ run }) => run);
}

/** When a run began according to its history, in ms since 1970; null if that does not say. */
export function startOf(run: string): number | null {
  const file = join(run, HISTORY_FILE);
  if (!existsSync(file)) return null;

  try {
    const [firstLine = ""] = readLines(file);
    return decodeJson(Header, firstLine, file, 1).startedAt || null;
  } catch (error) {
    if (error instanceof FileFormatError) return null;
    throw error;
  }
}

/** The runs in these folders that were made by the latest command, which can make several. */
export function newestRuns(...folders: readonly string[]): string[] {
  const runs = oldestFirst(folders.flatMap(runsUnder));
  const batchOf = (path: string): string => {
    try {
      return readManifest(join(path, MANIFEST_FILE), path).batch ?? path;
    } catch (error) {
      if (error instanceof FileFormatError) return path;
      throw error;
    }
  };

  const batches = runs.map(batchOf);
  return runs.filter((_, at) => batches[at] === batches.at(-1));
}

export function serverPath(folder: string, id: number): string {
  return join(folder, serverFolder(id));
}

export function reportPath(folder: string): string {
  return join(folder, REPORT_FOLDER);
}

function readManifest(file: string, name: string): RunManifest {
  return existsSync(file) ? readJsonFile(RunManifest, file) : bareManifest(name);
}

// ---- detecting an incomplete copy of a run folder

const LOG_OR_SNAPSHOT = /(^|\/)(log|snapshot)\.[^/]*$/;
const RECORDING = /\.recording$/;

/**
 * Records the sizes of all logs, snapshots and recordings at the end of a run, so that the checker
 * can tell a file that was lost in copying from data that a server lost.
 */
export function recordLeftFiles(folder: string, servers: readonly number[]): void {
  const sizes = Object.fromEntries(
    servers
      .flatMap((id) => filesBelow(folder, serverPath(folder, id)))
      .filter(([path]) => LOG_OR_SNAPSHOT.test(path) || RECORDING.test(path)),
  );
  writeJsonFile(FileSizes, join(folder, SIZES_FILE), sizes, 1);
}

/** Describes in one sentence which logs or snapshots are missing or truncated; null if none is. */
export function missingFiles(folder: string, { servers }: RunManifest): string | null {
  const file = join(folder, SIZES_FILE);
  if (!existsSync(file)) {
    // Older runs and those of other tools do not have a list.
    const hasFiles = (id: number) =>
      filesBelow(folder, serverPath(folder, id)).some(([path]) => LOG_OR_SNAPSHOT.test(path));
    const without = servers.filter((id) => !hasFiles(id));
    return without.length === 0
      ? null
      : "The run's folder has no transaction log and no snapshot of " +
          `server ${without.join(", ")}.`;
  }

  return missingAmong(folder, LOG_OR_SNAPSHOT);
}

/** The same for the recordings. A run that was interrupted has no list of them. */
export function missingRecordings(folder: string): string | null {
  return existsSync(join(folder, SIZES_FILE)) ? missingAmong(folder, RECORDING) : null;
}

function missingAmong(folder: string, kind: RegExp): string | null {
  const all = Object.entries(readJsonFile(FileSizes, join(folder, SIZES_FILE)));
  const sizes = all.filter(([path]) => kind.test(path));
  const missing = sizes.filter(([path, size]) => {
    const file = join(folder, path);
    return !existsSync(file) || statSync(file).size < size;
  });
  const [first] = missing;
  if (first === undefined) return null;

  const others = missing.length === 1 ? "" : `, and ${missing.length - 1} more of ${sizes.length}`;
  return (
    "Files that the servers had left are missing, or shorter than they were: " +
    `${first[0]}${others}.`
  );
}

/** The files at any depth below `directory`, with paths relative to `folder`. */
function filesBelow(folder: string, directory: string): [path: string, size: number][] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) return filesBelow(folder, path);
    return entry.isFile() ? [[relative(folder, path), statSync(path).size]] : [];
  });
}
