/**
 * The operator's log: one line per report on standard output, `2026-11-22T19:52:29.123Z INFO
 * message key=value …`. It uses no logging library: the smallest good one (pino) costs every server
 * 22 ms at the start and 9 MB, for a few lines per minute.
 */

import type { Logger, LogMessage } from "../../common/io/environment.ts";
import { escapeControls } from "../../common/untrusted-text.ts";

const LEVELS = { debug: 0, info: 1, warn: 2, error: 3 } as const;

/**
 * Maximum number of lines with the same message per time window, so that a peer or client that
 * keeps sending invalid data cannot fill the disk with log messages.
 */
const MAX_REPEATS = 20;
/**
 * The same for messages that begin alike, since the rest may be text that a client or a peer has
 * chosen.
 */
const MAX_SIMILAR = 200;
/** Maximum length of a message, and of each value. A stack trace or a list of servers fits. */
const MAX_CHARACTERS = 8192;
const WINDOW_MS = 10_000;
const MAX_MESSAGES = 1000;

interface Repeats {
  windowStartMs: number;
  count: number;
}

export interface LoggerOptions {
  readonly level: LogMessage["level"];
  readonly write: (line: string) => void;
  /** Present time in ms since 1970. */
  readonly nowMs: () => number;
}

/**
 * A reporter that writes lines. If a message occurs more than 20 times in 10 s, or its first three
 * words more than 200 times, further ones are only counted, and the count is logged later.
 */
export function createLogger(options: LoggerOptions): Logger {
  const admitsSame = repeatLimit(MAX_REPEATS, options.write);
  const admitsSimilar = repeatLimit(MAX_SIMILAR, options.write);
  return (logMessage) => {
    const { level } = logMessage;
    if (LEVELS[level] < LEVELS[options.level]) return;
    const nowMs = options.nowMs();
    const message = shortened(logMessage.message);
    if (admitsSame(level, message, nowMs) && admitsSimilar(level, beginningOf(message), nowMs)) {
      options.write(formatLogMessage(logMessage, nowMs));
    }
  };
}

/** Returns a function that counts a message and tells whether it may be written. */
function repeatLimit(most: number, write: LoggerOptions["write"]) {
  const repeats = new Map<string, Repeats>();
  return (level: LogMessage["level"], message: string, nowMs: number): boolean => {
    const seen = repeats.get(message);
    if (seen !== undefined && nowMs - seen.windowStartMs < WINDOW_MS) return ++seen.count <= most;
    if (seen !== undefined && seen.count > most) {
      write(
        formatLogMessage(
          { level, message, data: { suppressed: seen.count - most } },
          seen.windowStartMs + WINDOW_MS,
        ),
      );
    }
    if (repeats.size >= MAX_MESSAGES) repeats.clear();
    repeats.set(message, { windowStartMs: nowMs, count: 1 });
    return true;
  };
}

/** The first three words, without numbers and without what follows a colon. */
function beginningOf(message: string): string {
  return `${message.split(" ", 3).join(" ").replace(/:.*/s, "").replace(/\d+/g, "N")} ...`;
}

function shortened(text: string): string {
  return text.length <= MAX_CHARACTERS
    ? text
    : `${text.slice(0, MAX_CHARACTERS - 32)}... (${text.length} characters)`;
}

export function formatLogMessage({ level, message, data }: LogMessage, wallMs: number): string {
  let line =
    `${new Date(wallMs).toISOString()} ${level.toUpperCase().padEnd(5)} ` +
    `${oneLine(shortened(message))}`;
  for (const [key, value] of Object.entries(data ?? {})) line += ` ${key}=${formatValue(value)}`;
  return `${line}\n`;
}

function formatValue(value: unknown): string {
  if (typeof value === "bigint") return `0x${BigInt.asUintN(64, value).toString(16)}`;
  if (value instanceof Error) return escapeControls(JSON.stringify(shortened(value.message)));
  if (typeof value !== "string") {
    return escapeControls(shortened(JSON.stringify(value) ?? "undefined"));
  }
  const text = shortened(value);
  return escapeControls(/^[^\s"=]+$/.test(text) ? text : JSON.stringify(text));
}

/** A message may contain data from a peer, which must not create additional lines. */
function oneLine(text: string): string {
  return text.replace(/[\p{Cc}\p{Zl}\p{Zp}]+/gu, " ");
}

/** The log of this process. ZOETROPE_LOG_LEVEL can be debug, info (default), warn or error. */
export function processReportLog(): Logger {
  // A closed pipe (`zoetrope server … | head`) ends the log, not the server.
  process.stdout.on("error", () => {});
  const asked = process.env["ZOETROPE_LOG_LEVEL"] ?? "info";
  return createLogger({
    level: asked in LEVELS ? (asked as LogMessage["level"]) : "info",
    write: (line) => process.stdout.write(line),
    nowMs: () => Date.now(),
  });
}
