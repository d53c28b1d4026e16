/**
 * The file that keeps `Lineage.epochEnds` for the last snapshot, so that a leader can tell a
 * learner which of its txns the ensemble lacks (decision 14). If it is old, lost or damaged, less
 * is known. Content: int Adler-32 of the rest, int length of the ends, long zxid of the snapshot,
 * the ends.
 */
import type { Zxid } from "../../../spec/vocabulary.ts";
import { MAX_EPOCH_ENDS_BYTES } from "../tree/lineage.ts";
import { ADLER_START, adler32 } from "./adler32.ts";
import type { DiskClient } from "./disk-client.ts";
import type { SnapshotFile } from "./file-names.ts";
import { type Job, wait } from "./job.ts";

export const EPOCH_ENDS_FILE = "epochEnds";
const HEAD_BYTES = 16;

const checksumOf = (bytes: Buffer): number => adler32(ADLER_START, bytes, 4, bytes.length) >>> 0;

/** Not synced, and nothing waits for it. */
export function writeEpochEnds(disk: DiskClient, snapshot: Zxid, ends: Buffer): void {
  if (ends.length === 0) return;
  const bytes = Buffer.concat([Buffer.alloc(HEAD_BYTES), ends]);
  bytes.writeUInt32BE(ends.length, 4);
  bytes.writeBigInt64BE(BigInt(snapshot), 8);
  bytes.writeUInt32BE(checksumOf(bytes));
  disk.write("snap", EPOCH_ENDS_FILE, 0, [bytes], { sync: false }, () => {});
}

/**
 * @returns null unless the file is whole and belongs to one of these snapshots; otherwise it may be
 * of another history
 */
export function* readEpochEnds(
  disk: DiskClient,
  snapshots: readonly SnapshotFile[],
): Job<Buffer | null> {
  const found = yield* wait<Buffer>((resume) =>
    disk.read("snap", EPOCH_ENDS_FILE, 0, HEAD_BYTES + MAX_EPOCH_ENDS_BYTES, (_, bytes) =>
      resume(null, bytes),
    ),
  );
  if (found.length < HEAD_BYTES) return null;
  const bytes = found.subarray(0, HEAD_BYTES + found.readUInt32BE(4));
  const belongs = snapshots.some(({ zxid }) => BigInt(zxid) === bytes.readBigInt64BE(8));
  return belongs && bytes.readUInt32BE() === checksumOf(bytes) ? bytes.subarray(HEAD_BYTES) : null;
}
