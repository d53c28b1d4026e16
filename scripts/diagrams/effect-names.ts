/** Determines the names of an action's effects, even if its params are a function of context and event. */
import { actionType } from "../../src/common/charts/hot-table.ts";

/** The effects of an action as short texts: "broadcast.open", "packet.send LEADERINFO". Empty for `assign`. */
export function effectNames(action: unknown): string[] {
  if (actionType(action) !== "effect") return [];
  const { params } = action as { params: unknown };
  if (typeof params !== "function") return namesIn(params);
  return computedNames(params as Computed);
}

/** What the actions assign to the context: "newEpoch ← event.epoch", "serving ← true", "joined ← …". */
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

function fieldText([field, value]: [string, unknown]): string {
  if (typeof value !== "function") return `${field} ← ${JSON.stringify(value)}`;
  const source = /=> *((?:event|context)\.\w+)$/.exec(String(value));
  return `${field} ← ${source?.[1] ?? "…"}`;
}

/** For an assignment of several fields by one function: those of the object that its source text returns last. */
function computedFields(assignment: Computed): string[] {
  const returned = [...String(assignment).matchAll(/(?:return|=> *\() *\{([^{}]*)\}/g)].at(-1)?.[1] ?? "";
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
 * Calls the function with placeholders for context and event. Effects in branches that this does not reach are found in
 * the function's source text.
 */
function computedNames(params: Computed): string[] {
  const names = attempt(() => namesIn(params({ context: anything(), event: anything() }))) ?? [];
  const written = [...String(params).matchAll(/\btype: *["'`]([a-z]\w*\.[a-z]\w*)["'`]/g)].map(
    (match) => match[1] as string,
  );
  const others = written.filter((type) => !names.some((name) => name.split(" ")[0] === type));
  return [...names, ...new Set(others)];
}

function namesIn(params: unknown): string[] {
  return [params].flat().flatMap((effect) => {
    if (typeof effect !== "object" || effect === null) return [];
    const { type, ...rest } = effect as Record<string, unknown>;
    if (typeof type !== "string") return [];
    // A constant, such as a packet's name, distinguishes several effects of the same type.
    const constants = Object.values(rest).filter((value) => typeof value === "string" && /^[A-Z][A-Z_]+$/.test(value));
    return [[type, ...constants].join(" ")];
  });
}

function attempt<T>(f: () => T): T | undefined {
  try {
    return f();
  } catch {
    return undefined;
  }
}

/** A placeholder for any value: every property exists, and it can be called, iterated and used as a number. */
function anything(): unknown {
  const stand: unknown = new Proxy(() => undefined, {
    get: (_, key) => {
      if (key === Symbol.toPrimitive) return () => 0;
      if (key === Symbol.iterator) return [][Symbol.iterator];
      return stand;
    },
    apply: () => stand,
    has: () => true,
  });
  return stand;
}
