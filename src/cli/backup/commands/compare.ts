/** `zoetrope compare A B`: lists the nodes that differ between two directories or snapshots. */

import { formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { escapeControls } from "../../../common/untrusted-text.ts";
import type { Database } from "../../../server/tree/database.ts";
import { commandLine, type OptionsOf } from "../../command-line.ts";
import { stdout } from "../../output.ts";
import { differences } from "../compare.ts";
import type { DataDirectory } from "../data-directory.ts";
import { Refusal } from "../refusal.ts";
import { historyOf, momentOf, openDirectory, type Place, placeOf } from "./places.ts";

export const compareCommandLine = commandLine(
  "zoetrope compare",
  `Shows the nodes that differ between two data directories, backups or snapshots: data, ACLs,
  versions, zxids and times. Exits with 0 if they are equal, 1 if not, 2 on errors. Directories
  are compared at the last transaction that both have, so the servers can be running.`,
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
  await using first = openDirectory(firstPlace.dirs);
  await using second = openDirectory(secondPlace.dirs);

  const lastZxids = await Promise.all([first.directory.lastZxid(), second.directory.lastZxid()]);
  const zxid =
    options.at === undefined
      ? (Math.min(...lastZxids) as Zxid)
      : await momentOf(first.directory, options.at);

  const [firstDatabase, secondDatabase] = await Promise.all([
    loadTree(firstPlace, first.directory, zxid),
    loadTree(secondPlace, second.directory, zxid),
  ]);
  stdout.print(
    `${one} at ${formatZxid(firstDatabase.lastProcessedZxid)}, ` +
      `${other} at ${formatZxid(secondDatabase.lastProcessedZxid)}\n`,
  );

  // Somebody who chooses between two directories must not take equal nodes for equal histories.
  const operands = [
    { name: one, place: firstPlace, last: lastZxids[0] },
    { name: other, place: secondPlace, last: lastZxids[1] },
  ];
  for (const { name, place, last } of operands) {
    if (options.at !== undefined || place.file !== null || last <= zxid) continue;
    stdout.print(`${name} has later transactions, up to ${formatZxid(last)}: not compared.\n`);
  }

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

/** The tree of a directory at `zxid`, or the tree in a single snapshot. */
async function loadTree({ file }: Place, directory: DataDirectory, zxid: Zxid): Promise<Database> {
  if (file === null) return (await directory.treeAt(zxid)).database;

  const snapshot = (await directory.snapshots()).find(({ name }) => name === file);
  if (snapshot === undefined) {
    throw new Refusal(
      `${file} is a transaction log, which cannot be compared by itself. Give its ` +
        "directory, or a snapshot.",
    );
  }
  return (await directory.treeIn(snapshot)).database;
}
