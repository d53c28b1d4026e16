/**
 * Decides how the output for a client with TLS is cut into records. Node encrypts each write at
 * once and as a whole, so a new write begins a new record.
 *
 * Some clients, such as kazoo, wait until their socket is readable, and then take only one frame.
 * If more frames came in the same record, those lie in the client's TLS library, and the client
 * waits in vain. Apache ZooKeeper never causes that, because it sends a record for each frame. In
 * Node, that would cost a system call for each frame. But it is enough that the *last* frame of
 * each write has a record of its own. The client's library takes one record at a time from the
 * socket. So the socket stays readable until the client has taken all earlier frames.
 */
import type { Writable } from "node:stream";
import type { Slab } from "../../common/io/slab.ts";

/** The most that one record can hold (RFC 8446, section 5.1). */
const RECORD_BYTES = 16_384;

const LENGTH_PREFIX_BYTES = 4;

/** All output for one client goes through this. */
export class RecordWriter {
  readonly #socket: Writable;

  /** How many bytes were missing from the frame with which the previous write has ended. */
  #missingBytes = 0;

  constructor(socket: Writable) {
    // Node joins the writes that wait, unless the stream has no `_writev`.
    this.#socket = Object.assign(socket, { _writev: null });
  }

  /** @param slab the reusable memory that holds `bytes`; null if they never change */
  write(bytes: Buffer, slab: Slab | null): void {
    const lastFrameAt = this.#findLastFrame(bytes);

    for (const part of [bytes.subarray(0, lastFrameAt), bytes.subarray(lastFrameAt)]) {
      if (slab === null) {
        this.#writeShared(part);
      } else if (part.length > 0) {
        // A write that must wait is encrypted only later, when the slab has been reused.
        const mustWait = this.#socket.writableLength > 0;
        this.#socket.write(mustWait ? Buffer.from(part) : part);
      }
    }
    slab?.release();
  }

  /**
   * Has the bytes encrypted one record at a time. So a crowd that reads the same long value shares
   * its memory, and needs only 16 KiB more for each client.
   */
  #writeShared(bytes: Buffer): void {
    for (let at = 0; at < bytes.length; at += RECORD_BYTES) {
      this.#socket.write(bytes.subarray(at, at + RECORD_BYTES));
    }
  }

  /**
   * Returns the offset of the last length prefix in these bytes; 0 if there is none. The server
   * never divides a prefix between two writes. Its text for a four-letter word has no frames, and
   * looks like the beginning of a huge one.
   */
  #findLastFrame(bytes: Buffer): number {
    let lastFrameAt = 0;
    let at = this.#missingBytes;
    while (at + LENGTH_PREFIX_BYTES <= bytes.length) {
      lastFrameAt = at;
      at += LENGTH_PREFIX_BYTES + bytes.readUInt32BE(at);
    }

    this.#missingBytes = Math.max(0, at - bytes.length);
    return lastFrameAt;
  }
}
