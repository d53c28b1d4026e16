/** `zoetrope compare A B`: lists the nodes that differ between two directories or snapshots. */

import { formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { escapeControls } from "../../../common/untrusted-text.ts";
import type { Database } from "../../../server/tree/database.ts";
import { commandLine, type OptionsOf } from "../../command-line.ts";
import { differences } from "../compare.ts";
import type { DataDirectory } from "../data-directory.ts";
import { Refusal } from "../refusal.ts";
import { historyOf, momentOf, openDirectory, type Place, placeOf } from "./places.ts";

export const compareCommandLine = commandLine(
  "zoetrope compare",
  `Shows the nodes that differ between two data directories, backups or snapshots: data, ACLs, versions, zxids and times.
  Exits with 0 if they are equal, 1 if not, 2 on errors. Directories are compared at the last txn that both have, so the
  servers can be running.`,
)
  .argument("<first>")
  .argument("<second>")
  .option("--at <moment>", "compare at this time (2026-12-18T09:30:00Z) or zxid (0x500000012)");

export async function compare(
  one: string,
  other: string,
  options: OptionsOf<typeof compareCommandLine>,
): Promise<number> {
  const places = [sideOf(one), sideOf(other)] as const;
  await using first = openDirectory(places[0].dirs);
  await using second = openDirectory(places[1].dirs);
  const both = [first.directory, second.directory] as const;
  const lasts = await Promise.all(both.map((directory) => directory.lastZxid()));
  const at =
    options.at === undefined ? (Math.min(...lasts) as Zxid) : await momentOf(both[0], options.at);
  const [a, b] = await Promise.all([
    treeOf(places[0], both[0], at),
    treeOf(places[1], both[1], at),
  ]);
  process.stdout.write(
    `${one} at ${formatZxid(a.lastProcessedZxid)}, ` +
      `${other} at ${formatZxid(b.lastProcessedZxid)}\n`,
  );
  let count = 0;
  for (const { path, only, what } of differences(a.tree, b.tree)) {
    count++;
    const where = only === "first" ? `only in ${one}` : `only in ${other}`;
    process.stdout.write(`${escapeControls(path)}  ${only === null ? what.join("; ") : where}\n`);
  }
  process.stdout.write(count === 0 ? "The nodes are the same.\n" : `${count} nodes differ.\n`);
  return count === 0 ? 0 : 1;
}

/** A directory without its logs would be compared at its last snapshot. */
function sideOf(given: string): Place {
  const place = placeOf(given);
  return place.file === null ? historyOf(given) : place;
}

async function treeOf({ file }: Place, directory: DataDirectory, at: Zxid): Promise<Database> {
  if (file === null) return (await directory.treeAt(at)).database;
  const snapshot = (await directory.snapshots()).find(({ name }) => name === file);
  if (snapshot === undefined) {
    throw new Refusal(`${file} is a log: give its directory, or a snapshot.`);
  }
  return (await directory.treeIn(snapshot)).database;
}
