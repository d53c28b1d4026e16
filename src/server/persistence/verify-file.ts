/** Checks the checksums of a snapshot or log without loading it. */
import { formatZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { threshold } from "../../common/threshold.ts";
import { ADLER_START, adler32 } from "./adler32.ts";
import type { SnapshotFile } from "./file-names.ts";
import { DamageError, type Job, type Reader } from "./job.ts";
import type { LogCursor } from "./log/log-cursor.ts";
import { isTornHeader, judgeTail } from "./log/log-format.ts";
import { decompressor } from "./snapshot/compression.ts";
import { SEAL_BYTES, SnapshotError, sealOf } from "./snapshot/snapshot-format.ts";
import { readChunks } from "./snapshot/snapshot-reader.ts";

const CHUNK_BYTES = threshold("scrubbed chunk", 2 ** 20, 777);
/** The event loop decompresses each chunk at once, and it may grow twentyfold. */
const SNAPPY_CHUNK_BYTES = 2 ** 16;

/** Checks the last seal of a snapshot, which covers all bytes before it. */
export function* isSealed(disk: Reader, file: SnapshotFile): Job<boolean> {
  let sum = ADLER_START;
  /** The last bytes so far, which may be the seal. */
  let end: Buffer = Buffer.alloc(0);
  const input = decompressor((bytes) => {
    const both = Buffer.concat([end, bytes]);
    const sealAt = Math.max(0, both.length - SEAL_BYTES);
    sum = adler32(sum, both, 0, sealAt);
    end = both.subarray(sealAt);
  });
  try {
    yield* readChunks(
      disk,
      file,
      file.compression === "snappy" ? SNAPPY_CHUNK_BYTES : CHUNK_BYTES.value,
      input,
    );
    input.end();
  } catch (error) {
    if (error instanceof SnapshotError) return false;
    throw error;
  }
  return end.equals(sealOf(sum));
}

/** @throws DamageError */
export function* verifySnapshot(disk: Reader, file: SnapshotFile): Job {
  if (yield* isSealed(disk, file)) return;
  const message = `The checksum of snap/${file.name} does not match.`;
  throw new DamageError({ code: "BAD_SNAPSHOT", message, file: `snap/${file.name}`, offset: 0 });
}

/**
 * Reads up to the txn `durable`, since later ones may be being written.
 * @param reaches the txn that the file must not end before
 * @throws DamageError
 */
export function* verifyLog(log: LogCursor, durable: Zxid, reaches: Zxid): Job {
  while (yield* log.read()) while (log.next()) if (log.zxid >= durable) return;
  const { file, length, lastZxid, headless } = log.end;
  const tail = yield* log.tail();
  const isCorrupt =
    tail === null || (headless ? !isTornHeader(tail) : judgeTail(tail, lastZxid) === "corrupt");
  if (!isCorrupt && lastZxid >= reaches) return;
  const after = lastZxid < 0 ? "" : `, after ${formatZxid(lastZxid)}`;
  const message = `log/${file.name} ${isCorrupt ? "is damaged" : "ends too early"} at offset ${length}${after}.`;
  throw new DamageError({
    code: isCorrupt ? "CORRUPT_RECORD" : "LOG_GAP",
    message,
    file: `log/${file.name}`,
    offset: length,
  });
}
