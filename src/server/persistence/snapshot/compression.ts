/**
 * Compression of a whole snapshot file, piece by piece (SnapStream): gzip, or the stream of xerial's snappy-java. That
 * is a 16-byte header, then chunks with an int length and one Snappy block each (google/snappy, format_description.txt).
 */
import { snappyUncompressor } from "hysnappy";
import { Deflate, Inflate } from "pako";
import snappy from "snappyjs";
import { messageOf } from "../../../common/errors.ts";
import type { SnapshotCompression } from "../file-names.ts";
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

/** `isUrgent`: gzip, which takes up to 80 ms per MB, only wraps the bytes. */
export function compressor(method: SnapshotCompression, output: Output, isUrgent = false): ByteStream {
  if (method === "none") return { push: output, end: () => {} };
  if (method === "snappy") return snappyCompressor(output);
  // The fastest level, because this runs on the event loop.
  const deflate = new Deflate({ gzip: true, level: isUrgent ? 0 : 1 });
  deflate.onData = (bytes) => output(bufferOf(bytes));
  return { push: (bytes) => deflate.push(bytes), end: () => deflate.push(new Uint8Array(0), true) };
}

/**
 * Recognizes the method by the first bytes, and passes other input on as it is, with the whole header in its first piece.
 * Its calls throw SnapshotError.
 */
export function decompressor(output: Output): ByteStream {
  let head: Buffer = Buffer.alloc(0);
  let stream: ByteStream | null = null;
  return {
    push(bytes) {
      if (stream !== null) return stream.push(bytes);
      head = head.length === 0 ? bytes : Buffer.concat([head, bytes]);
      if (head.length < SNAPSHOT_HEADER_BYTES) return;
      const begins = (magic: Buffer) => magic.equals(head.subarray(0, magic.length));
      if (begins(MAGIC.snappy)) {
        stream = snappyDecompressor(output);
        head = head.subarray(SNAPPY_HEADER.length);
      } else stream = begins(MAGIC.gzip) ? gunzip(output) : compressor("none", output);
      stream.push(head);
    },
    end: () => stream?.end(),
  };
}

function gunzip(output: Output): ByteStream {
  const inflate = new Inflate();
  inflate.onData = (bytes) => output(bufferOf(bytes));
  return {
    push: (bytes) => check(inflate.push(bytes), inflate.msg),
    end: () => check(inflate.ended, "the stream ends too early"),
  };
}

function snappyCompressor(output: Output): ByteStream {
  output(SNAPPY_HEADER);
  return {
    push(bytes) {
      for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
        const block = snappy.compress(bytes.subarray(at, at + BLOCK_BYTES));
        const length = Buffer.alloc(4);
        length.writeUInt32BE(block.length);
        output(Buffer.concat([length, block]));
      }
    },
    end: () => {},
  };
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
