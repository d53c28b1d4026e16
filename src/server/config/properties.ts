/**
 * Parser for Java's `.properties` syntax (java.util.Properties), the syntax of zoo.cfg, with the
 * line of every entry: `key=value`, `key: value` or `key value`, comments with `#` or `!`,
 * continuation lines and escapes with a backslash.
 */
import { trimBlanks } from "../../common/blanks.ts";

/** One key of a file with its value, both without escapes. */
export interface PropertyEntry {
  readonly key: string;
  readonly value: string;
  /** 1-based line of the key. */
  readonly line: number;
}

/** An entry that need not come from a file; then its `line` is null. */
export type SettingEntry = Omit<PropertyEntry, "line"> & { readonly line: number | null };

/** All entries in file order; keys and values are trimmed, as in QuorumPeerConfig. */
export function parseProperties(text: string): PropertyEntry[] {
  const entries: PropertyEntry[] = [];
  const lines = text.split(/\r\n|\r|\n/);

  for (let index = 0; index < lines.length; index++) {
    const line = index + 1;

    // No key begins with a space of any kind, so this also drops a byte order mark.
    let part = lines[index]!.trimStart();
    if (part === "" || part.startsWith("#") || part.startsWith("!")) continue;

    let logical = "";
    while (endsWithContinuation(part) && index + 1 < lines.length) {
      index++;
      logical += part.slice(0, -1);
      part = lines[index]!.replace(/^[ \t\f]+/, "");
    }
    logical += part;

    const keyEnd = endOfKey(logical);
    const value = logical.slice(keyEnd).replace(/^[ \t\f]*[=:]?[ \t\f]*/, "");
    entries.push({
      key: unescaped(logical.slice(0, keyEnd)).trim(),
      value: trimBlanks(unescaped(value)),
      line,
    });
  }

  return entries;
}

/** What is wrong with a text for which `isMisdecoded` is true. */
export const BAD_ENCODING = "this line is not valid UTF-8. Save the file as UTF-8";

/**
 * Whether a text was in another encoding than it was read in. Passwords that differ would then be
 * equal. A NUL results from UTF-16 without a byte order mark.
 */
export function isMisdecoded(text: string): boolean {
  return text.includes("\ufffd") || text.includes("\0");
}

/** The value of the last line that sets this key. */
export function lastValueOf(text: string, key: string): string | undefined {
  return parseProperties(text).findLast((entry) => entry.key === key)?.value;
}

/** A value in printable ASCII, which means the same in whichever encoding its file is read. */
export function escapedValue(value: string): string {
  return value
    .replaceAll("\\", "\\\\")
    .replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/**
 * Whether the line ends with an odd number of backslashes; an even number consists of escaped
 * backslashes.
 */
function endsWithContinuation(line: string): boolean {
  let backslashes = 0;
  while (backslashes < line.length && line[line.length - 1 - backslashes] === "\\") backslashes++;
  return backslashes % 2 === 1;
}

/** The index of the first unescaped `=`, `:` or blank; the line's length if there is none. */
function endOfKey(line: string): number {
  for (let i = 0; i < line.length; i++) {
    const character = line[i]!;
    if (character === "\\") {
      i++;
    } else if ("=: \t\f".includes(character)) {
      return i;
    }
  }
  return line.length;
}

const ESCAPES: Readonly<Record<string, string>> = { t: "\t", n: "\n", r: "\r", f: "\f" };

/** Resolves `\uXXXX` and `ESCAPES`. Any other character after a backslash stands for itself. */
function unescaped(text: string): string {
  return text.replace(/\\(u[0-9a-fA-F]{4}|[\s\S]?)/g, (_, code: string) =>
    code.length === 5
      ? String.fromCharCode(Number.parseInt(code.slice(1), 16))
      : (ESCAPES[code] ?? code),
  );
}

/** Java system properties from arguments of the form `-DKEY=VALUE`. */
export function systemProperties(args: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    args.map((arg) => {
      const [, name = "", value = ""] = /^-D([^=]*)=?(.*)$/s.exec(arg) ?? [];
      return [name, value];
    }),
  );
}

/**
 * Reads a file named by a setting; `what` describes it for error messages. Default encoding: UTF-8.
 */
export type ReadFile = (file: string, what: string, encoding?: "utf8" | "latin1") => string;
