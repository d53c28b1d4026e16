/**
 * The framing of ZooKeeper's client protocol: each message is preceded by its length, as four bytes
 * in big-endian order.
 */
import { ChunkQueue } from "./chunk-queue.ts";
import { intAt, JuteError } from "./jute-reader.ts";

/** Default of `jute.maxbuffer`: the largest frame that a server accepts, in bytes. */
const DEFAULT_MAX_FRAME_BYTES = 0xfffff;

const LENGTH_PREFIX_BYTES = 4;

const EMPTY_BUFFER = Buffer.alloc(0);

/**
 * Splits a byte stream into length-prefixed frames. A frame that lies inside one chunk is not
 * copied and costs no allocation:
 *
 *     decoder.push(chunk);
 *     while (decoder.next()) handle(decoder.bytes, decoder.start, decoder.end);
 *
 * A length that is negative or above the limit is a JuteError BAD_LENGTH whose `value` is that
 * number (the first four bytes of a connection may be a four-letter word). The stream is unusable
 * after that, and `next` throws again.
 */
export class FrameDecoder {
  /**
   * The frame that `next` has found, without its length prefix: `bytes` from `start` to `end`
   * (exclusive).
   */
  bytes: Buffer;
  start = 0;
  end = 0;

  /** Largest length accepted for the next frame whose length has not been read yet. */
  limit: number;

  readonly #queue = new ChunkQueue();
  /** The length of the frame whose prefix has been read; -1 between frames. */
  #length = -1;
  /** The error that has made the stream unusable. */
  #failure: JuteError | null = null;

  constructor(limit = DEFAULT_MAX_FRAME_BYTES) {
    this.limit = limit;
    this.bytes = this.#queue.bytes;
  }

  /** The number of received bytes that have not been consumed yet. */
  get pendingBytes(): number {
    return this.#queue.length;
  }

  /** The memory that they occupy. */
  get memoryBytes(): number {
    return this.#queue.memoryBytes;
  }

  /** The length of the frame whose prefix has arrived, but not all of its content; otherwise 0. */
  get awaitedFrameBytes(): number {
    return Math.max(0, this.#length);
  }

  push(chunk: Buffer): void {
    this.#queue.push(chunk);
  }

  /**
   * Copies what is left of the last pushed chunk, so that the caller may reuse its memory. Returned
   * frames become invalid.
   */
  copyUnread(): void {
    this.#queue.copyUnread();
    this.bytes = EMPTY_BUFFER;
  }

  /**
   * Sets `bytes`, `start` and `end` to the next frame. Returns false if it has not arrived
   * completely.
   * @throws JuteError BAD_LENGTH
   */
  next(): boolean {
    if (this.#failure !== null) throw this.#failure;
    const queue = this.#queue;

    // The prefix is read only once, even if the content arrives in a later chunk.
    if (this.#length < 0) {
      if (!queue.take(LENGTH_PREFIX_BYTES)) return false;

      const length = intAt(queue.bytes, queue.start);
      if (length < 0 || length > this.limit) {
        this.#failure = new JuteError(
          "BAD_LENGTH",
          `A message announces a size of ${length} bytes, but only 0 to ${this.limit} bytes ` +
            "are allowed (jute.maxbuffer)",
          length,
        );
        throw this.#failure;
      }
      this.#length = length;
    }

    if (!queue.take(this.#length)) return false;
    this.#length = -1;

    this.bytes = queue.bytes;
    this.start = queue.start;
    this.end = queue.end;
    return true;
  }

  /**
   * Sets `bytes`, `start` and `end` to the contiguous bytes that have arrived after the last frame,
   * without consuming them. They begin with the length of the next frame.
   */
  peek(): void {
    const queue = this.#queue;
    queue.peek();
    this.bytes = queue.bytes;
    this.start = queue.start;

    // If the prefix of the next frame has been consumed already, the bytes do not begin with a
    // length, so the range is left empty.
    this.end = this.#length < 0 ? queue.end : queue.start;
  }

  /**
   * The bytes after the last frame, or after the length that was refused, for a caller that
   * continues with another protocol.
   */
  takeRest(): Buffer {
    return this.#queue.takeRest();
  }
}
