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

/** Longer output may be a value that many clients read. */
const MAX_UNSHARED_BYTES = 96 * 1024;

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
    const isShared = slab === null || bytes.length > MAX_UNSHARED_BYTES;

    for (const part of [bytes.subarray(0, lastFrameAt), bytes.subarray(lastFrameAt)]) {
      // Node encrypts a write as a whole. With one record at a time, a crowd that reads the same
      // long value shares its memory, and needs only 16 KiB more for each client.
      const step = isShared ? RECORD_BYTES : part.length;
      for (let at = 0; at < part.length; at += step) {
        this.#writePiece(part.subarray(at, at + step), slab, isShared);
      }
    }
    slab?.release();
  }

  #writePiece(piece: Buffer, slab: Slab | null, isShared: boolean): void {
    const socket = this.#socket;

    // A write that must wait is encrypted only later. A few bytes must not hold a slab so long.
    if (slab === null || socket.writableLength === 0) {
      socket.write(piece);
    } else if (isShared || piece.length > slab.memory.length / 2) {
      socket.write(piece, slab.hold().release);
    } else {
      socket.write(Buffer.from(piece));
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
