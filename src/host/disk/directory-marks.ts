/**
 * Checks before a start that the snapshot directory and the log directory belong together.
 * Snapshots and logs cannot show that: a snapshot without the log after it, or a backup, looks like
 * a valid earlier state. So a server would silently lose writes if its log volume were not mounted.
 *
 * Each of the two `version-2` directories therefore gets a small file, its "mark", with a common id
 * and the number of starts. A backup gets a mark that forbids any start. Apache ZooKeeper ignores
 * these files.
 */
import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { counterOf } from "../../../spec/vocabulary.ts";
import { messageOf } from "../../common/errors.ts";
import type { Logger } from "../../common/io/environment.ts";
import { commandFor, type ServerPaths, shellWord } from "../../server/config/operator-advice.ts";
import { COMMIT_MARK_FILE } from "../../server/persistence/commit-mark.ts";
import { logsOf, snapshotsOf } from "../../server/persistence/file-names.ts";
import type { LostLog } from "../../server/persistence/storage-facts.ts";
import { StartError } from "../start-error.ts";
import { type DiskDirs, OWNER_ONLY } from "./disk.ts";
import { readIfThere, replaceFile } from "./files.ts";
import { filesIn, refuseRenamedFiles } from "./renamed-files.ts";

const BACKUP_MARK = "zoetrope.backup";
const DATA_MARK = "zoetrope.dataDir";
const LOG_MARK = "zoetrope.dataLogDir";

/** The one mismatch from which a member of an ensemble can recover by a repair. */
const NO_LOG = "it contains no log";

/** The content of DATA_MARK and LOG_MARK. */
interface Mark {
  /** The same in directories that belong together. */
  readonly id: string;
  /**
   * Counts the starts, so that an old copy of the log directory is noticed. It is 0 while the log
   * directory is not marked yet.
   */
  readonly starts: number;
}

/**
 * Checks the locked directories before a server reads them, and marks them as belonging together.
 * @returns the damage, if a member has lost its log
 * @throws StartError if the server would start with an earlier or foreign history
 */
export async function claimDirectories(
  dirs: DiskDirs,
  logger: Logger,
  role: ServerRole = { member: null },
): Promise<LostLog | undefined> {
  const hasNoLog = checkDirectories(dirs, role) === "log lost";
  if (hasNoLog) return lostLog(dirs, logger);

  await writeMarks(dirs, logger);
  return undefined;
}

interface ServerRole {
  /** Set if the server belongs to an ensemble, which can replace its files. */
  readonly member: ServerPaths | null;
}

/**
 * The checks of `claimDirectories`, without any change.
 * @throws StartError
 */
export function checkDirectories(dirs: DiskDirs, { member }: ServerRole): "log lost" | "usable" {
  const backupMark = join(dirs.snap, BACKUP_MARK);
  if (existsSync(backupMark)) {
    const restored = shellWord(join(dirs.data, "restored"));
    const message =
      `${dirs.data} is a backup (${backupMark}). A server must not start on it, because it ` +
      "would revive old sessions and reuse the same zxids. Make a data directory " +
      `from it, and then set dataDir to ${restored}. For that, run: zoetrope restore ` +
      `${shellWord(dirs.data)} --to ${restored}`;
    throw new StartError("BACKUP", message);
  }

  refuseRenamedFiles(dirs);
  if (member !== null && hasLostLog(dirs)) return "log lost";

  const advice =
    "Correct dataLogDir, or mount its volume. If you have restored or emptied dataDir, " +
    "dataLogDir must be empty.";
  checkLogDirectory(dirs, advice, { member });
  return "usable";
}

/** Whether the marks say that there was a log, and it is in neither directory. */
export function hasLostLog(dirs: DiskDirs): boolean {
  return findMismatch(dirs) === NO_LOG && !areLogsLeftBehind(dirs);
}

/**
 * @param advice a sentence for the operator
 * @throws StartError if the log directory does not belong to the snapshots
 */
export function checkLogDirectory(
  dirs: DiskDirs,
  advice: string,
  { member }: ServerRole = { member: null },
): void {
  const mismatch = findMismatch(dirs);
  if (mismatch === null) return;

  if (mismatch === NO_LOG && areLogsLeftBehind(dirs)) {
    throw new StartError(
      "MISPLACED_FILE",
      `The logs are in the wrong directory. To move them, run: ` +
        `mv -n ${shellWord(dirs.snap)}/log.* ${shellWord(dirs.log)}`,
    );
  }

  // A member must not vote with files that may lack what it has acknowledged.
  const { dataFile, logFile } = markFilesOf(dirs);
  const lastResort =
    member === null
      ? "To use these files although acknowledged writes may be missing, run: " +
        `rm -f ${shellWord(dataFile)} ${shellWord(logFile)}`
      : "If the right directory is lost, take the data of the other servers. For that, run: " +
        commandFor(member, "rejoin");
  const message =
    `${dirs.log} is not the log directory that belongs to the snapshots in ${dirs.snap}: ` +
    `${mismatch}. ${advice} ${lastResort}`;
  throw new StartError("OTHER_LOG_DIRECTORY", message);
}

/** Keeps servers from starting in this directory. */
export function markAsBackup({ snap }: DiskDirs): Promise<void> {
  return writeFile(join(snap, BACKUP_MARK), "", { mode: OWNER_ONLY.file });
}

