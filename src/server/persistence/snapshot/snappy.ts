/**
 * Snappy decompression, for snapshots that Apache ZooKeeper wrote with `snapshot.compression.method=snappy`. The stream
 * format is xerial's snappy-java: a 16-byte header, then chunks with an int length and one raw Snappy block each. The
 * block format is described in google/snappy's format_description.txt.
 */
import { snappyUncompressor } from "hysnappy";
import { OperatingError } from "../../../common/errors.ts";

class SnappyError extends OperatingError<"BAD_SNAPPY"> {}

export const SNAPPY_MAGIC = Buffer.from([0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00]);
const STREAM_HEADER_BYTES = 16;
/** snappy-java writes blocks of 32 KiB. Much larger lengths are damage. */
const MAX_BLOCK_BYTES = 64 * 2 ** 20;

/** Decompresses a whole stream. Throws SnappyError. */
export function unsnappy(stream: Buffer): Buffer {
  check(stream.length >= STREAM_HEADER_BYTES && SNAPPY_MAGIC.compare(stream, 0, 8) === 0, "no snappy stream", 0);
  const uncompress = snappyUncompressor();
  const blocks: Uint8Array[] = [];
  let at = STREAM_HEADER_BYTES;
  while (at < stream.length) {
    check(at + 4 <= stream.length, "the stream ends inside a length", at);
    const length = stream.readUInt32BE(at);
    at += 4;
    check(at + length <= stream.length, "the stream ends inside a block", at);
    const size = uncompressedSize(stream, at, at + length);
    try {
      blocks.push(uncompress(stream.subarray(at, at + length), size));
    } catch (cause) {
      throw new SnappyError({ code: "BAD_SNAPPY", reason: "the block is damaged", offset: at }, { cause });
    }
    at += length;
  }
  return Buffer.concat(blocks);
}

/** Reads the varint with which a block begins. */
function uncompressedSize(bytes: Buffer, from: number, to: number): number {
  let at = from;
  let size = 0;
  for (let shift = 0; ; shift += 7) {
    check(at < to && shift <= 28, "no block length", at);
    const byte = bytes[at++]!;
    size += (byte & 0x7f) * 2 ** shift;
    if (byte < 0x80) break;
  }
  check(size <= MAX_BLOCK_BYTES, "the block is too long", at);
  return size;
}

function check(holds: boolean, reason: string, offset: number): asserts holds {
  if (!holds) throw new SnappyError({ code: "BAD_SNAPPY", reason, offset });
}
