/**
 * Copies a snapshot unchanged and checks that it is complete: its last checksum covers all bytes
 * before it.
 */
import type { DiskClient } from "../../server/persistence/disk-client.ts";
import { type SnapshotFile, unfinishedSnapshotName } from "../../server/persistence/file-names.ts";
import { isSealed } from "../../server/persistence/verify-file.ts";
import { copyFile, done, finished } from "./disk-calls.ts";

/** @returns false if the file is not a complete snapshot; the copy is then removed */
export async function copySnapshot(
  from: DiskClient,
  to: DiskClient,
  file: SnapshotFile,
): Promise<boolean> {
  const temporary = unfinishedSnapshotName(file.zxid);
  await copyFile({ from, to, area: "snap", name: file.name, as: temporary });
  if (await finished(isSealed(to, { ...file, name: temporary }))) {
    await done((renamed) => to.rename("snap", temporary, file.name, renamed));
    return true;
  }
  await done((removed) => to.remove("snap", temporary, removed));
  return false;
}
