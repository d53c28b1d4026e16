/**
 * Encodes and decodes the bodies of `multi` and `multiRead` requests and responses (ZooKeeper's
 * MultiOperationRecord and MultiResponse), which combine several operations ("ops").
 *
 * A body is a sequence of parts. Each part is a MultiHeader (type, done, err) and the record of
 * that type. The header (-1, true, -1) ends the sequence.
 */
import { reportProgress } from "../progress.ts";
import { type Field, tag, ustring } from "./jute/fields.ts";
import { JuteError, type JuteReader } from "./jute/jute-reader.ts";
import type { JuteWriter } from "./jute/jute-writer.ts";
import { type RecordOf, record } from "./jute/record.ts";
import { KeeperOpCode, OpCode } from "./opcodes.ts";
import {
  CheckVersionRequest,
  Create2Response,
  CreateRequest,
  CreateResponse,
  CreateTTLRequest,
  DeleteRequest,
  ErrorResponse,
  GetChildrenRequest,
  GetChildrenResponse,
  GetDataRequest,
  GetDataResponse,
  SetDataRequest,
  SetDataResponse,
} from "./records.ts";

/**
 * The records of the ops in a request. Each is the record of the single request, plus a `type` that
 * takes no bytes. The most frequent ones have a specialized `read`, which is faster.
 */
const ops = [
  record({ type: tag(OpCode.create), ...CreateRequest.fields }),
  record({ type: tag(OpCode.create2), ...CreateRequest.fields }),
  record({ type: tag(OpCode.createContainer), ...CreateRequest.fields }),
  record({ type: tag(OpCode.createTTL), ...CreateTTLRequest.fields }),
  record({ type: tag(OpCode.delete), ...DeleteRequest.fields }),
  record(
    { type: tag(OpCode.setData), ...SetDataRequest.fields },
    {
      read: (reader) => ({
        type: OpCode.setData,
        path: ustring.read(reader),
        data: reader.buffer(),
        version: reader.int(),
      }),
    },
  ),
  record(
    { type: tag(OpCode.check), ...CheckVersionRequest.fields },
    {
      read: (reader) => ({ type: OpCode.check, path: ustring.read(reader), version: reader.int() }),
    },
  ),
  record({ type: tag(OpCode.getData), ...GetDataRequest.fields }),
  record({ type: tag(OpCode.getChildren), ...GetChildrenRequest.fields }),
] as const;

/** The records of the results in a response. */
const results = [
  record({ type: tag(OpCode.create), ...CreateResponse.fields }),
  /** Also the result of createContainer and createTTL. */
  record({ type: tag(OpCode.create2), ...Create2Response.fields }),
  record({ type: tag(OpCode.delete) }),
  record({ type: tag(OpCode.setData), ...SetDataResponse.fields }),
  record({ type: tag(OpCode.check) }),
  record({ type: tag(OpCode.getData), ...GetDataResponse.fields }),
  record({ type: tag(OpCode.getChildren), ...GetChildrenResponse.fields }),
  /**
   * In a failed multi every result is an error: the op that failed has its own code, the ops before
   * it have 0 (OK), and those after it have -2 (RUNTIMEINCONSISTENCY).
   */
  record({ type: tag(OpCode.error), ...ErrorResponse.fields }),
] as const;

/**
 * One op of a request. For a create, Apache ZooKeeper looks at the flags and ignores the type:
 * create2 is treated as create, and the flags 4 make a container.
 */
export type MultiOp = RecordOf<(typeof ops)[number]>;
export type MultiResult = RecordOf<(typeof results)[number]>;

/** Record types by op code, without their MultiHeader. */
export const multiOpTypes: ReadonlyMap<number, Field<MultiOp>> = byType<MultiOp>(ops);
export const multiResultTypes: ReadonlyMap<number, Field<MultiResult>> = byType<MultiResult>(
  results,
);

export const MULTI_HEADER_BYTES = 9;

/** Header of one op or result. A request's `err` is -1. */
export function writeMultiHeader(writer: JuteWriter, type: number, err: number): void {
  writer.int(type);
  writer.bool(false);
  writer.int(err);
}

