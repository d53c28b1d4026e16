/**
 * The operator's log, with one line for each message:
 *
 *     2026-11-22T19:52:29.123Z INFO  message key=value …
 *
 * With ZOETROPE_LOG_FORMAT=json, each line is an object instead:
 *
 *     {"time":"2026-11-22T19:52:29.123Z","level":"INFO","message":"…","data":{"key":"value"}}
 *
 * It uses no logging library: the smallest good one (pino) would cost every server 22 ms at the
 * start and 9 MB, for a few lines per minute.
 */

import type { Logger, LogMessage } from "../../common/io/environment.ts";
import { escapeControls } from "../../common/untrusted-text.ts";
import { PackedLines, type PackedLinesOptions } from "./packed-lines.ts";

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

/** Maximum number of different messages that are counted. At this limit all counts start anew. */
const MAX_MESSAGES = 1000;

/** If the reader of the log stalls, this much is kept for it. Later lines are lost. */
const MAX_UNREAD_BYTES = 4 << 20;

/** How often a message has occurred in its current time window. */
interface Repeats {
  windowStartMs: number;
  count: number;
}

export type LogFormat = "text" | "json";

export interface LoggerOptions {
  /** Messages below this level are dropped. */
  readonly level: LogMessage["level"];
  /** Default: text. */
  readonly format?: LogFormat;
  readonly write: (line: string) => void;
  /** Returns the current time in ms since 1970. */
  readonly nowMs: () => number;
  /** Calls a function after a delay. The default also calls it if the process ends first. */
  readonly later?: PackedLinesOptions["later"];
}

/**
 * A logger that writes lines. If a message occurs more than 20 times in 10 s, or its first three
 * words more than 200 times, further ones are only counted. The count is logged at the end of
 * these 10 s. Repetitions of a message with `isKept` share lines instead.
 */
export function createLogger(options: LoggerOptions): Logger {
  const admitsSame = repeatLimit(MAX_REPEATS, options);
  const admitsSimilar = repeatLimit(MAX_SIMILAR, options);
  const pack = packer(options);
  return (logMessage) => {
    const { level } = logMessage;
    if (LEVELS[level] < LEVELS[options.level]) return;

    const nowMs = options.nowMs();
    const message = shortened(logMessage.message);
    const keep = () => logMessage.isKept === true && pack(logMessage, nowMs);
    if (
      admitsSame(level, message, nowMs, keep) &&
      admitsSimilar(level, beginningOf(message), nowMs, keep)
    ) {
      options.write(formatLogMessage(logMessage, nowMs, options.format));
    }
  };
}

/** Returns a function that adds a message to a shared line, and tells whether there was room. */
function packer({ write, nowMs, later = laterOrAtExit, format }: LoggerOptions) {
  const options: PackedLinesOptions = {
    write,
    nowMs,
    later,
    formatLine: (logMessage, wallMs) => formatLogMessage(logMessage, wallMs, format),
    formatText: format === "json" ? null : formatText,
  };
  const byMessage = new Map<string, PackedLines>();
  return (logMessage: LogMessage, atMs: number): boolean => {
    const lines = byMessage.get(logMessage.message) ?? new PackedLines(logMessage, options);
    byMessage.set(logMessage.message, lines);
    return lines.add(logMessage, atMs);
  };
}

/** The callbacks of `laterOrAtExit` that have not been called yet. */
const waiting = new Set<() => void>();

function laterOrAtExit(callback: () => void, delayMs: number): void {
  const callOnce = (): void => {
    if (!waiting.delete(callOnce)) return;

    if (waiting.size === 0) process.off("exit", callWaiting);
    callback();
  };

  if (waiting.size === 0) process.on("exit", callWaiting);
  waiting.add(callOnce);
  setTimeout(callOnce, delayMs).unref();
}

function callWaiting(): void {
  for (const callback of waiting) callback();
}

/**
 * Returns a function that counts a message and tells whether it may have a line. If not, the
 * message counts as suppressed, unless `keep` finds another place for it.
 */
