/**
 * Copies a snapshot into a backup, unchanged, and checks that it is complete: its last checksum
 * covers all bytes before it.
 */
import type { DiskClient } from "../../server/persistence/disk-client.ts";
import { type SnapshotFile, unfinishedSnapshotName } from "../../server/persistence/file-names.ts";
import { isSealed } from "../../server/persistence/verify-file.ts";
import { completion, copyFile, runJob } from "./disk-calls.ts";

/** @returns false if the file is not a complete snapshot; the copy is then removed */
export async function copySnapshot(
  from: DiskClient,
  to: DiskClient,
  file: SnapshotFile,
): Promise<boolean> {
  // The copy gets its real name only after the check, so that a crash leaves no partial snapshot.
  const temporary = unfinishedSnapshotName(file.zxid);
  await copyFile({ from, to, area: "snap", name: file.name, as: temporary });

  if (await runJob(isSealed(to, { ...file, name: temporary }))) {
    await completion((done) => to.rename("snap", temporary, file.name, done));
    return true;
  }

  await completion((done) => to.remove("snap", temporary, done));
  return false;
}
