/** Checks the checksums of a snapshot or log without loading it. */
import { formatZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { ADLER_START, adler32 } from "./adler32.ts";
import type { DiskClient, Done } from "./disk-client.ts";
import type { LogFile, SnapshotFile } from "./file-names.ts";
import { follows, isTornHeader, judgeTail } from "./log/log-format.ts";
import { readTail } from "./log/log-replay.ts";
import { type LogEnd, LogWalk } from "./log/log-walk.ts";
import { SEAL_BYTES, sealOf } from "./snapshot/snapshot-format.ts";

type Reader = Pick<DiskClient, "read">;

const CHUNK_BYTES = 2 ** 20;

/** For a file that is not compressed. Its last seal covers all bytes before it. */
export function verifySnapshot(disk: Reader, { name, size }: SnapshotFile, done: Done): void {
  const sealAt = Math.max(0, size - SEAL_BYTES);
  const read = (offset: number, sum: number): void => {
    const length = Math.min(CHUNK_BYTES, sealAt - offset);
    disk.read("snap", name, offset, length + SEAL_BYTES, (failure, bytes) => {
      if (failure !== null) return done(failure);
      const next = adler32(sum, bytes, 0, Math.min(length, bytes.length));
      if (offset + length < sealAt) return read(offset + length, next);
      if (bytes.subarray(length).equals(sealOf(next))) return done(null);
      const message = `The checksum of snap/${name} does not match.`;
      done({ code: "BAD_SNAPSHOT", message, file: `snap/${name}`, offset: 0 });
    });
  };
  read(0, ADLER_START);
}

/**
 * Reads up to the txn `durable`, since later ones may be being written.
 * @param continues the first zxid of the next log, which must follow this one's last; null if there may be a gap
 * @param reachesDurable whether the file must contain `durable`
 */
export function verifyLog(
  disk: Reader,
  file: LogFile,
  { durable, continues, reachesDurable }: { durable: Zxid; continues: Zxid | null; reachesDurable: boolean },
  done: Done,
): void {
  const judge = ({ length, lastZxid, headless }: LogEnd, tail: Buffer | null): void => {
    const isCorrupt = tail === null || (headless ? !isTornHeader(tail) : judgeTail(tail, lastZxid) === "corrupt");
    if (!isCorrupt && !reachesDurable && (continues === null || follows(lastZxid, continues))) return done(null);
    const after = lastZxid < 0 ? "" : `, after ${formatZxid(lastZxid)}`;
    const message = `log/${file.name} ${isCorrupt ? "is damaged" : "ends too early"} at offset ${length}${after}.`;
    done({ code: isCorrupt ? "CORRUPT_RECORD" : "LOG_GAP", message, file: `log/${file.name}`, offset: length });
  };
  new LogWalk(disk, [file], {
    record: ({ zxid }) => {
      if (zxid < durable) return "on";
      done(null);
      return "stop";
    },
    fileEnded: (end) => {
      if (end.exact) judge(end, Buffer.alloc(0));
      else readTail(disk, file, end.length, (failure, tail) => (failure === null ? judge(end, tail) : done(failure)));
    },
    done: () => {},
    failed: done,
  }).start();
}
