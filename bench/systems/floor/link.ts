/** A connection of the floor. It splits its input into frames, and gathers its output. */
import type { Socket } from "node:net";

export const LENGTH_BYTES = 4;
const FIRST_BYTES = 64 * 1024;

/** Memory that is filled from its start, and grows when it is full. */
export class Output {
  bytes = Buffer.allocUnsafeSlow(FIRST_BYTES);
  length = 0;

  /** Returns the offset of `count` more bytes. Read `bytes` only afterwards. */
  reserve(count: number): number {
    const at = this.length;
    this.length += count;

    if (this.length > this.bytes.length) {
      const larger = Buffer.allocUnsafeSlow(2 * this.length);
      this.bytes.copy(larger, 0, 0, at);
      this.bytes = larger;
    }
    return at;
  }

  append(source: Uint8Array): void {
    const at = this.reserve(source.length);
    this.bytes.set(source, at);
  }
}

/** Gets the frame `bytes[start, end)`, with its length. The bytes are valid until it returns. */
export type OnFrame = (bytes: Buffer, start: number, end: number) => void;

export class Link extends Output {
  onFrame: OnFrame = () => {};

  readonly #socket: Socket;
  readonly #onFirstOutput: (link: Link) => void;

  /** The beginning of a frame whose end has not arrived. */
  readonly #rest = new Output();

  /** @param onFirstOutput must arrange for `send` to be called */
  constructor(socket: Socket, onFirstOutput: (link: Link) => void) {
    super();
    this.#socket = socket;
    this.#onFirstOutput = onFirstOutput;
  }

  override reserve(count: number): number {
    if (this.length === 0) this.#onFirstOutput(this);
    return super.reserve(count);
  }

  receive(chunk: Buffer): void {
    const rest = this.#rest;
    const continuesFrame = rest.length > 0;
    if (continuesFrame) rest.append(chunk);
    const bytes = continuesFrame ? rest.bytes : chunk;
    const length = continuesFrame ? rest.length : chunk.length;

    let start = 0;
    while (start + LENGTH_BYTES <= length) {
      const end = start + LENGTH_BYTES + bytes.readInt32BE(start);
      if (end > length) break;

      this.onFrame(bytes, start, end);
      start = end;
    }

    if (continuesFrame && start === 0) return;
    rest.length = 0;
    if (start < length) rest.append(bytes.subarray(start, length));
  }

  send(): void {
    this.#socket.write(this.bytes.subarray(0, this.length));
    this.length = 0;

    // The socket keeps the memory if the kernel has not taken all of it.
    if (this.#socket.writableLength > 0) this.bytes = Buffer.allocUnsafeSlow(this.bytes.length);
  }
}
