/**
 * A connection as Node's HTTP parser sees it. The parser works through all that it is given, such
 * as thousands of pipelined requests, before anything else can run. So it gets the head of one
 * request, and more only after `pass`.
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
/** So many bytes are some hundred WebSocket frames at most. */
const PACED_BYTES = 4096;

/**
 * Calls `arrived` with the head of the first request as latin1, and leaves the socket paused before
 * what follows.
 */
export function readHead(socket: Socket, arrived: (head: string) => void): void {
  let text = "";
  const ended = (): void => void socket.destroy();
  const read = (chunk: Buffer): void => {
    const before = text.length;
    text += chunk.toString("latin1", 0, MAX_HEAD_BYTES - before);
    const blankLine = /\n\r?\n/.exec(text);
    if (blankLine === null && text.length < MAX_HEAD_BYTES) return;
    const length = blankLine === null ? text.length : blankLine.index + blankLine[0].length;
    socket.pause().off("data", read).off("end", ended);
    socket.unshift(chunk.subarray(length - before));
    arrived(text.slice(0, length));
  };
  socket.on("data", read).on("end", ended).resume();
}

export class HttpConnection extends Duplex {
  /** The TCP connection. */
  readonly tcp: Socket;
  /** The same, or the TLS connection on top of it. */
  readonly socket: Socket;
  #wake = (): void => {};

  constructor(tcp: Socket, socket: Socket) {
    super();
    this.tcp = tcp;
    this.socket = socket;
    tcp.once("close", () => this.destroy());
    this.on("error", () => this.destroy()).on("drain", () => this.#wake());
  }

  /**
   * Passes on what follows the head. With `pace`, it does so in small pieces, each when `pace` runs
   * it.
   */
  async pass(pace?: (work: () => void) => Promise<void>): Promise<void> {
    try {
      for await (const chunk of this.socket.iterator({
        destroyOnReturn: false,
      }) as AsyncIterable<Buffer>) {
        const step = pace === undefined ? chunk.length : PACED_BYTES;
        for (let at = 0; at < chunk.length; at += step) {
          await this.#room();
          if (this.destroyed) return;
          const push = (): void => void this.push(chunk.subarray(at, at + step));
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
  async #room(): Promise<void> {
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
    this.socket.write(Buffer.concat(chunks.map(({ chunk }) => chunk)), done);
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
