/**
 * Run-time checks of the arguments of the public API, for callers without a type checker. Each
 * check throws a TypeError that names the argument. Without them, a wrong type or a misspelt option
 * would be ignored, or would fail much later and far from its cause.
 */

/** The type that an argument must have. */
export interface ArgumentType {
  /** Completes the sentence "… must be". */
  readonly description: string;
  readonly accepts: (value: unknown) => boolean;
}

/** The type of each option that a function knows. */
export type OptionTypes = Readonly<Record<string, ArgumentType>>;

function isText(value: unknown): boolean {
  return typeof value === "string";
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}

function isAclEntry(value: unknown): boolean {
  if (!isObject(value)) return false;
  return Number.isInteger(value["perms"]) && isText(value["scheme"]) && isText(value["id"]);
}

function arrayOf(accepts: ArgumentType["accepts"]): ArgumentType["accepts"] {
  return (value) => Array.isArray(value) && value.every(accepts);
}

export const TEXT: ArgumentType = { description: "a string", accepts: isText };
export const TEXTS: ArgumentType = { description: "an array of strings", accepts: arrayOf(isText) };
export const INTEGER: ArgumentType = { description: "an integer", accepts: Number.isInteger };
export const OBJECT: ArgumentType = { description: "an object", accepts: isObject };

export const OBJECTS: ArgumentType = {
  description: "an array of objects",
  accepts: arrayOf(isObject),
};

export const FLAG: ArgumentType = {
  description: "true or false",
  accepts: (value) => typeof value === "boolean",
};

export const VERSION: ArgumentType = {
  description: "a 32-bit integer",
  accepts: (value) => typeof value === "number" && (value | 0) === value,
};

export const MILLISECONDS: ArgumentType = {
  description: "a number of milliseconds",
  accepts: (value) => typeof value === "number" && !Number.isNaN(value),
};

export const FUNCTION: ArgumentType = {
  description: "a function",
  accepts: (value) => typeof value === "function",
};

export const ACL: ArgumentType = {
  description: "an array of { perms, scheme, id }",
  accepts: arrayOf(isAclEntry),
};

export const SIGNAL: ArgumentType = {
  description: "an AbortSignal, such as the `signal` of an AbortController",
  accepts: (value) =>
    value === null || (isObject(value) && typeof value["addEventListener"] === "function"),
};

/** The type of an argument that must be one of these values. */
export function oneOf(...values: readonly unknown[]): ArgumentType {
  return {
    description: `one of ${values.join(", ")}`,
    accepts: (value) => values.includes(value),
  };
}

/** The options of the interface `WaitOptions`. */
export const WAIT_OPTIONS: OptionTypes = {
  signal: SIGNAL,
  timeoutMs: MILLISECONDS,
};

/** The options of the interface `Limits`. */
export const LIMITS: OptionTypes = { ...WAIT_OPTIONS, retry: FLAG, linearizable: FLAG };

/** @throws TypeError if the argument `name` does not have this type */
export function requireType(name: string, value: unknown, type: ArgumentType): void {
  if (type.accepts(value)) return;
  throw new TypeError(`${name} must be ${type.description}, not ${describe(value)}`);
}

/** @throws TypeError unless `zk` is a client from `connect` */
export function requireClient(zk: unknown): void {
  if (isObject(zk) && "core" in zk) return;
  throw new TypeError(`This recipe needs a client from connect(). It was given ${describeZk(zk)}.`);
}

/** Two objects have the operations of a client without being one. */
function describeZk(zk: unknown): string {
  if (!isObject(zk) || !("multi" in zk)) return "something else as its first argument";
  return "with" in zk ? "the zk of a lease" : "the result of zk.with()";
}

/** Names a value in an error. Text and objects are not shown, because they may hold a password. */
function describe(value: unknown): string {
  if (isObject(value)) return Array.isArray(value) ? "this array" : "this object";
  if (["string", "function", "bigint"].includes(typeof value)) return `this ${typeof value}`;
  return String(value);
}

const OPTIONS: ArgumentType = {
  description: "an object with named options",
  accepts: (value) => Object.prototype.toString.call(value) === "[object Object]",
};

/**
 * Checks an object of options. An option that is undefined counts as missing.
 * @throws TypeError if an option has the wrong type, or is unknown and would be ignored
 */
export function requireOptions(options: object, types: OptionTypes): void {
  requireType("options", options, OPTIONS);

  for (const name in options) {
    const value: unknown = options[name as never];
    if (value === undefined) continue;

    if (Object.hasOwn(types, name)) {
      requireType(name, value, types[name]!);
      continue;
    }

    const known = Object.keys(types).join(", ");
    if (Object.hasOwn(LIMITS, name)) {
      throw new TypeError(
        `${name} is not an option of this call. For an operation such as getData, use ` +
          `zk.with({ ${name} }). The options of this call are: ${known}`,
      );
    }
    throw new TypeError(`Unknown option ${name}. The options of this call are: ${known}`);
  }
}
