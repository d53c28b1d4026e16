/** Removes the end of a history and keeps a copy of it, as a data directory that the commands can read. */
import type { Zxid } from "../../../spec/vocabulary.ts";
import { logsFrom } from "../../server/persistence/file-names.ts";
import { cutLogAfter } from "../../server/persistence/log/log-cut.ts";
import type { DataDirectory } from "./data-directory.ts";
import { copyFile } from "./disk-calls.ts";
import { DiskRefusal } from "./refusal.ts";

/**
 * Removes all txns and snapshots after `zxid`, and copies the original files to `aside` first.
 * @returns the names of the files
 */
export async function setAsideAfter(
  directory: DataDirectory,
  zxid: Zxid,
  aside: DataDirectory,
): Promise<readonly string[]> {
  const { disk } = directory;
  // This also creates the folders.
  await Promise.all([aside.logs(), aside.snapshots()]);
  const logs = logsFrom(await directory.logs(), (zxid + 1) as Zxid);
  const snapshots = (await directory.snapshots()).filter((file) => file.zxid > zxid);
  for (const { name } of logs) await copyFile({ from: disk, to: aside.disk, area: "log", name });
  for (const { name } of snapshots) await copyFile({ from: disk, to: aside.disk, area: "snap", name });
  await new Promise<void>((resolve, reject) =>
    cutLogAfter({ disk, zxid, done: resolve, failed: (failure) => reject(new DiskRefusal(failure)) }),
  );
  return [...logs, ...snapshots].map(({ name }) => name);
}
