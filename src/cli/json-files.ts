/**
 * Reads and writes the JSON files that tools exchange, such as histories, traces and benchmark
 * results. Each format is defined by a Schema of the library `effect`, and a damaged file is
 * reported with its name, the line and the field.
 *
 * Servers and the client must not import this file, because loading effect is slow, and the npm
 * package does not depend on it.
 */
import { closeSync, openSync, readFileSync, readSync, writeFileSync } from "node:fs";
import { StringDecoder } from "node:string_decoder";
import * as ParseResult from "effect/ParseResult";
import type { Schema } from "effect/Schema";
import * as AST from "effect/SchemaAST";
import {
  findNodeAtLocation,
  getLocation,
  type JSONPath,
  type ParseError,
  parseTree,
} from "jsonc-parser";
import { FileFormatError } from "../common/errors.ts";

/** A message quotes the wrong value, which may be huge. */
const MAX_MESSAGE_LENGTH = 240;

/**
 * Reads a file that contains one JSON value.
 * @throws FileFormatError, and errors of the file system
 */
export function readJsonFile<A, I>(schema: Schema<A, I>, file: string): A {
  return decodeJson(schema, readFileSync(file, "utf8"), file, 1);
}

/** Writes one JSON value, whose keys keep their order. */
export function writeJsonFile<A, I>(
  schema: Schema<A, I>,
  file: string,
  value: NoInfer<A>,
  indent = 2,
): void {
  const encoded = ParseResult.encodeSync(schema)(value, { propertyOrder: "original" });
  writeFileSync(file, `${JSON.stringify(encoded, null, indent)}\n`);
}

/**
 * Parses and decodes a text that begins in this line of the file.
 * @throws FileFormatError
 */
export function decodeJson<A, I>(
  schema: Schema<A, I>,
  text: string,
  file: string,
  line: number,
): A {
  return decodeValue(schema, parseJson(text, file, line), file, line, text);
}

/**
 * Parses a text that begins in this line of the file.
 * @throws FileFormatError
 */
export function parseJson(text: string, file: string, line: number): unknown {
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
  schema: Schema<A, I>,
  value: unknown,
  refuse: (field: string, problem: string) => void,
): A | null {
  const result = ParseResult.decodeUnknownEither(schema)(value, { errors: "all" });
  if (result._tag === "Right") return result.right;

  const messages = new Map<string, string[]>();
  for (const { path, message } of ParseResult.ArrayFormatter.formatIssueSync(result.left)) {
    const field = fieldName(path as JSONPath);
    messages.set(field, [...(messages.get(field) ?? []), message]);
  }

  for (const [field, ofField] of messages) refuse(field, combineMessages(ofField));
  return null;
}

/**
 * Decodes a value that is parsed already. The `text` shows in which line a wrong field is.
 * @throws FileFormatError
 */
function decodeValue<A, I>(
  schema: Schema<A, I>,
  value: unknown,
  file: string,
  line: number,
  text: string,
): A {
  const result = ParseResult.decodeUnknownEither(schema)(value);
  if (result._tag === "Right") return result.right;

  // Only the first wrong field is reported.
  const issue = issueOfVariant(result.left);
  const problems = ParseResult.ArrayFormatter.formatIssueSync(issue);
  const path = problems[0]!.path as JSONPath;
  const field = fieldName(path);
  const messages = problems
    .filter((problem) => fieldName(problem.path as JSONPath) === field)
    .map((problem) => problem.message);

  const fieldLine = line + linesBefore(text, offsetOf(text, path));
  const fieldWithTitle = `${field}${elementTitle(issue, path)}`;
  throw new FileFormatError(file, fieldLine, fieldWithTitle, combineMessages(messages));
}

/**
 * A union reports one problem for each alternative: `Expected "a", actual 1` and `Expected "b",
 * actual 1`. This combines them into `expected "a" | "b", actual 1`, and limits the length.
 */
function combineMessages(messages: readonly string[]): string {
  const combined = messages
    .map((message) => message.replace(/^Expected/, "expected"))
    .reduce(
      (all, next) => `${all.replace(/, actual .*/s, "")} | ${next.replace(/^expected /, "")}`,
    );

  if (combined.length <= MAX_MESSAGE_LENGTH) return combined;
  return `${combined.slice(0, MAX_MESSAGE_LENGTH)}…`;
}

/**
 * A union of tuples, such as the lines of a trace, reports an issue for each variant. This picks
 * the issue of the variant that the value was meant to be: the one whose literal elements match.
 */
function issueOfVariant(issue: ParseResult.ParseIssue): ParseResult.ParseIssue {
  const { actual } = issue;
  if (issue._tag !== "Composite" || !Array.isArray(actual)) return issue;

  const matchesLiteral = ({ type }: AST.Type, at: number): boolean =>
    !AST.isLiteral(type) || type.literal === actual[at];
  const variants = [issue.issues].flat();
  return variants.find((variant) => tupleOf(variant)?.elements.every(matchesLiteral)) ?? issue;
}

function tupleOf(issue: ParseResult.ParseIssue): AST.TupleType | null {
  return issue._tag === "Composite" && AST.isTupleType(issue.ast) ? issue.ast : null;
}

/** The elements of a tuple have no keys, so they are named by their titles. */
function elementTitle(issue: ParseResult.ParseIssue, path: JSONPath): string {
  const title = tupleOf(issue)?.elements[Number(path[0])]?.annotations[AST.TitleAnnotationId];
  return title === undefined || path.length > 1 ? "" : ` (${title})`;
}

/** A path as a text: `args.ops[1].path`. */
function fieldName(path: JSONPath): string {
  const parts = path
    .filter((key) => key !== "")
    .map((key) => (typeof key === "number" ? `[${key}]` : `.${key}`));
  return parts.join("").replace(/^\./, "");
}

/** Position of a field in the text; for a missing field, that of the object that lacks it. */
function offsetOf(text: string, path: JSONPath): number {
  const root = parseTree(text);
  if (root === undefined) return 0;
  return findNodeAtLocation(root, path)?.offset ?? offsetOf(text, path.slice(0, -1));
}

function linesBefore(text: string, offset: number): number {
  return text.slice(0, offset).split("\n").length - 1;
}

const CHUNK_BYTES = 1 << 20;

/**
 * Reads the lines of a file without loading all of it, since histories and traces have millions.
 * A killed writer leaves a last line without a line feed. `dropTorn` says whether to ignore it.
 */
export function* readLines(
  path: string,
  { dropTorn }: { dropTorn?: (line: string) => boolean } = {},
): Generator<string> {
  const file = openSync(path, "r");
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  const decoder = new StringDecoder("utf8");
  let unfinishedLine = "";

  try {
    for (;;) {
      const length = readSync(file, chunk, 0, CHUNK_BYTES, null);
      if (length === 0) break;

      const text = unfinishedLine + decoder.write(chunk.subarray(0, length));
      let start = 0;
      for (let end = text.indexOf("\n"); end >= 0; end = text.indexOf("\n", start)) {
        yield text.slice(start, end);
        start = end + 1;
      }
      unfinishedLine = text.slice(start);
    }

    if (unfinishedLine !== "" && !dropTorn?.(unfinishedLine)) yield unfinishedLine;
  } finally {
    closeSync(file);
  }
}
