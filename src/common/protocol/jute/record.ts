import type { Field, ValueOf } from "./fields.ts";

type Shape = Readonly<Record<string, Field<unknown>>>;
type RecordValue<S extends Shape> = { readonly [K in keyof S]: ValueOf<S[K]> };

/** A record type: fields in wire order. Itself a field, so records nest. */
export interface RecordType<S extends Shape> extends Field<RecordValue<S>> {
  readonly kind: "record";
  readonly fields: S;
}

/** The value type of a record: `RecordOf<typeof GetDataRequest>`. */
export type RecordOf<R> = ValueOf<R>;

/**
 * Declares a record by its fields, in wire order. `unrolled` replaces the loop over the fields for
 * the most frequent records, because V8 cannot inline anything in a loop that all records share.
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
