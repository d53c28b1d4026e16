/** Copies a snapshot unchanged and checks that it is complete: its last checksum covers all bytes before it. */
import { ADLER_START, adler32 } from "../../server/persistence/adler32.ts";
import type { DiskClient } from "../../server/persistence/disk-client.ts";
import { type SnapshotFile, unfinishedSnapshotName } from "../../server/persistence/file-names.ts";
import { SEAL_BYTES, sealOf } from "../../server/persistence/snapshot/snapshot-format.ts";
import { decompress } from "../../server/persistence/snapshot/snapshot-reader.ts";
import { copyFile, done } from "./disk-calls.ts";

/** @returns false if the file is not a complete snapshot; the copy is then removed */
export async function copySnapshot(from: DiskClient, to: DiskClient, file: SnapshotFile): Promise<boolean> {
  const temporary = unfinishedSnapshotName(file.zxid);
  const check = file.compression === "none" ? new SealCheck() : null;
  const compressed: Buffer[] = [];
  const transient = (bytes: Buffer): void => {
    if (check === null) compressed.push(bytes);
    else check.push(bytes);
  };
  await copyFile({ from, to, area: "snap", name: file.name, as: temporary, transient });
  if (check?.holds ?? isWhole(file, Buffer.concat(compressed))) {
    await done((renamed) => to.rename("snap", temporary, file.name, renamed));
    return true;
  }
  await done((removed) => to.remove("snap", temporary, removed));
  return false;
}

function isWhole(file: SnapshotFile, bytes: Buffer): boolean {
  try {
    const check = new SealCheck();
    check.push(decompress(file.compression, bytes));
    return check.holds;
  } catch {
    return false;
  }
}

class SealCheck {
  #sum = ADLER_START;
  /** The last bytes read so far, which may be the seal. */
  #end: Buffer = Buffer.alloc(0);

  push(bytes: Buffer): void {
    const both = Buffer.concat([this.#end, bytes]);
    const sealAt = Math.max(0, both.length - SEAL_BYTES);
    this.#sum = adler32(this.#sum, both, 0, sealAt);
    this.#end = both.subarray(sealAt);
  }

  get holds(): boolean {
    return this.#end.equals(sealOf(this.#sum));
  }
}
