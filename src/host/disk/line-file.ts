/**
 * Appends lines to a file, with one write per turn, for a server's trace and its audit log. The
 * data is written to the page cache (without fsync), which takes some microseconds per turn.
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

const ROTATION_LOOK_MS = 1000;

export class LineFile {
  readonly #path: string;
  readonly #what: string;
  readonly #logger: Logger;
  readonly #instead: ((lines: string) => void) | undefined;
  #file: number | null;
  #lines = "";
  #lookedMs = performance.now();

  /**
   * `what`: description of the file for messages. `instead` takes the lines once the file has
   * failed.
   */
  constructor(path: string, what: string, logger: Logger, instead?: (lines: string) => void) {
    this.#instead = instead;
    this.#path = path;
    this.#what = what;
    this.#logger = logger;
    this.#file = this.#try(() => open(path));
  }

  add(line: string): void {
    if (this.#file !== null) {
      this.#lines += line;
    } else {
      this.#instead?.(line);
    }
  }

  flush(): void {
    if (this.#file === null || this.#lines === "") return;
    const file = this.#rotated(this.#file);
    const bytes = Buffer.from(this.#lines, "utf8");
    this.#lines = "";
    const written = this.#try(() => {
      let done = 0;
      while (done < bytes.length) done += writeSync(file, bytes, done);
      return done;
    });
    // After a failed write, nothing more is written, because lines with a gap would be misleading.
    // The server continues.
    if (written !== null) return;
    this.#instead?.(bytes.toString());
    this.#try(() => closeSync(file));
  }

  close(): void {
    this.flush();
    const file = this.#file;
    this.#file = null;
    if (file !== null) this.#try(() => closeSync(file));
  }

  /**
   * If the file was renamed or removed, as logrotate does, another begins. Until that is possible,
   * the old one goes on.
   */
  #rotated(file: number): number {
    if (performance.now() - this.#lookedMs < ROTATION_LOOK_MS) return file;
    this.#lookedMs = performance.now();
    try {
      if (statSync(this.#path, { throwIfNoEntry: false })?.ino === fstatSync(file).ino) return file;
      this.#file = open(this.#path);
      closeSync(file);
    } catch (error) {
      const message = `the ${this.#what} goes on in the rotated file: ${(error as Error).message}`;
      this.#logger({ level: "warn", message, data: { file: this.#path } });
    }
    return this.#file!;
  }

  #try<T>(act: () => T): T | null {
    try {
      return act();
    } catch (error) {
      const message = `no ${this.#what} is written: ${(error as Error).message}`;
      this.#logger({ level: "error", message, data: { file: this.#path } });
      this.#file = null;
      return null;
    }
  }
}

function open(path: string): number {
  const file = openSync(path, "a+", 0o640);
  removeIncompleteLine(file);
  return file;
}

/**
 * A process that is killed while it writes can leave a part of a line. The effects of that turn
 * were not performed, so the line is removed; otherwise the next one would continue it.
 */
function removeIncompleteLine(file: number): void {
  const { size } = fstatSync(file);
  const bytes = Buffer.allocUnsafe(64 * 1024);
  let end = size;
  while (end > 0) {
    const from = Math.max(0, end - bytes.length);
    const read = readSync(file, bytes, 0, end - from, from);
    const newline = bytes.subarray(0, read).lastIndexOf("\n");
    if (newline !== -1) {
      end = from + newline + 1;
      break;
    }
    end = from;
  }
  if (end < size) ftruncateSync(file, end);
}
