/** `zoetrope compare A B`: lists the nodes that differ between two directories or snapshots. */

import {
  isCompleteAfter,
  type Lineage,
  lastZxidOf,
  periodsAfter,
} from "../../../../spec/ensemble/lineage.ts";
import { formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { escapeControls } from "../../../common/untrusted-text.ts";
import type { Database } from "../../../server/tree/database.ts";
import { commandLine, type OptionsOf } from "../../command-line.ts";
import { stderr, stdout } from "../../output.ts";
import { differences, lastCommonIn } from "../compare.ts";
import type { DataDirectory } from "../data-directory.ts";
import { Refusal } from "../refusal.ts";
import { historyOf, momentOf, openDirectory, type Place, placeOf } from "./places.ts";

export const compareCommandLine = commandLine(
  "zoetrope compare",
  `Shows the nodes that differ between two data directories, backups or snapshots: data, ACLs,
  versions, zxids and times. Exits with 0 if they are equal, 1 if not, 2 on errors. If one
  history continues the other, they are compared at the last transaction that both have, so the
  servers can be running. If they fork, the command says where, and compares their ends.`,
)
  .argument("<first>")
  .argument("<second>")
  .option("--at <moment>", "compare at this time (2026-12-18T09:30:00Z) or zxid (0x500000012)");

/** Prints the differences. Returns the exit code: 1 if there are any, otherwise 0. */
export async function compare(
  one: string,
  other: string,
  options: OptionsOf<typeof compareCommandLine>,
): Promise<number> {
  const firstPlace = locateOperand(one);
  const secondPlace = locateOperand(other);
  if (options.at !== undefined && firstPlace.file !== null && secondPlace.file !== null) {
    throw new Refusal("--at can be used only for a whole directory.");
  }

  await using first = openDirectory(firstPlace.dirs);
  await using second = openDirectory(secondPlace.dirs);

  const operands = [
    { name: one, place: firstPlace, directory: first.directory },
    { name: other, place: secondPlace, directory: second.directory },
  ] as const;
  const [firstDatabase, secondDatabase] =
    options.at === undefined
      ? await treesToCompare(...operands)
      : await treesAt(await momentOf(first.directory, options.at), ...operands);

  stdout.print(
    `${one} at ${formatZxid(firstDatabase.lastProcessedZxid)}, ` +
      `${other} at ${formatZxid(secondDatabase.lastProcessedZxid)}\n`,
  );

  let count = 0;
  function* lines(): Generator<string> {
    for (const { path, only, what } of differences(firstDatabase.tree, secondDatabase.tree)) {
      count++;
      const where = only === "first" ? `only in ${one}` : `only in ${other}`;
      yield `${escapeControls(path)}  ${only === null ? what.join("; ") : where}`;
    }
  }
  await stdout.printLines(lines());

  stdout.print(count === 0 ? "The nodes are the same.\n" : `${count} nodes differ.\n`);
  return count === 0 ? 0 : 1;
}

/** A directory must have its logs, or it would silently be compared at its last snapshot. */
function locateOperand(given: string): Place {
  const place = placeOf(given);
  return place.file === null ? historyOf(given) : place;
}

const BY_ZXIDS =
  "Some of these snapshots do not record who wrote them, so only the zxids of the histories are " +
  "compared. They may fork earlier than the next lines say.\n";

interface Operand {
  readonly name: string;
  readonly place: Place;
  readonly directory: DataDirectory;
}

/** An operand with the tree at the end of its history. */
interface Loaded extends Operand {
  readonly database: Database;
  readonly lineage: Lineage;
}

/** Says how the two histories relate, and chooses the trees whose nodes are compared. */
async function treesToCompare(one: Operand, other: Operand): Promise<[Database, Database]> {
  const first = await loadEnd(one);
  const second = await loadEnd(other);
  const isFirstShorter = lastZxidOf(first.lineage) <= lastZxidOf(second.lineage);
  const shorter = isFirstShorter ? first : second;
  const longer = isFirstShorter ? second : first;

  const { common, isByZxids } = await lastCommonIn(
    shorter.lineage,
    longer.lineage,
    longer.directory,
  );
  if (isByZxids) stdout.print(BY_ZXIDS);

  if (common < lastZxidOf(shorter.lineage)) {
    printFork(common, [first, second]);
    return [first.database, second.database];
  }
  if (common === lastZxidOf(longer.lineage)) return [first.database, second.database];

  // Somebody who chooses between two directories must not take equal nodes for equal histories.
  const earlier = await earlierTree(longer, common);
  if (earlier === null) {
    stdout.print(
      `${longer.name} continues the history of ${shorter.name} with ${rest(longer, common)}. ` +
        `Its files do not reach back to ${formatZxid(common)}, ` +
        "so both are compared at their ends.\n",
    );
    return [first.database, second.database];
  }

  const last = formatZxid(lastZxidOf(longer.lineage));
  stdout.print(`${longer.name} has later transactions, up to ${last}: not compared.\n`);
  return isFirstShorter ? [first.database, earlier] : [earlier, second.database];
}

async function loadEnd(operand: Operand): Promise<Loaded> {
  const database = await loadTree(operand, null);
  return { ...operand, database, lineage: database.lineage.current };
}

/** The tree of a directory after an earlier txn; null if its files do not reach back so far. */
async function earlierTree(operand: Operand, zxid: Zxid): Promise<Database | null> {
  if (operand.place.file !== null) return null;

  try {
    return await loadTree(operand, zxid);
  } catch (error) {
    if (error instanceof Refusal) return null;
    throw error;
  }
}

function printFork(common: Zxid, operands: readonly Loaded[]): void {
  const isCertain = operands.every(({ lineage }) => isCompleteAfter(lineage, common));
  const after = formatZxid(common);

  if (common > 0) {
    stdout.print(`The histories fork after ${after}, the last transaction that both have.\n`);
  } else {
    const verb = isCertain ? "have" : "show";
    stdout.print(`The histories ${verb} no transaction in common.\n`);
  }

  for (const operand of operands) {
    const { lastChange } = operand.lineage;
    const changes =
      lastChange > common
        ? `Its last change of a node is ${formatZxid(lastChange)}.`
        : "It has no change of a node of its own.";
    stdout.print(`  ${operand.name} has ${rest(operand, common)}. ${changes}\n`);
  }
}

/** So many periods after a fork are named. */
const MAX_NAMED_PERIODS = 3;

/** Who wrote the txns after `common`, such as "0x5 to 0x9 by a standalone server". */
function rest({ lineage }: Loaded, common: Zxid): string {
  // Several unknown periods in a row are named as one.
  const periods = periodsAfter(lineage, common).filter(
    ({ writer }, index, all) => writer !== "unknown" || all[index + 1]?.writer !== "unknown",
  );

  const phrases = periods.slice(0, MAX_NAMED_PERIODS).map(({ writer, first, last }) => {
    if (writer === "restore") return `a restore at ${formatZxid(first)} (without ephemeral nodes)`;
    if (writer === "unknown") return `transactions up to ${formatZxid(last)}`;

    const from = formatZxid(Math.max(first, common + 1) as Zxid);
    const by = writer === "leader" ? "a leader" : "a standalone server";
    return `${from} to ${formatZxid(last)} by ${by}`;
  });

  if (periods.length > MAX_NAMED_PERIODS) {
    phrases.push(`more up to ${formatZxid(lastZxidOf(lineage))}`);
  }
  return phrases.join(", then ");
}

function treesAt(zxid: Zxid, one: Operand, other: Operand): Promise<[Database, Database]> {
  return Promise.all([loadTree(one, zxid), loadTree(other, zxid)]);
}

/** The tree of a directory at `zxid` or else at its end, or the tree in a single snapshot. */
async function loadTree(
  { name, place: { file }, directory }: Operand,
  zxid: Zxid | null,
): Promise<Database> {
  if (file === null) {
    const { database, remarks } = await directory.treeAt(zxid);
    for (const { message } of remarks) stderr.print(`${name}: ${message}\n`);
    return database;
  }

  const snapshot = (await directory.snapshots()).find((it) => it.name === file);
  if (snapshot === undefined) {
    throw new Refusal(
      `${file} is a transaction log, which cannot be compared on its own. Give its ` +
        "directory, or a snapshot.",
    );
  }
  return (await directory.treeIn(snapshot)).database;
}
