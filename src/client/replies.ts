/**
 * The results of the client's operations, and how they are decoded from replies. The application
 * sees all paths relative to its chroot, the optional prefix from the connect string.
 */
import type { Acl, SessionId, Zxid } from "../../spec/vocabulary.ts";
import { SYNC_CONFIRMED, SYNC_QUESTION } from "../common/protocol/confirmed-sync.ts";
import { ErrorCode } from "../common/protocol/error-codes.ts";
import type { JuteReader } from "../common/protocol/jute/jute-reader.ts";
import { readMultiResponse, type MultiResult as WireResult } from "../common/protocol/multi.ts";
import { OpCode } from "../common/protocol/opcodes.ts";
import {
  Create2Response,
  CreateResponse,
  GetACLResponse,
  GetAllChildrenNumberResponse,
  GetChildren2Response,
  GetChildrenResponse,
  GetEphemeralsResponse,
  Stat as StatRecord,
  WhoAmIResponse,
} from "../common/protocol/records.ts";
import { errorFor, type ZooKeeperError } from "./errors.ts";

/** A node's metadata. */
export interface Stat {
  /** Zxid of the txn that created the node. */
  readonly czxid: Zxid;
  /** Zxid of the txn that last changed its data. */
  readonly mzxid: Zxid;
  /** When the node was created, in ms since 1970 by the leader's clock. */
  readonly ctime: number;
  /** When its data was last changed, in ms since 1970 by the leader's clock. */
  readonly mtime: number;
  /** Number of changes of the data. */
  readonly version: number;
  /** Number of changes of the list of children. */
  readonly cversion: number;
  /** Number of changes of the ACL. */
  readonly aversion: number;
  /** The session that owns the node; 0n if it is not ephemeral. */
  readonly ephemeralOwner: SessionId;
  /** The size of the data in bytes. */
  readonly dataLength: number;
  /** Number of children. */
  readonly numChildren: number;
  /** Zxid of the txn that last changed the list of children. */
  readonly pzxid: Zxid;
}

/**
 * A Stat that `JSON.stringify` accepts. That function refuses a bigint, so `toJSON` gives it the
 * owner in hex, as logs show it.
 */
class NodeStat implements Stat {
  readonly czxid: Zxid;
  readonly mzxid: Zxid;
  readonly ctime: number;
  readonly mtime: number;
  readonly version: number;
  readonly cversion: number;
  readonly aversion: number;
  readonly ephemeralOwner: SessionId;
  readonly dataLength: number;
  readonly numChildren: number;
  readonly pzxid: Zxid;

  constructor(stat: Stat) {
    this.czxid = stat.czxid;
    this.mzxid = stat.mzxid;
    this.ctime = stat.ctime;
    this.mtime = stat.mtime;
    this.version = stat.version;
    this.cversion = stat.cversion;
    this.aversion = stat.aversion;
    this.ephemeralOwner = stat.ephemeralOwner;
    this.dataLength = stat.dataLength;
    this.numChildren = stat.numChildren;
    this.pzxid = stat.pzxid;
  }

  toJSON(): object {
    return { ...this, ephemeralOwner: `0x${BigInt.asUintN(64, this.ephemeralOwner).toString(16)}` };
  }
}

/** Replaces the plain stat of a decoded record by a `NodeStat`. */
function withStat<T extends { readonly stat: Stat }>(record: T): T {
  return { ...record, stat: new NodeStat(record.stat) };
}

/** The result of `getData`. */
export interface DataResult {
  /** The node's data, in a buffer of its own; null if the data is null. */
  readonly data: Buffer | null;
  /** The node's metadata. */
  readonly stat: Stat;
}

/** The result of `getChildren2`. */
export interface ChildrenResult {
  /** The names of the children, in no particular order. */
  readonly children: readonly string[];
  /** The metadata of their parent. */
  readonly stat: Stat;
}

/** The result of `getAcl`. */
export interface AclResult {
  /** The node's access control list. */
  readonly acl: readonly Acl[];
  /** The node's metadata. */
  readonly stat: Stat;
}

/** The result of `create2`. */
export interface CreateResult {
  /** The path of the new node, including its sequence number, if any. */
  readonly path: string;
  /** The metadata of the new node. */
  readonly stat: Stat;
}

/** Result of one op of a multi. A create has a `stat` only for a container or a TTL node. */
export type MultiResult =
  | { readonly type: "create"; readonly path: string; readonly stat: Stat | null }
  | { readonly type: "delete" }
  | { readonly type: "setData"; readonly stat: Stat }
  | { readonly type: "check" };

/** Result of one op of a multiRead. */
export type ReadResult =
  | ({ readonly type: "getData" } & DataResult)
  | { readonly type: "getChildren"; readonly children: readonly string[] }
  | { readonly type: "error"; readonly error: ZooKeeperError };

