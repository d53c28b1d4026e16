/**
 * The requests of the client protocol, for tests that use a `RawClient`. Each function is named
 * after its opcode, and takes the fields of the record. Nothing is validated, so invalid requests
 * can be made too.
 */
import type { Acl, SessionId, Zxid } from "../../spec/vocabulary.ts";
import type { Field } from "../../src/common/protocol/jute/fields.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { type ExpectedStat, KeeperRequests } from "../../src/common/protocol/keeper.ts";
import { writeMultiEnd, writeMultiHeader } from "../../src/common/protocol/multi.ts";
import { KeeperOpCode, OpCode } from "../../src/common/protocol/opcodes.ts";
import {
  AddWatchRequest,
  AuthPacket,
  CheckVersionRequest,
  CheckWatchesRequest,
  CreateRequest,
  CreateTTLRequest,
  DeleteRequest,
  GetACLRequest,
  GetChildrenRequest,
  GetDataRequest,
  ReconfigRequest,
  type RecordOf,
  RemoveWatchesRequest,
  SetACLRequest,
  SetDataRequest,
  SetWatches,
  SetWatches2,
  SyncRequest,
} from "../../src/common/protocol/records.ts";

/** An opcode, and a function that writes the record. */
export type RawRequest = readonly [type: number, write: (writer: JuteWriter) => void];

/** The ACL that allows everything to everybody. */
export const OPEN: readonly Acl[] = [{ perms: 31, scheme: "world", id: "anyone" }];

interface CreateOptions {
  readonly data?: Buffer | string | null;
  readonly acl?: readonly Acl[];
  /** The create mode: 0 is persistent, 1 ephemeral, 2 sequential, and so on. */
  readonly flags?: number;
  /** The opcode; default: `create`. */
  readonly type?: number;
}

const bytes = (data: Buffer | string | null | undefined): Buffer | null =>
  typeof data === "string" ? Buffer.from(data) : (data ?? null);

export const create = (path: string, options: CreateOptions = {}): RawRequest => [
  options.type ?? OpCode.create,
  (writer) => {
    CreateRequest.write(writer, {
      path,
      data: bytes(options.data === undefined ? "" : options.data),
      acl: options.acl ?? OPEN,
      flags: options.flags ?? 0,
    });
  },
];

export const createTtl = (path: string, flags: number, ttl: number): RawRequest => [
  OpCode.createTTL,
  (writer) => CreateTTLRequest.write(writer, { path, data: null, acl: OPEN, flags, ttl }),
];

export const remove = (path: string, version = -1): RawRequest => [
  OpCode.delete,
  (writer) => DeleteRequest.write(writer, { path, version }),
];

export const setData = (path: string, data: Buffer | string | null, version = -1): RawRequest => [
  OpCode.setData,
  (writer) => SetDataRequest.write(writer, { path, data: bytes(data), version }),
];

export const setAcl = (path: string, acl: readonly Acl[], version = -1): RawRequest => [
  OpCode.setACL,
  (writer) => SetACLRequest.write(writer, { path, acl, version }),
];

export const check = (path: string, version = -1): RawRequest => [
  OpCode.check,
  (writer) => CheckVersionRequest.write(writer, { path, version }),
];

export const exists = (path: string, watch = false): RawRequest => [
  OpCode.exists,
  (writer) => GetDataRequest.write(writer, { path, watch }),
];

export const getData = (path: string, watch = false): RawRequest => [
  OpCode.getData,
  (writer) => GetDataRequest.write(writer, { path, watch }),
];

export const getChildren = (
  path: string,
  watch = false,
  type: number = OpCode.getChildren,
): RawRequest => [type, (writer) => GetChildrenRequest.write(writer, { path, watch })];

export const getAcl = (path: string): RawRequest => [
  OpCode.getACL,
  (writer) => GetACLRequest.write(writer, { path }),
];

export const sync = (path: string): RawRequest => [
  OpCode.sync,
  (writer) => SyncRequest.write(writer, { path }),
];

