/**
 * Checks the checksums of a snapshot or a log without loading it into a database. The scrubber uses
 * this for the files of a running server, and a backup for the snapshot that it has copied.
 */
import { formatZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { threshold } from "../../common/threshold.ts";
import { ADLER_START, adler32 } from "./adler32.ts";
import type { SnapshotFile } from "./file-names.ts";
import { DamageError, type Job, type Reader } from "./job.ts";
import type { LogCursor } from "./log/log-cursor.ts";
import { classifyTail, isTornHeader } from "./log/log-format.ts";
import { decompressor } from "./snapshot/compression.ts";
import {
  DIGEST_BYTES,
  SEAL_BYTES,
  SNAPSHOT_END,
  SnapshotError,
  sealOf,
} from "./snapshot/snapshot-format.ts";
import { readChunks } from "./snapshot/snapshot-reader.ts";

const CHUNK_BYTES = threshold("scrubbed chunk", 2 ** 20, 777);

/** Smaller, because the event loop decompresses each chunk at once, and it may grow twentyfold. */
const SNAPPY_CHUNK_BYTES = threshold("scrubbed snappy chunk", 2 ** 16, 333);

/** Whether a snapshot ends with a valid seal, which is the checksum of all bytes before it. */
export function* isSealed(disk: Reader, file: SnapshotFile): Job<boolean> {
  let checksum = ADLER_START;

  // The last bytes so far may be the seal, so they enter the checksum only when more bytes follow.
  let lastBytes: Buffer = Buffer.alloc(0);
  const input = decompressor((bytes) => {
    const unchecked = Buffer.concat([lastBytes, bytes]);
    const sealAt = Math.max(0, unchecked.length - SEAL_BYTES);
    checksum = adler32(checksum, unchecked, 0, sealAt);
    lastBytes = unchecked.subarray(sealAt);
  });

  try {
    const chunkBytes = file.compression === "snappy" ? SNAPPY_CHUNK_BYTES.value : CHUNK_BYTES.value;
    yield* readChunks(disk, file, chunkBytes, input);
    input.end();
  } catch (error) {
    if (error instanceof SnapshotError) return false;
    throw error;
  }

  return lastBytes.equals(sealOf(checksum));
}

/** Whether a snapshot that Zoetrope has written ends with a digest section. False if unreadable. */
export function* endsWithDigest(disk: Reader, file: SnapshotFile): Job<boolean> {
  // The seal before that section ends with a fixed text.
  const endBytes = SNAPSHOT_END.length + DIGEST_BYTES + SEAL_BYTES;
  let end: Buffer = Buffer.alloc(0);
  const input = decompressor((bytes) => {
    end = Buffer.concat([end, bytes.subarray(-endBytes)]).subarray(-endBytes);
  });

  try {
    yield* readChunks(disk, file, CHUNK_BYTES.value, input);
    input.end();
  } catch (error) {
    if (error instanceof SnapshotError) return false;
    throw error;
  }

  return end.subarray(0, SNAPSHOT_END.length).equals(SNAPSHOT_END);
}

/** @throws DamageError if the snapshot does not match its checksum */
export function* verifySnapshot(disk: Reader, file: SnapshotFile): Job {
  if (yield* isSealed(disk, file)) return;

  const message = `The checksum of snap/${file.name} does not match.`;
  throw new DamageError({ code: "BAD_SNAPSHOT", message, file: `snap/${file.name}`, offset: 0 });
}

/**
 * Checks the records of one log file.
 * @param durable the check ends at this txn, because later ones may still be being written
 * @param mustReach the file must not end before this txn
 * @throws DamageError
 */
export function* verifyLog(log: LogCursor, durable: Zxid, mustReach: Zxid): Job {
  while (yield* log.read()) {
    while (log.next()) {
      if (log.zxid >= durable) return;
    }
  }

  // The valid records end here. Padding or an interrupted write may follow them.
  const { file, length, lastZxid, headless } = log.end;
  const tail = yield* log.tail();
  const isCorrupt =
    tail === null || (headless ? !isTornHeader(tail) : classifyTail(tail, lastZxid) === "corrupt");
  if (!isCorrupt && lastZxid >= mustReach) return;

  const problem = isCorrupt ? "is corrupt" : "ends too early";
  const after = lastZxid < 0 ? "" : `, after ${formatZxid(lastZxid)}`;
  throw new DamageError({
    code: isCorrupt ? "CORRUPT_RECORD" : "LOG_GAP",
    message: `log/${file.name} ${problem} at offset ${length}${after}.`,
    file: `log/${file.name}`,
    offset: length,
  });
}
