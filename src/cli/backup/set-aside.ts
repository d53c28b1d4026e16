/**
 * Removes the end of a history and keeps a copy of it, as a data directory that the commands can
 * read. `zoetrope cut` does this to a damaged log, and a backup to txns that the ensemble has
 * discarded.
 */
import type { Zxid } from "../../../spec/vocabulary.ts";
import { logsFrom } from "../../server/persistence/file-names.ts";
import { cutLogAfter, removeSnapshotsAfter } from "../../server/persistence/log/log-cut.ts";
import type { DataDirectory } from "./data-directory.ts";
import { copyFile, runJob } from "./disk-calls.ts";

/**
 * Removes all txns and snapshots after `zxid`, and copies the original files to `aside` first.
 *
 * @returns the names of the files
 */
export async function setAsideAfter(
  directory: DataDirectory,
  zxid: Zxid,
  aside: DataDirectory,
): Promise<readonly string[]> {
  const { disk } = directory;

  // Listing the folders creates them.
  await Promise.all([aside.logs(), aside.snapshots()]);

  const logs = logsFrom(await directory.logs(), (zxid + 1) as Zxid);
  const snapshots = (await directory.snapshots()).filter((file) => file.zxid > zxid);
  for (const { name } of logs) await copyFile({ from: disk, to: aside.disk, area: "log", name });
  for (const { name } of snapshots) {
    await copyFile({ from: disk, to: aside.disk, area: "snap", name });
  }

  await runJob(removeSnapshotsAfter(disk, zxid));
  await runJob(cutLogAfter(disk, zxid));
  return [...logs, ...snapshots].map(({ name }) => name);
}
