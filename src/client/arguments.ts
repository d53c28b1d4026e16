/**
 * Checks of the types of arguments, which JavaScript does not make. Each throws a TypeError that
 * names the argument.
 */

/** What an argument is, in words, and the test for it. */
export type ArgumentType = readonly [what: string, accepts: (value: unknown) => boolean];
export type OptionTypes = Readonly<Record<string, ArgumentType>>;

const isText = (value: unknown): boolean => typeof value === "string";
const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null;
const isAcl = (it: unknown) =>
  isObject(it) && Number.isInteger(it["perms"]) && isText(it["scheme"]) && isText(it["id"]);
const listOf = (accepts: ArgumentType[1]) => (value: unknown) =>
  Array.isArray(value) && value.every(accepts);

export const TEXT: ArgumentType = ["a string", isText];
export const TEXTS: ArgumentType = ["an array of strings", listOf(isText)];
export const FLAG: ArgumentType = ["true or false", (it) => typeof it === "boolean"];
export const WHOLE: ArgumentType = ["a whole number", Number.isInteger];
export const VERSION: ArgumentType = [
  "a whole number of 32 bits",
  (it) => typeof it === "number" && (it | 0) === it,
];
export const MILLISECONDS: ArgumentType = [
  "a number of milliseconds",
  (it) => typeof it === "number" && !Number.isNaN(it),
];
export const FUNCTION: ArgumentType = ["a function", (it) => typeof it === "function"];
export const OBJECT: ArgumentType = ["an object", isObject];
export const OBJECTS: ArgumentType = ["an array of objects", listOf(isObject)];
export const ACL: ArgumentType = ["an array of { perms, scheme, id }", listOf(isAcl)];
export const SIGNAL: ArgumentType = [
  "an AbortSignal, such as the `signal` of an AbortController",
  (it) => it === null || (isObject(it) && typeof it["addEventListener"] === "function"),
];

export const oneOf = (...values: readonly unknown[]): ArgumentType => [
  `one of ${values.join(", ")}`,
  (it) => values.includes(it),
];

export const WAIT_OPTIONS: OptionTypes = {
  signal: SIGNAL,
  timeoutMs: MILLISECONDS,
};
export const LIMITS: OptionTypes = { ...WAIT_OPTIONS, retry: FLAG, linearizable: FLAG };

export function requireType(name: string, value: unknown, type: ArgumentType): void {
  if (type[1](value)) return;
  throw new TypeError(`${name} must be ${type[0]}, not ${described(value)}`);
}

/** Text and objects are not shown, because they may hold a password. */
function described(value: unknown): string {
  if (isObject(value)) return Array.isArray(value) ? "this array" : "this object";
  return ["string", "function", "bigint"].includes(typeof value)
    ? `this ${typeof value}`
    : String(value);
}

const OPTIONS: ArgumentType = [
  "an object with named options",
  (it) => Object.prototype.toString.call(it) === "[object Object]",
];

/**
 * An option that is undefined counts as missing. An unknown one is refused, because it would be
 * ignored.
 */
export function requireOptions(options: object, types: OptionTypes): void {
  requireType("options", options, OPTIONS);
  for (const name in options) {
    const value: unknown = options[name as never];
    if (value === undefined) continue;
    if (Object.hasOwn(types, name)) {
      requireType(name, value, types[name]!);
    } else if (Object.hasOwn(LIMITS, name)) {
      throw new TypeError(`${name} limits a call, as in zk.with({ ${name} })`);
    } else {
      throw new TypeError(`There is no option ${name} here, only ${Object.keys(types).join(", ")}`);
    }
  }
}
