/**
 * Turns the requests of ZooKeeper's client protocol, including those of ClickHouse Keeper, into the
 * operations of a history (../history/format.ts), and their replies into the results of these.
 */

import {
  decodeRequest,
  decodeResponse,
  decodeResults,
  type Op,
  type Request,
  writeRequest,
} from "../../harness/wire/messages.ts";
import { formatSessionId } from "../../spec/vocabulary.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { JuteError, JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import {
  type ExpectedStat,
  type KeeperRead,
  keeperMultiTypes,
  keeperReadTypes,
  ListKind,
} from "../../src/common/protocol/keeper.ts";
import {
  AddWatchMode,
  CreateFlags,
  KeeperOpCode,
  OpCode,
  opName,
  WatcherType,
} from "../../src/common/protocol/opcodes.ts";
import type * as records from "../../src/common/protocol/records.ts";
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
export interface RecordedRequest {
  readonly operations: readonly Operation[];

  /**
   * Reads the body of a reply whose header has no error. Returns an answer for each operation.
   * @throws JuteError
   */
  answers(reader: JuteReader): readonly Answer[];
}

/** Of the replies to these operations, only the header is read. */
const WITHOUT_RESULT = new Set<Operation["op"]>(["other", "sync", "addWatch"]);

/**
 * Reads the body of a request with this opcode.
 * @throws JuteError
 */
export function recordedRequest(type: number, reader: JuteReader): RecordedRequest {
  // Neither the client's token nor the server's is even decoded.
  if (type === OpCode.sasl) return single({ op: "auth", args: { scheme: "sasl" } }, () => ({}));

  const request = decodeRequest(type, reader);
  if (request === null) {
    return single(leftOut(`request of the type ${type}`), () => acceptedUnknown(type));
  }
  if (request.type === OpCode.multi) return recordedMulti(request.ops);
  if (request.type === OpCode.multiRead) return recordedMultiRead(request.ops);

  const operation = operationOf(request);
  return single(operation, (reply) => {
    if (WITHOUT_RESULT.has(operation.op)) return {};

    const result = resultOf(decodeResponse(request.type, reply));
    return operation.op === "keeperMulti" ? { results: [result as SubResult] } : result;
  });
}

/** Whether a history can express this request, so that the checker knows what it may change. */
export function isExpressible(request: Request): boolean {
  const writer = new JuteWriter(256);
  writeRequest(writer, request);

  const { operations } = recordedRequest(request.type, new JuteReader(writer.take()));
  return operations.every(({ args }) => !("name" in args && args.name === INVALID));
}

function single(operation: Operation, readResult: (reply: JuteReader) => Result): RecordedRequest {
  return { operations: [operation], answers: (reply) => [{ kind: "ok", res: readResult(reply) }] };
}

function operationOf(request: Request): Operation {
  if (isRead(request)) return readOperation(request);
  if (keeperMultiTypes.has(request.type)) return changeOperation(request as Op);

  const operation = otherOperation(request);
  const { op, args } = operation;
  if (!("path" in args)) return operation;

  if (op === "getACL" && NODES_OF_SERVERS.has(args.path)) return leftOut(`read of ${args.path}`);
  return args.path.startsWith("/") ? operation : leftOut(INVALID);
}

/** The name for a request that a history cannot express, such as one with a relative path. */
const INVALID = "invalid request";

