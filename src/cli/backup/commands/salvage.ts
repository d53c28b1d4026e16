/**
 * `zoetrope salvage DIRECTORY...`: brings an ensemble back from its best copy, if too few servers
 * are intact. It examines the data directory of every server, takes the tree that reaches furthest,
 * and writes that tree into all directories as the beginning of a new history.
 */

import { mkdirSync, readdirSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { UNFINISHED_REPAIR } from "../../../../spec/storage/recovery-setup.ts";
import { formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { loadConfig } from "../../../host/config/load-config.ts";
import { lockDirectories } from "../../../host/disk/directory-lock.ts";
import { hasLostLog, removeMarks } from "../../../host/disk/directory-marks.ts";
import type { DiskDirs } from "../../../host/disk/disk.ts";
import { copyPermissions } from "../../../host/disk/files.ts";
import { IDENTITY_FILE } from "../../../server/persistence/identity-file.ts";
import { remove } from "../../../server/persistence/job.ts";
import { firstZxidAfter } from "../../../server/persistence/new-history.ts";
import { asidePrefix, placed, setAside } from "../../../server/persistence/set-aside.ts";
import type { Database } from "../../../server/tree/database.ts";
import { commandLine, integer, type OptionsOf } from "../../command-line.ts";
import { lastKnownIn, type Verdict, verdictOn } from "../damage.ts";
import { runJob } from "../disk-calls.ts";
import { Refusal } from "../refusal.ts";
import { beginHistoryIn, historyOf, openDirectory, settingsOf } from "./places.ts";
import { refuseOpenLog } from "./running-server.ts";

export const salvageCommandLine = commandLine(
  "zoetrope salvage",
  `Brings an ensemble back whose servers wait because too few of them are intact. Stop all servers,
  and give the data directory or zoo.cfg of each. It shows which copy reaches furthest, and what is
  lost with it.

  One run must see all directories: copy them to one machine, and back afterwards. For a server that
  has lost its volume, give an empty directory.

  As after a restore, all sessions end and a new epoch begins. No data is deleted.`,
)
  .argument("<directories...>")
  .option("--from <directory>", "use this one's copy, even if another has a later txn")
  .option("--servers <number>", "how many servers the ensemble has; needed for --apply", integer(1))
  .option(
    "--apply",
    "write that copy into all directories, and rename their snapshots and logs to damaged-TIME-…",
  );

/** One server's copy of the history, with the result of a trial recovery. */
interface Copy extends Verdict {
  /** The argument that named the server. */
  readonly where: string;
  readonly dirs: DiskDirs;
  /** The newest txn that the server's files mention, even if it lies behind damage. */
  readonly lastKnown: Zxid;
}

/** The permission bits without those for execution. */
const READ_AND_WRITE_BITS = 0o666;

/** Prints what a salvage would keep and lose, and does it with `--apply`. Returns the exit code. */
export async function salvage(
  given: string[],
  { from, servers, apply }: OptionsOf<typeof salvageCommandLine>,
): Promise<number> {
  // A server that is left out would keep another history, and one of the two would replace the
  // other at some election.
  if (apply && servers !== given.length) {
    throw new Refusal(
      "--apply needs the directories of all servers in one run, and their number as --servers. " +
        "A run for only some of them would split the ensemble.",
    );
  }

  for (const where of given) await prepareIfEmpty(where);
  const places = given.map((where) => ({ where, ...historyOf(where, { mayLackLog: true }) }));
  const single = places.find(({ file }) => file !== null);
  if (single !== undefined) {
    throw new Refusal(`${single.where} is a single file: give its directory.`);
  }
  if (new Set(places.map(({ dirs }) => realpathSync(dirs.snap))).size < places.length) {
    throw new Refusal("A directory is given twice.");
  }

  const locked = apply ? places.flatMap(({ dirs }) => [dirname(dirs.snap), dirname(dirs.log)]) : [];
  const release = await lockDirectories(locked, { purpose: "salvage", warn: () => {} });
  try {
    if (apply) {
      for (const { dirs } of places) refuseOpenLog(dirs);
    }

    const copies: Copy[] = [];
    for (const { where, dirs } of places) copies.push(await examine(where, dirs));

    const best = chooseBestCopy(copies, from);
    await using source = openDirectory(best.dirs);
    const { database } = await source.directory.treeAt(best.reach);
    printLine(
      `The ensemble continues from ${best.where}, ` +
        `with ${database.nodeCount} nodes as of ${formatZxid(best.reach)}.`,
    );
    printLosses(copies, best, database);

    if (!apply) {
      printLine(
        "Nothing has been changed. " +
          "To do it, add --apply, and --servers with the size of the ensemble.",
      );
      return 0;
    }

    // Clients may have seen txns that are lost, so the new history begins above all known zxids.
    const newestKnown = Math.max(...copies.map(({ lastKnown }) => lastKnown)) as Zxid;
    const firstZxid = firstZxidAfter(newestKnown);
    const prefix = asidePrefix(Date.now());
    for (const { dirs } of copies) await replaceHistory(dirs, database, firstZxid, prefix);

    printLine(
      `All directories begin with ${formatZxid(firstZxid)}, ` +
        `and keep their former files as ${prefix}*. Start the servers.`,
    );
    return 0;
  } finally {
    release();
  }
}

/** Gives a new volume the empty `version-2` that a server would create. */
async function prepareIfEmpty(where: string): Promise<void> {
  const stats = statSync(where, { throwIfNoEntry: false });

  const isConfigFile = stats?.isFile() && !/^(log|snapshot)\./.test(basename(where));
  if (isConfigFile) {
    const { dataDir, dataLogDir } = loadConfig(where).config;
    for (const directory of [dataDir, dataLogDir]) {
      if (directory !== where) await prepareIfEmpty(directory);
    }
  }
  if (!stats?.isDirectory()) return;

  const names = readdirSync(where).filter(
    (name) => !/^(lost\+found|zoetrope\.lock|aside-.*)$/.test(name),
  );
  const isNewVolume = names.length === 0 || names.includes("myid");
  if (names.includes("version-2") || !isNewVolume) return;

  mkdirSync(join(where, "version-2"));
  await copyPermissions(stats, join(where, "version-2"));
}

/** Tries a recovery of one server's files, and prints the result. */
async function examine(where: string, dirs: DiskDirs): Promise<Copy> {
  await using open = openDirectory(dirs);
  const verdict = await verdictOn(open.directory, settingsOf(where, dirs));

  const reach = verdict.reach <= 0 ? "no history" : `complete up to ${formatZxid(verdict.reach)}`;
  const damage = hasLostLog(dirs)
    ? "Its log is lost, with all txns after that."
    : verdict.failure?.message;
  printLine(`${where}: ${reach}. ${damage ?? "Nothing is damaged."}`);

  return { ...verdict, where, dirs, lastKnown: await lastKnownIn(open.directory, verdict.reach) };
}

/** The copy that `--from` names, or else the one that reaches furthest. */
function chooseBestCopy(copies: readonly Copy[], from: string | undefined): Copy {
  // A server that was being repaired may have a wrong tree, or only the beginning of its leader's.
  const isEligible = ({ where, failure }: Copy): boolean =>
    from === undefined
      ? failure?.code !== UNFINISHED_REPAIR.code
      : resolve(where) === resolve(from);
  const [best] = copies.filter(isEligible).sort((a, b) => b.reach - a.reach);

  if (best === undefined && from !== undefined) {
    throw new Refusal(`${from} is not among the directories.`);
  }
  if (best === undefined || best.reach <= 0) {
    throw new Refusal("There is no history to continue from. Restore a backup.");
  }
  return best;
}

/** Prints, for each server, the txns that it knows of and that the chosen history lacks. */
function printLosses(copies: readonly Copy[], best: Copy, { lineage }: Database): void {
  const losses = copies.flatMap(({ where, lastKnown }) => {
    const kept = lineage.lastUpTo(Math.min(lastKnown, best.reach) as Zxid);
    return kept < lastKnown
      ? `Lost: the txns of ${where} after ${formatZxid(kept)}, up to ${formatZxid(lastKnown)}.`
      : [];
  });

  for (const loss of losses) printLine(loss);
  if (losses.length === 0) printLine("None of these directories tells of a txn that is lost.");
}

/**
 * Writes the new history into one directory, and renames the old files with `prefix`. The new
 * history is written first, so an interrupted command can be repeated.
 */
async function replaceHistory(
  dirs: DiskDirs,
  database: Database,
  firstZxid: Zxid,
  prefix: string,
): Promise<void> {
  await using open = openDirectory(dirs);
  const { directory } = open;
  const oldFiles = [
    ...placed("log", await directory.logs()),
    ...placed("snap", await directory.snapshots()),
  ];

  // The new files get the permissions of an existing one, or else those of the folder.
  const [existing] = await directory.list("snap");
  const template = statSync(join(dirs.snap, existing?.name ?? "."));
  template.mode &= READ_AND_WRITE_BITS;

  await beginHistoryIn(dirs, directory, database, firstZxid, template);
  await runJob(setAside(directory.disk, oldFiles, prefix));
  if (hasLostLog(dirs)) await removeMarks(dirs);

  // Servers that had lost their volumes may have chosen another ensemble id. Now all choose a new
  // one.
  await runJob(remove(directory.disk, "snap", IDENTITY_FILE));
}

function printLine(line: string): void {
  process.stdout.write(`${line}\n`);
}
