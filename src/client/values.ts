/**
 * `zk.get`, `zk.set` and `zk.update`: the data of nodes as text, as JSON, or as JSON that fits a
 * schema. A schema can be from any library that implements Standard Schema (standardschema.dev).
 * The functions here get operations that run under the limit of the call (limit.ts), and that limit
 * itself for waits that are not requests.
 */
import type { Acl } from "../../spec/vocabulary.ts";
import type { ArgumentType } from "./arguments.ts";
import { BadVersion, fallbackOn, InvalidValue, NodeExists, NoNode } from "./errors.ts";
import type { Limit } from "./limit.ts";
import { type Data, OPEN_ACL, toBytes } from "./operations.ts";
import type { Stat } from "./replies.ts";
import type { BasicOperations } from "./trees.ts";

/** One reason why a value does not fit a schema. */
export interface SchemaIssue {
  /** The reason in words. */
  readonly message: string;
  /** The keys that lead to the wrong part of the value. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** What a schema says about a value: either the parsed value, or the issues. */
export type SchemaResult<T> =
  { readonly value: T; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

/**
 * A schema of zod, valibot or arktype, or `Schema.toStandardSchemaV1(…)` of effect
 * (standardschema.dev).
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  /** The part of the Standard Schema interface that the client uses. */
  readonly "~standard": {
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/**
 * How the data of a node is read and written. Text is UTF-8. With a schema, the data is JSON that
 * must fit the schema. Empty data is `undefined` as JSON.
 */
export type Format = "bytes" | "text" | "json" | StandardSchema;

/** The type of the values that are read in a format. */
export type ValueOf<F extends Format> = F extends "bytes"
  ? Buffer
  : F extends "text"
    ? string
    : F extends StandardSchema
      ? NonNullable<F["~standard"]["types"]>["output"]
      : unknown;

/** The type of the values that can be written in a format. */
export type InputOf<F extends Format> = F extends "bytes" | "text"
  ? Data
  : F extends StandardSchema
    ? NonNullable<F["~standard"]["types"]>["input"]
    : unknown;

/** Computes a node's new value from its current one, which is undefined if the node is missing. */
export type Update<F extends Format> = (
  value: ValueOf<F> | undefined,
) => InputOf<F> | Promise<InputOf<F>>;

/** The option that chooses a format. */
export interface FormatOption<F extends Format> {
  /** The format of the data. Default "text". */
  readonly as?: F;
}

/** The options of `set` and `update`. */
export interface WriteOptions<F extends Format> extends FormatOption<F> {
  /**
   * The access control list for the node and its ancestors, if they are created. By default
   * everybody has all permissions.
   */
  readonly acl?: readonly Acl[];
}

/** The result of `get`. */
export interface NodeValue<T> {
  /** The node's data in the format that was asked for. */
  readonly value: T;
  /** The node's metadata. */
  readonly stat: Stat;
}

/** The type of the option `as`, for the check at run time. @internal */
export const FORMAT: ArgumentType = {
  description:
    `"bytes", "text", "json" or a Standard Schema, ` +
    "such as zod's or Schema.toStandardSchemaV1(…) of effect",
  accepts: (value) =>
    value === "bytes" || value === "text" || value === "json" || "~standard" in Object(value),
};

const STRICT_UTF8 = new TextDecoder("utf-8", { fatal: true });

/** Whether the data is JSON in this format, with or without a schema. @internal */
export function isJsonFormat(format: Format | undefined): boolean {
  return format !== undefined && format !== "text" && format !== "bytes";
}

/**
 * Converts a node's data to a value. `path` is only for errors.
 * @throws InvalidValue
 * @internal
 */
export async function decode<F extends Format>(
  path: string,
  data: Buffer | null,
  format?: F,
): Promise<ValueOf<F>> {
  if (format === "bytes") return (data ?? Buffer.alloc(0)) as ValueOf<F>;

  const text = data?.toString() ?? "";
  if (format === "text" || format === undefined) return text as ValueOf<F>;

  let json: unknown;
  try {
    json = text === "" ? undefined : JSON.parse(text);
  } catch (error) {
    throw new InvalidValue(path, (error as Error).message, error);
  }
  if (format === "json") return json as ValueOf<F>;

  const result = await format["~standard"].validate(json);
  if (result.issues === undefined) return result.value as ValueOf<F>;
  throw new InvalidValue(path, result.issues.map(describeIssue).join("; "), result.issues);
}

/** Like `decode`, for callers that get only the value, and so could not notice replaced bytes. */
function decodeExactly<F extends Format>(
  path: string,
  data: Buffer | null,
  format?: F,
): Promise<ValueOf<F>> {
  try {
    if (format !== "bytes" && data !== null) STRICT_UTF8.decode(data);
  } catch (error) {
    throw new InvalidValue(path, 'the data is not UTF-8, so it needs { as: "bytes" }', error);
  }
  return decode(path, data, format);
}

/** @throws InvalidValue if an update would lose a key because its schema does not know that key */
function rejectStrippedKeys(path: string, stored: Data | null, seen: unknown, written: Data): void {
  const keys = strippedKey(JSON.parse(String(stored)), seen, JSON.parse(String(written)));
  if (keys === null) return;

  const problem =
    `the update would remove ${keys.join(".")}, which the schema does not know. Add that key to ` +
    'the schema, or update with { as: "json" }';
  throw new InvalidValue(path, problem, undefined);
}

/**
 * Finds a key of the stored JSON that an update would remove although its function never saw it.
 * @param seen what the schema has made of `stored`
 * @returns the keys that lead to it; null if there is none
 */
function strippedKey(stored: unknown, seen: unknown, written: unknown): string[] | null {
  // A schema may turn JSON into a Map or a Set, whose entries are not keys.
  const hasKeys = (value: unknown): value is Record<string, unknown> =>
    typeof value === "object" && value !== null && !(value instanceof Map || value instanceof Set);
  if (!hasKeys(stored) || !hasKeys(seen) || !hasKeys(written)) return null;

  for (const key of Object.keys(stored)) {
    if (!Object.hasOwn(seen, key) && !Object.hasOwn(written, key)) return [key];

    const below = strippedKey(stored[key], seen[key], written[key]);
    if (below !== null) return [key, ...below];
  }
  return null;
}

function describeIssue({ message, path = [] }: SchemaIssue): string {
  const keys = path.map((part) => String(typeof part === "object" ? part.key : part));
  return keys.length === 0 ? message : `${keys.join(".")}: ${message}`;
}

/**
 * Converts a value to a node's data. It also decodes that data again, so that nothing is written
 * that a reader would refuse.
 * @returns the data, and the value that a reader will get from it
 */
async function encode<F extends Format>(path: string, input: unknown, format?: F) {
  const isPlain = !isJsonFormat(format);
  const json = isPlain ? "" : JSON.stringify(input);
  if (json === undefined) {
    throw new InvalidValue(path, `JSON cannot hold a value of type ${typeof input}`, undefined);
  }

  const data = toBytes(isPlain ? (input as Data) : json);
  return { data, value: await decode(path, data, format) };
}

/** Implements `ZooKeeper.get`. @internal */
export async function getValue<F extends Format>(
  operations: BasicOperations,
  limit: Limit,
  path: string,
  options: FormatOption<F>,
): Promise<NodeValue<ValueOf<F>>> {
  const { as } = options;
  const { data, stat } = await operations.getData(path);
  const decoded = decodeExactly(path, data, as);

  // A schema may be asynchronous, so the wait for it must end with the limit.
  const hasSchema = as !== undefined && typeof as !== "string";
  const value = await (hasSchema ? limit.race(decoded, path) : decoded);
  return { value, stat };
}

/** Implements `ZooKeeper.set`. @internal */
export async function setValue<F extends Format>(
  operations: BasicOperations,
  limit: Limit,
  path: string,
  input: unknown,
  options: WriteOptions<F> & { readonly version?: number },
): Promise<void> {
  const { as, version, acl = OPEN_ACL } = options;
  const { data } = await limit.race(encode(path, input, as), path);

  if (version !== undefined) {
    await operations.setData(path, data, version);
    return;
  }

  // Other clients may create or delete the node between the two attempts.
  for (;;) {
    const stat = await operations.setData(path, data).catch(fallbackOn([NoNode], null));
    if (stat !== null) return;

    const created = await operations
      .create(path, data, { acl, parents: true })
      .catch(fallbackOn([NodeExists], null));
    if (created !== null) return;
  }
}

/**
 * Implements `ZooKeeper.update`.
 * @param retryQueues by path: resolves when all of this client's updates that have met a conflict
 * there have finished
 * @internal
 */
export async function updateValue<F extends Format>(
  operations: BasicOperations,
  limit: Limit,
  path: string,
  change: Update<F>,
  options: WriteOptions<F>,
  retryQueues: Map<string, Promise<unknown>>,
): Promise<ValueOf<F>> {
  const { as, acl = OPEN_ACL } = options;
  const isJson = isJsonFormat(as);

  /** Reads, changes and writes once. Returns null if another write came in between. */
  const attempt = async () => {
    const node = await operations.getData(path).catch(fallbackOn([NoNode], null));
    const isMissing = node === null || (isJson && !node.data?.length);
    const before = isMissing
      ? undefined
      : await limit.race(decodeExactly(path, node.data, as), path);

    // The function may modify its argument, so it is compared with a second reading.
    const isChecked = !isMissing && typeof as !== "string" && as !== undefined;
    const seen = isChecked ? await limit.race(decode(path, node.data, as), path) : undefined;

    const after = await limit.race(change(before), path);
    const encoded = await limit.race(encode(path, after, as), path);
    if (isChecked) rejectStrippedKeys(path, node.data, seen, encoded.data);

    const write =
      node === null
        ? operations
            .create(path, encoded.data, { acl, parents: true })
            .catch(fallbackOn([NodeExists], null))
        : operations
            .setData(path, encoded.data, node.stat.version)
            .catch(fallbackOn([BadVersion, NoNode], null));
    return (await write) === null ? null : encoded;
  };

  const first = await attempt();
  if (first !== null) return first.value;

  // After a conflict, the updates of this client go on one at a time. If they all tried again at
  // once, n of them would need about n * n attempts.
  const predecessors = retryQueues.get(path);
  const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
  const tail: Promise<unknown> = Promise.all([predecessors, finished]).then(() => {
    if (retryQueues.get(path) === tail) retryQueues.delete(path);
  });
  retryQueues.set(path, tail);

  try {
    await limit.race(predecessors, path);
    for (;;) {
      const written = await attempt();
      if (written !== null) return written.value;
    }
  } finally {
    finish();
  }
}
