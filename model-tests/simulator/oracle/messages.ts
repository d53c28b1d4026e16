/**
 * Every request of the client protocol and its answer as plain values, for the simulator: its
 * clients encode requests with this file, and its oracle decodes, compares and prints them.
 */
import { inspect } from "node:util";
import { errorName } from "../../../src/common/protocol/error-codes.ts";
import { buffer, type Field, int, ustring } from "../../../src/common/protocol/jute/fields.ts";
import { JuteError, type JuteReader } from "../../../src/common/protocol/jute/jute-reader.ts";
import type { JuteWriter } from "../../../src/common/protocol/jute/jute-writer.ts";
import { record } from "../../../src/common/protocol/jute/record.ts";
import {
  type KeeperChange,
  type KeeperRead,
  KeeperRequests,
  keeperMultiTypes,
  keeperReadTypes,
  ListRecursiveResponse,
  ListWithDataResponse,
} from "../../../src/common/protocol/keeper.ts";
import {
  type MultiOp,
  multiResultTypes,
  readParts,
  writeOps,
} from "../../../src/common/protocol/multi.ts";
import { KeeperOpCode, OpCode, opName } from "../../../src/common/protocol/opcodes.ts";
import * as R from "../../../src/common/protocol/records.ts";

const MAX_SHOWN_ITEMS = 8;

const NOTHING = record({});

/** ZooKeeper's records for these have a field `type`. It is `kind` here; `type` is the opcode. */
const WATCHES = record({ path: ustring, kind: int });
const AUTH = record({ kind: int, scheme: ustring, auth: buffer });

/** An op of a multi or of a multiRead. */
export type Op = MultiOp | KeeperChange | KeeperRead;

const OP_TYPES = new Map<number, Field<Op>>([...keeperMultiTypes, ...keeperReadTypes]);

const MULTI = [
  {
    read: (reader: JuteReader) => ({ ops: readParts(reader, OP_TYPES) }),
    write: (writer: JuteWriter, { ops }: { ops: Op[] }) => writeOps(writer, ops, OP_TYPES),
  },
  { read: (reader: JuteReader) => ({ results: readResults(reader) }) },
] as const;

/** The children come in any order, so they are sorted together with their Stats and data. */
const SORTED_LIST = {
  read(reader: JuteReader): object {
    const { children, stat, stats, data } = ListWithDataResponse.read(reader);
    const sorted = <T>(values: readonly T[]) =>
      values.length === children.length
        ? children.toSorted().map((name) => values[children.indexOf(name)])
        : values;
    return { children, stat, stats: sorted(stats), data: sorted(data) };
  },
};

/** By opcode: the record of the request, and that of its answer. */
const WRITES = {
  [OpCode.create]: [R.CreateRequest, R.CreateResponse],
  [OpCode.create2]: [R.CreateRequest, R.Create2Response],
  [OpCode.createContainer]: [R.CreateRequest, R.Create2Response],
  [OpCode.createTTL]: [R.CreateTTLRequest, R.Create2Response],
  [OpCode.delete]: [R.DeleteRequest, NOTHING],
  [OpCode.setData]: [R.SetDataRequest, R.SetDataResponse],
  [OpCode.setACL]: [R.SetACLRequest, R.SetACLResponse],
  [OpCode.multi]: MULTI,
  [OpCode.reconfig]: [R.ReconfigRequest, R.GetDataResponse],
  [OpCode.closeSession]: [NOTHING, NOTHING],
  [KeeperOpCode.createIfNotExists]: [KeeperRequests.createIfNotExists, R.CreateResponse],
  [KeeperOpCode.removeRecursive]: [KeeperRequests.removeRecursive, NOTHING],
  [KeeperOpCode.tryRemove]: [KeeperRequests.tryRemove, NOTHING],
} as const;

const RECORDS = {
  ...WRITES,
  [OpCode.exists]: [R.ExistsRequest, R.ExistsResponse],
  [OpCode.getData]: [R.GetDataRequest, R.GetDataResponse],
  [OpCode.getACL]: [R.GetACLRequest, R.GetACLResponse],
  [OpCode.getChildren]: [R.GetChildrenRequest, R.GetChildrenResponse],
  [OpCode.getChildren2]: [R.GetChildrenRequest, R.GetChildren2Response],
  [OpCode.getAllChildrenNumber]: [R.GetAllChildrenNumberRequest, R.GetAllChildrenNumberResponse],
  [OpCode.getEphemerals]: [R.GetEphemeralsRequest, R.GetEphemeralsResponse],
  [OpCode.multiRead]: MULTI,
  [OpCode.sync]: [R.SyncRequest, R.SyncResponse],
  [OpCode.ping]: [NOTHING, NOTHING],
  [OpCode.auth]: [AUTH, NOTHING],
  [OpCode.whoAmI]: [NOTHING, R.WhoAmIResponse],
  [OpCode.addWatch]: [R.AddWatchRequest, R.ErrorResponse],
  [OpCode.checkWatches]: [WATCHES, NOTHING],
  [OpCode.removeWatches]: [WATCHES, NOTHING],
  [OpCode.setWatches]: [R.SetWatches, NOTHING],
  [OpCode.setWatches2]: [R.SetWatches2, NOTHING],
  [OpCode.check]: [R.CheckVersionRequest, NOTHING],
  [KeeperOpCode.checkNotExists]: [KeeperRequests.checkNotExists, NOTHING],
  [KeeperOpCode.checkStat]: [KeeperRequests.checkStat, NOTHING],
  [KeeperOpCode.filteredList]: [KeeperRequests.filteredList, R.GetChildren2Response],
  [KeeperOpCode.listWithData]: [KeeperRequests.listWithData, SORTED_LIST],
  [KeeperOpCode.listRecursive]: [KeeperRequests.listRecursive, ListRecursiveResponse],
} as const;
type Type = keyof typeof RECORDS;

