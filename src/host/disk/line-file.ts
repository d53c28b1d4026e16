/**
 * Appends lines to a file, with one write per turn, for a server's trace and its audit log. The data is written to the
 * page cache (without fsync), which takes some microseconds per turn.
 *
 * A trace is written before the effects of its turn are performed. A packet is therefore never sent without its line in
 * the trace, even if the process is killed right afterwards. Comparing the traces of two servers relies on this.
 */
import { closeSync, fstatSync, ftruncateSync, openSync, readSync, writeSync } from "node:fs";
import type { Reporter } from "../../common/io/environment.ts";

export class LineFile {
  readonly #path: string;
  readonly #what: string;
  readonly #report: Reporter;
  readonly #instead: ((lines: string) => void) | undefined;
  #file: number | null;
  #lines = "";

  /** `what`: description of the file for messages. `instead` takes the lines once the file has failed. */
  constructor(path: string, what: string, report: Reporter, instead?: (lines: string) => void) {
    this.#instead = instead;
    this.#path = path;
    this.#what = what;
    this.#report = report;
    this.#file = this.#try(() => {
      const file = openSync(path, "a+", 0o640);
      removeIncompleteLine(file);
      return file;
    });
  }

  add(line: string): void {
    if (this.#file !== null) this.#lines += line;
    else this.#instead?.(line);
  }

  flush(): void {
    const file = this.#file;
    if (file === null || this.#lines === "") return;
    const bytes = Buffer.from(this.#lines, "utf8");
    this.#lines = "";
    const written = this.#try(() => {
      let done = 0;
      while (done < bytes.length) done += writeSync(file, bytes, done);
      return done;
    });
    // After a failed write, nothing more is written, because lines with a gap would be misleading. The server
    // continues.
    if (written !== null) return;
    this.#instead?.(bytes.toString());
    this.close();
  }

  close(): void {
    const file = this.#file;
    this.flush();
    this.#file = null;
    if (file !== null) this.#try(() => closeSync(file));
  }

  #try<T>(act: () => T): T | null {
    try {
      return act();
    } catch (error) {
      const message = `no ${this.#what} is written: ${(error as Error).message}`;
      this.#report({ level: "error", message, data: { file: this.#path } });
      this.#file = null;
      return null;
    }
  }
}

/**
 * A process that is killed while it writes can leave a part of a line. The effects of that turn were not performed, so
 * the line is removed; otherwise the next one would continue it.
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
