/**
 * The field types of Jute, ZooKeeper's serialisation format. Each is an object that reads and
 * writes values of one type, and carries their TypeScript type. Records are declared with these
 * objects (record.ts), and tests derive their generators of random values from the same
 * declarations.
 */

import type { SessionId, Zxid } from "../../../../spec/vocabulary.ts";
import { reportProgress } from "../../progress.ts";
import type { JuteReader } from "./jute-reader.ts";
import type { JuteWriter } from "./jute-writer.ts";

type FieldKind =
  | "byte"
  | "int"
  | "uint32"
  | "bool"
  | "long"
  | "clampedLong"
  | "int64"
  | "buffer"
  | "ustring"
  | "nullableUstring"
  | "vector"
  | "nullableVector"
  | "trailing"
  | "union"
  | "tag"
  | "record";

/** A type of field whose values have the TypeScript type `T`. */
export interface Field<T> {
  /** `kind` and the next three properties describe the type, for the generators of tests. */
  readonly kind: FieldKind;
  /** Element type of a vector, or type of an optional field. */
  readonly of?: Field<unknown>;
  /** Member types of a union. */
  readonly members?: readonly Field<unknown>[];
  /** The value of a tag. */
  readonly value?: T;

  read(reader: JuteReader): T;
  write(writer: JuteWriter, value: T): void;
}

/** The TypeScript value of a field or record. */
export type ValueOf<F> = F extends Field<infer T> ? T : never;

/** 32 bits, signed. */
export const int: Field<number> = {
  kind: "int",
  read: (reader) => reader.int(),
  write: (writer, value) => writer.int(value),
};

/** 32 bits, unsigned. Only Keeper's extensions have such fields. */
export const uint32: Field<number> = {
  kind: "uint32",
  read: (reader) => reader.uint32(),
  write: (writer, value) => writer.int(value | 0),
};

/** 8 bits, unsigned. */
export const byte: Field<number> = {
  kind: "byte",
  read: (reader) => reader.byte() & 0xff,
  write: (writer, value) => writer.byte(value),
};

export const bool: Field<boolean> = {
  kind: "bool",
  read: (reader) => reader.bool(),
  write: (writer, value) => writer.bool(value),
};

/** 64 bits on the wire. A value that is not a safe integer of JavaScript is a JuteError. */
export const long: Field<number> = {
  kind: "long",
  read: (reader) => reader.long(),
  write: (writer, value) => writer.long(value),
};

/**
 * A number from a client that is checked against a small bound later. Values out of range are
 * clamped, so that this check can refuse them.
 */
export const clampedLong: Field<number> = {
  kind: "clampedLong",
  read: (reader) => reader.clampedLong(),
  write: (writer, value) => writer.long(value),
};

export const zxid: Field<Zxid> = {
  kind: "long",
  read: (reader) => reader.long() as Zxid,
  write: (writer, value) => writer.long(value),
};

/** Session ids are signed everywhere, so that equal ids are equal keys of a Map. */
export const sessionId: Field<SessionId> = {
  kind: "int64",
  read: (reader) => reader.int64() as SessionId,
  write: (writer, value) => writer.int64(value),
};

/** Bytes with their length. Null and empty differ: a node's data can be either. */
export const buffer: Field<Buffer | null> = {
  kind: "buffer",
  read: (reader) => reader.buffer(),
  write: (writer, value) => writer.buffer(value),
};

/** UTF-8 text with its length. Null is read as "". */
export const ustring: Field<string> = {
  kind: "ustring",
  read: (reader) => reader.ustring() ?? "",
  write: (writer, value) => writer.ustring(value),
};

export const nullableUstring: Field<string | null> = {
  kind: "nullableUstring",
  read: (reader) => reader.ustring(),
  write: (writer, value) => writer.ustring(value),
};

/** A count and that many elements. The count -1 stands for null. */
class NullableVector<T> implements Field<readonly T[] | null> {
  readonly kind = "nullableVector";
  readonly of: Field<T>;

  constructor(of: Field<T>) {
    this.of = of;
  }

  read(reader: JuteReader): T[] | null {
    const count = reader.vectorCount();
    if (count < 0) return null;

    const values: T[] = [];
    for (let i = 0; i < count; i++) {
      reportProgress();
      values.push(this.of.read(reader));
    }
    return values;
  }

  write(writer: JuteWriter, values: readonly T[] | null): void {
    if (values === null) {
      writer.vectorCount(-1);
      return;
    }

    writer.vectorCount(values.length);
    for (let i = 0; i < values.length; i++) {
      reportProgress();
      this.of.write(writer, values[i]!);
    }
  }
}

/** A count and that many elements. The count -1 is read as an empty list. */
class Vector<T> implements Field<readonly T[]> {
  readonly kind = "vector";
  readonly of: Field<T>;

  constructor(of: Field<T>) {
    this.of = of;
  }

  read(reader: JuteReader): T[] {
    const values: T[] = [];
    const count = reader.vectorCount();
    for (let i = 0; i < count; i++) {
      reportProgress();
      values.push(this.of.read(reader));
    }
    return values;
  }

  write(writer: JuteWriter, values: readonly T[]): void {
    writer.vectorCount(values.length);
    for (let i = 0; i < values.length; i++) {
      reportProgress();
      this.of.write(writer, values[i]!);
    }
  }
}

/** A field that may be missing at the end of a message. */
class Trailing<T> implements Field<T | null> {
  readonly kind = "trailing";
  readonly of: Field<T>;

  constructor(of: Field<T>) {
    this.of = of;
  }

  read(reader: JuteReader): T | null {
    return reader.remaining === 0 ? null : this.of.read(reader);
  }

  write(writer: JuteWriter, value: T | null): void {
    if (value !== null) this.of.write(writer, value);
  }
}

/** A list whose null is read as empty. */
export function vector<T>(of: Field<T>): Field<readonly T[]> {
  return new Vector(of);
}

/** A list that can be null. */
export function nullableVector<T>(of: Field<T>): Field<readonly T[] | null> {
  return new NullableVector(of);
}

/** A last field that older peers do not send; null if the message ends before it. */
export function trailing<T>(of: Field<T>): Field<T | null> {
  return new Trailing(of);
}

/**
 * A constant property that takes no bytes. It lets TypeScript tell the members of a union apart,
 * whose type is sent elsewhere, for example in a header.
 */
export function tag<const T>(value: T): Field<T> {
  return { kind: "tag", value, read: () => value, write: () => {} };
}
