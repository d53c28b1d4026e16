/**
 * Reads the events of a history from another tool, such as Jepsen, in EDN or as lines of a log.
 * Anything that the chosen model does not understand is refused, so that no verdict rests on a
 * guess.
 */
import { parseEdn, parseEdnHistory, printEdn } from "./edn.ts";
import {
  type ForeignEvent,
  isPair,
  isRead,
  isScalar,
  type Mistakes,
  type Value,
} from "./events.ts";

export type ModelName = "register" | "kv";
export type Format = "jepsen" | "edn";

/** Guesses the format: a history in EDN begins with a map, perhaps in a list or after comments. */
export const formatOf = (text: string): Format =>
  /^(\s|;.*\n|[[(])*(#[\w.]+\s*)?\{/.test(text) ? "edn" : "jepsen";

/** What a value must look like: a description for error messages, and the test. */
type Shape = readonly [wanted: string, fits: (value: Value) => boolean];
const SCALAR: Shape = ["nil, an integer, a string, a keyword or a boolean", isScalar];
const TEXT: Shape = ["a string", (value) => typeof value === "string"];

/** By model and function: the shape of the argument, or for a read that of the answer. */
const SHAPES: Readonly<Record<ModelName, ReadonlyMap<string, Shape>>> = {
  register: new Map([
    ["read", SCALAR],
    ["write", SCALAR],
    ["cas", [`[from to], each ${SCALAR[0]}`, (value) => isPair(value) && value.every(isScalar)]],
  ]),
  kv: new Map([
    ["get", ["a string or nil", (value) => value === null || TEXT[1](value)]],
    ["put", TEXT],
    ["append", TEXT],
  ]),
};

/**
 * Parses a history and checks its functions and values against the model.
 * @param mistakes gets all that is not understood
 */
export function readEvents(
  text: string,
  { model, format }: { readonly model: ModelName; readonly format: Format },
  mistakes: Mistakes,
): ForeignEvent[] {
  const all = format === "jepsen" ? parseLog(text, mistakes) : parseEdnHistory(text, mistakes);

  const shapes = SHAPES[model];
  const known = `the model ${model} knows :${[...shapes.keys()].join(", :")}`;
  const parsed = all.flatMap((event) =>
    shapes.has(event.f) ? [event] : mistakes.skip(event.line, `${known}, but not :${event.f}.`),
  );

  // The first event shows whether the keys are inside the values, as `[key value]`.
  const first = parsed[0];
  const hasTuples =
    first?.key === "" && isPair(first.value) && (first.f !== "cas" || isPair(first.value[1]));
  const events = hasTuples ? parsed.flatMap((event) => withKey(event, mistakes)) : parsed;

  for (const { f, type, key, value, line } of events) {
    const [wanted, fits] = shapes.get(f)!;
    if ((type === "invoke" || (type === "ok" && isRead({ f }))) && !fits(value)) {
      mistakes.add(line, `the value of :${f} must be ${wanted}.`);
    }
    if (type === "invoke" && (key === "") !== (events[0]!.key === "")) {
      mistakes.add(line, "either every operation has a key, or none.");
    }
  }
  return events;
}

/** With jepsen.independent, a value is `[key value]`. */
function withKey(event: ForeignEvent, mistakes: Mistakes): ForeignEvent[] {
  const { type, value, line } = event;
  if (isPair(value) && isScalar(value[0])) {
    return [{ ...event, key: printEdn(value[0]), value: value[1] }];
  }
  if (type === "fail" || type === "info") return [event];
  return mistakes.skip(
    line,
    "expected [key value], as in the first operation. A register cannot hold a vector.",
  );
}

/**
 * `INFO jepsen.util - 3 :invoke :cas [1 2]`; the text before the process is optional, and so is an
 * error after the value.
 */
const EVENT = /(?:^|\s)(\d+|:?nemesis)\s+:(invoke|ok|fail|info)\s+:(\S+)\s*(.*)$/;

/** A line that resembles an event, and must not be skipped as other output of the log. */
const ALMOST_EVENT = /(?:^|[-:]\s)\s*\w+\s+:\w+(\s+:|$)/;

/** Parses one event per line. Other lines are skipped in a log of Jepsen, and refused elsewhere. */
function parseLog(text: string, mistakes: Mistakes): ForeignEvent[] {
  const isLog = /\bjepsen\.\w+/.test(text);
  return text.split("\n").flatMap((raw, at): ForeignEvent[] => {
    const content = raw.trim();
    const line = at + 1;
    const [, process, type, f, rest] = EVENT.exec(content) ?? [];

    if (process?.endsWith("nemesis") || /^([;#]|$)/.test(content)) return [];
    if (process === undefined && isLog && !ALMOST_EVENT.test(content)) return [];
    if (process === undefined) {
      return mistakes.skip(
        line,
        'expected a process, a type, a function and a value, such as "3 :invoke :cas [1 2]".',
      );
    }

    try {
      const values = type === "fail" || type === "info" ? [null] : parseEdn(rest!);
      return [
        {
          process,
          type: type as ForeignEvent["type"],
          f: f!,
          key: "",
          value: values.length > 0 || (type === "ok" && isRead({ f: f! })) ? values[0] : null,
          line,
        },
      ];
    } catch {
      return mistakes.skip(line, `expected a value in EDN, but found ${rest}`);
    }
  });
}
