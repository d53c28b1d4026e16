import { escapeControls } from "./untrusted-text.ts";

/**
 * An error of the environment, with a code, data and its cause. Such errors become inputs, so that
 * charts decide what to do. (Protocol errors are values in replies; programming errors are
 * `assert`.)
 *
 * ```ts
 * class LogError extends OperatingError<"TORN_RECORD" | "BAD_CHECKSUM"> {}
 * throw new LogError({ code: "TORN_RECORD", file, offset }, { cause });
 * ```
 */
export class OperatingError<TCode extends string = string> extends Error {
  readonly code: TCode;
  /** Facts about the failure that can be serialised as JSON, as the report shows them. */
  readonly data: Readonly<Record<string, unknown>>;

  constructor(
    failure: { readonly code: TCode } & Readonly<Record<string, unknown>>,
    options?: ErrorOptions,
  ) {
    const { code, ...data } = failure;
    super(describe(code, data), options);
    this.name = new.target.name;
    this.code = code;
    this.data = data;
  }
}

function describe(code: string, data: Readonly<Record<string, unknown>>): string {
  const facts = Object.entries(data).map(([key, value]) => `${key} ${String(value)}`);
  return facts.length === 0 ? code : `${code}: ${facts.join(", ")}`;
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

/** The message of whatever was thrown, in one line. */
export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}
