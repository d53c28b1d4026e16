/** The data of nodes as text, JSON and typed values. */
import type { Acl } from "../../spec/vocabulary.ts";
import type { ArgumentType } from "./arguments.ts";
import { BadVersion, InvalidValue, NodeExists, NoNode } from "./errors.ts";
import type { Limit } from "./limit.ts";
import { type Data, OPEN_ACL, toBytes } from "./operations.ts";
import type { Stat } from "./replies.ts";
import { type BasicOperations, unless } from "./trees.ts";

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

type Validation<T> =
  | { readonly value: T; readonly issues?: undefined }
  | { readonly issues: readonly Issue[] };

/**
 * A schema of zod, valibot or arktype, or `Schema.standardSchemaV1(…)` of effect
 * (standardschema.dev).
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly validate: (value: unknown) => Validation<Output> | Promise<Validation<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/**
 * Text is UTF-8. With a schema the data is JSON that must fit it. Empty data is `undefined` as
 * JSON.
 */
export type Format = "bytes" | "text" | "json" | StandardSchema;

type TypesOf<F> = F extends StandardSchema
  ? NonNullable<F["~standard"]["types"]>
  : { input: unknown; output: unknown };

/** What is read in a format. */
export type ValueOf<F extends Format> = F extends "bytes"
  ? Buffer
  : F extends "text"
    ? string
    : TypesOf<F>["output"];

/** What is written in a format. */
export type InputOf<F extends Format> = F extends "bytes" | "text" ? Data : TypesOf<F>["input"];

export type Update<F extends Format> = (
  value: ValueOf<F> | undefined,
) => InputOf<F> | Promise<InputOf<F>>;

export interface FormatOption<F extends Format> {
  /** Default "text". */
  readonly as?: F;
}

export interface WriteOptions<F extends Format> extends FormatOption<F> {
  /**
   * For the node and its ancestors, if they are created. By default everybody has all permissions.
   */
  readonly acl?: readonly Acl[];
}

export interface NodeValue<T> {
  readonly value: T;
  readonly stat: Stat;
}

/** @internal */
export const FORMAT: ArgumentType = [
  `"bytes", "text", "json" or a Standard Schema, ` +
    "such as zod's or Schema.standardSchemaV1(…) of effect",
  (it) => it === "bytes" || it === "text" || it === "json" || "~standard" in Object(it),
];

/** @throws InvalidValue @internal */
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
  throw new InvalidValue(path, result.issues.map(describe).join("; "), result.issues);
}

function describe({ message, path = [] }: Issue): string {
  const keys = path.map((part) => String(typeof part === "object" ? part.key : part));
  return keys.length === 0 ? message : `${keys.join(".")}: ${message}`;
}

/** @returns the bytes, and what a reader will get from them */
async function encode<F extends Format>(path: string, input: unknown, format?: F) {
  const isPlain = format === undefined || format === "text" || format === "bytes";
  const json = isPlain ? "" : JSON.stringify(input);
  if (json === undefined) throw new InvalidValue(path, `${typeof input} is not JSON`, undefined);
  const data = toBytes(isPlain ? (input as Data) : json);
  return { data, value: await decode(path, data, format) };
}

/** @internal */
export async function getValue<F extends Format>(
  operations: BasicOperations,
  limit: Limit,
  path: string,
  options: FormatOption<F>,
): Promise<NodeValue<ValueOf<F>>> {
  const { as } = options;
  const { data, stat } = await operations.getData(path);
  const decoded = decode(path, data, as);
  // Only a schema can take its time.
  return {
    value: await (as === undefined || typeof as === "string" ? decoded : limit.race(decoded, path)),
    stat,
  };
}

/** @internal */
export async function setValue<F extends Format>(
  operations: BasicOperations,
  limit: Limit,
  path: string,
  input: unknown,
  options: WriteOptions<F> & { readonly version?: number },
): Promise<void> {
  const { as, version, acl = OPEN_ACL } = options;
  const { data } = await limit.race(encode(path, input, as), path);
  if (version !== undefined) return void (await operations.setData(path, data, version));
  while ((await operations.setData(path, data).catch(unless([NoNode], null))) === null) {
    if (
      (await operations
        .create(path, data, { acl, parents: true })
        .catch(unless([NodeExists], null))) !== null
    ) {
      return;
    }
  }
}

/** @internal */
export async function updateValue<F extends Format>(
  operations: BasicOperations,
  limit: Limit,
  path: string,
  change: Update<F>,
  options: WriteOptions<F>,
  losers: Map<string, Promise<unknown>>,
): Promise<ValueOf<F>> {
  const { as, acl = OPEN_ACL } = options;
  const isJson = as !== undefined && as !== "text" && as !== "bytes";
  const attempt = async () => {
    const node = await operations.getData(path).catch(unless([NoNode], null));
    const isMissing = node === null || (isJson && !node.data?.length);
    const before = isMissing ? undefined : await limit.race(decode(path, node.data, as), path);
    const encoded = await limit.race(
      encode(path, await limit.race(change(before), path), as),
      path,
    );
    const written = await (node === null
      ? operations
          .create(path, encoded.data, { acl, parents: true })
          .catch(unless([NodeExists], null))
      : operations
          .setData(path, encoded.data, node.stat.version)
          .catch(unless([BadVersion, NoNode], null)));
    return written === null ? null : encoded;
  };
  const first = await attempt();
  if (first !== null) return first.value;
  // The calls of this client that have lost go on one by one. Together, n of them would need n * n
  // attempts.
  const earlier = losers.get(path);
  let leave = (): void => {};
  const left = new Promise<void>((resolve) => {
    leave = resolve;
  });
  const own: Promise<unknown> = Promise.all([earlier, left]).then(
    () => losers.get(path) === own && losers.delete(path),
  );
  losers.set(path, own);
  try {
    await limit.race(earlier, path);
    for (;;) {
      const done = await attempt();
      if (done !== null) return done.value;
    }
  } finally {
    leave();
  }
}
