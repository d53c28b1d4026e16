/** Checks the checksums of a snapshot or log without loading it. */
import { formatZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { ADLER_START, adler32 } from "./adler32.ts";
import type { DiskClient, Done } from "./disk-client.ts";
import type { LogFile, SnapshotFile } from "./file-names.ts";
import { follows, isTornHeader, judgeTail } from "./log/log-format.ts";
import { readTail } from "./log/log-replay.ts";
import { type LogEnd, LogWalk } from "./log/log-walk.ts";
import { type ByteStream, decompressor } from "./snapshot/compression.ts";
import { SEAL_BYTES, SnapshotError, sealOf } from "./snapshot/snapshot-format.ts";

type Reader = Pick<DiskClient, "read">;

const CHUNK_BYTES = 2 ** 20;
/** The event loop decompresses each chunk at once, and it may grow a hundredfold. */
const COMPRESSED_CHUNK_BYTES = 2 ** 16;

/** Checks the last seal of a snapshot, compressed or not, which covers all bytes before it. */
export class SealCheck {
  /** Null once the input has failed to decompress. */
  #input: ByteStream | null = decompressor((bytes) => this.#add(bytes));
  #sum = ADLER_START;
  /** The last bytes so far, which may be the seal. */
  #end: Buffer = Buffer.alloc(0);

  push(bytes: Buffer): void {
    this.#use((input) => input.push(bytes));
  }

  /** To be called after the last bytes. */
  holds(): boolean {
    this.#use((input) => input.end());
    return this.#input !== null && this.#end.equals(sealOf(this.#sum));
  }

  #use(call: (input: ByteStream) => void): void {
    try {
      if (this.#input !== null) call(this.#input);
    } catch (error) {
      if (!(error instanceof SnapshotError)) throw error;
      this.#input = null;
    }
  }

  #add(bytes: Buffer): void {
    const both = Buffer.concat([this.#end, bytes]);
    const sealAt = Math.max(0, both.length - SEAL_BYTES);
    this.#sum = adler32(this.#sum, both, 0, sealAt);
    this.#end = both.subarray(sealAt);
  }
}

export function verifySnapshot(disk: Reader, { name, size, compression }: SnapshotFile, done: Done): void {
  const check = new SealCheck();
  const chunkBytes = compression === "none" ? CHUNK_BYTES : COMPRESSED_CHUNK_BYTES;
  const read = (offset: number): void =>
    disk.read("snap", name, offset, chunkBytes, (failure, bytes) => {
      if (failure !== null) return done(failure);
      check.push(bytes);
      if (offset + chunkBytes < size) return read(offset + chunkBytes);
      if (check.holds()) return done(null);
      const message = `The checksum of snap/${name} does not match.`;
      done({ code: "BAD_SNAPSHOT", message, file: `snap/${name}`, offset: 0 });
    });
  read(0);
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
