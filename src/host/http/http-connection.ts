/**
 * A stream between a socket and Node's HTTP parser, which controls how much input the parser gets.
 * The parser works through all that it is given, even thousands of pipelined requests, before
 * anything else can run. So it gets only the head of one request (its first line and its headers),
 * until `forwardInput` is called.
 */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";

/** Node's parser refuses a head of half this size, with status 431. */
const MAX_HEAD_BYTES = 32_768;

/**
 * Closing a socket with unread input resets it, so its client gets this many ms to read the answer
 * first.
 */
const LINGER_MS = 1000;

/** The size of a paced piece of input, which holds some hundred WebSocket frames at most. */
const PACED_BYTES = 4096;

/**
 * Calls `arrived` with the head of the first request as latin1, and leaves the socket paused before
 * what follows.
 */
export function readHead(socket: Socket, arrived: (head: string) => void): void {
  let text = "";
  const ended = (): void => {
    socket.destroy();
  };

  const read = (chunk: Buffer): void => {
    const lengthBefore = text.length;
    text += chunk.toString("latin1", 0, MAX_HEAD_BYTES - lengthBefore);
    const blankLine = /\n\r?\n/.exec(text);
    if (blankLine === null && text.length < MAX_HEAD_BYTES) return;

    // A head that is too long is passed on incomplete, and the parser refuses it.
    const length = blankLine === null ? text.length : blankLine.index + blankLine[0].length;
    socket.pause().off("data", read).off("end", ended);
    socket.unshift(chunk.subarray(length - lengthBefore));
    arrived(text.slice(0, length));
  };

  socket.on("data", read).on("end", ended).resume();
}

export class HttpConnection extends Duplex {
  /** The TCP connection. */
  readonly tcp: Socket;
  /** The same, or the TLS connection on top of it. */
  readonly socket: Socket;

  /** Ends the wait of `#waitForRoom`, which then checks its condition again. */
  #wake = (): void => {};

  constructor(tcp: Socket, socket: Socket) {
    super();
    this.tcp = tcp;
    this.socket = socket;
    tcp.once("close", () => this.destroy());
    this.on("error", () => this.destroy()).on("drain", () => this.#wake());
  }

  /**
   * Passes the input that follows the head on to the reader of this stream, until it ends.
   * @param pace if given, the input is divided into small pieces, and `pace` decides when each is
   * passed on
   */
  async forwardInput(pace?: (work: () => void) => Promise<void>): Promise<void> {
    try {
      const chunks: AsyncIterable<Buffer> = this.socket.iterator({ destroyOnReturn: false });
      for await (const chunk of chunks) {
        const pieceBytes = pace === undefined ? chunk.length : PACED_BYTES;
        for (let offset = 0; offset < chunk.length; offset += pieceBytes) {
          await this.#waitForRoom();
          if (this.destroyed) return;

          const push = (): void => {
            this.push(chunk.subarray(offset, offset + pieceBytes));
          };
          await (pace === undefined ? push() : pace(push));
        }
      }

      this.push(null);
    } catch (error) {
      this.destroy(error as Error);
    }
  }

  /**
   * Waits until earlier input is consumed, and until the client has read the output that it caused.
   */
  async #waitForRoom(): Promise<void> {
    while (
      !this.destroyed &&
      (this.writableNeedDrain || this.readableLength >= this.readableHighWaterMark)
    ) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  override _read(): void {
    this.#wake();
  }

  override _writev(chunks: { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    // The chunks are not joined, because many connections may share a large one.
    this.socket.cork();
    for (const [index, { chunk }] of chunks.entries()) {
      this.socket.write(chunk, index === chunks.length - 1 ? done : undefined);
    }
    this.socket.uncork();
  }

  override _final(done: () => void): void {
    this.socket.end(() => {
      const linger = setTimeout(() => this.destroy(), LINGER_MS);
      this.once("close", () => clearTimeout(linger));
      done();
    });
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.socket.destroy();
    this.#wake();
    done(error);
  }
}
