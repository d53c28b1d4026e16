/**
 * The file `epochEnds` says with which txn each earlier epoch has ended (`Lineage.epochEnds`). With
 * this knowledge a leader can tell a learner which of the learner's txns the ensemble lacks
 * (decision 14). A snapshot does not show the ends, so the file is written after each snapshot. If
 * it is old, lost or damaged, the server only knows less.
 *
 * Layout: int Adler-32 of the rest, int length of the ends, long zxid of the snapshot, the ends.
 */
import type { Zxid } from "../../../spec/vocabulary.ts";
import { MAX_EPOCH_ENDS_BYTES } from "../tree/lineage.ts";
import { ADLER_START, adler32 } from "./adler32.ts";
import type { DiskClient } from "./disk-client.ts";
import type { SnapshotFile } from "./file-names.ts";
import { type Job, readOrEmpty } from "./job.ts";

export const EPOCH_ENDS_FILE = "epochEnds";

const CHECKSUM_AT = 0;
const LENGTH_AT = 4;
const SNAPSHOT_ZXID_AT = 8;
const HEADER_BYTES = 16;

/** Writes the file without a sync. Nothing waits for the write, and its failure is ignored. */
export function writeEpochEnds(disk: DiskClient, snapshotZxid: Zxid, ends: Buffer): void {
  if (ends.length === 0) return;

  const bytes = Buffer.concat([Buffer.alloc(HEADER_BYTES), ends]);
  bytes.writeUInt32BE(ends.length, LENGTH_AT);
  bytes.writeBigInt64BE(BigInt(snapshotZxid), SNAPSHOT_ZXID_AT);
  bytes.writeUInt32BE(checksumOf(bytes), CHECKSUM_AT);

  disk.write("snap", EPOCH_ENDS_FILE, 0, [bytes], { sync: false }, () => {});
}

/** @returns the ends; null unless the file is whole and belongs to one of these snapshots */
export function* readEpochEnds(
  disk: DiskClient,
  snapshots: readonly SnapshotFile[],
): Job<Buffer | null> {
  const maxBytes = HEADER_BYTES + MAX_EPOCH_ENDS_BYTES;
  const content = yield* readOrEmpty(disk, "snap", EPOCH_ENDS_FILE, maxBytes);
  if (content.length < HEADER_BYTES) return null;

  // The file is overwritten in place, so the rest of a longer one may follow.
  const bytes = content.subarray(0, HEADER_BYTES + content.readUInt32BE(LENGTH_AT));
  if (bytes.readUInt32BE(CHECKSUM_AT) !== checksumOf(bytes)) return null;

  // If its snapshot is gone, the file may describe another history.
  const snapshotZxid = bytes.readBigInt64BE(SNAPSHOT_ZXID_AT);
  const hasSnapshot = snapshots.some(({ zxid }) => BigInt(zxid) === snapshotZxid);

  return hasSnapshot ? bytes.subarray(HEADER_BYTES) : null;
}

function checksumOf(bytes: Buffer): number {
  return adler32(ADLER_START, bytes, LENGTH_AT, bytes.length) >>> 0;
}
