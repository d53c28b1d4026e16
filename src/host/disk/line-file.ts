/**
 * Appends lines to a file, for a server's trace and its audit log. The lines of one turn of the
 * event loop are collected and written with one call. They go to the page cache without an fsync,
 * which takes some microseconds per turn.
 *
 * A trace is written before the effects of its turn are performed. A packet is therefore never sent
 * without its line in the trace, even if the process is killed right afterwards. Comparing the
 * traces of two servers relies on this.
 */
import {
  closeSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  statSync,
  writeSync,
} from "node:fs";
import type { Logger } from "../../common/io/environment.ts";

/** The least time between two checks whether the file has been rotated. */
const ROTATION_CHECK_MS = 1000;

const SEARCH_CHUNK_BYTES = 64 * 1024;

export class LineFile {
  readonly #path: string;
  readonly #description: string;
  readonly #logger: Logger;
  readonly #fallback: ((lines: string) => void) | undefined;

  /** null once the file has failed or is closed. */
  #fd: number | null;

  #pendingLines = "";
  #lastRotationCheckMs = performance.now();

  /**
   * A failure of the file is logged, and does not stop the server.
   * @param description names the file in log messages, as in "audit log"
   * @param fallback receives the lines once the file has failed
   */
  constructor(
    path: string,
    description: string,
    logger: Logger,
    fallback?: (lines: string) => void,
  ) {
    this.#path = path;
    this.#description = description;
    this.#logger = logger;
    this.#fallback = fallback;
    this.#fd = this.#attempt(() => open(path));
  }

  /** The line must end with a newline. It is written by the next `flush`. */
  add(line: string): void {
    if (this.#fd !== null) {
      this.#pendingLines += line;
    } else {
      this.#fallback?.(line);
    }
  }

  flush(): void {
    if (this.#fd === null || this.#pendingLines === "") return;

    const fd = this.#reopenIfRotated(this.#fd);
    const bytes = Buffer.from(this.#pendingLines, "utf8");
    this.#pendingLines = "";

    const writtenBytes = this.#attempt(() => writeAll(fd, bytes));
    if (writtenBytes !== null) return;

    // After a failed write, nothing more is written, because lines with a gap would be misleading.
    this.#fallback?.(bytes.toString());
    this.#attempt(() => closeSync(fd));
  }

  close(): void {
    this.flush();

    const fd = this.#fd;
    this.#fd = null;
    if (fd !== null) this.#attempt(() => closeSync(fd));
  }

  /**
   * Begins a new file if the old one was renamed or removed, as logrotate does. While no new file
   * can be opened, the old one is continued.
   * @returns the descriptor to write to
   */
  #reopenIfRotated(fd: number): number {
    if (performance.now() - this.#lastRotationCheckMs < ROTATION_CHECK_MS) return fd;
    this.#lastRotationCheckMs = performance.now();

    try {
      const named = statSync(this.#path, { throwIfNoEntry: false });
      if (named?.ino === fstatSync(fd).ino) return fd;

      this.#fd = open(this.#path);
      closeSync(fd);
    } catch (error) {
      const reason = (error as Error).message;
      const message =
        `the ${this.#description} is still written to the rotated file, because a new ` +
        `file cannot be opened: ${reason}`;
      this.#logger({ level: "warn", message, data: { file: this.#path } });
    }

    return this.#fd!;
  }

  /** Runs a file operation. If it fails, logs the error, gives up the file and returns null. */
  #attempt<T>(operation: () => T): T | null {
    try {
      return operation();
    } catch (error) {
      const message =
        `the ${this.#description} cannot be written, so its entries are lost: ` +
        `${(error as Error).message}`;
      this.#logger({ level: "error", message, data: { file: this.#path } });
      this.#fd = null;
      return null;
    }
  }
}

function open(path: string): number {
  const fd = openSync(path, "a+", 0o640);
  try {
    removeIncompleteLine(fd);
    return fd;
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

function writeAll(fd: number, bytes: Buffer): number {
  let written = 0;
  while (written < bytes.length) written += writeSync(fd, bytes, written);
  return written;
}

/**
 * A process that is killed while it writes can leave a part of a line. The effects of that turn
 * were not performed, so the line is removed; otherwise the next one would continue it.
 */
function removeIncompleteLine(fd: number): void {
  const { size } = fstatSync(fd);
  const chunk = Buffer.allocUnsafe(SEARCH_CHUNK_BYTES);

  // The file is searched backwards for its last newline.
  let end = size;
  while (end > 0) {
    const from = Math.max(0, end - chunk.length);
    const bytesRead = readSync(fd, chunk, 0, end - from, from);
    const newline = chunk.subarray(0, bytesRead).lastIndexOf("\n");
    if (newline !== -1) {
      end = from + newline + 1;
      break;
    }
    end = from;
  }

  if (end < size) ftruncateSync(fd, end);
}
