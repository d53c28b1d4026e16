/**
 * Decodes the requests of ZooKeeper's client protocol, including those of ClickHouse Keeper, to the
 * operations of a history (../history/format.ts), and their replies to the results of these.
 */
import { formatSessionId } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { JuteError, type JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import {
  type ExpectedStat,
  type KeeperChange,
  type KeeperRead,
  KeeperRequests,
  keeperMultiTypes,
  keeperReadTypes,
  ListKind,
  ListRecursiveResponse,
  ListWithDataResponse,
} from "../../src/common/protocol/keeper.ts";
import { type MultiOp, readParts } from "../../src/common/protocol/multi.ts";
import {
  AddWatchMode,
  CreateFlags,
  KeeperOpCode,
  OpCode,
  opName,
  WatcherType,
} from "../../src/common/protocol/opcodes.ts";
import * as records from "../../src/common/protocol/records.ts";
import type {
  KeeperOperation,
  Operation,
  Result,
  StatRecord,
  SubOperation,
  SubResult,
} from "../history/format.ts";
import { recordedValue } from "../history/values.ts";
import { recordedAcl, recordedLogin } from "./credentials.ts";

/** The fields that say how an operation has ended. */
export type Answer =
  | { readonly kind: "ok"; readonly res: Result }
  | { readonly kind: "fail"; readonly err: string; readonly res?: { results: string[] } };

/** One request. A multiRead has an operation for each of its reads, any other request has one. */
export interface Request {
  readonly operations: readonly Operation[];

  /**
   * Reads the body of a reply whose header has no error. Returns an answer for each operation.
   * @throws JuteError
   */
  answers(reader: JuteReader): readonly Answer[];
}

/** An operation, and the function that reads its result from a reply. */
type Decoded = readonly [Operation, (reader: JuteReader) => Result];

const noResult = (): Result => ({});

/**
 * Reads the body of a request with this opcode.
 * @throws JuteError
 */
export function decodeRequest(type: number, reader: JuteReader): Request {
  if (type === OpCode.multi) return decodeMulti(reader);
  if (type === OpCode.multiRead) return decodeMultiRead(reader);

  const [operation, readResult] = decodeSingle(type, reader);
  return { operations: [operation], answers: (reply) => [{ kind: "ok", res: readResult(reply) }] };
}

function decodeSingle(type: number, reader: JuteReader): Decoded {
  const read = keeperReadTypes.get(type)?.read(reader);
  if (read !== undefined) return decodeRead(read);

  const change = keeperMultiTypes.get(type)?.read(reader);
  if (change !== undefined) return decodeChange(change);

  const decoded = decodeOther(type, reader);
  const { args } = decoded[0];
  if (!("path" in args)) return decoded;

  if (type === OpCode.getACL && NODES_OF_SERVERS.has(args.path)) {
    return leftOut(`read of ${args.path}`);
  }
  return args.path.startsWith("/") ? decoded : leftOut(INVALID);
}

/** The name for a request that a history cannot express, such as one with a relative path. */
const INVALID = "invalid request";

/** A request that is only counted. */
function leftOut(name: string): Decoded {
  return [{ op: "other", args: { name } }, noResult];
}

// ---- reads of one znode

/** The servers make up the data of these nodes. No request writes it, so it cannot be judged. */
const NODES_OF_SERVERS = new Set([
  "/zookeeper/config",
  "/keeper/api_version",
  "/keeper/availability_zone",
  "/keeper/feature_flags",
  "/keeper/max_request_size",
]);

function decodeRead(read: KeeperRead): Decoded {
  const [operation, readResult] = readOf(read);

  // Even the result of a read that is left out is read, since others may follow in a multiRead.
  const skip = (name: string): Decoded => [
    leftOut(name)[0],
    (reader) => {
      readResult(reader);
      return {};
    },
  ];
  if (NODES_OF_SERVERS.has(read.path)) return skip(`read of ${read.path}`);
  if (read.path === "/zookeeper" && "withData" in read) return skip("read of /zookeeper/config");

  const hasUnknownKind = "kind" in read && read.kind > ListKind.ephemeral;
  return hasUnknownKind || !read.path.startsWith("/") ? skip(INVALID) : [operation, readResult];
}

function readOf(read: KeeperRead): Decoded {
  const args = { path: read.path, watch: read.watch };

  switch (read.type) {
    case OpCode.exists:
      return [{ op: "exists", args }, (reader) => ({ stat: readStat(reader) })];

    case OpCode.getData:
      return [
        { op: "getData", args },
        (reader) => ({ data: recordedValue(reader.buffer()), stat: readStat(reader) }),
      ];

    case OpCode.getChildren:
      return [{ op: "getChildren", args }, (reader) => records.GetChildrenResponse.read(reader)];

    case OpCode.getChildren2:
      return [{ op: "getChildren", args }, readList];

    case KeeperOpCode.filteredList:
      return [
        { op: "filteredList", args: { ...args, ...NAMES_ONLY, kind: kindOf(read) } },
        readList,
      ];

    case KeeperOpCode.listWithData: {
      const { withStat, withData } = read;
      const details = { kind: kindOf(read), withStat, withData };
      return [{ op: "filteredList", args: { ...args, ...details } }, readDetailedList];
    }
  }
}

const NAMES_ONLY = { withStat: false, withData: false };

const kindOf = ({ kind }: { readonly kind: number }) => nameIn(ListKind, kind) ?? "all";

function readList(reader: JuteReader): Result {
  const { children, stat } = records.GetChildren2Response.read(reader);
  return { children, stat: recordedStat(stat) };
}

function readDetailedList(reader: JuteReader): Result {
  const { children, stat, stats, data } = ListWithDataResponse.read(reader);
  return {
    children,
    stat: recordedStat(stat),
    childStats: stats.map(recordedStat),
    childData: data.map(recordedValue),
  };
}

function decodeMultiRead(reader: JuteReader): Request {
  const reads = readParts(reader, keeperReadTypes).map(decodeRead);

  const answers = (reply: JuteReader): Answer[] =>
    reads.map(([, readResult]) => {
      // Apache answers a failed read with an error record. Keeper has the error in the header.
      const header = records.MultiHeader.read(reply);
      const err = header.type === OpCode.error ? reply.int() : header.err;
      return err === ErrorCode.OK ? { kind: "ok", res: readResult(reply) } : failure(err);
    });
  return { operations: reads.map(([operation]) => operation), answers };
}

// ---- writes

/** One of the ops that a multi can have, sent as a request of its own. */
function decodeChange(change: MultiOp | KeeperChange): Decoded {
  // Outside a multi, only the opcode makes a container. aiozk sets the flag for ordinary nodes.
  const isOnlyFlagged =
    (change.type === OpCode.create || change.type === OpCode.create2) &&
    change.flags === CreateFlags.container;
  const part = partOf(isOnlyFlagged ? { ...change, flags: CreateFlags.persistent } : change);
  const readResult = (reader: JuteReader) => readPartResult(change.type, reader);

  switch (part?.op) {
    case undefined:
      return leftOut(INVALID);

    // Servers differ in whether this is a read, a write or an error.
    case "check":
      return leftOut("check outside a multi");

    case "createIfNotExists":
    case "tryRemove":
    case "removeRecursive":
      return [
        { op: "keeperMulti", args: { ops: [part] } },
        (reader) => ({ results: [readResult(reader)] }),
      ];

    default:
      return [part as Operation, readResult as Decoded[1]];
  }
}

function decodeMulti(reader: JuteReader): Request {
  const parts = readParts(reader, keeperMultiTypes).map(partOf);
  const ops = parts.filter((part) => part !== undefined);

  let operation: Operation = { op: "keeperMulti", args: { ops } };
  if (ops.length < parts.length) {
    [operation] = leftOut(INVALID);
  } else if (ops.every(isOfZooKeeper)) {
    operation = { op: "multi", args: { ops } };
  }

  const answers = (reply: JuteReader): Answer[] => {
    const answer = readMultiAnswer(reply);
    return [answer.kind === "ok" && operation.op === "other" ? { kind: "ok", res: {} } : answer];
  };
  return { operations: [operation], answers };
}

function isOfZooKeeper(part: KeeperOperation): part is SubOperation {
  return ["create", "delete", "setData", "check"].includes(part.op);
}

function readMultiAnswer(reader: JuteReader): Answer {
  const results: SubResult[] = [];
  const errors: number[] = [];

  for (;;) {
    const { type, done } = records.MultiHeader.read(reader);
    if (done) break;

    errors.push(type === OpCode.error ? reader.int() : ErrorCode.OK);
    results.push(readPartResult(type, reader));
  }

  const err = errors.find((code) => code !== ErrorCode.OK);
  if (err === undefined) return { kind: "ok", res: { results } };
  return { kind: "fail", err: nameOfError(err), res: { results: errors.map(nameOfError) } };
}

/** A TTL must fit into 40 bits (EphemeralType.TTL). */
const MAX_TTL_MS = 2 ** 40 - 1;

/** The op as a history has it; undefined if a history cannot express it. */
function partOf(change: MultiOp | KeeperChange): KeeperOperation | undefined {
  const { path } = change;
  if (!path.startsWith("/")) return undefined;

  switch (change.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
    case KeeperOpCode.createIfNotExists: {
      const mode = nameIn(CreateFlags, change.flags);
      const ttl = "ttl" in change ? { ttlMs: change.ttl } : null;

      // Servers differ in what they do if the opcode and the flags do not agree.
      const fitsOpcode =
        mode?.endsWith("TTL") === (ttl !== null) &&
        (change.type !== OpCode.createContainer || mode === "container");
      if (mode === undefined || !fitsOpcode) return undefined;
      if (ttl !== null && !(ttl.ttlMs > 0 && ttl.ttlMs <= MAX_TTL_MS)) return undefined;

      const op = change.type === KeeperOpCode.createIfNotExists ? "createIfNotExists" : "create";
      const data = recordedValue(change.data);
      return { op, args: { path, data, mode, acl: recordedAcl(change.acl), ...ttl } };
    }

    case OpCode.setData:
      return {
        op: "setData",
        args: { path, data: recordedValue(change.data), version: change.version },
      };

    case OpCode.delete:
      return { op: "delete", args: { path, version: change.version } };
    case OpCode.check:
      return { op: "check", args: { path, version: change.version } };
    case KeeperOpCode.tryRemove:
      return { op: "tryRemove", args: { path, version: change.version } };
    case KeeperOpCode.checkNotExists:
      return { op: "checkNotExists", args: { path, version: change.version } };
    case KeeperOpCode.removeRecursive:
      return { op: "removeRecursive", args: { path, limit: change.limit } };

    case KeeperOpCode.checkStat:
      return {
        op: "checkStat",
        args: { path, version: change.version, stat: comparedFields(change.stat) },
      };

    default:
      return undefined;
  }
}

/** Reads the result of a write with this opcode, whether it was in a multi or not. */
function readPartResult(type: number, reader: JuteReader): SubResult {
  switch (type) {
    case OpCode.create:
    case KeeperOpCode.createIfNotExists:
      return records.CreateResponse.read(reader);

    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
      return { ...records.CreateResponse.read(reader), stat: readStat(reader) };

    case OpCode.setData:
      return { stat: readStat(reader) };
    default:
      return {};
  }
}

/** The fields that a checkStat compares. On the wire, the others are -1. */
function comparedFields(stat: ExpectedStat): Partial<StatRecord> {
  const { ephemeralOwner, ...numbers } = stat;
  const compared = Object.fromEntries(Object.entries(numbers).filter(([, value]) => value !== -1));
  if (ephemeralOwner === -1n) return compared;
  return { ...compared, ephemeralOwner: formatSessionId(ephemeralOwner) };
}

// ---- the requests that no multi can have

function decodeOther(type: number, reader: JuteReader): Decoded {
  switch (type) {
    case OpCode.sync:
      return [{ op: "sync", args: records.SyncRequest.read(reader) }, noResult];
    case OpCode.closeSession:
      return [{ op: "closeSession", args: {} }, noResult];

    case OpCode.getACL:
      return [{ op: "getACL", args: records.GetACLRequest.read(reader) }, readAcl];

    case OpCode.setACL: {
      const { path, acl, version } = records.SetACLRequest.read(reader);
      return [
        { op: "setACL", args: { path, acl: recordedAcl(acl), version } },
        (reply) => ({ stat: readStat(reply) }),
      ];
    }

    case OpCode.getAllChildrenNumber:
      return [
        { op: "getAllChildrenNumber", args: records.GetAllChildrenNumberRequest.read(reader) },
        (reply) => ({ count: reply.int() }),
      ];

    case OpCode.getEphemerals: {
      const path = records.GetEphemeralsRequest.read(reader).prefixPath?.trim() || "/";
      return [
        { op: "getEphemerals", args: { path } },
        (reply) => ({ paths: records.GetEphemeralsResponse.read(reply).ephemerals }),
      ];
    }

    case KeeperOpCode.listRecursive: {
      const { path } = KeeperRequests.listRecursive.read(reader);
      return [
        { op: "listRecursive", args: { path } },
        (reply) => ListRecursiveResponse.read(reply),
      ];
    }

    case OpCode.addWatch: {
      const { path, mode: code } = records.AddWatchRequest.read(reader);
      const mode = nameIn(AddWatchMode, code);
      return mode ? [{ op: "addWatch", args: { path, mode } }, noResult] : leftOut(INVALID);
    }

    case OpCode.removeWatches: {
      const { path, type: code } = records.RemoveWatchesRequest.read(reader);
      const kind = nameIn(WatcherType, code);
      if (kind === undefined) return leftOut(INVALID);
      return [{ op: "removeWatches", args: { path, type: kind } }, noResult];
    }

    case OpCode.setWatches:
      return setWatches(records.SetWatches.read(reader));
    case OpCode.setWatches2:
      return setWatches(records.SetWatches2.read(reader));

    case OpCode.auth:
      return [{ op: "auth", args: recordedLogin(records.AuthPacket.read(reader)) }, noResult];

    // Neither the client's token nor the server's is even decoded.
    case OpCode.sasl:
      return [{ op: "auth", args: { scheme: "sasl" } }, noResult];

    case OpCode.checkWatches:
    case OpCode.whoAmI:
    case OpCode.reconfig:
      return leftOut(opName(type));

    default:
      return [leftOut(`request of the type ${type}`)[0], () => acceptedUnknown(type)];
  }
}

/** A request that we do not know is harmless if the server refuses it, and only then. */
function acceptedUnknown(type: number): never {
  const message = `The server has accepted a request of the unknown type ${type}`;
  throw new JuteError("UNKNOWN_TYPE", message, type);
}

function setWatches(
  request: records.RecordOf<typeof records.SetWatches> &
    Partial<records.RecordOf<typeof records.SetWatches2>>,
): Decoded {
  const watches = {
    data: request.dataWatches,
    exist: request.existWatches,
    child: request.childWatches,
    persistent: request.persistentWatches ?? [],
    persistentRecursive: request.persistentRecursiveWatches ?? [],
  };
  return [{ op: "setWatches", args: { relativeZxid: request.relativeZxid, watches } }, noResult];
}

function readAcl(reader: JuteReader): Result {
  const { acl, stat } = records.GetACLResponse.read(reader);
  return { acl: recordedAcl(acl), stat: recordedStat(stat) };
}

// ---- parts of answers

function readStat(reader: JuteReader): StatRecord {
  return recordedStat(records.Stat.read(reader));
}

function recordedStat(stat: records.RecordOf<typeof records.Stat>): StatRecord {
  return { ...stat, ephemeralOwner: formatSessionId(stat.ephemeralOwner) };
}

/** The answer with this code of ErrorCode. */
export function failure(code: number): Answer {
  return { kind: "fail", err: nameOfError(code) };
}

function nameOfError(code: number): string {
  return nameIn(ErrorCode, code) ?? String(code);
}

/** The name under which a table of constants has this number. */
function nameIn<Name extends string>(
  table: Readonly<Record<Name, number>>,
  code: number,
): Name | undefined {
  for (const name in table) if (table[name] === code) return name;
  return undefined;
}
