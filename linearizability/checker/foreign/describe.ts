/**
 * Descriptions of operations in foreign histories, used on the terminal, in stories and on pages.
 */
import { printEdn } from "./edn.ts";
import { type ForeignOperation, isRead, type Value } from "./events.ts";

const MAX_VALUE = 60;

export function describeRequest(operation: ForeignOperation): string {
  return isRead(operation) ? operation.f : `${operation.f} ${quote(operation.asked)}`;
}

export function describeAnswer(operation: ForeignOperation): string {
  if (operation.outcome === "info") return "→ ?";
  return `→ ${isRead(operation) ? quote(operation.answer) : operation.outcome}`;
}

/** Adds the process and the line number. */
export function describeForeign(operation: ForeignOperation): string {
  const { process, line } = operation;
  return (
    `process ${process}: ${describeRequest(operation)} ` +
    `${describeAnswer(operation)} (line ${line})`
  );
}

export function nameOf(key: string): string {
  return key === "" ? "the register" : `key ${key}`;
}

/** Long values are truncated at the beginning, since the end is more informative. */
export function quote(value: Value): string {
  if (typeof value !== "string" || value.length <= MAX_VALUE) return printEdn(value);
  return `… ${JSON.stringify(value.slice(-MAX_VALUE))}`;
}
