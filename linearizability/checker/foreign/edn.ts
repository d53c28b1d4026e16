/** Histories in EDN, the notation of Jepsen. */
import { type EDNVal, toEDNString } from "edn-data";
import { EDNListParser } from "edn-data/dist/parse.js";
import { messageOf } from "../../../src/common/errors.ts";
import { ForeignError, type ForeignEvent, type Value } from "./events.ts";

/** Keywords (with their colon) and symbols are represented as strings. */
type Edn = number | string | boolean | null | readonly Edn[] | Map<Edn, Edn>;

const OPTIONS = { mapAs: "map", setAs: "array", listAs: "array", symbolAs: "string", charAs: "string" } as const;
const KEYWORD = /^:[\w./*+!?<>=-]+$/;
/** A bracket, or text up to the end of a map or line. */
const PIECES = /([[\]()])|[^[\]()}\n]*[}\n]?/g;

/** Parses all values of a text. Throws if one is incomplete. */
export function parseEdn(text: string): Edn[] {
  const parser = new EDNListParser(OPTIONS);
  const values = parser.next(`(${text}\n)`);
  if (!parser.isDone()) throw new SyntaxError("a value is incomplete");
  return values.map(plain);
}

/** Parses a history: one map per event, either in sequence or in a vector. Throws ForeignError. */
export function parseEdnHistory(text: string): ForeignEvent[] {
  const parser = new EDNListParser(OPTIONS);
  const isBetweenEvents = (): boolean => parser.stack.length === 0;
  const found: [value: Edn, line: number][] = [];
  let line = 1;
  let startLine = 1;
  try {
    parser.next("(");
    // The parser does not report positions, so it gets the text in pieces, without the brackets around the events.
    for (const [piece, bracket] of `${text}\n`.matchAll(PIECES)) {
      if (isBetweenEvents() && bracket !== undefined) continue;
      if (isBetweenEvents()) startLine = line;
      const values = parser.next(piece);
      // It returns a value only when it sees the next character.
      if (isBetweenEvents()) values.push(...parser.next(" "));
      for (const value of values) found.push([plain(value), startLine]);
      if (piece.endsWith("\n")) line++;
    }
    parser.next(")");
    if (!parser.isDone()) throw new SyntaxError("a value is incomplete");
  } catch (error) {
    throw new ForeignError({ code: "BAD_LINE", line: startLine, message: messageOf(error) }, { cause: error });
  }
  return found.flatMap(([value, at]) => eventOf(value, at) ?? []);
}

export function printEdn(value: Value): string {
  return toEDNString(withKeywords(value));
}

/** Turns keywords into strings and drops tags. */
function plain(value: unknown): Edn {
  if (typeof value === "bigint") return Number(value);
  if (value === null || typeof value !== "object") return value as Edn;
  if (Array.isArray(value)) return value.map(plain);
  if (value instanceof Map) return new Map([...value].map(([key, item]) => [plain(key), plain(item)]));
  if (value instanceof Date) return value.toJSON();
  return "key" in value ? `:${value.key}` : plain((value as { val: unknown }).val);
}

function withKeywords(value: Edn): EDNVal {
  if (Array.isArray(value)) return value.map(withKeywords);
  if (value instanceof Map) return { map: [...value].map(([key, item]) => [withKeywords(key), withKeywords(item)]) };
  return typeof value === "string" && KEYWORD.test(value) ? { key: value.slice(1) } : (value as EDNVal);
}

/** null if the event is not from a client. */
function eventOf(value: Edn, line: number): ForeignEvent | null {
  const type = value instanceof Map ? String(value.get(":type")).slice(1) : "";
  if (!(value instanceof Map) || !["invoke", "ok", "fail", "info"].includes(type)) {
    throw new ForeignError({ code: "BAD_LINE", line, wanted: "a map with :process, :type, :f" });
  }
  const process = String(value.get(":process"));
  if (process === ":nemesis") return null;
  return {
    process,
    type: type as ForeignEvent["type"],
    f: String(value.get(":f")).slice(1),
    key: String(value.get(":key") ?? ""),
    value: (value.get(":value") ?? null) as Value,
    line,
  };
}