/** For a directory that gets a new history, to which no existing log belongs. */
export async function removeMarks({ snap }: DiskDirs): Promise<void> {
  for (const name of [BACKUP_MARK, DATA_MARK, LOG_MARK]) {
    await rm(join(snap, name), { force: true });
  }
}

/**
 * For two directories whose files will all be set aside, so that it is no matter whose they are.
 */
export async function forgetPairing(dirs: DiskDirs): Promise<void> {
  for (const file of Object.values(markFilesOf(dirs))) await rm(file, { force: true });
}

function lostLog(dirs: DiskDirs, logger: Logger): LostLog {
  const question = "Is it on a persistent volume, and is that mounted?";
  const message = `${dirs.log} has lost its log: the transaction logs are missing. ${question}`;

  return {
    damage: { code: "LOG_LOST", message, file: "log", offset: 0 },

    // Nothing is marked until the repair has begun, so the right volume can still be mounted.
    givenUp: () => {
      writeMarks(dirs, logger).catch((error) =>
        logger({ level: "warn", message: messageOf(error) }),
      );
    },
  };
}

/**
 * @returns a clause that says why the log directory is the wrong one; null if nothing shows that
 */
function findMismatch(dirs: DiskDirs): string | null {
  const { dataFile, logFile } = markFilesOf(dirs);
  const dataMark = readMark(dataFile);
  const logMark = readMark(logFile);

  const hasLogs = logsOf(filesIn(dirs.log)).length > 0;
  const hasStarted = dataMark !== null && dataMark.starts > 0;
  const needsLogs = hasStarted && snapshotsOf(filesIn(dirs.snap)).length > 0;

  // Logs without a mark are accepted, because the operator has moved them here.
  if (logMark === null) return needsLogs && !hasLogs ? NO_LOG : null;

  if (logMark.id !== dataMark?.id) {
    return needsLogs || hasLogs ? "it was used with another data directory" : null;
  }

  return needsLogs && logMark.starts < dataMark.starts ? "it was not used at the last start" : null;
}

/** Whether dataLogDir was set, but the logs were not moved there. */
function areLogsLeftBehind({ snap, log }: DiskDirs): boolean {
  return snap !== log && logsOf(filesIn(snap)).length > 0;
}

/** Counts this start in both marks, and creates them if they are missing. */
export async function writeMarks(dirs: DiskDirs, logger: Logger): Promise<void> {
  const { dataFile, logFile } = markFilesOf(dirs);
  const known = readMark(dataFile);

  if (known === null) {
    warnWithoutLog(dirs, logger);
  } else if (dirs.snap === dirs.log && known.starts > 0 && readMark(logFile)?.id === known.id) {
    // Within one directory, one mark cannot fall behind the other, so starts are not counted.
    return;
  }

  const { id, starts } = known ?? { id: Math.random().toString(36).slice(2), starts: 0 };
  try {
    // In this order, the check passes after a crash or a failure at any point.
    if (known === null) {
      await rm(logFile, { force: true });
      await removeOrphanedCommitMark(dirs);
      await replaceFile(dataFile, `${id} 0\n`);
    }
    await replaceFile(logFile, `${id} ${starts + 1}\n`);
    await replaceFile(dataFile, `${id} ${starts + 1}\n`);
  } catch (error) {
    // The start goes on, because a server with a full disk can still serve reads.
    logger({
      level: "warn",
      message:
        `Cannot write the marker files that tie the log directory ${dirs.log} to dataDir: ` +
        `${messageOf(error)}. The server starts without them.`,
    });
  }
}

/** An operator has emptied dataDir and removed the logs, but left a file that speaks of them. */
async function removeOrphanedCommitMark({ snap, log }: DiskDirs): Promise<void> {
  if (snap !== log && logsOf(filesIn(log)).length === 0) {
    await rm(join(log, COMMIT_MARK_FILE), { force: true });
  }
}

/** Without marks, a lost log cannot be told from a snapshot that the operator has put here. */
function warnWithoutLog(dirs: DiskDirs, logger: Logger): void {
  const [newest] = snapshotsOf(filesIn(dirs.snap));
  if (newest === undefined || logsOf(filesIn(dirs.log)).length > 0) return;

  // A restore writes a snapshot at the very beginning of a new epoch, and no log.
  const isRestored = newest.zxid > 0 && counterOf(newest.zxid) === 0;
  if (isRestored) return;

  const message =
    `There is no log in ${dirs.log}: ` +
    `writes after ${newest.name}, if there were any, are missing. Check dataLogDir.`;
  logger({ level: "warn", message });
}

function markFilesOf({ snap, log }: DiskDirs): { dataFile: string; logFile: string } {
  return { dataFile: join(snap, DATA_MARK), logFile: join(log, LOG_MARK) };
}

/** @returns null if the file does not exist */
function readMark(file: string): Mark | null {
  const text = readIfThere(file);
  if (text === null) return null;

  const [, id, starts] = /^(\w+) (\d+)\n$/.exec(text) ?? [];
  if (id !== undefined) return { id, starts: Number(starts) };

  // A damaged mark gets its path as its id, so that it matches no other one.
  return { id: file.replace(/\W/g, ""), starts: 1 };
}