/** The header that ends the sequence. */
export function writeMultiEnd(writer: JuteWriter): void {
  writer.int(-1);
  writer.bool(true);
  writer.int(-1);
}

/**
 * Reads all ops of a multi or multiRead.
 * @throws JuteError, with the code UNKNOWN_TYPE for an op of an unknown type
 */
export function readMultiRequest(reader: JuteReader): MultiOp[] {
  return readParts(reader, multiOpTypes);
}

export function writeMultiRequest(writer: JuteWriter, ops: readonly MultiOp[]): void {
  writeOps(writer, ops, multiOpTypes);
}

/** Writes the body of a request, given the record of each type that may occur. */
export function writeOps<T extends { readonly type: number }>(
  writer: JuteWriter,
  ops: readonly T[],
  types: ReadonlyMap<number, Field<T>>,
): void {
  for (const op of ops) {
    writeMultiHeader(writer, op.type, -1);
    recordTypeOf(types, op.type).write(writer, op);
  }
  writeMultiEnd(writer);
}

export function readMultiResponse(reader: JuteReader): MultiResult[] {
  return readParts(reader, multiResultTypes);
}

export function writeMultiResponse(writer: JuteWriter, results: readonly MultiResult[]): void {
  for (const result of results) {
    writeMultiHeader(writer, result.type, result.type === OpCode.error ? result.err : 0);
    recordTypeOf(multiResultTypes, result.type).write(writer, result);
  }
  writeMultiEnd(writer);
}

/** Reads the parts of a body, given the record of each type that may occur. */
export function readParts<T>(reader: JuteReader, types: ReadonlyMap<number, Field<T>>): T[] {
  const values: T[] = [];
  for (let type = readOpType(reader); type !== null; type = readOpType(reader)) {
    values.push(recordTypeOf(types, type).read(reader));
  }
  return values;
}

/** Reads the header of a part, and returns its type; null if the header ends the sequence. */
export function readOpType(reader: JuteReader): number | null {
  reportProgress();

  const type = reader.int();
  const done = reader.bool();

  // The header's `err` is skipped: an error result repeats it in its record.
  reader.int();
  return done ? null : type;
}

const STAT_BYTES = 68;

/**
 * Skips the record of an op of a multi without creating any object, and returns the length of the
 * node's data in it.
 * @throws JuteError if the record is incomplete, or if a multi cannot have this type
 */
export function skipChange(reader: JuteReader, type: number): number {
  reader.skip(); // path

  switch (type) {
    case OpCode.delete:
    case OpCode.check:
    case KeeperOpCode.checkNotExists:
    case KeeperOpCode.removeRecursive:
    case KeeperOpCode.tryRemove:
      reader.int(); // version or limit
      return 0;

    case KeeperOpCode.checkStat:
      reader.int(); // version
      for (let bytes = 0; bytes < STAT_BYTES; bytes += 4) reader.int();
      return 0;

    case OpCode.setData: {
      const dataBytes = Math.max(0, reader.skip());
      reader.int(); // version
      return dataBytes;
    }

    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
    case KeeperOpCode.createIfNotExists: {
      const dataBytes = Math.max(0, reader.skip());
      skipAcl(reader);
      reader.int(); // flags
      if (type === OpCode.createTTL) reader.clampedLong();
      return dataBytes;
    }

    default:
      throw unknownType(type);
  }
}

function skipAcl(reader: JuteReader): void {
  for (let entries = reader.vectorCount(); entries > 0; entries--) {
    reader.int(); // permissions
    reader.skip(); // scheme
    reader.skip(); // id
  }
}

function unknownType(type: number): JuteError {
  return new JuteError(
    "UNKNOWN_TYPE",
    `A multi contains an operation of type ${type}, which is not allowed there`,
    type,
  );
}

function recordTypeOf<T>(types: ReadonlyMap<number, Field<T>>, type: number): Field<T> {
  const found = types.get(type);
  if (found === undefined) throw unknownType(type);
  return found;
}

/** Indexes records by the constant in their `type` tag. */
export function byType<T>(
  records: readonly (Field<T> & { fields: { type: Field<number> } })[],
): Map<number, Field<T>> {
  return new Map(records.map((recordType) => [recordType.fields.type.value!, recordType]));
}