/** Any request: the fields of its record, and its opcode as `type`. */
export type Request = {
  [T in Type]: { readonly type: T } & ReturnType<(typeof RECORDS)[T][0]["read"]>;
}[Type];

/** An error code, or the record of a success. */
export type Answer = number | object;

/** Stands for a part of an answer that differs from server to server. */
export const ANYTHING = Symbol("anything");

export const REQUEST_NAMES = Object.keys(RECORDS).map((type) => opName(Number(type)));

const isKnown = (type: number): type is Type => type in RECORDS;

/** Whether a server with this setting takes requests with this opcode. */
export function isTaken(type: number, config: { readonly keeperExtensions: boolean }): boolean {
  const isKeepers = type === OpCode.check || type >= KeeperOpCode.filteredList;
  return isKnown(type) && (config.keeperExtensions || !isKeepers);
}

/** Whether requests with this opcode make a txn. */
export const isWrite = (type: number): boolean => type in WRITES;

/** Writes the body of a request, which is empty if its opcode is unknown. */
export function writeRequest(writer: JuteWriter, request: Request): void {
  if (isKnown(request.type)) (RECORDS[request.type][0] as Field<object>).write(writer, request);
}

/** Reads the body of a request; null if the opcode is unknown or the body is malformed. */
export function readRequest(type: number, reader: JuteReader): Request | null {
  return isKnown(type)
    ? unlessMalformed(() => ({ type, ...RECORDS[type][0].read(reader) }) as Request)
    : null;
}

/** Reads the body of an answer; null if the rest of the frame is not exactly such an answer. */
export function readAnswer(type: number, err: number, reader: JuteReader): Answer | null {
  const answer =
    err === 0 && isKnown(type) ? unlessMalformed(() => RECORDS[type][1].read(reader)) : err;
  return reader.remaining === 0 ? answer : null;
}

/**
 * Reads the results of a multi or multiRead. A failed op is `{type: -1, err}` in Apache's form, and
 * has the op's own type in Keeper's form of a multiRead.
 */
function readResults(reader: JuteReader): object[] {
  const results: object[] = [];

  for (let header = R.MultiHeader.read(reader); !header.done; header = R.MultiHeader.read(reader)) {
    const { type, err } = header;
    const body = multiResultTypes.get(type) ?? (isKnown(type) ? RECORDS[type][1] : NOTHING);
    const hasBody = err === 0 || type === OpCode.error;
    results.push(hasBody ? { type, ...body.read(reader) } : { type, err });
  }

  return results;
}

/** Returns null in place of a decoding error. */
export function unlessMalformed<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}

/**
 * Describes the first difference, such as `stat.version is 2 instead of 3`; null if there is none.
 * Only the fields of `expected` are compared, and lists of strings may have any order. `field` is
 * the path to these values, for the recursion.
 */
export function difference(actual: unknown, expected: unknown, field = ""): string | null {
  if (actual === expected || expected === ANYTHING) return null;
  const differs = () =>
    `${field.slice(1) || "it"} is ${formatValue(actual, field)} ` +
    `instead of ${formatValue(expected, field)}`;

  if (typeof actual !== "object" || typeof expected !== "object" || !actual || !expected) {
    return differs();
  }

  if (Buffer.isBuffer(expected)) return expected.equals(actual as Buffer) ? null : differs();
  if (Array.isArray(expected) && Array.isArray(actual)) {
    if (actual.length !== expected.length) return differs();
    if (typeof expected[0] === "string") {
      return actual.toSorted().join() === expected.toSorted().join() ? null : differs();
    }
  }

  if ("type" in expected && Reflect.get(actual, "type") !== expected.type) return differs();
  for (const key in expected) {
    const found = Reflect.get(actual, key);
    const wanted = Reflect.get(expected, key);
    const inner = found === wanted ? null : difference(found, wanted, `${field}.${key}`);
    if (inner !== null) return inner;
  }
  return null;
}

/** Formats a request, an answer or a txn in one short line. `field` is the value's own name. */
export function formatValue(value: unknown, field = ""): string {
  if (typeof value === "number" && /^$|err$/.test(field)) return errorName(value);
  if (typeof value === "bigint" || (typeof value === "number" && /zxid$/i.test(field))) {
    return value === -1 ? "-1" : `0x${value.toString(16)}`;
  }
  if (typeof value !== "object" || value === null || Buffer.isBuffer(value)) {
    return inspect(Buffer.isBuffer(value) ? String(value) : value, { maxStringLength: 60 });
  }

  if (Array.isArray(value)) {
    const items = value.slice(0, MAX_SHOWN_ITEMS).map((item) => formatValue(item, field));
    if (value.length > MAX_SHOWN_ITEMS) items.push(`… ${value.length} in all`);
    return `[${items.join(", ")}]`;
  }

  if ("scheme" in value && "id" in value) return Object.values(value).join(":");
  const { type, ...rest } = value as { type?: number };
  const fields = Object.entries(rest).map(([key, inner]) => `${key} ${formatValue(inner, key)}`);
  return `${type === undefined ? "" : opName(type)}(${fields.join(", ")})`;
}
