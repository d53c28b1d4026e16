/**
 * The output of commands. Node keeps whatever a pipe does not take at once in memory. So a command
 * whose output grows with the data gives a generator to `printAll`, which waits for the reader.
 */
import type { Writable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Sequence } from "../client/batches.ts";
import { escapeLines } from "../common/untrusted-text.ts";
import { endProgress, megabytes, showProgress } from "./progress-line.ts";

/** Pieces are collected up to this number of characters, which is about what a pipe holds. */
const CHUNK_LENGTH = 65_536;

/** One stream of output. Its owner must handle the stream's event `error`. */
export class Output {
  readonly #stream: Writable;
  readonly #isTerminal: boolean;
  readonly #escapes: boolean;

  #lastWrite = Promise.resolve();
  #isClosed = false;

  /**
   * Clients choose paths and data, and a terminal would obey control characters in them. So these
   * are escaped for a terminal, and with `alwaysEscapes` for a pipe or a file too.
   */
  constructor(stream: Writable, { alwaysEscapes = false } = {}) {
    this.#stream = stream;
    this.#isTerminal = "isTTY" in stream && stream.isTTY === true;
    this.#escapes = this.#isTerminal || alwaysEscapes;
  }

  /** Whether a write has failed, usually because the reader has gone (`… | head`). */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Prints a text of limited length, without waiting and without adding a newline. */
  print(text: string): void {
    if (this.#isTerminal) endProgress();

    this.#lastWrite = new Promise((resolve) => {
      this.#stream.write(this.#escapes ? escapeLines(text) : text, (error) => {
        if (error) this.#isClosed = true;
        resolve();
      });
    });
  }

  /** Resolves when the system has taken all that was printed, or the output is closed. */
  untilPrinted(): Promise<void> {
    return this.#lastWrite;
  }

  /** Takes pieces only as fast as they are read, and takes no more when the output is closed. */
  async printAll(pieces: Sequence<string>): Promise<void> {
    let chunk = "";
    let flushed = Promise.resolve();
    let printedBytes = 0;

    // Waiting for the next turn lets pieces gather, and lets a client send its pings.
    const flush = async (): Promise<void> => {
      await nextTurn();
      this.print(chunk);
      printedBytes += Buffer.byteLength(chunk);
      chunk = "";

      if (!this.#isTerminal) showProgress(() => `Printed ${megabytes(printedBytes)}`);
      await this.untilPrinted();
    };

    try {
      for await (const piece of pieces) {
        if (chunk === "" && piece !== "") flushed = flushed.then(flush);
        chunk += piece;

        if (chunk.length >= CHUNK_LENGTH) await flushed;
        if (this.#isClosed) break;
      }
    } finally {
      // What was produced before an error is printed before the error's message.
      await flushed;
    }
  }

  /** Like `printAll`, with a newline after each piece. */
  printLines(lines: Sequence<string>): Promise<void> {
    return this.printAll(withNewlines(lines));
  }
}

async function* withNewlines(lines: Sequence<string>): AsyncGenerator<string> {
  for await (const line of lines) yield `${line}\n`;
}

export const stdout = new Output(process.stdout);
export const stderr = new Output(process.stderr, { alwaysEscapes: true });
