import { JuteReader } from "../../../src/common/protocol/jute/jute-reader.ts";

/**
 * Divides a stream into frames. Unlike those of the server's decoder, which it judges, they stay
 * valid.
 */
export class Frames {
  /** Whether a length was impossible. */
  isBroken = false;
  #rest: Buffer = Buffer.alloc(0);

  *of(chunk: Buffer, mostBytes: number): Generator<JuteReader> {
    this.#rest = Buffer.concat([this.#rest, chunk]);
    while (this.#rest.length >= 4) {
      const bytes = this.#rest;
      const length = this.#rest.readInt32BE();
      this.isBroken = length < 8 || length > mostBytes;
      if (this.isBroken || bytes.length < 4 + length) return;
      this.#rest = bytes.subarray(4 + length);
      yield new JuteReader(bytes, 4, 4 + length);
    }
  }
}
