/**
 * `zoetrope salvage DIRECTORY...`: brings an ensemble back from its best copy, if too few servers
 * are intact. It examines the data directory of every server, takes the tree that reaches furthest,
 * and writes that tree into all directories as the beginning of a new history.
 */

import { readdirSync, realpathSync, statSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { isWholeEnsemble } from "../../../../spec/ensemble/histories.ts";
import { formatZxid } from "../../../../spec/vocabulary.ts";
import { loadConfig } from "../../../host/config/load-config.ts";
import { makeDirectory } from "../../../host/disk/directories.ts";
import { hasLostLog, removeMarks } from "../../../host/disk/directory-marks.ts";
import type { DiskDirs } from "../../../host/disk/disk.ts";
import { copyPermissions } from "../../../host/disk/files.ts";
import { environment } from "../../../host/environment.ts";
import { commandFor, withRealPaths } from "../../../server/config/operator-advice.ts";
import { asidePrefix } from "../../../server/persistence/set-aside.ts";
import { commandLine, integer, type OptionsOf } from "../../command-line.ts";
import { stdout } from "../../output.ts";
import { Refusal } from "../refusal.ts";
import { type Copy, examine, planSalvage, replaceHistory, type SalvagePlan } from "../salvage.ts";
import {
  historyOf,
  keepingOwner,
  type OpenDirectory,
  openDirectory,
  pathsOf,
  settingsOf,
  votersOfConfig,
} from "./places.ts";
import { lockStoppedServers } from "./running-server.ts";

export const salvageCommandLine = commandLine(
  "zoetrope salvage",
  `Recovers an ensemble that cannot elect a leader because too few servers have intact data. Stop
  all servers, and give the data directory or zoo.cfg of each. The command shows which server has
  the newest usable data, and what is lost if the ensemble continues from it. Without --apply,
  nothing is changed.

  One run must see all directories: copy them to one machine, and back afterwards. A server with a
  dataLogDir needs a zoo.cfg there that names its two copied directories. For a server that has lost
  its volume, give an empty directory.

  As after a restore, all sessions end and a new epoch begins. No data is deleted.`,
)
  .argument("<directories...>")
  .option(
    "--from <directory>",
    "continue from this directory, even if another one has a later transaction",
  )
  .option(
    "--servers <number>",
    "the size of the ensemble; --apply needs it, so that no server is forgotten",
    integer(1),
  )
  .option(
    "--apply",
    "write the chosen data into all directories, and rename their snapshots " +
      "and logs to damaged-TIME-…",
  );

/** A server's copy, and where it lies. */
interface PlacedCopy extends Copy {
  readonly dirs: DiskDirs;
}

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
  if (new Set(places.map(({ dirs }) => realpathSync(dirs.snap))).size < places.length) {
    throw new Refusal("The same directory is given twice. Give each server's directory once.");
  }

  const stopped = apply ? places.map(({ dirs }) => dirs) : [];
  const release = await lockStoppedServers(stopped, "salvage");
  const opened: OpenDirectory[] = [];
  try {
    const copies: PlacedCopy[] = [];
    for (const { where, dirs } of places) {
      const open = openDirectory(dirs);
      opened.push(open);
      copies.push({ ...(await examine(where, open.directory, settingsOf(where, dirs))), dirs });
      printCopy(copies.at(-1)!);
    }

    const plan = await planSalvage(
      copies,
      from === undefined ? undefined : copyNamed(from, copies),
    );
    const shortage = shortageOf(plan.best, copies.length);
    if (shortage !== null && apply) throw refusalOfPart(plan.best, shortage);
    printPlan(plan, copies);

    if (apply) {
      await applyPlan(plan, copies);
    } else if (shortage !== null) {
      printLine(`Nothing was changed. ${shortage}`);
    } else {
      printLine(
        "Nothing was changed. " +
          "To do it, add --apply, and --servers with the size of the ensemble.",
      );
    }
    return 0;
  } finally {
    for (const open of opened) await open[Symbol.asyncDispose]();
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
    (name) => !/^(lost\+found|zoetrope\.lock|aside.*)$/.test(name),
  );
  const isNewVolume = names.length === 0 || names.includes("myid");
  if (names.includes("version-2") || !isNewVolume) return;

  makeDirectory(join(where, "version-2"));
  await copyPermissions(stats, join(where, "version-2"));
}

