/**
 * Files in `version-2` that tell a server whether these directories hold its whole history.
 * Snapshots and logs cannot: a snapshot without the log after it, or a backup, is a valid earlier
 * state. Apache ZooKeeper ignores these files.
 */

import { existsSync, readdirSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { counterOf } from "../../../spec/vocabulary.ts";
import { messageOf } from "../../common/errors.ts";
import type { Logger } from "../../common/io/environment.ts";
import { logsOf, type StoredFile, snapshotsOf } from "../../server/persistence/file-names.ts";
import type { LostLog } from "../../server/persistence/storage-facts.ts";
import { StartError } from "../start-error.ts";
import { type DiskDirs, OWNER_ONLY } from "./disk.ts";
import { readIfThere, replaceFile } from "./files.ts";

const BACKUP = "zoetrope.backup";
const DATA = "zoetrope.dataDir";
const LOG = "zoetrope.dataLogDir";
const NO_LOG = "it contains no log";

/** The content of DATA and LOG. */
interface Mark {
  /** The same in directories that belong together. */
  readonly id: string;
  /**
   * Counts the starts, so that an old copy of the log directory is noticed. 0: the log directory is
   * not marked yet.
   */
  readonly starts: number;
}

/**
 * Checks the locked directories before a server reads them, and marks them as belonging together.
 * @returns the damage, if a member of an ensemble has lost its log. Nothing is marked until its
 * repair has begun, so the right volume can still be mounted.
 * @throws StartError if the server would start with an earlier or foreign history
 */
export async function claimDirectories(
  dirs: DiskDirs,
  logger: Logger,
  { isMember = false } = {},
): Promise<LostLog | undefined> {
  if (existsSync(join(dirs.snap, BACKUP))) {
    const message =
      `${dirs.data} is a backup (${join(dirs.snap, BACKUP)}): ` +
      "a server would continue its sessions and use zxids again. " +
      `Make a data directory from it: zoetrope restore ${dirs.data} --to DIRECTORY`;
    throw new StartError("BACKUP", message);
  }
  if (isMember && hasLostLog(dirs)) {
    const message = `${dirs.log} has lost its log. Is it on a persistent volume, and is that mounted?`;
    const givenUp = () =>
      void mark(dirs, logger).catch((error) =>
        logger({ level: "warn", message: messageOf(error) }),
      );
    return { damage: { code: "LOG_LOST", message, file: "log", offset: 0 }, givenUp };
  }
  checkLogDirectory(
    dirs,
    "Correct dataLogDir or mount its volume; a restored or emptied dataDir needs an empty one.",
  );
  await mark(dirs, logger);
  return undefined;
}

export function hasLostLog(dirs: DiskDirs): boolean {
  return (
    mismatch(dirs, markIn(join(dirs.snap, DATA)), markIn(join(dirs.log, LOG))) === NO_LOG &&
    !areLogsLeftBehind(dirs)
  );
}

function areLogsLeftBehind({ snap, log }: DiskDirs): boolean {
  return snap !== log && logsOf(filesIn(snap)).length > 0;
}

async function mark(dirs: DiskDirs, logger: Logger): Promise<void> {
  const data = join(dirs.snap, DATA);
  const log = join(dirs.log, LOG);
  const known = markIn(data);
  if (known === null) {
    warnWithoutLog(dirs, logger);
  } else if (dirs.snap === dirs.log && known.starts > 0 && markIn(log)?.id === known.id) {
    return;
  }
  const { id, starts } = known ?? { id: Math.random().toString(36).slice(2), starts: 0 };
  try {
    // In this order, the check passes after a crash or a failure at any point.
    if (known === null) {
      await rm(log, { force: true });
      await replaceFile(data, `${id} 0\n`);
    }
    for (const file of [log, data]) await replaceFile(file, `${id} ${starts + 1}\n`);
  } catch (error) {
    // A server with a full disk still serves reads.
    logger({
      level: "warn",
      message: `Cannot record that ${dirs.log} holds the log: ${messageOf(error)}.`,
    });
  }
}

/**
 * @param advice a sentence for the operator.
 * @throws StartError if the log directory belongs to other snapshots
 */
export function checkLogDirectory(dirs: DiskDirs, advice: string): void {
  const data = join(dirs.snap, DATA);
  const log = join(dirs.log, LOG);
  const problem = mismatch(dirs, markIn(data), markIn(log));
  if (problem === null) return;
  if (problem === NO_LOG && areLogsLeftBehind(dirs)) {
    throw new StartError(
      "MISPLACED_FILE",
      `The logs are in the wrong directory. To move them, run: mv ${dirs.snap}/log.* ${dirs.log}`,
    );
  }
  const message =
    `${dirs.log} is not the log directory that belongs to the snapshots in ${dirs.snap}: ` +
    `${problem}. ${advice} ` +
    `To use these files although acknowledged writes may be missing, run: rm -f ${data} ${log}`;
  throw new StartError("OTHER_LOG_DIRECTORY", message);
}

export function markAsBackup({ snap }: DiskDirs): Promise<void> {
  return writeFile(join(snap, BACKUP), "", { mode: OWNER_ONLY.file });
}

/** For a directory that gets a new history, to which no existing log belongs. */
export async function removeMarks({ snap }: DiskDirs): Promise<void> {
  for (const name of [BACKUP, DATA, LOG]) await rm(join(snap, name), { force: true });
}

function mismatch(dirs: DiskDirs, data: Mark | null, log: Mark | null): string | null {
  const hasLogs = logsOf(filesIn(dirs.log)).length > 0;
  const needsLogs = data !== null && data.starts > 0 && snapshotsOf(filesIn(dirs.snap)).length > 0;
  // Logs without a mark were moved here by the operator.
  if (log === null) return needsLogs && !hasLogs ? NO_LOG : null;
  if (log.id !== data?.id) {
    return needsLogs || hasLogs ? "it was used with another data directory" : null;
  }
  return needsLogs && log.starts < data.starts ? "it was not used at the last start" : null;
}

/** Without marks, a lost log cannot be told from a snapshot that the operator has put here. */
function warnWithoutLog(dirs: DiskDirs, logger: Logger): void {
  const [newest] = snapshotsOf(filesIn(dirs.snap));
  if (newest === undefined || logsOf(filesIn(dirs.log)).length > 0) return;
  const isRestored = newest.zxid > 0 && counterOf(newest.zxid) === 0;
  const message =
    `There is no log in ${dirs.log}: ` +
    `writes after ${newest.name}, if there were any, are missing. Check dataLogDir.`;
  if (!isRestored) logger({ level: "warn", message });
}

function markIn(file: string): Mark | null {
  const text = readIfThere(file);
  if (text === null) return null;
  const [, id, starts] = /^(\w+) (\d+)\n$/.exec(text) ?? [];
  // A damaged mark matches no other one.
  return id === undefined
    ? { id: file.replace(/\W/g, ""), starts: 1 }
    : { id, starts: Number(starts) };
}

function filesIn(directory: string): StoredFile[] {
  return readdirSync(directory).map((name) => ({ name, size: 0 }));
}
