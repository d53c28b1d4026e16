/** Compares and prints znodes, requests, responses and txns, for the message of a broken rule. */
import { inspect } from "node:util";
import { errorName } from "../../src/common/protocol/error-codes.ts";
import { opName } from "../../src/common/protocol/opcodes.ts";

const MAX_SHOWN_ITEMS = 8;

/** Stands for a part of an answer that differs from server to server. */
export const ANYTHING = Symbol("anything");

/**
 * Describes the first difference, such as `stat.version is 2 instead of 3`; null if there is none.
 * Only the fields of `expected` are compared, and lists of strings may have any order. `field` is
 * the path to these values, for the recursion.
 */
export function difference(actual: unknown, expected: unknown, field = ""): string | null {
  if (actual === expected || expected === ANYTHING) return null;
  const differs = () =>
    `${field.slice(1) || "it"} is ${formatValue(actual, field)} ` +
    `instead of ${formatValue(expected, field)}`;

  if (typeof actual !== "object" || typeof expected !== "object" || !actual || !expected) {
    return differs();
  }

  if (Buffer.isBuffer(expected)) return expected.equals(actual as Buffer) ? null : differs();
  if (Array.isArray(expected) && Array.isArray(actual)) {
    if (actual.length !== expected.length) return differs();
    if (typeof expected[0] === "string") {
      return actual.toSorted().join() === expected.toSorted().join() ? null : differs();
    }
  }

  if ("type" in expected && Reflect.get(actual, "type") !== expected.type) return differs();
  for (const key in expected) {
    const found = Reflect.get(actual, key);
    const wanted = Reflect.get(expected, key);
    const inner = found === wanted ? null : difference(found, wanted, `${field}.${key}`);
    if (inner !== null) return inner;
  }
  return null;
}

/** Formats a request, an answer or a txn in one short line. `field` is the value's own name. */
export function formatValue(value: unknown, field = ""): string {
  if (typeof value === "number" && /^$|err$/.test(field)) return errorName(value);
  if (typeof value === "bigint" || (typeof value === "number" && /zxid$/i.test(field))) {
    return value === -1 ? "-1" : `0x${value.toString(16)}`;
  }
  if (typeof value !== "object" || value === null || Buffer.isBuffer(value)) {
    return inspect(Buffer.isBuffer(value) ? String(value) : value, { maxStringLength: 60 });
  }

  if (Array.isArray(value)) {
    const items = value.slice(0, MAX_SHOWN_ITEMS).map((item) => formatValue(item, field));
    if (value.length > MAX_SHOWN_ITEMS) items.push(`… ${value.length} in all`);
    return `[${items.join(", ")}]`;
  }

  if ("scheme" in value && "id" in value) return Object.values(value).join(":");
  const { type, ...rest } = value as { type?: number };
  const fields = Object.entries(rest).map(([key, inner]) => `${key} ${formatValue(inner, key)}`);
  return `${type === undefined ? "" : opName(type)}(${fields.join(", ")})`;
}
