/**
 * JSON as printed by Apache's AdminServer (Jackson's DefaultPrettyPrinter): blanks around colons,
 * arrays on one line. JSON.stringify is not sufficient, because session ids and zxids need all 64
 * bits and Java prints whole doubles with a decimal point.
 */
import { escaped, javaDouble } from "./java-format.ts";

/** A double, which is printed as `2.0` instead of `2`. */
export class Double {
  readonly value: number;

  constructor(value: number) {
    this.value = value;
  }
}

/** An object whose members are computed while it is printed, since there can be very many. */
export class Members {
  readonly entries: Iterable<readonly [string, Json]>;

  constructor(entries: Iterable<readonly [string, Json]>) {
    this.entries = entries;
  }
}

export interface JsonObject {
  readonly [key: string]: Json;
}
/** An iterable is printed as an array, whose elements are computed while it is printed. */
export type Json =
  | string
  | number
  | bigint
  | boolean
  | null
  | Double
  | Members
  | Iterable<Json>
  | JsonObject;

/**
 * Yields short strings, so that the sender of a long answer can pause in between. There is no
 * newline at the end.
 */
export function* printJson(value: Json, indent = "\n"): Generator<string> {
  // JSON does not escape some control characters that terminals interpret.
  if (typeof value === "string") {
    yield* escaped("", JSON.stringify(value), "");
  } else if (value === null || typeof value !== "object") {
    yield `${value}`;
  } else if (value instanceof Double) {
    yield javaDouble(value.value);
  } else if (isArray(value)) {
    yield* printArray(value, indent);
  } else {
    yield* printObject(value instanceof Members ? value.entries : Object.entries(value), indent);
  }
}

function isArray(value: object): value is Iterable<Json> {
  return Symbol.iterator in value;
}

function* printArray(elements: Iterable<Json>, indent: string): Generator<string> {
  yield "[ ";
  let first = true;
  for (const element of elements) {
    if (!first) yield ", ";
    first = false;
    yield* printJson(element, indent);
  }
  yield first ? "]" : " ]";
}

function* printObject(
  entries: Iterable<readonly [string, Json]>,
  indent: string,
): Generator<string> {
  const deeper = `${indent}  `;
  let first = true;
  for (const [key, value] of entries) {
    yield* escaped(`${first ? "{" : ","}${deeper}`, JSON.stringify(key), " : ");
    first = false;
    yield* printJson(value, deeper);
  }
  yield first ? "{ }" : `${indent}}`;
}