/** Any request whose record is only a path. */
export const plain = (type: number, path: string | null): RawRequest => [
  type,
  (writer) => writer.ustring(path),
];

/** Any request without a record. */
export const empty = (type: number): RawRequest => [type, () => {}];

export const ping = empty(OpCode.ping);
export const closeSession = empty(OpCode.closeSession);
export const whoAmI = empty(OpCode.whoAmI);

export const auth = (scheme: string, text: string): RawRequest => [
  OpCode.auth,
  (writer) => AuthPacket.write(writer, { type: 0, scheme, auth: Buffer.from(text) }),
];

export const addWatch = (path: string, mode: number): RawRequest => [
  OpCode.addWatch,
  (writer) => AddWatchRequest.write(writer, { path, mode }),
];

export const checkWatches = (path: string, type: number): RawRequest => [
  OpCode.checkWatches,
  (writer) => CheckWatchesRequest.write(writer, { path, type }),
];

export const removeWatches = (path: string, type: number): RawRequest => [
  OpCode.removeWatches,
  (writer) => RemoveWatchesRequest.write(writer, { path, type }),
];

type Paths = readonly string[];

export const setWatches = (
  relativeZxid: number,
  data: Paths,
  exist: Paths,
  child: Paths,
): RawRequest => [
  OpCode.setWatches,
  (writer) => {
    SetWatches.write(writer, {
      relativeZxid: relativeZxid as Zxid,
      dataWatches: data,
      existWatches: exist,
      childWatches: child,
    });
  },
];

/** `lists`: the paths of data, exist, child, persistent and persistent recursive watches. */
export const setWatches2 = (
  relativeZxid: number,
  lists: readonly [Paths, Paths, Paths, Paths, Paths],
): RawRequest => [
  OpCode.setWatches2,
  (writer) => {
    SetWatches2.write(writer, {
      relativeZxid: relativeZxid as Zxid,
      dataWatches: lists[0],
      existWatches: lists[1],
      childWatches: lists[2],
      persistentWatches: lists[3],
      persistentRecursiveWatches: lists[4],
    });
  },
];

export const reconfig = (joiningServers: string): RawRequest => [
  OpCode.reconfig,
  (writer) =>
    ReconfigRequest.write(writer, {
      joiningServers,
      leavingServers: null,
      newMembers: null,
      curConfigId: -1,
    }),
];

/** The Stat of a checkStat that matches any node. */
export const ANY_STAT: ExpectedStat = {
  czxid: -1,
  mzxid: -1,
  ctime: -1,
  mtime: -1,
  version: -1,
  cversion: -1,
  aversion: -1,
  ephemeralOwner: -1n as SessionId,
  dataLength: -1,
  numChildren: -1,
  pzxid: -1,
};

/** A request of ClickHouse Keeper, by its name in `KeeperRequests` and the fields of its record. */
export function keeper<Name extends keyof typeof KeeperRequests>(
  name: Name,
  fields: Omit<RecordOf<(typeof KeeperRequests)[Name]>, "type">,
): RawRequest {
  const record: Field<object> = KeeperRequests[name];
  return [KeeperOpCode[name], (writer) => record.write(writer, fields)];
}

/** A multi (or a multiRead, by `type`) of any requests. */
export const multi = (ops: readonly RawRequest[], type: number = OpCode.multi): RawRequest => [
  type,
  (writer) => {
    for (const [op, write] of ops) {
      writeMultiHeader(writer, op, -1);
      write(writer);
    }
    writeMultiEnd(writer);
  },
];

/** The same request with the last `by` bytes of its record removed. */
export const cut = ([type, write]: RawRequest, by: number): RawRequest => [
  type,
  (writer) => {
    const start = writer.offset;
    write(writer);
    writer.truncate(Math.max(start, writer.offset - by));
  },
];

/** Only the bytes of the record. */
export function bytesOf(write: (writer: JuteWriter) => void): Buffer {
  const writer = new JuteWriter();
  write(writer);
  return writer.take();
}
