/**
 * Compresses and decompresses a snapshot file piece by piece, in the two formats that Apache
 * ZooKeeper reads (SnapStream):
 *
 * - gzip (RFC 1952). The host does the actual work outside the event loop, and this file only adds
 *   the header and the trailer.
 * - The stream format of xerial's snappy-java: a 16-byte header, and then Snappy blocks
 *   (google/snappy, format_description.txt), each with its length as an int before it. Snappy is
 *   fast enough to run in the event loop.
 */

import { crc32 } from "node:zlib";
import { snappyCompressor, snappyUncompressor } from "hysnappy";
import { messageOf } from "../../../common/errors.ts";
import { threshold } from "../../../common/threshold.ts";
import type { SnapshotCompression } from "../file-names.ts";
import type { Job } from "../job.ts";
import { SNAPSHOT_HEADER_BYTES, SnapshotError } from "./snapshot-format.ts";

/**
 * A stream that passes its output on during these calls. Pushed bytes may be overwritten when
 * `push` has returned, so the stream and the receiver of its output copy what they keep.
 */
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

/** The size of a Snappy block before compression, as in snappy-java. */
const BLOCK_BYTES = threshold("snappy block", 32 * 1024, 200);

/** A longer block is damaged. */
const MAX_BLOCK_BYTES = 4 * 2 ** 20;

/** The size of the int before each block. */
const LENGTH_BYTES = 4;

const MAX_VARINT_BYTES = 5;

/** The header of a deflate stream without a file name and without a time. */
const GZIP_HEADER = Buffer.from("1f8b08000000000000ff", "hex");

/** Ends the deflate stream, whose other blocks all say that more follow. */
const EMPTY_LAST_BLOCK = Buffer.from("0300", "hex");

/** Returns the bytes of the file for the next pieces of its content. */
export type Compressor = (pieces: Buffer[], isLast: boolean) => Job<Buffer[]>;

/**
 * Creates the compressor for one file.
 * @param deflate has the host compress a piece into deflate blocks that more can follow
 */
export function compressor(
  method: SnapshotCompression,
  deflate: (bytes: Buffer) => Job<Buffer>,
): Compressor {
  const compressBlock = method === "snappy" ? snappyCompressor() : null;
  let plainBytes = 0;
  let crc = 0;

  return function* (pieces, isLast) {
    if (method === "none") return pieces;

    const plain = Buffer.concat(pieces);
    const header = method === "gzip" ? GZIP_HEADER : SNAPPY_HEADER;
    const start = plainBytes === 0 ? [header] : [];
    plainBytes += plain.length;
    if (compressBlock !== null) return [...start, ...snappyChunks(plain, compressBlock)];

    crc = crc32(plain, crc);
    const deflated = yield* deflate(plain);
    const end = isLast ? [EMPTY_LAST_BLOCK, gzipTrailer(crc, plainBytes)] : [];
    return [...start, deflated, ...end];
  };
}

function gzipTrailer(crc: number, plainBytes: number): Buffer {
  const trailer = Buffer.alloc(8);
  trailer.writeUInt32LE(crc);
  trailer.writeUInt32LE(plainBytes % 2 ** 32, 4);
  return trailer;
}

/**
 * A stream that decompresses Snappy, which it recognizes by the first bytes. It passes any other
 * input on unchanged, with the whole header of the snapshot in the first piece. Its methods throw
 * SnapshotError.
 */
export function decompressor(output: Output): ByteStream {
  let head: Buffer = Buffer.alloc(0);
  let stream: ByteStream | null = null;

  return {
    push(bytes) {
      if (stream !== null) {
        stream.push(bytes);
        return;
      }

      // The format is unknown until a whole header has arrived.
      head = head.length === 0 ? bytes : Buffer.concat([head, bytes]);
      if (head.length < SNAPSHOT_HEADER_BYTES) {
        head = Buffer.from(head);
        return;
      }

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

function* snappyChunks(bytes: Buffer, compress: (block: Buffer) => Uint8Array): Iterable<Buffer> {
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES.value) {
    const block = compress(bytes.subarray(at, at + BLOCK_BYTES.value));
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32BE(block.length);
    yield Buffer.concat([length, block]);
  }
}

function snappyDecompressor(output: Output): ByteStream {
  const uncompress = snappyUncompressor();

  // The beginning of a block whose end has not arrived yet.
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
      while (rest.length >= LENGTH_BYTES) {
        const end = LENGTH_BYTES + rest.readUInt32BE(0);
        check(
          end <= MAX_BLOCK_BYTES,
          `a Snappy block is larger than the limit of ${MAX_BLOCK_BYTES} bytes`,
        );
        if (end > rest.length) return;

        output(uncompressed(rest.subarray(LENGTH_BYTES, end)));
        rest = rest.subarray(end);
      }
    },
    end: () => check(rest.length === 0, "the file ends in the middle of a Snappy block"),
  };
}

/** Reads the varint with which a block begins: seven bits in each byte, the lowest first. */
function uncompressedSize(block: Buffer): number {
  let size = 0;
  for (let at = 0; ; at++) {
    check(
      at < block.length && at < MAX_VARINT_BYTES,
      "a Snappy block does not begin with a valid length",
    );
    size += (block[at]! & 0x7f) * 2 ** (7 * at);
    if (block[at]! < 0x80) break;
  }

  check(
    size <= MAX_BLOCK_BYTES,
    `a Snappy block is larger than the limit of ${MAX_BLOCK_BYTES} bytes`,
  );
  return size;
}

function bufferOf({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length);
}

function check(isValid: boolean, reason: string): void {
  if (!isValid) throw new SnapshotError(`it cannot be decompressed: ${reason}`);
}
