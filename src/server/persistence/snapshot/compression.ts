/**
 * Compression of a whole snapshot file, piece by piece (SnapStream): gzip, or the stream of
 * xerial's snappy-java. That is a 16-byte header, then chunks with an int length and one Snappy
 * block each (google/snappy, format_description.txt). gzip is the work of the host, beside the
 * event loop. Snappy is fast enough for the slices of the loop.
 */

import { crc32 } from "node:zlib";
import { snappyUncompressor } from "hysnappy";
import snappy from "snappyjs";
import { messageOf } from "../../../common/errors.ts";
import type { SnapshotCompression } from "../file-names.ts";
import type { Job } from "../job.ts";
import { SNAPSHOT_HEADER_BYTES, SnapshotError } from "./snapshot-format.ts";

/** Passes its results on during the calls. Bytes that were pushed must not change afterwards. */
export interface ByteStream {
  push(bytes: Buffer): void;
  end(): void;
}

type Output = (bytes: Buffer) => void;

/** The first bytes of a compressed file. */
export const MAGIC = {
  gzip: Buffer.from("1f8b", "hex"),
  snappy: Buffer.from("82534e4150505900", "hex"),
};

/** The magic, the version, and the oldest version that can read it. */
const SNAPPY_HEADER = Buffer.concat([MAGIC.snappy, Buffer.from("0000000100000001", "hex")]);
/** As in snappy-java. */
const BLOCK_BYTES = 32 * 1024;
/** Longer blocks are damage. */
const MAX_BLOCK_BYTES = 4 * 2 ** 20;

/** Deflate, with no name and no time. */
const GZIP_HEADER = Buffer.from("1f8b08000000000000ff", "hex");
const EMPTY_LAST_BLOCK = Buffer.from("0300", "hex");

/** Returns the bytes of the file for the next pieces of its content. */
export type Compressor = (pieces: Buffer[], isLast: boolean) => Job<Buffer[]>;

export function compressor(
  method: SnapshotCompression,
  deflate: (bytes: Buffer) => Job<Buffer>,
): Compressor {
  let size = 0;
  let sum = 0;
  return function* (pieces, isLast) {
    if (method === "none") return pieces;
    const plain = Buffer.concat(pieces);
    const head = size > 0 ? [] : [method === "gzip" ? GZIP_HEADER : SNAPPY_HEADER];
    size += plain.length;
    if (method === "snappy") return [...head, ...snappyChunks(plain)];
    sum = crc32(plain, sum);
    const trailer = Buffer.alloc(8);
    trailer.writeUInt32LE(sum);
    trailer.writeUInt32LE(size % 2 ** 32, 4);
    return [...head, yield* deflate(plain), ...(isLast ? [EMPTY_LAST_BLOCK, trailer] : [])];
  };
}

/**
 * Recognizes Snappy by the first bytes, and passes other input on as it is, with the whole header
 * in its first piece. Its calls throw SnapshotError.
 */
export function decompressor(output: Output): ByteStream {
  let head: Buffer = Buffer.alloc(0);
  let stream: ByteStream | null = null;
  return {
    push(bytes) {
      if (stream !== null) return stream.push(bytes);
      head = head.length === 0 ? bytes : Buffer.concat([head, bytes]);
      if (head.length < SNAPSHOT_HEADER_BYTES) return;
      if (MAGIC.snappy.equals(head.subarray(0, MAGIC.snappy.length))) {
        stream = snappyDecompressor(output);
        head = head.subarray(SNAPPY_HEADER.length);
      } else {
        stream = { push: output, end: () => {} };
      }
      stream.push(head);
    },
    end: () => stream?.end(),
  };
}

function* snappyChunks(bytes: Buffer): Iterable<Buffer> {
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
    const block = snappy.compress(bytes.subarray(at, at + BLOCK_BYTES));
    const length = Buffer.alloc(4);
    length.writeUInt32BE(block.length);
    yield Buffer.concat([length, block]);
  }
}

/** It does not use snappyjs, which can loop for ever on a damaged block. */
function snappyDecompressor(output: Output): ByteStream {
  const uncompress = snappyUncompressor();
  let rest: Buffer = Buffer.alloc(0);
  const uncompressed = (block: Buffer): Buffer => {
    const size = uncompressedSize(block);
    try {
      return bufferOf(uncompress(block, size));
    } catch (cause) {
      throw new SnapshotError(`it cannot be decompressed: ${messageOf(cause)}`, { cause });
    }
  };
  return {
    push(bytes) {
      rest = Buffer.concat([rest, bytes]);
      while (rest.length >= 4) {
        const end = 4 + rest.readUInt32BE(0);
        check(end <= MAX_BLOCK_BYTES, "a block is too long");
        if (end > rest.length) return;
        output(uncompressed(rest.subarray(4, end)));
        rest = rest.subarray(end);
      }
    },
    end: () => check(rest.length === 0, "the stream ends inside a block"),
  };
}

/** Reads the varint with which a block begins. */
function uncompressedSize(block: Buffer): number {
  let size = 0;
  for (let at = 0; ; at++) {
    check(at < block.length && at < 5, "a block has no length");
    size += (block[at]! & 0x7f) * 2 ** (7 * at);
    if (block[at]! < 0x80) break;
  }
  check(size <= MAX_BLOCK_BYTES, "a block is too long");
  return size;
}

function bufferOf({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length);
}

function check(holds: boolean, reason: string): void {
  if (!holds) throw new SnapshotError(`it cannot be decompressed: ${reason}`);
}
