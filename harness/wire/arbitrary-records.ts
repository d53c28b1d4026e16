/**
 * Generators ("arbitraries" of fast-check) for property tests of the wire format. They are derived
 * from the declarations of the jute records, so a new field is covered without a change here.
 */
import * as fc from "fast-check";
import type { SessionId, Zxid } from "../../spec/vocabulary.ts";
import type { Field } from "../../src/common/protocol/jute/fields.ts";
import type { RecordType } from "../../src/common/protocol/jute/record.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import {
  DIGEST_VERSION,
  makeTxn,
  type Txn,
  type TxnBody,
  txnTypes,
} from "../../src/common/protocol/txn.ts";

const int32 = fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 });
const uint32 = fc.integer({ min: 0, max: 2 ** 32 - 1 });
const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
const bytes = fc.uint8Array({ maxLength: 40 }).map((array) => Buffer.from(array));

/**
 * ASCII text shorter and longer than the writer's limit for its fast path, and all other code
 * points that can be encoded in UTF-8.
 */
const text = fc.oneof(fc.string({ maxLength: 30 }), fc.string({ unit: "binary", maxLength: 12 }));

/** Values of a field that survive a round trip. */
export function arbitraryOf<T>(field: Field<T>): fc.Arbitrary<T> {
  return anyOf(field) as fc.Arbitrary<T>;
}

export const zxidArbitrary = fc.maxSafeInteger() as fc.Arbitrary<Zxid>;

/** Txns of every type, multis of every sub-type. */
export const txnArbitrary: fc.Arbitrary<Txn> = fc
  .tuple(
    int64 as fc.Arbitrary<SessionId>,
    int32,
    zxidArbitrary,
    fc.maxSafeInteger(),
    fc.oneof(...[...txnTypes.values()].map(arbitraryOf)).filter(hasPaths),
    fc.option(fc.record({ version: fc.constant(DIGEST_VERSION), hi: uint32, lo: uint32 })),
  )
  .map((parts) => makeTxn(...parts));

/** Excludes a closeSession with empty paths: it cannot occur, and two of them read as a digest. */
function hasPaths(body: TxnBody): boolean {
  return body.type !== OpCode.closeSession || body.paths === null || !body.paths.includes("");
}

/** Sizes of the chunks into which a stream is cut, used in turn. */
export const cutsArbitrary = fc.array(fc.integer({ min: 1, max: 40 }), {
  minLength: 1,
  maxLength: 20,
});

/** Cuts a stream into chunks of these sizes, as a network might deliver it. */
export function cut(stream: Buffer, sizes: readonly number[]): Buffer[] {
  const chunks: Buffer[] = [];
  let offset = 0;
  while (offset < stream.length) {
    const size = sizes[chunks.length % sizes.length]!;
    chunks.push(stream.subarray(offset, offset + size));
    offset += size;
  }
  return chunks;
}

function anyOf(field: Field<unknown>): fc.Arbitrary<unknown> {
  switch (field.kind) {
    case "byte":
      return fc.nat(0xff);
    case "uint32":
      return fc.integer({ min: 0, max: 2 ** 32 - 1 });
    case "int":
      return int32;
    case "bool":
      return fc.boolean();
    case "long":
    case "clampedLong":
      return fc.maxSafeInteger();
    case "int64":
      return int64;
    case "buffer":
      return fc.option(bytes);
    case "ustring":
      return text;
    case "nullableUstring":
      return fc.option(text);
    case "vector":
      return fc.array(anyOf(field.of!), { maxLength: 4 });
    case "nullableVector":
      return fc.option(fc.array(anyOf(field.of!), { maxLength: 4 }));
    case "union":
      return fc.oneof(...field.members!.map(anyOf));
    case "trailing":
      return fc.option(anyOf(field.of!));
    case "tag":
      return fc.constant(field.value);
    case "record":
      return recordOf((field as RecordType<Readonly<Record<string, Field<unknown>>>>).fields);
  }
}

function recordOf(fields: Readonly<Record<string, Field<unknown>>>): fc.Arbitrary<unknown> {
  const names = Object.keys(fields);
  const values = fc.tuple(...Object.values(fields).map(anyOf));

  return values.map((drawn) => {
    const value: Record<string, unknown> = {};

    // A peer that omits a trailing field also omits all fields after it.
    let hasEnded = false;
    for (const [index, name] of names.entries()) {
      if (fields[name]!.kind === "trailing" && drawn[index] === null) hasEnded = true;
      value[name] = hasEnded ? null : drawn[index];
    }
    return value;
  });
}
