/** Which log messages break the rule NoComplaint, unless a fault explains them. */
import type { LogMessage } from "../../src/common/io/environment.ts";

/**
 * Log messages about something unreadable from another server. They also appear if two servers
 * answer each other's answers without end, because these run into the limit of the election port.
 */
const UNREADABLE =
  /unreadable packet|invalid data|invalid election message|configuration that cannot be read/;

/** What stands for the code in the log messages that have none. */
const CODE_IN_MESSAGE = /(?<=^the server stops: )\w+|digest mismatch$/;

/** The codes of the warnings with which a recovery fixes a file, or does without it. */
const REPAIRED_FILES = [
  "TORN_RECORD",
  "SNAPSHOT_SKIPPED",
  "SNAPSHOT_AHEAD_OF_LOG",
  "TRUNC_BEYOND_LOG",
  "EPOCH_RESTORED",
  "LOG_NOT_WRITABLE",
  "SET_ASIDE",
];

/** The code under which tolerated-errors.ts lists this message. */
export function codeOf(logMessage: LogMessage): string {
  const { message, data } = logMessage;
  if (isAboutUnreadable(logMessage)) return "unreadable message";
  return String(data?.["code"] ?? CODE_IN_MESSAGE.exec(message)?.[0]);
}

/** Whether the message reports an error, an unreadable message or an unexpected event. */
export function reportsError(logMessage: LogMessage): boolean {
  const { level, message } = logMessage;
  return (
    level === "error" ||
    isAboutUnreadable(logMessage) ||
    message.startsWith("an event that its chart")
  );
}

export function reportsRepairedFile(logMessage: LogMessage): boolean {
  return REPAIRED_FILES.includes(codeOf(logMessage));
}

function isAboutUnreadable({ message, data }: LogMessage): boolean {
  return UNREADABLE.test(`${message} ${data?.["reason"]}`);
}
