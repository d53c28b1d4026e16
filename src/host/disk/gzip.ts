/**
 * Compresses and decompresses gzip snapshots with node:zlib, which works in libuv's thread pool and
 * so does not block the event loop.
 */
import { createReadStream } from "node:fs";
import { pipeline, Readable } from "node:stream";
import { promisify } from "node:util";
import { constants, createGunzip, deflateRaw } from "node:zlib";
import { MAGIC } from "../../server/persistence/snapshot/compression.ts";
import { SnapshotError } from "../../server/persistence/snapshot/snapshot-format.ts";

const CHUNK_BYTES = 2 ** 18;

/**
 * Compresses a piece of a file into deflate blocks that more blocks can follow. The server adds
 * gzip's header and trailer.
 */
export function deflate(bytes: Buffer, level: number): Promise<Buffer> {
  return promisify(deflateRaw)(bytes, {
    level,
    finishFlush: constants.Z_SYNC_FLUSH,
    chunkSize: CHUNK_BYTES,
  });
}

/** Errors of the source reach the reader of the result, so the callback has nothing to do. */
function gunzipped(source: Readable): Readable {
  return pipeline(source, createGunzip({ chunkSize: CHUNK_BYTES }), () => {});
}

/** Reads the decompressed content of a file from its beginning. */
export class GunzipReader {
  /** Where the next read begins in the decompressed content. */
  offset = 0;

  readonly #stream: Readable;
  readonly #chunks: AsyncIterator<Buffer>;

  /** Bytes that are decompressed, and have not been returned yet. */
  #rest: Buffer = Buffer.alloc(0);

  constructor(path: string) {
    this.#stream = gunzipped(createReadStream(path));
    this.#chunks = this.#stream[Symbol.asyncIterator]();
  }

  /** Returns fewer bytes than `length` only at the end. */
  async read(length: number): Promise<Buffer> {
    const parts = [this.#rest];
    let size = this.#rest.length;
    while (size < length) {
      const { done, value } = await this.#chunks.next();
      if (done) break;

      parts.push(value);
      size += value.length;
    }

    const bytes = Buffer.concat(parts);
    this.#rest = bytes.subarray(length);
    this.offset += length;
    return bytes.subarray(0, length);
  }

  close(): void {
    this.#stream.destroy();
  }
}

/**
 * The chunks of a snapshot that arrives as a stream, so that no file name tells its compression.
 * They are decompressed if the stream begins as gzip does.
 * @throws SnapshotError
 */
export async function* withoutGzip(source: Readable): AsyncGenerator<Buffer> {
  const chunks: AsyncIterableIterator<Buffer> = source[Symbol.asyncIterator]();
  const first = await chunks.next();
  if (first.done) return;

  // The first chunk has been taken to look at it, and is put back in front of the others.
  const all = (async function* () {
    yield first.value;
    yield* chunks;
  })();

  try {
    const isGzip = first.value[0] === MAGIC.gzip[0];
    yield* isGzip ? gunzipped(Readable.from(all)) : all;
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    const isZlibError = code?.startsWith("Z_");
    if (!isZlibError) throw cause;

    throw new SnapshotError(`it cannot be decompressed: ${message}`, { cause });
  }
}
