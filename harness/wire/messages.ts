/**
 * Every request of the client protocol and its answer as plain values, including those of
 * ClickHouse Keeper. The simulator and the recorder of histories decode client traffic with it.
 */
import { buffer, type Field, int, ustring } from "../../src/common/protocol/jute/fields.ts";
import type { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import type { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { record } from "../../src/common/protocol/jute/record.ts";
import {
  type KeeperChange,
  type KeeperRead,
  KeeperRequests,
  keeperMultiTypes,
  keeperReadTypes,
  ListRecursiveResponse,
  ListWithDataResponse,
} from "../../src/common/protocol/keeper.ts";
import {
  type MultiOp,
  multiResultTypes,
  readParts,
  writeOps,
} from "../../src/common/protocol/multi.ts";
import { KeeperOpCode, OpCode, opName } from "../../src/common/protocol/opcodes.ts";
import * as R from "../../src/common/protocol/records.ts";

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
  { read: (reader: JuteReader) => ({ results: decodeResults(reader) }) },
] as const;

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
  [KeeperOpCode.listWithData]: [KeeperRequests.listWithData, ListWithDataResponse],
  [KeeperOpCode.listRecursive]: [KeeperRequests.listRecursive, ListRecursiveResponse],
} as const;
type Type = keyof typeof RECORDS;

/** Any request: the fields of its record, and its opcode as `type`. */
export type Request = {
  [T in Type]: { readonly type: T } & ReturnType<(typeof RECORDS)[T][0]["read"]>;
}[Type];

/**
 * The result of one op of a multi or multiRead: the fields of its record, or `err`. A failed op has
 * the type -1 in Apache's form, and its own type in Keeper's form of a multiRead.
 */
export interface OpResult {
  readonly type: number;
  readonly err?: number;
}

export const REQUEST_NAMES = Object.keys(RECORDS).map((type) => opName(Number(type)));

export const isKnown = (type: number): type is Type => type in RECORDS;

/** Whether requests with this opcode make a txn. */
export const isWrite = (type: number): boolean => type in WRITES;

/** Writes the body of a request, which is empty if its opcode is unknown. */
export function writeRequest(writer: JuteWriter, request: Request): void {
  if (isKnown(request.type)) (RECORDS[request.type][0] as Field<object>).write(writer, request);
}

/**
 * Reads the body of a request; null if the opcode is unknown.
 * @throws JuteError
 */
export function decodeRequest(type: number, reader: JuteReader): Request | null {
  return isKnown(type) ? ({ type, ...RECORDS[type][0].read(reader) } as Request) : null;
}

/**
 * Reads the body of a successful answer to a request with this opcode.
 * @throws JuteError
 */
export function decodeResponse(type: Type, reader: JuteReader): object {
  return RECORDS[type][1].read(reader);
}

/**
 * Reads the body of the answer to a multi or multiRead.
 * @throws JuteError
 */
export function decodeResults(reader: JuteReader): OpResult[] {
  const results: OpResult[] = [];

  for (let header = R.MultiHeader.read(reader); !header.done; header = R.MultiHeader.read(reader)) {
    const { type, err } = header;
    const body = multiResultTypes.get(type) ?? (isKnown(type) ? RECORDS[type][1] : NOTHING);
    const hasBody = err === 0 || type === OpCode.error;
    results.push(hasBody ? { type, ...body.read(reader) } : { type, err });
  }

  return results;
}
