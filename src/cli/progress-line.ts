/** The line on a terminal that says how far long work is. A process has one. */
import { fstatSync } from "node:fs";

/** Work that ends sooner shows no progress, and work that pauses for longer counts as ended. */
const QUIET_MS = 1000;

const REDRAW_MS = 100;
const ERASE_LINE = "\r\u001b[K";

/** A program such as `less` or `grep` would print into the line. */
const isWanted = process.stderr.isTTY === true && !fstatSync(1).isFIFO();

/** Null while no work is under way. */
let nextDrawMs: number | null = null;

/** Erases the line after a pause. It is null while no line is shown. */
let eraser: NodeJS.Timeout | null = null;

if (isWanted) process.once("exit", endProgress);

/** May be called for each item of the work. `describe` is called only if its text is needed. */
export function showProgress(describe: () => string): void {
  if (!isWanted) return;

  const nowMs = performance.now();
  nextDrawMs ??= nowMs + QUIET_MS;
  if (nowMs < nextDrawMs) return;

  // A line that wraps could not be erased.
  const maxLength = (process.stderr.columns || 80) - 1;
  process.stderr.write(ERASE_LINE + describe().slice(0, maxLength));

  nextDrawMs = nowMs + REDRAW_MS;
  eraser = eraser?.refresh() ?? setTimeout(endProgress, QUIET_MS).unref();
}

/** Erases the line. It must be called before anything else is written to the terminal. */
export function endProgress(): void {
  nextDrawMs = null;
  if (eraser === null) return;

  clearTimeout(eraser);
  eraser = null;
  process.stderr.write(ERASE_LINE);
}

/** An amount for the line, such as "12.3 MB". */
export function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}