function printCopy({ where, dirs, origin, lastZxid, failure }: PlacedCopy): void {
  const reach = lastZxid <= 0 ? "no history" : `complete up to ${formatZxid(lastZxid)}`;
  const damage = hasLostLog(dirs)
    ? "Its log is lost, with all transactions after that."
    : failure?.message;
  const restored = origin === "restored" ? " It has been restored." : "";

  const state = withRealPaths(damage ?? "No corruption was found.", pathsOf(where, dirs));
  printLine(`${where}: ${reach}. ${state}${restored}`);
}

function copyNamed(from: string, copies: readonly Copy[]): Copy {
  const copy = copies.find(({ where }) => resolve(where) === resolve(from));
  if (copy === undefined)
    throw new Refusal(`--from ${from} must be one of the directories that are given as arguments.`);
  return copy;
}

function printPlan({ best, database, losses }: SalvagePlan, copies: readonly PlacedCopy[]): void {
  const { tree } = database;
  printLine(
    `The ensemble continues from ${best.where}, ` +
      `with ${tree.descendantCount(tree.root)} nodes as of ${formatZxid(best.lastZxid)}.`,
  );

  for (const loss of losses) printLine(loss);

  // Each committed txn was on a majority. If that many have lost files, no other may show it.
  const withoutEnd = copies.filter(
    ({ dirs, failure, lastZxid }) => hasLostLog(dirs) || failure !== null || lastZxid <= 0,
  );
  if (2 * withoutEnd.length > copies.length) {
    printLine(
      `Perhaps lost: all writes after ${formatZxid(best.lastZxid)}. ` +
        "Most of these servers have lost files, which may have had such writes.",
    );
  } else if (losses.length === 0) {
    printLine("No committed change of a node will be lost, as far as these directories show.");
  }
}

/**
 * The files themselves know how many voters there are, whatever `--servers` says.
 * @returns why the given directories are too few; null if they are enough
 */
function shortageOf(best: Copy, given: number): string | null {
  const configured = votersOfConfig(best.where) ?? [];
  const voters = configured.length > best.voters.length ? configured : best.voters;
  if (isWholeEnsemble(given, voters)) return null;

  return (
    `${best.where} belongs to an ensemble of the servers ${voters.join(", ")}, ` +
    "and those that are not given here may have later writes. " +
    "Give the directories of all servers, " +
    "and an empty one for each server that has lost its volume."
  );
}

function refusalOfPart(best: Copy, shortage: string): Refusal {
  const rejoin = commandFor({ file: best.where, dataDir: "", dataLogDir: "" }, "rejoin");
  return new Refusal(
    `Nothing was changed. ${shortage} ` +
      "If the other servers have a leader, this one needs only their data. " +
      `For that, run: ${rejoin}`,
  );
}

async function applyPlan(plan: SalvagePlan, copies: readonly PlacedCopy[]): Promise<void> {
  const prefix = asidePrefix(Date.now());

  // If the command is interrupted, the next run finds the chosen tree in the first directory.
  const bestFirst = copies.toSorted((a, b) => Number(b === plan.best) - Number(a === plan.best));
  for (const { dirs, directory } of bestFirst) {
    await keepingOwner(dirs, () => replaceHistory(directory, plan, prefix, environment));
    if (hasLostLog(dirs)) await removeMarks(dirs);
  }

  printLine(
    `All directories now have the same data, at the zxid ${formatZxid(plan.firstZxid)}. ` +
      `Their former files are kept as ${prefix}*. Start the servers.`,
  );
}

function printLine(line: string): void {
  stdout.print(`${line}\n`);
}