function repeatLimit(maxRepeats: number, options: LoggerOptions) {
  const { write, later = laterOrAtExit } = options;
  const repeats = new Map<string, Repeats>();

  /** Tells how many lines a window has left out, unless that has been told. */
  function reportSuppressed(level: LogMessage["level"], message: string, seen: Repeats): void {
    if (seen.count <= maxRepeats) return;

    const data = { suppressed: seen.count - maxRepeats };
    const atMs = Math.min(options.nowMs(), seen.windowStartMs + WINDOW_MS);
    write(formatLogMessage({ level, message, data }, atMs, options.format));
    seen.count = maxRepeats;
  }

  return (level: LogMessage["level"], message: string, nowMs: number, keep: () => boolean) => {
    const seen = repeats.get(message);
    if (seen !== undefined && nowMs - seen.windowStartMs < WINDOW_MS) {
      if (seen.count >= maxRepeats && keep()) return false;

      if (seen.count === maxRepeats) {
        const remainingMs = Math.min(WINDOW_MS, seen.windowStartMs + WINDOW_MS - nowMs);
        later(() => reportSuppressed(level, message, seen), remainingMs);
      }
      seen.count++;
      return seen.count <= maxRepeats;
    }

    // A new window begins, and the count of the last one belongs before its first line.
    if (seen !== undefined) reportSuppressed(level, message, seen);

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
  if (text.length <= MAX_CHARACTERS) return text;

  const roomForSuffix = 32;
  return `${text.slice(0, MAX_CHARACTERS - roomForSuffix)}... (${text.length} characters)`;
}

/** One line of the log, with its newline. `wallMs` is the time in ms since 1970. */
export function formatLogMessage(
  logMessage: LogMessage,
  wallMs: number,
  format: LogFormat = "text",
): string {
  const time = new Date(wallMs).toISOString();
  const level = logMessage.level.toUpperCase();
  if (format === "text") return `${time} ${level.padEnd(5)} ${formatText(logMessage)}\n`;

  const { message, data } = logMessage;
  const fields = Object.entries(data ?? {}).map(([key, value]) => [key, jsonValue(value)]);
  const object = { time, level, message: shortened(message), data: Object.fromEntries(fields) };
  return `${escapeControls(JSON.stringify(object))}\n`;
}

/** A bigint and an error become text. So does an object that must be shortened. */
function jsonValue(value: unknown): unknown {
  if (typeof value === "bigint") return formatValue(value);
  if (value instanceof Error) return shortened(value.message);
  if (typeof value === "string") return shortened(value);

  const json = JSON.stringify(value) ?? "";
  return json.length > MAX_CHARACTERS ? shortened(json) : value;
}

/** Converts a line of the JSON format to the text format; null if it is no such line. */
export function textOfJsonLine(line: string): string | null {
  try {
    const { time, level, message, data } = JSON.parse(line);
    return formatLogMessage({ level, message, data }, Date.parse(time)).trimEnd();
  } catch {
    return null;
  }
}

/** The message with its data. */
function formatText({ message, data }: LogMessage): string {
  let text = oneLine(shortened(message));
  for (const [key, value] of Object.entries(data ?? {})) text += ` ${key}=${formatValue(value)}`;

  // A bar separates the entries of a shared line, so a client must not be able to write one.
  return text.replaceAll("|", "\\u007c");
}

/** A bigint, such as a session id, is hexadecimal. Text is quoted unless it is a single word. */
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

/** The format that ZOETROPE_LOG_FORMAT asks for. */
export function processLogFormat(): LogFormat {
  return process.env["ZOETROPE_LOG_FORMAT"]?.toLowerCase() === "json" ? "json" : "text";
}

/** The log of this process. ZOETROPE_LOG_LEVEL can be debug, info (default), warn or error. */
export function createProcessLogger(): Logger {
  // A closed pipe (`zoetrope server … | head`), a full disk or a terminal that has gone loses lines
  // of the log, but must not end the server. Earlier listeners may throw for such errors.
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners("error").on("error", () => {});
  }

  const asked = process.env["ZOETROPE_LOG_LEVEL"] ?? "info";
  const logger = createLogger({
    format: processLogFormat(),
    level: asked in LEVELS ? (asked as LogMessage["level"]) : "info",
    write: (line) => {
      if (process.stdout.writableLength < MAX_UNREAD_BYTES) process.stdout.write(line);
    },
    nowMs: () => Date.now(),
  });

  const format = process.env["ZOETROPE_LOG_FORMAT"] ?? "";
  if (!/^(text|json|)$/i.test(format)) {
    const message = `ZOETROPE_LOG_FORMAT=${format} is wrong; expected text or json. Text is used.`;
    logger({ level: "warn", message });
  }
  return logger;
}
