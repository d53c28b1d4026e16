/**
 * Short texts for what the actions of a chart do, for the labels of its diagram. An action either
 * emits an effect, such as sending a packet, or assigns to the chart's context.
 */

import { isEffect } from "../../spec/chart-actions.ts";
import { actionType } from "../../src/common/charts/hot-table.ts";

/**
 * The effect of an action as a short text: "broadcast.open", "packet.send LEADERINFO". Empty for
 * other actions.
 */
export function effectNames(action: unknown): string[] {
  const type = actionType(action);
  if (!isEffect(type)) return [];

  // Computed params need a context and an event, for which placeholders stand in.
  const { params = {} } = action as { params?: object | Computed };
  const values =
    typeof params === "function" ? params({ context: anything(), event: anything() }) : params;

  // A constant, such as a packet's name, distinguishes several effects of the same type.
  const constants = Object.values(values).filter(
    (value) => value === -1 || (typeof value === "string" && /^[A-Z][A-Z_]+$/.test(value)),
  );
  return [[type, ...constants].join(" ")];
}

/**
 * What the actions assign to the context: "newEpoch ← event.epoch", "serving ← true", "joined ← …".
 */
export function assignments(actions: readonly unknown[]): string[] {
  const assigned = actions
    .filter((action) => actionType(action) === "xstate.assign")
    .flatMap((action) => {
      const { assignment } = action as { assignment: object | Computed };
      return typeof assignment === "function"
        ? computedFields(assignment as Computed)
        : Object.entries(assignment).map(fieldText);
    });
  return [...new Set(assigned)];
}

/** The text for one field. The source is named only if a function merely copies a property. */
function fieldText([field, value]: [string, unknown]): string {
  // In a picture, brackets are for guards.
  if (Array.isArray(value) && value.length === 0) return `${field} ← empty`;
  if (typeof value !== "function") return `${field} ← ${JSON.stringify(value)}`;

  const source = /=> *((?:event|context)\.\w+)$/.exec(String(value));
  return `${field} ← ${source?.[1] ?? "…"}`;
}

/**
 * The texts for a function that assigns several fields. They are read from the last object literal
 * that its source code returns.
 */
function computedFields(assignment: Computed): string[] {
  const returned =
    [...String(assignment).matchAll(/(?:return|=> *\() *\{([^{}]*)\}/g)].at(-1)?.[1] ?? "";

  return returned
    .replaceAll(/\/\/.*/g, "")
    .replace(/,?\s*$/, "")
    .split(/,\s*(?=\w+ *(?:[:,]|$))/)
    .map((field) => /^\s*(\w+)(?: *: *((?:event|context)\.\w+)\s*$)?/.exec(field))
    .filter((field) => field !== null)
    .map(([, field, source]) => `${field} ← ${source ?? "…"}`);
}

type Computed = (args: { context: unknown; event: unknown }) => unknown;

/**
 * A placeholder for any value: every property exists, and it can be called, iterated and used as a
 * number.
 */
function anything(): unknown {
  const placeholder: unknown = new Proxy(() => undefined, {
    get: (_, key) => {
      if (key === Symbol.toPrimitive) return () => 0;
      if (key === Symbol.iterator) return [][Symbol.iterator];
      return placeholder;
    },
    apply: () => placeholder,
    has: () => true,
  });
  return placeholder;
}
