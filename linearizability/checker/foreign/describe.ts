/**
 * Formats the operations of histories from other tools, such as Jepsen, for the terminal and for
 * reports. Values are written in EDN, as in the input.
 */
import { printEdn } from "./edn.ts";
import { type ForeignOperation, isRead, type Value } from "./events.ts";

const MAX_VALUE = 60;

/** The request: `read`, `cas [1 2]`. */
export function describeRequest(operation: ForeignOperation): string {
  return isRead(operation) ? operation.f : `${operation.f} ${quote(operation.argument)}`;
}

/** The result: `→ 3`, `→ ok`, or `→ ?` if it is unknown. */
export function describeAnswer(operation: ForeignOperation): string {
  if (operation.outcome === "info") return "→ ?";
  return `→ ${isRead(operation) ? quote(operation.answer) : operation.outcome}`;
}

/** The whole operation: `process 3: cas [1 2] → ok (line 17)`. */
export function describeForeign(operation: ForeignOperation): string {
  const { process, line } = operation;
  return (
    `process ${process}: ${describeRequest(operation)} ` +
    `${describeAnswer(operation)} (line ${line})`
  );
}

/** Names a key in a sentence. A history without keys has the single key "". */
export function nameOf(key: string): string {
  return key === "" ? "the register" : `key ${key}`;
}

/** Long values are truncated at the beginning, since the end is more informative. */
export function quote(value: Value): string {
  if (typeof value !== "string" || value.length <= MAX_VALUE) return printEdn(value);
  return `… ${JSON.stringify(value.slice(-MAX_VALUE))}`;
}
