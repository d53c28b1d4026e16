/**
 * Reads what builds without a lineage have recorded about their history, so that an upgrade does
 * not forget it. Nothing writes these records any more.
 */
import { type Lineage, withJump } from "../../../spec/ensemble/lineage.ts";
import { epochOf, makeZxid, type Zxid } from "../../../spec/vocabulary.ts";
import type { Database } from "../tree/database.ts";
import { QUOTA_PATH } from "../tree/quota.ts";
import { ADLER_START, adler32 } from "./adler32.ts";
import type { DiskClient } from "./disk-client.ts";
import { type Job, readOrEmpty } from "./job.ts";

/**
 * This file says where the epochs before one snapshot have ended. Its layout is: int Adler-32 of
 * the rest, int length of the jumps, long zxid of the snapshot, and the jumps. A jump consists of
 * two longs: the last txn of an epoch, and the txn after it.
 */
export const EPOCH_ENDS_FILE = "epochEnds";

const LENGTH_AT = 4;
const SNAPSHOT_ZXID_AT = 8;
const HEADER_BYTES = 16;
const ZXID_BYTES = 8;
const JUMP_BYTES = 2 * ZXID_BYTES;
const MAX_FILE_BYTES = HEADER_BYTES + 1000 * JUMP_BYTES;

/**
 * Adds the ends of epochs to the lineage of a history that was loaded from this snapshot. The file
 * was written after each snapshot, so after a stop it may name an earlier one. It holds for all
 * snapshots of the same epoch. A file from another epoch, or a corrupt one, adds nothing.
 */
export function* withEpochEnds(disk: DiskClient, lineage: Lineage, snapshot: Zxid): Job<Lineage> {
  const content = yield* readOrEmpty(disk, "snap", EPOCH_ENDS_FILE, MAX_FILE_BYTES);
  if (content.length < HEADER_BYTES) return lineage;

  // The file was overwritten in place, so the rest of a longer one may follow.
  const bytes = content.subarray(0, HEADER_BYTES + content.readUInt32BE(LENGTH_AT));
  const zxidAt = (at: number): Zxid => Number(bytes.readBigInt64BE(at)) as Zxid;

  const checksum = adler32(ADLER_START, bytes, LENGTH_AT, bytes.length) >>> 0;
  if (bytes.readUInt32BE(0) !== checksum) return lineage;
  if (epochOf(zxidAt(SNAPSHOT_ZXID_AT)) !== epochOf(snapshot)) return lineage;

  let refined = lineage;
  for (let at = HEADER_BYTES; at + JUMP_BYTES <= bytes.length; at += JUMP_BYTES) {
    const previous = zxidAt(at);
    const next = zxidAt(at + ZXID_BYTES);
    if (previous > 0 && previous < next) refined = withJump(refined, previous, next);
  }
  return refined;
}

/**
 * Whether such a build has restored this tree, and no leader has continued it. It stored the zxid
 * of the restore as the czxid of a node that no txn creates.
 */
export function isInEpochOfEarlierRestore({ tree, lastProcessedZxid }: Database): boolean {
  const node = tree.get(QUOTA_PATH);
  if (node === undefined || lastProcessedZxid <= 0) return false;

  const restoredAt = tree.czxid(node);
  return restoredAt > 0 && restoredAt === makeZxid(epochOf(lastProcessedZxid), 0);
}
