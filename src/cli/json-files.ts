/**
 * Reads and writes the JSON files that tools exchange, such as histories, traces and benchmark
 * results. Each format is defined by a Schema of the library `effect`, and a damaged file is
 * reported with its name, the line and the field.
 *
 * Servers and the client must not import this file, because loading effect is slow, and the npm
 * package does not depend on it.
 */
// Schemas are compiled when they are first used, because a history has millions of lines.
import "effect/schema/SchemaJITCompiler/enable";
import { writeFileSync } from "node:fs";
import type { Codec } from "effect/Schema";
import { decodeUnknownResult, encodeSync } from "effect/SchemaParser";
import {
  findNodeAtLocation,
  getLocation,
  type JSONPath,
  type ParseError,
  parseTree,
} from "jsonc-parser";
import { FileFormatError } from "../common/errors.ts";
import { fieldName, problemsOf } from "./schema-problems.ts";
import { checkNesting, linesBefore, readWholeText } from "./text-files.ts";

const FIRST_FIELD = { errors: "first", reportInput: true } as const;
const ALL_FIELDS = { errors: "all", reportInput: true } as const;

/**
 * Reads a file that contains one JSON value.
 * @throws FileFormatError, and errors of the file system
 */
export function readJsonFile<A, I>(schema: Codec<A, I>, file: string): A {
  return decodeJson(schema, readWholeText(file), file, 1);
}

/** Writes one JSON value. */
export function writeJsonFile<A, I>(
  schema: Codec<A, I>,
  file: string,
  value: NoInfer<A>,
  indent = 2,
): void {
  const encoded = encodeSync(schema)(value);
  writeFileSync(file, `${JSON.stringify(encoded, null, indent)}\n`);
}

/**
 * Parses and decodes a text that begins in this line of the file.
 * @throws FileFormatError
 */
export function decodeJson<A, I>(schema: Codec<A, I>, text: string, file: string, line: number): A {
  return decodeValue(schema, parseJson(text, file, line), file, line, text);
}

/**
 * Parses a text that begins in this line of the file.
 * @throws FileFormatError
 */
export function parseJson(text: string, file: string, line: number): unknown {
  checkNesting(text, file, line);
  try {
    return JSON.parse(text);
  } catch {
    // JSON.parse does not reliably say where the error is, so a slower parser finds the position.
    const errors: ParseError[] = [];
    parseTree(text, errors, { disallowComments: true });
    const offset = errors[0]?.offset ?? 0;
    const field = fieldName(getLocation(text, offset).path);
    throw new FileFormatError(
      file,
      line + linesBefore(text, offset),
      field,
      "the text is not valid JSON",
    );
  }
}

/**
 * Decodes a value. If that fails, it calls `refuse` once for each wrong field, and returns null.
 */
export function decodeAllFields<A, I>(
  schema: Codec<A, I>,
  value: unknown,
  refuse: (field: string, problem: string) => void,
): A | null {
  const result = decodeUnknownResult(schema)(value, ALL_FIELDS);
  if (result._tag === "Success") return result.success;

  for (const { field, message } of problemsOf(result.failure)) refuse(field, message);
  return null;
}

/**
 * Decodes a value that is parsed already. The `text` shows in which line a wrong field is.
 * @throws FileFormatError
 */
function decodeValue<A, I>(
  schema: Codec<A, I>,
  value: unknown,
  file: string,
  line: number,
  text: string,
): A {
  const result = decodeUnknownResult(schema)(value, FIRST_FIELD);
  if (result._tag === "Success") return result.success;

  const { path, field, message } = problemsOf(result.failure)[0]!;
  throw new FileFormatError(file, line + linesBefore(text, offsetOf(text, path)), field, message);
}

/** Position of a field in the text; for a missing field, that of the object that lacks it. */
function offsetOf(text: string, path: JSONPath): number {
  const root = parseTree(text);
  if (root === undefined) return 0;
  return findNodeAtLocation(root, path)?.offset ?? offsetOf(text, path.slice(0, -1));
}
