/**
 * Prints the answers of the AdminServer. The layout is that of Apache's (Jackson's
 * DefaultPrettyPrinter): blanks around colons, arrays on one line.
 *
 * JSON.stringify is not sufficient, for three reasons: session ids and zxids need all 64 bits, Java
 * prints whole doubles with a decimal point, and a list of a million watches must be printed in
 * pieces so that it does not block the server.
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

/** A value that takes long to compute. Its generator yields wherever the server may pause. */
export class Computed {
  readonly steps: Generator<void, Json>;

  constructor(steps: Generator<void, Json>) {
    this.steps = steps;
  }
}

/** A plain object, whose members are printed in the order of Object.entries. */
export interface JsonObject {
  readonly [key: string]: Json;
}

/**
 * What `printJson` accepts. An iterable is printed as an array, and is read only while it is
 * printed.
 */
export type Json =
  | string
  | number
  | bigint
  | boolean
  | null
  | Double
  | Members
  | Computed
  | Iterable<Json>
  | JsonObject;

/**
 * Yields the JSON text in short strings, so that the sender of a long answer can pause in between.
 * There is no newline at the end.
 *
 * @param indent what begins a line at the current depth: a newline and blanks
 */
export function* printJson(value: Json, indent = "\n"): Generator<string> {
  if (typeof value === "string") {
    // JSON.stringify does not escape some control characters that terminals interpret.
    yield* escaped("", JSON.stringify(value), "");
  } else if (value === null || typeof value !== "object") {
    yield `${value}`;
  } else if (value instanceof Double) {
    yield javaDouble(value.value);
  } else if (value instanceof Computed) {
    yield* printComputed(value, indent);
  } else if (isArray(value)) {
    yield* printArray(value, indent);
  } else {
    yield* printObject(value instanceof Members ? value.entries : Object.entries(value), indent);
  }
}

/** Yields an empty string for each pause. */
function* printComputed({ steps }: Computed, indent: string): Generator<string> {
  try {
    let step = steps.next();
    for (; !step.done; step = steps.next()) yield "";
    yield* printJson(step.value, indent);
  } finally {
    // The reader may have gone before the end.
    steps.return(null);
  }
}

function isArray(value: object): value is Iterable<Json> {
  return Symbol.iterator in value;
}

function* printArray(elements: Iterable<Json>, indent: string): Generator<string> {
  yield "[ ";

  let isEmpty = true;
  for (const element of elements) {
    if (!isEmpty) yield ", ";
    isEmpty = false;
    yield* printJson(element, indent);
  }

  yield isEmpty ? "]" : " ]";
}

function* printObject(
  entries: Iterable<readonly [string, Json]>,
  indent: string,
): Generator<string> {
  const memberIndent = `${indent}  `;

  let isEmpty = true;
  for (const [key, value] of entries) {
    const separator = isEmpty ? "{" : ",";
    isEmpty = false;
    yield* escaped(`${separator}${memberIndent}`, JSON.stringify(key), " : ");
    yield* printJson(value, memberIndent);
  }

  yield isEmpty ? "{ }" : `${indent}}`;
}