/** A request that is only counted. */
function leftOut(name: string): Operation {
  return { op: "other", args: { name } };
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

function isRead(request: { readonly type: number }): request is KeeperRead {
  return keeperReadTypes.has(request.type);
}

function readOperation(read: KeeperRead): Operation {
  const { path, watch } = read;
  if (NODES_OF_SERVERS.has(path)) return leftOut(`read of ${path}`);
  if (path === "/zookeeper" && "withData" in read) return leftOut("read of /zookeeper/config");

  const hasUnknownKind = "kind" in read && read.kind > ListKind.ephemeral;
  if (hasUnknownKind || !path.startsWith("/")) return leftOut(INVALID);

  switch (read.type) {
    case OpCode.exists:
      return { op: "exists", args: { path, watch } };
    case OpCode.getData:
      return { op: "getData", args: { path, watch } };
    case OpCode.getChildren:
    case OpCode.getChildren2:
      return { op: "getChildren", args: { path, watch } };

    case KeeperOpCode.filteredList:
    case KeeperOpCode.listWithData: {
      const { withStat, withData } = "withData" in read ? read : NAMES_ONLY;
      const kind = nameIn(ListKind, read.kind) ?? "all";
      return { op: "filteredList", args: { path, watch, kind, withStat, withData } };
    }
  }
}

const NAMES_ONLY = { withStat: false, withData: false };

function recordedMultiRead(reads: readonly Op[]): RecordedRequest {
  const operations = reads.map((read) => (isRead(read) ? readOperation(read) : leftOut(INVALID)));

  const answers = (reply: JuteReader): Answer[] => {
    const results = decodeResults(reply);
    if (results.length !== reads.length) {
      const message = `${reads.length} reads have got ${results.length} results`;
      throw new JuteError("BAD_LENGTH", message, results.length);
    }

    return results.map((result, index) => {
      if (result.err) return failure(result.err);
      return { kind: "ok", res: operations[index]!.op === "other" ? {} : resultOf(result) };
    });
  };
  return { operations, answers };
}

// ---- writes

/** One of the ops that a multi can have, sent as a request of its own. */
function changeOperation(change: Op): Operation {
  // Outside a multi, only the opcode makes a container. aiozk sets the flag for ordinary nodes.
  const isOnlyFlagged =
    (change.type === OpCode.create || change.type === OpCode.create2) &&
    change.flags === CreateFlags.container;
  const part = partOf(isOnlyFlagged ? { ...change, flags: CreateFlags.persistent } : change);

  switch (part?.op) {
    case undefined:
      return leftOut(INVALID);

    // Servers differ in whether this is a read, a write or an error.
    case "check":
      return leftOut("check outside a multi");

    case "createIfNotExists":
    case "tryRemove":
    case "removeRecursive":
      return { op: "keeperMulti", args: { ops: [part] } };

    default:
      return part as Operation;
  }
}

function recordedMulti(changes: readonly Op[]): RecordedRequest {
  const parts = changes.map(partOf);
  const ops = parts.filter((part) => part !== undefined);

  let operation: Operation = { op: "keeperMulti", args: { ops } };
  if (ops.length < parts.length) {
    operation = leftOut(INVALID);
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
  const results = decodeResults(reader);
  const errors = results.map(({ err = ErrorCode.OK }) => err);

  const err = errors.find((code) => code !== ErrorCode.OK);
  if (err === undefined)
    return { kind: "ok", res: { results: results.map(resultOf) as SubResult[] } };
  return { kind: "fail", err: nameOfError(err), res: { results: errors.map(nameOfError) } };
}

/** A TTL must fit into 40 bits (EphemeralType.TTL). */
const MAX_TTL_MS = 2 ** 40 - 1;

/** The op as a history has it; undefined if a history cannot express it. */
function partOf(change: Op): KeeperOperation | undefined {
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

/** The fields that a checkStat compares. On the wire, the others are -1. */
function comparedFields(stat: ExpectedStat): Partial<StatRecord> {
  const { ephemeralOwner, ...numbers } = stat;
  const compared = Object.fromEntries(Object.entries(numbers).filter(([, value]) => value !== -1));
  if (ephemeralOwner === -1n) return compared;
  return { ...compared, ephemeralOwner: formatSessionId(ephemeralOwner) };
}

// ---- the requests that no multi can have

function otherOperation(request: Request): Operation {
  switch (request.type) {
    case OpCode.sync:
      return { op: "sync", args: { path: request.path } };
    case OpCode.closeSession:
      return { op: "closeSession", args: {} };
    case OpCode.getACL:
      return { op: "getACL", args: { path: request.path } };
    case OpCode.getAllChildrenNumber:
      return { op: "getAllChildrenNumber", args: { path: request.path } };
    case OpCode.getEphemerals:
      return { op: "getEphemerals", args: { path: request.prefixPath?.trim() || "/" } };
    case KeeperOpCode.listRecursive:
      return { op: "listRecursive", args: { path: request.path } };
    case OpCode.auth:
      return { op: "auth", args: recordedLogin(request) };

    case OpCode.setACL: {
      const { path, acl, version } = request;
      return { op: "setACL", args: { path, acl: recordedAcl(acl), version } };
    }

    case OpCode.addWatch: {
      const mode = nameIn(AddWatchMode, request.mode);
      return mode ? { op: "addWatch", args: { path: request.path, mode } } : leftOut(INVALID);
    }

    case OpCode.removeWatches: {
      const type = nameIn(WatcherType, request.kind);
      return type ? { op: "removeWatches", args: { path: request.path, type } } : leftOut(INVALID);
    }

    case OpCode.setWatches:
    case OpCode.setWatches2:
      return setWatches(request);

    default:
      return leftOut(opName(request.type));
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
): Operation {
  const watches = {
    data: request.dataWatches,
    exist: request.existWatches,
    child: request.childWatches,
    persistent: request.persistentWatches ?? [],
    persistentRecursive: request.persistentRecursiveWatches ?? [],
  };
  return { op: "setWatches", args: { relativeZxid: request.relativeZxid, watches } };
}

// ---- parts of answers

type Stat = records.RecordOf<typeof records.Stat>;

/** The fields of all the protocol's answers. Each answer has some of them. */
interface ResponseFields {
  readonly path?: string;
  readonly paths?: readonly string[];
  readonly ephemerals?: readonly string[];
  readonly children?: readonly string[];
  readonly totalNumber?: number;
  readonly acl?: Parameters<typeof recordedAcl>[0];
  readonly stat?: Stat;

  /** In Keeper's listWithData, `stats` and `data` have an entry for each child. */
  readonly stats?: readonly Stat[];
  readonly data?: Buffer | null | (Buffer | null)[];
}

/** The record of an answer, with the names and forms that a history has. */
function resultOf(response: object): Result {
  const fields: ResponseFields = response;
  const { path, paths = fields.ephemerals, children, totalNumber, acl, stat, stats, data } = fields;
  const result: Record<string, unknown> = {};

  if (Array.isArray(data)) {
    result["childData"] = data.map(recordedValue);
  } else if (data !== undefined) {
    result["data"] = recordedValue(data);
  }

  if (path !== undefined) result["path"] = path;
  if (paths !== undefined) result["paths"] = paths;
  if (children !== undefined) result["children"] = children;
  if (totalNumber !== undefined) result["count"] = totalNumber;
  if (acl !== undefined) result["acl"] = recordedAcl(acl);
  if (stat !== undefined) result["stat"] = recordedStat(stat);
  if (stats !== undefined) result["childStats"] = stats.map(recordedStat);
  return result as Result;
}

function recordedStat(stat: Stat): StatRecord {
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
