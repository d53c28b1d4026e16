/** Judges a history of another system: searches for an order of the operations that its model allows. */

import type { Entry } from "../search/problem.ts";
import { BUDGETS, rotate } from "../search/search.ts";
import { Search } from "../search/wgl.ts";
import { describeForeign, isRead, nameOf } from "./describe.ts";
import { parseEdn, parseEdnHistory } from "./edn.ts";
import { ForeignError, type ForeignEvent, type ForeignOperation, operationsOf, type Value } from "./events.ts";
import { type ForeignModel, RegisterModel, ValueModel } from "./models.ts";

export type ModelName = "register" | "kv";

/** How to read and judge a history of another system. */
export interface Foreign {
  readonly model: ModelName;
  readonly format: "jepsen" | "edn";
}

export interface ForeignVerdict {
  readonly verdict: "valid" | "violation" | "unknown";
  readonly operations: number;
  readonly partitions: number;
  /** Sentences: which operation cannot be ordered and after which others; or which keys are undecided. */
  readonly why: readonly string[];
  /** null if there is no violation. */
  readonly broken: BrokenKey | null;
}

/** A key whose operations have no valid order. */
export interface BrokenKey {
  readonly key: string;
  readonly operations: readonly ForeignOperation[];
}

/** Throws ForeignError. */
export function checkForeign(
  text: string,
  model: ModelName,
  format: "jepsen" | "edn",
  budgets: readonly number[] = BUDGETS,
): ForeignVerdict {
  const events = format === "jepsen" ? parseJepsen(text) : parseEdnHistory(text);
  const operations = operationsOf(events).filter(says);
  const byKey = new Map<string, ForeignOperation[]>();
  for (const operation of operations) {
    const others = byKey.get(operation.key);
    if (others === undefined) byKey.set(operation.key, [operation]);
    else others.push(operation);
  }
  const candidates = [...byKey].map(([key, own]) => ({ key, own, search: searchOf(own, model) }));
  const { invalid, open } = rotate(candidates, budgets);
  const counts = { operations: operations.length, partitions: candidates.length, broken: null };
  if (operations.length === 0) return { verdict: "unknown", ...counts, why: ["There is no operation in it."] };
  if (invalid !== null) {
    const broken = { key: invalid.key, operations: invalid.own };
    return { verdict: "violation", ...counts, why: explain(invalid), broken };
  }
  const why = open.map(({ key, search }) => `${nameOf(key)}: no answer after ${search.size} states.`);
  return { verdict: open.length > 0 ? "unknown" : "valid", ...counts, why };
}

/** `own`: the operations of one key. */
export function searchOf(own: readonly ForeignOperation[], model: ModelName): Search {
  return new Search(own.map(entryOf), modelOf(own, model));
}

export function modelOf(own: readonly ForeignOperation[], model: ModelName): ForeignModel {
  return model === "register" ? new RegisterModel(own) : new ValueModel(own);
}

/**
 * Whether the operation provides information. Reads without an answer and failed operations do not; a failed cas does,
 * because it shows what the value was not.
 */
function says(operation: ForeignOperation): boolean {
  const { f, outcome, answer } = operation;
  if (outcome === "ok") return true;
  if (isRead(operation)) return false;
  return outcome === "info" || (f === "cas" && Array.isArray(answer));
}

export function entryOf(operation: ForeignOperation, index: number): Entry {
  const { call, end, outcome } = operation;
  const pure = isRead(operation) || outcome === "fail";
  return {
    op: index,
    call,
    end,
    optional: outcome === "info",
    after: -1,
    afterLost: -1,
    prefix: -1,
    lane: -1,
    pure,
    touches: [],
    pooled: -1,
  };
}

function explain({
  key,
  own,
  search,
}: {
  readonly key: string;
  readonly own: readonly ForeignOperation[];
  readonly search: Search;
}): string[] {
  const order = search.order();
  const stuck = own[search.stuckAt];
  const lines = [`${nameOf(key)}: no order of its ${own.length} operations explains all answers.`];
  if (stuck === undefined) return lines;
  lines.push(
    `The longest legal order has ${order.length}; then ${describeForeign(stuck)} cannot be placed. It ends with`,
  );
  return [...lines, ...order.slice(-5).map((index) => `  ${describeForeign(own[index]!)}`)];
}

/** A line of Jepsen's log: `INFO  jepsen.util - 3 :invoke :cas [1 2]`; the text before the process is optional. */
const JEPSEN_LINE = /(?:^|\s)(\d+|:?nemesis)\s+:(invoke|ok|fail|info)\s+:([\w-]+)\s*(.*)$/;

/** Ignores lines without an event. Throws ForeignError. */
function parseJepsen(text: string): ForeignEvent[] {
  const events: ForeignEvent[] = [];
  for (const [at, content] of text.split("\n").entries()) {
    const match = JEPSEN_LINE.exec(content.trimEnd());
    if (match === null || match[1]!.endsWith("nemesis")) continue;
    const line = at + 1;
    const [, process, type, f, rest] = match as unknown as [string, string, ForeignEvent["type"], string, string];
    events.push({ process, type, f, key: "", value: readValue(rest, line), line });
  }
  return events;
}

/** The text after the value is an error message. */
function readValue(text: string, line: number): Value {
  if (text === "") return null;
  try {
    return parseEdn(text)[0] as Value;
  } catch (error) {
    throw new ForeignError({ code: "BAD_LINE", line, text }, { cause: error });
  }
}
