/** Errors for failures that are not the program's own fault: a broken disk, a damaged file. */
import { escapeControls } from "./untrusted-text.ts";

/**
 * A failure of the environment, with a stable code, data and its cause. The server turns such
 * errors into inputs, so that its statecharts decide what to do. (An error that a client causes is
 * a value in the reply instead, and a programming error is a failed `assert`.)
 *
 * ```ts
 * class LogError extends OperatingError<"TORN_RECORD" | "BAD_CHECKSUM"> {}
 * throw new LogError("the last record is incomplete", { code: "TORN_RECORD", offset }, { cause });
 * ```
 */
export class OperatingError<TCode extends string = string> extends Error {
  readonly code: TCode;
  /** Details of the failure, such as a file and an offset. They can be serialised as JSON. */
  readonly data: Readonly<Record<string, unknown>>;

  constructor(
    message: string,
    failure: { readonly code: TCode } & Readonly<Record<string, unknown>>,
    options?: ErrorOptions,
  ) {
    const { code, ...data } = failure;
    super(message, options);

    this.name = new.target.name;
    this.code = code;
    this.data = data;
  }
}

/**
 * A file does not have the format that a tool expects. Commands print the message without a stack
 * trace.
 */
export class FileFormatError extends Error {
  override readonly name = "FileFormatError";
  /** The message without file and line. */
  readonly detail: string;

  /** `line` counts from 1; `field` is "" if the whole value is wrong. */
  constructor(file: string, line: number, field: string, problem: string) {
    const detail = escapeControls(field === "" ? problem : `field ${field}: ${problem}`);
    super(`${file}:${line}: ${detail}`);
    this.detail = detail;
  }
}

/** The message of whatever was thrown, without a stack trace. */
export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}

/** The message of whatever was thrown, with its stack trace if it has one. */
export function stackOf(thrown: unknown): string {
  return (thrown instanceof Error && thrown.stack) || messageOf(thrown);
}
