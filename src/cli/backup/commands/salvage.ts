/**
 * `zoetrope salvage DIRECTORY...`: brings an ensemble back from its best copy, if too few servers
 * are intact.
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
import { finished } from "../disk-calls.ts";
import { Refusal } from "../refusal.ts";
import { beginHistoryIn, historyOf, openDirectory, settingsOf } from "./places.ts";
import { refuseOpenLog } from "./running-server.ts";

export const salvageCommandLine = commandLine(
  "zoetrope salvage",
  `Brings an ensemble back whose servers wait because too few of them are intact. Stop all servers, and give the data
  directory or zoo.cfg of each. It shows which copy reaches furthest, and what is lost with it.

  One run must see all directories: copy them to one machine, and back afterwards. For a server that has lost its volume,
  give an empty directory.

  As after a restore, all sessions end and a new epoch begins. No data is deleted.`,
)
  .argument("<directories...>")
  .option("--from <directory>", "use this one's copy, even if another has a later txn")
  .option("--servers <number>", "how many servers the ensemble has; needed for --apply", integer(1))
  .option(
    "--apply",
    "write that copy into all directories, and rename their snapshots and logs to damaged-TIME-…",
  );

interface Copy extends Verdict {
  readonly where: string;
  readonly dirs: DiskDirs;
  readonly lastKnown: Zxid;
}

const say = (line: string): boolean => process.stdout.write(`${line}\n`);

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
    if (apply) for (const { dirs } of places) refuseOpenLog(dirs);
    const copies: Copy[] = [];
    for (const { where, dirs } of places) copies.push(await examine(where, dirs));
    const best = choose(copies, from);
    await using source = openDirectory(best.dirs);
    const { database } = await source.directory.treeAt(best.reach);
    say(
      `The ensemble continues from ${best.where}, ` +
        `with ${database.nodeCount} nodes as of ${formatZxid(best.reach)}.`,
    );
    tellLosses(copies, best, database);
    if (!apply) {
      say(
        "Nothing has been changed. " +
          "To do it, add --apply, and --servers with the size of the ensemble.",
      );
      return 0;
    }
    const first = firstZxidAfter(Math.max(...copies.map(({ lastKnown }) => lastKnown)) as Zxid);
    const prefix = asidePrefix(Date.now());
    for (const { dirs } of copies) await replaceHistory(dirs, database, first, prefix);
    say(
      `All directories begin with ${formatZxid(first)}, ` +
        `and keep their former files as ${prefix}*. Start the servers.`,
    );
    return 0;
  } finally {
    release();
  }
}

/** Gives a new volume the empty `version-2` that a server would create. */
async function prepareIfEmpty(where: string): Promise<void> {
  const like = statSync(where, { throwIfNoEntry: false });
  if (like?.isFile() && !/^(log|snapshot)\./.test(basename(where))) {
    const { dataDir, dataLogDir } = loadConfig(where).config;
    for (const directory of [dataDir, dataLogDir]) {
      if (directory !== where) await prepareIfEmpty(directory);
    }
  }
  if (!like?.isDirectory()) return;
  const names = readdirSync(where).filter(
    (name) => !/^(lost\+found|zoetrope\.lock|aside-.*)$/.test(name),
  );
  if (names.includes("version-2") || (names.length > 0 && !names.includes("myid"))) return;
  mkdirSync(join(where, "version-2"));
  await copyPermissions(like, join(where, "version-2"));
}

async function examine(where: string, dirs: DiskDirs): Promise<Copy> {
  await using open = openDirectory(dirs);
  const verdict = await verdictOn(open.directory, settingsOf(where, dirs));
  const reach = verdict.reach <= 0 ? "no history" : `complete up to ${formatZxid(verdict.reach)}`;
  const damage = hasLostLog(dirs)
    ? "Its log is lost, with all txns after that."
    : verdict.failure?.message;
  say(`${where}: ${reach}. ${damage ?? "Nothing is damaged."}`);
  return { ...verdict, where, dirs, lastKnown: await lastKnownIn(open.directory, verdict.reach) };
}

function choose(copies: readonly Copy[], from: string | undefined): Copy {
  // A server that was being repaired may have a wrong tree, or only the beginning of its leader's.
  const fits = ({ where, failure }: Copy): boolean =>
    from === undefined
      ? failure?.code !== UNFINISHED_REPAIR.code
      : resolve(where) === resolve(from);
  const [best] = copies.filter(fits).sort((a, b) => b.reach - a.reach);
  if (best === undefined && from !== undefined) {
    throw new Refusal(`${from} is not among the directories.`);
  }
  if (best === undefined || best.reach <= 0) {
    throw new Refusal("There is no history to continue from. Restore a backup.");
  }
  return best;
}

function tellLosses(copies: readonly Copy[], best: Copy, { lineage }: Database): void {
  const losses = copies.flatMap(({ where, lastKnown }) => {
    const kept = lineage.lastUpTo(Math.min(lastKnown, best.reach) as Zxid);
    return kept < lastKnown
      ? `Lost: the txns of ${where} after ${formatZxid(kept)}, up to ${formatZxid(lastKnown)}.`
      : [];
  });
  for (const loss of losses) say(loss);
  if (losses.length === 0) say("None of these directories tells of a txn that is lost.");
}

/** The new history comes first. If the command is interrupted, it can be repeated. */
async function replaceHistory(
  dirs: DiskDirs,
  database: Database,
  first: Zxid,
  prefix: string,
): Promise<void> {
  await using open = openDirectory(dirs);
  const { directory } = open;
  const files = [
    ...placed("log", await directory.logs()),
    ...placed("snap", await directory.snapshots()),
  ];
  const [own] = await directory.list("snap");
  const like = statSync(join(dirs.snap, own?.name ?? "."));
  like.mode &= 0o666;
  await beginHistoryIn(dirs, directory, database, first, like);
  await finished(setAside(directory.disk, files, prefix));
  if (hasLostLog(dirs)) await removeMarks(dirs);
  // Servers that had lost their volumes may have chosen another id. Now all choose a new one.
  await finished(remove(directory.disk, "snap", IDENTITY_FILE));
}
