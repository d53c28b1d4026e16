/**
 * Keeps messages that are too frequent for a line each, but too valuable to be only counted. If
 * 5,000 sessions expire at once, the operator must still find the one that held a certain lock.
 * Such messages share lines:
 *
 *     TIME INFO  session expired, 2 more | TIME session expired session=0x1 … | TIME session …
 *
 * Each message has a budget of characters, so that clients cannot fill the disk this way either.
 */
import type { LogMessage } from "../../common/io/environment.ts";
import { shorten } from "../../common/untrusted-text.ts";

/** A line is written once it is this long. Container runtimes split lines of more than 16 KiB. */
const LINE_CHARACTERS = 7000;

/** A longer entry is cut. With this, no line is longer than twice LINE_CHARACTERS. */
const ENTRY_CHARACTERS = LINE_CHARACTERS;

/** A line that is not full is written after this time. */
const MAX_DELAY_MS = 250;

/**
 * The budget of a message after a quiet time. It is enough for about 8,000 sessions with a lock
 * each.
 */
const BURST_CHARACTERS = 2 << 20;

/** How fast the budget returns: about 86 MB per day. */
const CHARACTERS_PER_MS = 1;

export interface PackedLinesOptions {
  readonly write: (line: string) => void;
  readonly nowMs: () => number;

  /** Calls `callback` once, after `delayMs`. */
  readonly later: (callback: () => void, delayMs: number) => void;

  /** Formats a whole line, with its newline. */
  readonly formatLine: (message: LogMessage, wallMs: number) => string;

  /**
   * Formats a message with its data. The result contains no bar. null: lines cannot be shared, as
   * in JSON, so each message gets its own while the budget lasts.
   */
  readonly formatText: ((message: LogMessage) => string) | null;
}

/** Collects the repetitions of one message. */
export class PackedLines {
  readonly #options: PackedLinesOptions;
  readonly #level: LogMessage["level"];
  readonly #message: string;

  #entries: string[] = [];
  #characters = 0;

  #budget = BURST_CHARACTERS;
  #budgetAtMs: number;

  constructor({ level, message }: LogMessage, options: PackedLinesOptions) {
    this.#options = options;
    this.#level = level;
    this.#message = message;
    this.#budgetAtMs = options.nowMs();
  }

  /** Adds a repetition. Returns false if the budget is used up, so that it is not kept. */
  add(logMessage: LogMessage, nowMs: number): boolean {
    const earned = Math.max(0, nowMs - this.#budgetAtMs) * CHARACTERS_PER_MS;
    this.#budget = Math.min(BURST_CHARACTERS, this.#budget + earned);
    this.#budgetAtMs = nowMs;
    if (this.#budget <= 0) return false;

    const { write, formatLine, formatText } = this.#options;
    if (formatText === null) {
      const line = formatLine(logMessage, nowMs);
      this.#budget -= line.length;
      write(line);
      return true;
    }

    // Each entry names its message, so that it can be read after a search has cut it out.
    const text = shorten(formatText(logMessage), ENTRY_CHARACTERS);
    const entry = ` | ${new Date(nowMs).toISOString()} ${text}`;
    this.#budget -= entry.length;

    if (this.#entries.length === 0) this.#options.later(this.flush, MAX_DELAY_MS);
    this.#entries.push(entry);
    this.#characters += entry.length;
    if (this.#characters >= LINE_CHARACTERS) this.flush();
    return true;
  }

  /** Writes what has been collected. */
  readonly flush = (): void => {
    if (this.#entries.length === 0) return;

    const { write, formatLine, nowMs } = this.#options;
    const message = `${this.#message}, ${this.#entries.length} more`;
    const head = formatLine({ level: this.#level, message }, nowMs()).trimEnd();
    write(`${head}${this.#entries.join("")}\n`);

    this.#entries = [];
    this.#characters = 0;
  };
}
