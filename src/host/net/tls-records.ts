/**
 * Decides how the output for a client with TLS is cut into writes. Node encrypts each write at once
 * and as a whole, so a new write begins a new record, and costs a system call.
 *
 * Output that waits is joined into portions, each of which is encrypted only when the kernel has
 * taken the last one. So a crowd that reads the same long value shares its memory.
 *
 * Some clients, such as kazoo, wait until their socket is readable, and then take only one frame.
 * If more frames came in the same record, those lie in the client's TLS library, and the client
 * waits in vain. Apache ZooKeeper never causes that, because it sends a record for each frame. In
 * Node, that would cost a system call for each frame. But it is enough that the *last* record has
 * only bytes of the last frame. The client's library takes one record at a time from the socket. So
 * the socket stays readable until the client has taken all earlier frames.
 */
import type { Writable } from "node:stream";
import { required } from "../../common/assert.ts";

/** The most that one record can hold (RFC 8446, section 5.1). */
export const RECORD_BYTES = 16_384;

const LENGTH_PREFIX_BYTES = 4;

/** The encoding with which a stream passes on a Buffer. */
const AS_BYTES = "buffer" as BufferEncoding;

type Done = (error?: Error | null) => void;

/** Takes the place of a socket's own functions for writing. Its stream's queue works as before. */
export class RecordWriter {
  readonly #writeOne: Writable["_write"];
  readonly #writeMany: NonNullable<Writable["_writev"]>;
  readonly #portionBytes: () => number;

  /** The portions of the current write that are not encrypted yet. */
  readonly #portions: Buffer[][] = [];

  /** How many bytes were missing from the frame with which the previous write has ended. */
  #missingBytes = 0;

  /** @param portionBytes returns how much may be encrypted at once */
  constructor(socket: Writable, portionBytes: () => number) {
    this.#writeOne = socket._write.bind(socket);
    this.#writeMany = required(socket._writev, "A socket can join its writes.").bind(socket);
    this.#portionBytes = portionBytes;

    socket._write = (chunk: Buffer, _, done) => this.#write([chunk], done);
    socket._writev = (chunks, done) =>
      this.#write(
        chunks.map(({ chunk }) => chunk),
        done,
      );
  }

  /** Whether the bytes of the current write are still needed. */
  get hasPortionsLeft(): boolean {
    return this.#portions.length > 0;
  }

  #write(parts: readonly Buffer[], done: Done): void {
    const maxBytes = this.#portionBytes();
    for (const some of this.#separateLastFrame(parts)) this.#addPortions(some, maxBytes);

    const encryptNext: Done = (error) => {
      const portion = this.#portions.shift();
      if (error || portion === undefined) {
        done(error);
      } else {
        this.#encrypt(portion, encryptNext);
      }
    };
    encryptNext();
  }

  #encrypt(portion: readonly Buffer[], done: Done): void {
    if (portion.length === 1) {
      this.#writeOne(portion[0], AS_BYTES, done);
    } else {
      const chunks = portion.map((chunk) => ({ chunk, encoding: AS_BYTES }));
      this.#writeMany(chunks, done);
    }
  }

  /** Cuts the output before its last frame, unless that frame fills the last record anyway. */
  #separateLastFrame(parts: readonly Buffer[]): (readonly Buffer[])[] {
    let last = { index: 0, offset: 0, frameBytes: RECORD_BYTES };

    // The server never divides a length prefix between two parts. Its text for a four-letter word
    // has no frames, and looks like the beginning of a huge one.
    for (const [index, part] of parts.entries()) {
      let offset = this.#missingBytes;
      while (offset + LENGTH_PREFIX_BYTES <= part.length) {
        last = { index, offset, frameBytes: LENGTH_PREFIX_BYTES + part.readUInt32BE(offset) };
        offset += last.frameBytes;
      }
      this.#missingBytes = Math.max(0, offset - part.length);
    }

    const { index, offset, frameBytes } = last;
    const isAlone = index === 0 && offset === 0;
    if (isAlone || frameBytes - this.#missingBytes >= RECORD_BYTES) return [parts];

    const part = parts[index] as Buffer;
    return [
      [...parts.slice(0, index), part.subarray(0, offset)],
      [part.subarray(offset), ...parts.slice(index + 1)],
    ];
  }

  /** Joins the parts, and cuts them where necessary, into portions of at most `maxBytes`. */
  #addPortions(parts: readonly Buffer[], maxBytes: number): void {
    let portion: Buffer[] = [];
    let room = 0;

    for (const part of parts) {
      for (let at = 0; at < part.length;) {
        if (room === 0) {
          portion = [];
          this.#portions.push(portion);
          room = maxBytes;
        }

        const length = Math.min(room, part.length - at);
        portion.push(length === part.length ? part : part.subarray(at, at + length));
        at += length;
        room -= length;
      }
    }
  }
}