/** Converts the results of a multiRead. `paths` has the path of each read, for the errors. */
function readResults(
  results: readonly WireResult[],
  paths: readonly string[] | null,
): ReadResult[] {
  return results.map((result, index) => {
    if (result.type === OpCode.getData) {
      return {
        type: "getData",
        data: result.data === null ? null : Buffer.from(result.data),
        stat: new NodeStat(result.stat),
      };
    }

    if (result.type === OpCode.getChildren) {
      return { type: "getChildren", children: result.children };
    }

    const code = result.type === OpCode.error ? result.err : ErrorCode.APIERROR;
    return { type: "error", error: errorFor(code, paths?.[index] ?? null) };
  });
}

/** Codes of the ops of a failed multi; null if it succeeded. */
export function errorCodesOf(results: readonly WireResult[]): readonly number[] | null {
  if (!results.some((result) => result.type === OpCode.error)) return null;
  return results.map((result) => (result.type === OpCode.error ? result.err : 0));
}

/** Converts the results of a multi that has succeeded. */
export function multiResults(results: readonly WireResult[], chroot: string): MultiResult[] {
  return results.map((result) => {
    switch (result.type) {
      case OpCode.create:
        return { type: "create", path: withoutChroot(result.path, chroot), stat: null };
      case OpCode.create2:
        return {
          type: "create",
          path: withoutChroot(result.path, chroot),
          stat: new NodeStat(result.stat),
        };
      case OpCode.setData:
        return { type: "setData", stat: new NodeStat(result.stat) };
      case OpCode.check:
        return { type: "check" };
      default:
        return { type: "delete" };
    }
  });
}

/** Decodes the body of a successful reply. Throws JuteError if it is invalid. */
export function readReply(
  request: {
    readonly op: number;
    readonly path?: string | null;
    readonly paths: readonly string[] | null;
    readonly readBody?: ((reader: JuteReader) => unknown) | null;
  },
  reader: JuteReader,
  chroot: string,
): unknown {
  if (request.readBody) return request.readBody(reader);

  switch (request.op) {
    case OpCode.getData:
    case OpCode.reconfig:
      return readData(reader);
    case OpCode.multiRead:
      return readResults(readMultiResponse(reader), request.paths);
    case OpCode.exists:
    case OpCode.setData:
    case OpCode.setACL:
      return new NodeStat(StatRecord.read(reader));
    case OpCode.create:
      return withoutChroot(CreateResponse.read(reader).path, chroot);
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL: {
      const { path, stat } = Create2Response.read(reader);
      return { path: withoutChroot(path, chroot), stat: new NodeStat(stat) };
    }
    case OpCode.getChildren:
      return GetChildrenResponse.read(reader).children;
    case OpCode.getChildren2:
      return withStat(GetChildren2Response.read(reader));
    case OpCode.getACL:
      return withStat(GetACLResponse.read(reader));
    case OpCode.multi:
      return readMultiResponse(reader);
    case OpCode.getEphemerals:
      // The server compares text, so for the chroot /app it also lists /apple. A session can own
      // such a node if it was taken over from a client with another chroot.
      return GetEphemeralsResponse.read(reader)
        .ephemerals.filter((path) => isInChroot(path, chroot))
        .map((path) => withoutChroot(path, chroot));
    case OpCode.getAllChildrenNumber:
      return GetAllChildrenNumberResponse.read(reader).totalNumber;
    case OpCode.whoAmI:
      return WhoAmIResponse.read(reader).clientInfo;
    case OpCode.sync:
      // A sync has no result, except the special one by which the holder of a lock asks whether a
      // quorum confirms its session (recipes/confirmation.ts).
      return request.path === SYNC_QUESTION
        ? reader.ustring()?.endsWith(SYNC_CONFIRMED)
        : undefined;
    default:
      // delete, addWatch, removeWatches, setWatches and closeSession have no result.
      return undefined;
  }
}

function readData(reader: JuteReader): DataResult {
  const view = reader.buffer();
  // Copied, because a view would keep the whole received chunk in memory as long as the application
  // keeps the value.
  const data = view === null ? null : Buffer.from(view);
  return { data, stat: new NodeStat(StatRecord.read(reader)) };
}

/** Converts a path of the application to the server's path. */
export function withChroot(path: string, chroot: string): string {
  if (chroot === "") return path;
  return path === "/" ? chroot : chroot + path;
}

/**
 * Like `withChroot`, for the path of a create. The server appends a sequence number to the text of
 * the path, so a sequential "/" must keep its slash. Java's client drops it, and under the chroot
 * /app then creates /app0000000000, which is outside the chroot.
 */
export function createdWithChroot(
  path: string,
  chroot: string,
  { sequential }: { readonly sequential: boolean },
): string {
  return sequential ? chroot + path : withChroot(path, chroot);
}

function isInChroot(serverPath: string, chroot: string): boolean {
  return serverPath === chroot || serverPath.startsWith(`${chroot}/`);
}

/**
 * Converts a server's path to the application's. A path outside the chroot is returned unchanged;
 * the event for a watcher of `getConfig` has such a path.
 */
export function withoutChroot(path: string, chroot: string): string {
  if (chroot === "" || !isInChroot(path, chroot)) return path;
  return path === chroot ? "/" : path.slice(chroot.length);
}
