/**
 * Records of Jute, ZooKeeper's serialisation format. A record is its fields one after another,
 * without names or padding. One declaration gives a reader, a writer and the TypeScript type:
 *
 *     const DeleteRequest = record({ path: ustring, version: int });
 *     const { path, version } = DeleteRequest.read(reader);
 */
import type { Field, ValueOf } from "./fields.ts";

/** The type of each field, by its name, in wire order. */
type Shape = Readonly<Record<string, Field<unknown>>>;
type RecordValue<S extends Shape> = { readonly [K in keyof S]: ValueOf<S[K]> };

/** The type of a record. It is a `Field` too, so that records can be nested. */
export interface RecordType<S extends Shape> extends Field<RecordValue<S>> {
  readonly kind: "record";
  readonly fields: S;
}

/** The value type of a record: `RecordOf<typeof GetDataRequest>`. */
export type RecordOf<R> = ValueOf<R>;

/**
 * Declares a record by its fields, in wire order.
 *
 * The most frequent records pass a specialized `read` or `write` as `unrolled`. It replaces the
 * loop over the fields, in which V8 cannot inline anything because all records share that loop.
 */
export function record<S extends Shape>(
  fields: S,
  unrolled: Partial<Pick<Field<RecordValue<S>>, "read" | "write">> = {},
): RecordType<S> {
  const names = Object.keys(fields);
  const types = Object.values(fields);

  return {
    kind: "record",
    fields,
    read(reader) {
      const value: Record<string, unknown> = {};
      for (let i = 0; i < names.length; i++) value[names[i]!] = types[i]!.read(reader);
      return value as RecordValue<S>;
    },
    write(writer, value) {
      for (let i = 0; i < names.length; i++) types[i]!.write(writer, value[names[i]!]);
    },
    ...unrolled,
  };
}
