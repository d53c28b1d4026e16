/** gzip on node:zlib, which works in libuv's thread pool. */
import { createReadStream } from "node:fs";
import { pipeline, Readable } from "node:stream";
import { promisify } from "node:util";
import { constants, createGunzip, deflateRaw } from "node:zlib";
import { MAGIC } from "../../server/persistence/snapshot/compression.ts";
import { SnapshotError } from "../../server/persistence/snapshot/snapshot-format.ts";

const CHUNK_BYTES = 2 ** 18;

export function deflate(bytes: Buffer, level: number): Promise<Buffer> {
  return promisify(deflateRaw)(bytes, {
    level,
    finishFlush: constants.Z_SYNC_FLUSH,
    chunkSize: CHUNK_BYTES,
  });
}

/** Errors of the source reach the reader of the result. */
const gunzipped = (source: Readable): Readable =>
  pipeline(source, createGunzip({ chunkSize: CHUNK_BYTES }), () => {});

/** Reads the decompressed content of a file from its beginning. */
export class GunzipReader {
  offset = 0;
  readonly #stream: Readable;
  readonly #chunks: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(path: string) {
    this.#stream = gunzipped(createReadStream(path));
    this.#chunks = this.#stream[Symbol.asyncIterator]();
  }

  /** Returns fewer bytes only at the end. */
  async read(length: number): Promise<Buffer> {
    const parts = [this.#rest];
    for (let size = this.#rest.length; size < length; size += parts.at(-1)!.length) {
      const { done, value } = await this.#chunks.next();
      if (done) break;
      parts.push(value);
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
 * The chunks of a snapshot without a name, decompressed if it begins as gzip does.
 * @throws SnapshotError
 */
export async function* withoutGzip(source: Readable): AsyncGenerator<Buffer> {
  const chunks: AsyncIterableIterator<Buffer> = source[Symbol.asyncIterator]();
  const first = await chunks.next();
  if (first.done) return;
  const all = (async function* () {
    yield first.value;
    yield* chunks;
  })();
  try {
    yield* first.value[0] === MAGIC.gzip[0] ? gunzipped(Readable.from(all)) : all;
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    throw code?.startsWith("Z_")
      ? new SnapshotError(`it cannot be decompressed: ${message}`, { cause })
      : cause;
  }
}
