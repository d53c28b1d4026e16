/** Finds and opens the files that the toolkits read. */
import { existsSync } from "node:fs";
import { basename, dirname } from "node:path";
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { Database } from "../../server/tree/database.ts";
import { type OpenDirectory, openDirectory } from "../backup/commands/places.ts";
import { Refusal } from "../backup/refusal.ts";

/** Opens the directory that contains this file. */
export function directoryOf(path: string): OpenDirectory {
  if (!existsSync(path)) throw new Refusal(`File doesn't exist or not readable: ${path}`);

  const folder = dirname(path);
  return openDirectory({ data: folder, snap: folder, log: folder });
}

/** Finds the file of this path among the logs or the snapshots of its directory. */
export function fileAmong<File extends { readonly name: string }>(
  files: readonly File[],
  path: string,
  kind: "log" | "snapshot",
): File {
  const file = files.find(({ name }) => name === basename(path));
  if (file !== undefined) return file;

  throw new Refusal(
    `${path} is not named like a ${kind}. If it is one, rename it to ${kind}.ZXID, ` +
      `such as ${kind}.100000001.`,
  );
}

/** The content of a snapshot, and the zxid in its name. */
export async function readSnapshot(path: string): Promise<{ database: Database; zxid: Zxid }> {
  await using open = directoryOf(path);
  const file = fileAmong(await open.directory.snapshots(), path, "snapshot");
  const { database } = await open.directory.treeIn(file);
  return { database, zxid: file.zxid };
}
