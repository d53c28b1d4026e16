/** Reads the text files that people give to tools, such as histories and logs. */
import { closeSync, openSync, readSync, statSync } from "node:fs";
import { FileFormatError } from "../common/errors.ts";
import { decoderFor } from "../host/disk/text.ts";

const MIB = 2 ** 20;
const CHUNK_BYTES = MIB;

/** The limits that docs/history-format.md states. */
const MAX_LINE_LENGTH = 64 * MIB;
const MAX_WHOLE_FILE_BYTES = 500 * MIB;
const MAX_NESTING = 1000;

const BAD_ENCODING =
  "the text is not valid UTF-8. It may be in Windows-1252; save the file as UTF-8";

interface LineOptions {
  /** A killed writer leaves a last line without a line feed. This says whether to ignore it. */
  readonly dropTorn?: (line: string) => boolean;

  /** Whether invalid bytes are an error, or become U+FFFD. Default: an error. */
  readonly fatal?: boolean;
}

/**
 * Reads the lines of a file without loading all of it, since histories and traces have millions.
 * @throws FileFormatError, and errors of the file system
 */
export function* readLines(
  file: string,
  { dropTorn, fatal = true }: LineOptions = {},
): Generator<string> {
  let unfinishedLine = "";

  for (const { text, line } of textChunksOf(file, fatal)) {
    const firstEnd = text.indexOf("\n");
    if (unfinishedLine.length + (firstEnd < 0 ? text.length : firstEnd) > MAX_LINE_LENGTH) {
      const problem = `the line is longer than the limit of ${MAX_LINE_LENGTH / MIB} MiB`;
      throw new FileFormatError(file, line, "", problem);
    }

    const lines = text.split("\n");
    lines[0] = unfinishedLine + lines[0];
    unfinishedLine = lines.pop()!;
    yield* lines;
  }

  if (unfinishedLine !== "" && !dropTorn?.(unfinishedLine)) yield unfinishedLine;
}

/** @throws FileFormatError, and errors of the file system */
export function readWholeText(file: string): string {
  if (statSync(file).size > MAX_WHOLE_FILE_BYTES) {
    const problem = `the file is larger than the limit of ${MAX_WHOLE_FILE_BYTES / MIB} MiB`;
    throw new FileFormatError(file, 1, "", problem);
  }
  return Array.from(textChunksOf(file, true), ({ text }) => text).join("");
}

/** Pieces of the text, each with the number of the line in which it begins. */
function* textChunksOf(file: string, fatal: boolean): Generator<{ text: string; line: number }> {
  using descriptor = disposable(openSync(file, "r"));
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  const next = () => buffer.subarray(0, readSync(descriptor.number, buffer));

  let bytes = next();
  const decoder = decoderFor(bytes, { fatal });

  for (let line = 1; bytes.length > 0; bytes = next()) {
    let text: string;
    try {
      text = decoder.decode(bytes, { stream: true });
    } catch {
      // The chunk may begin within a character, which is not the mistake.
      const damaged = new TextDecoder(decoder.encoding).decode(bytes).replace(/^\ufffd+/, "");
      const badLine = line + linesBefore(damaged, damaged.indexOf("\ufffd"));
      throw new FileFormatError(file, badLine, "", BAD_ENCODING);
    }

    yield { text, line };
    line += linesBefore(text, text.length);
  }
}

function disposable(number: number) {
  return { number, [Symbol.dispose]: () => closeSync(number) };
}

/** The number of line feeds before this offset. */
export function linesBefore(text: string, offset: number): number {
  let count = 0;
  for (let at = text.indexOf("\n"); at >= 0 && at < offset; at = text.indexOf("\n", at + 1))
    count++;
  return count;
}

/**
 * Refuses JSON or EDN that is nested so deeply that a parser would run out of stack.
 * @param line the line of the file in which the text begins
 * @throws FileFormatError
 */
export function checkNesting(text: string, file: string, line: number): void {
  if (text.length <= MAX_NESTING) return;

  let depth = 0;
  let isInString = false;
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === "\\") {
      at++;
    } else if (character === '"') {
      isInString = !isInString;
    } else if (!isInString) {
      if (character === "[" || character === "{" || character === "(") depth++;
      if (character === "]" || character === "}" || character === ")") depth--;
    }

    if (depth > MAX_NESTING) {
      const problem = `the text is nested more deeply than the limit of ${MAX_NESTING} levels`;
      throw new FileFormatError(file, line + linesBefore(text, at), "", problem);
    }
  }
}
