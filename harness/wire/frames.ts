/**
 * Splits one direction of a client connection into frames, each of which is preceded by its length
 * in four bytes. The oracle does not use the server's decoder for this: that decoder is under
 * test, and its frames stay valid only for a short time.
 */
import { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";

const LENGTH_BYTES = 4;

/** The smallest frame is a request with only an xid and an opcode. */
const MIN_FRAME_BYTES = 8;

export class Frames {
  /** Whether the stream has an impossible length, so that no further frame can be read. */
  isBroken = false;

  /** The length of the longest frame that has begun. */
  longestBytes = 0;

  /** The bytes that are not part of a complete frame yet. */
  #rest: Buffer = Buffer.alloc(0);

  /** Whether the last chunk has ended inside a frame. */
  get isWithinFrame(): boolean {
    return this.#rest.length > 0;
  }

  /** Adds a chunk, and yields a reader for each frame that is now complete. */
  *of(chunk: Buffer, maxFrameBytes: number): Generator<JuteReader> {
    this.#rest = Buffer.concat([this.#rest, chunk]);

    while (this.#rest.length >= LENGTH_BYTES) {
      const bytes = this.#rest;
      const length = bytes.readInt32BE();
      const end = LENGTH_BYTES + length;
      this.isBroken = length < MIN_FRAME_BYTES || length > maxFrameBytes;
      this.longestBytes = Math.max(this.longestBytes, length);
      if (this.isBroken || bytes.length < end) return;

      this.#rest = bytes.subarray(end);
      yield new JuteReader(bytes, LENGTH_BYTES, end);
    }
  }
}
