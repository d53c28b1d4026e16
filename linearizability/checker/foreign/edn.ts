/**
 * Parses and prints EDN, the notation in which Jepsen writes its histories. The library `edn-data`
 * does the parsing; this file adds exact integers and line numbers.
 */

import { EDNListParser } from "edn-data/dist/parse.js";
import { messageOf } from "../../../src/common/errors.ts";
import { EVENT_TYPES, type ForeignEvent, isScalar, type Mistakes, type Value } from "./events.ts";

/**
 * A parser whose values can be compared exactly. The library would round a long, and read 1.0 as 1.
 * Here an integer becomes a number or a bigint, and a keyword a registered symbol. Any other number
 * becomes an EDN symbol, which no model accepts.
 */
class ExactParser extends EDNListParser {
  constructor() {
    super({ mapAs: "map", listAs: "array" });
  }

  override match(): void {
    const token = this.state;
    if (token === "") return;

    if (token.startsWith(":")) {
      this.result = Symbol.for(token) as never;
      this.state = "";
      return;
    }

    // The library would take ##NaN and ##Inf for tags.
    if (token.startsWith("##")) this.state = "NaN";
    super.match();

    const [, digits] = /^\+?(-?(?:0|[1-9]\d*))N?$/.exec(token) ?? [];
    if (digits !== undefined) {
      this.result = Number.isSafeInteger(Number(digits)) ? Number(digits) : BigInt(digits);
    } else if (/^[-+]?\d/.test(token)) {
      this.result = { sym: token };
    }
  }
}

/** A bracket, or text up to the end of a map or line. */
const PIECES = /([[\]()])|[^[\]()}\n]*[}\n]?/g;

/** Parses all values of a text. Throws if one is incomplete. */
export function parseEdn(text: string): Value[] {
  const parser = new ExactParser();
  const values = parser.next(`(${text}\n)`);
  if (!parser.isDone())
    throw new SyntaxError("a value is incomplete: a bracket or a quote is not closed");
  return values.map(plain);
}

/** Parses a history: one map per event, either in sequence or in a vector. */
export function parseEdnHistory(text: string, mistakes: Mistakes): ForeignEvent[] {
  const parser = new ExactParser();
  const isBetweenEvents = (): boolean => parser.stack.length === 0;
  const events: ForeignEvent[] = [];
  let line = 1;
  let startLine = 1;

  try {
    parser.next("(");
    // The parser does not report positions, so it gets the text in pieces, without the brackets
    // around the events.
    for (const [piece, bracket] of `${text}\n`.matchAll(PIECES)) {
      if (isBetweenEvents() && bracket !== undefined) continue;
      if (isBetweenEvents()) startLine = line;
      const values = parser.next(piece);
      // The parser returns a value only when it sees the next character.
      if (isBetweenEvents()) values.push(...parser.next(" "));
      for (const value of values) {
        const event = eventOf(value, startLine, mistakes);
        if (event !== null) events.push(event);
      }
      if (piece.endsWith("\n")) line++;
    }

    parser.next(")");
    if (!parser.isDone())
      throw new SyntaxError("a value is incomplete: a bracket or a quote is not closed");
  } catch (error) {
    // The parser cannot find the beginning of the next event.
    mistakes.skip(startLine, `expected EDN, but ${messageOf(error)}. The rest is not read.`);
  }

  return events;
}

/** Formats a value in EDN. */
export function printEdn(value: Value): string {
  if (Array.isArray(value)) return `[${value.map(printEdn).join(" ")}]`;
  if (typeof value === "symbol") return value.description!;
  return typeof value === "string" ? JSON.stringify(value) : String(value ?? "nil");
}

/** Converts the library's result to a Value. Maps, sets and other objects become undefined. */
function plain(value: unknown): Value {
  if (Array.isArray(value)) return value.map(plain);
  return value === null || typeof value !== "object" ? (value as Value) : undefined;
}

/**
 * Converts a parsed map to an event; null for an event of the nemesis. A Clojure record has a tag
 * before its map.
 */
function eventOf(parsed: unknown, line: number, mistakes: Mistakes): ForeignEvent | null {
  const map = (parsed as { val?: unknown } | null)?.val ?? parsed;
  const field = (name: string): Value =>
    map instanceof Map ? plain(map.get(Symbol.for(name)) ?? null) : null;

  const process = field(":process");
  const f = field(":f");
  const key = field(":key");
  if (printEdn(process) === ":nemesis") return null;

  const type = EVENT_TYPES.find((name) => printEdn(field(":type")) === `:${name}`);
  if (
    type === undefined ||
    typeof f !== "symbol" ||
    process === null ||
    !isScalar(process) ||
    !isScalar(key)
  ) {
    mistakes.skip(
      line,
      "expected a map such as {:process 3, :type :invoke, :f :write, :value 1}, " +
        "with or without a simple :key.",
    );
    return null;
  }

  return {
    process: printEdn(process),
    type,
    f: printEdn(f).slice(1),
    key: key === null ? "" : printEdn(key),
    value: field(":value"),
    line,
  };
}
