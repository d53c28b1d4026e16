import type { SessionId, Zxid } from "../../../../spec/vocabulary.ts";
import type { Environment } from "../../../common/io/environment.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { type MultiOp, readMultiRequest } from "../../../common/protocol/multi.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import {
  CreateRequest,
  CreateSessionRequest,
  CreateTTLRequest,
  DeleteRequest,
  ReconfigRequest,
  SetACLRequest,
  SetDataRequest,
} from "../../../common/protocol/records.ts";
import {
  encodeTxn,
  MOVE_CXID,
  makeTxn,
  type SubTxn,
  type Txn,
  type TxnBody,
  takeDataFrom,
} from "../../../common/protocol/txn.ts";
import type { RequestedChange } from "../../config/ensemble/reconfiguration.ts";
import type { SessionTracker } from "../../sessions/session-tracker.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { CONFIG_PATH, type Database } from "../../tree/database.ts";
import type { ServingConfig } from "../serving-options.ts";
import type { WriteRequest } from "../upstream.ts";
import { ChangeRecords, type OwnedNodes } from "./change-records.ts";
import { isEphemeral } from "./local-sessions.ts";
import { PrepareChange } from "./prepare-change.ts";
import { maxTxnBytes } from "./txn-size.ts";

/**
 * Returns the text of the configuration that a reconfig requests, as it will be from this zxid on.
 * The reason for a refusal is logged only if the client may change the configuration: others could
 * fill the log.
 */
export type Reconfigure = (
  ask: RequestedChange,
  zxid: Zxid,
  mayChange: boolean,
) => string | ErrorCode;

export interface Prepared {
  readonly txn: Txn;
  /** Header, record and digest, as written to the log and to PROPOSAL. */
  readonly entry: Buffer;
  /**
   * For the log: the limit of this server because of which the request failed; null if there is
   * none.
   */
  readonly exceeded: string | null;
}

/** Returns a copy of an entry that is valid as long as it is needed. */
export interface EntryKeeper {
  keep(zxid: Zxid, entry: Buffer): Buffer;
}

const WRITER_SLAB_BYTES = 65_536;
/** Maximum number of closed sessions that are remembered. */
const MAX_ENDED = 100_000;
/**
 * Bytes that the txn of one node can have in addition to its request: header, digest, and a
 * sequence number.
 */
const MAX_ADDED_BYTES = 128;

/**
 * Turns requests into txns, based on the future tree (PrepRequestProcessor). Only for leaders and
 * standalone servers. A failed request becomes an error txn, which has a position in the order, so
 * every server answers it in the same way.
 */
export class Prepare {
  readonly #database: Database;
  readonly #tracker: SessionTracker;
  readonly #environment: Environment;
  readonly #memory: EntryKeeper;
  /** The tree as it will be. */
  readonly records: ChangeRecords;
  readonly #change: PrepareChange;
  readonly #maxTxnBytes: number;
  readonly #maxListBytes: number;
  readonly #reconfigure: Reconfigure;
  readonly #localSessions: boolean;
  /**
   * Only with local sessions: closed sessions, whose late requests must not be mistaken for those
   * of another server's local session.
   */
  readonly #ended = new Set<SessionId>();
  readonly #writer = new JuteWriter(WRITER_SLAB_BYTES);
  readonly #reader = new JuteReader(Buffer.alloc(0));

  constructor(
    database: Database,
    tracker: SessionTracker,
    config: ServingConfig,
    environment: Environment,
    memory: EntryKeeper = { keep: (_, entry) => Buffer.from(entry) },
    reconfigure: Reconfigure = () => ErrorCode.RECONFIGDISABLED,
  ) {
    this.#reconfigure = reconfigure;
    this.#memory = memory;
    this.#database = database;
    this.#tracker = tracker;
    this.#localSessions = config.localSessionsEnabled;
    this.#environment = environment;
    this.records = new ChangeRecords(database, config.digestEnabled);
    this.#change = new PrepareChange(database, this.records, config);
    this.#maxTxnBytes = maxTxnBytes(config);
    // Excludes the extra size, because a server with a smaller setting must be able to read the end
    // of a session too.
    this.#maxListBytes = config.juteMaxBuffer - MAX_ADDED_BYTES;
  }

  /**
   * Always returns a txn that every server can read. `timeMs`: wall clock, becomes ctime and mtime.
   * Calls must be in zxid order, and each txn must be applied in that order too, unless `reset` is
   * called.
   */
  prepare(request: WriteRequest, zxid: Zxid, timeMs: number): Prepared {
    // The request's bytes are valid only during the call. The data of a multi is in many places of
    // its entry, so it refers to a copy.
    const bytes = request.op === OpCode.multi ? Buffer.from(request.body) : request.body;
    this.#reader.reset(bytes, 0, bytes.length);
    const left = this.#maxTxnBytes - MAX_ADDED_BYTES - bytes.length;
    this.#change.begin(left);
    this.records.lastContentCrc = 0;
    let body: TxnBody | ErrorCode;
    try {
      // The request is longer than this server accepts from a client: it came through a server with
      // higher limits.
      body = left < 0 ? ErrorCode.MARSHALLINGERROR : this.#body(request, zxid, timeMs);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      body = ErrorCode.MARSHALLINGERROR;
    }
    // A new connection may wait with the same xid, and would take any other result for that of its
    // own write.
    if (
      request.cxid > 0 &&
      mayLackSessionCheck(body) &&
      this.#check(request) === ErrorCode.SESSIONMOVED
    ) {
      body = ErrorCode.SESSIONMOVED;
    }
    const writer = this.#writer;
    let txn = this.#encode(request, zxid, timeMs, body);
    if (request.op === OpCode.multi) {
      // Each op of a multi adds a few bytes, and there may be many thousands.
      if (writer.offset > this.#maxTxnBytes) {
        this.records.rollBack();
        writer.reset();
        txn = this.#encode(request, zxid, timeMs, ErrorCode.MARSHALLINGERROR);
      }
      this.records.keep();
    }
    const entry = this.#memory.keep(zxid, writer.bytes());
    // A writer that grew for a large entry is not kept for small ones.
    if (writer.offset > WRITER_SLAB_BYTES) {
      writer.take();
    } else {
      writer.reset();
    }
    takeDataFrom(entry, txn);
    return { txn, entry, exceeded: this.#change.exceeded };
  }

  /** Discards pending changes, because the leadership ended or the database was replaced. */
  reset(): void {
    this.records.reset();
  }

  #encode(request: WriteRequest, zxid: Zxid, timeMs: number, body: TxnBody | ErrorCode): Txn {
    const failed = typeof body === "number";
    const made: TxnBody = failed
      ? { type: OpCode.error, err: body as ErrorCode }
      : (body as TxnBody);
    const digest = failed ? null : this.records.digest();
    // A multi has several checksums.
    const contentCrc = request.op === OpCode.multi ? 0 : this.records.lastContentCrc;
    const txn = makeTxn(request.sessionId, request.cxid, zxid, timeMs, made, digest, contentCrc);
    encodeTxn(this.#writer, txn);
    return txn;
  }

  #body(request: WriteRequest, zxid: Zxid, timeMs: number): TxnBody | ErrorCode {
    const { sessionId, owner } = request;
    switch (request.op) {
      case OpCode.createSession: {
        const { timeOut } = CreateSessionRequest.read(this.#reader);
        this.#tracker.create(sessionId, timeOut, owner, this.#environment.monotonicMs());
        return { type: OpCode.createSession, timeOut };
      }
      case OpCode.closeSession:
        return this.#closeSession(request, zxid);
      // The leader's own txns that change nothing.
      case OpCode.error:
        return request.cxid === MOVE_CXID ? ErrorCode.SESSIONMOVED : ErrorCode.UNIMPLEMENTED;
      case OpCode.deleteContainer: {
        const path = this.#reader.ustring() ?? "";
        return this.#change.deleteContainer(
          path,
          this.#reader.remaining >= 8 ? this.#reader.long() : null,
          zxid,
        );
      }
      case OpCode.reconfig:
        return this.#reconfig(request, zxid);
      case OpCode.multi:
        return this.#multi(request, zxid, timeMs);
      case OpCode.setACL: {
        const { path, acl, version } = SetACLRequest.read(this.#reader);
        const denied = this.#check(request);
        return denied === ErrorCode.OK
          ? this.#change.setAcl(path, acl, version, request.authInfo, zxid)
          : denied;
      }
      default:
        return this.#single(request, zxid, timeMs);
    }
  }

  /**
   * The permission to change the configuration is checked last, so an invalid request gets its
   * specific error from any client.
   */
  #reconfig(request: WriteRequest, zxid: Zxid): TxnBody | ErrorCode {
    const ask = ReconfigRequest.read(this.#reader);
    const denied = this.#check(request);
    if (denied !== ErrorCode.OK) return denied;
    const mayChange = this.#change.mayWrite(CONFIG_PATH, request.authInfo);
    const text = this.#reconfigure(ask, zxid, mayChange);
    if (typeof text !== "string") return text;
    if (!mayChange) return ErrorCode.NOAUTH;
    return { type: OpCode.reconfig, path: CONFIG_PATH, data: Buffer.from(text), version: -1 };
  }

  /** The record is decoded completely before any check: a truncated body is -5 in any case. */
  #single(request: WriteRequest, zxid: Zxid, timeMs: number): SubTxn | ErrorCode {
    const { op, sessionId, authInfo } = request;
    const change = this.#change;
    switch (op) {
      case OpCode.create:
      case OpCode.create2:
      case OpCode.createContainer: {
        const create = CreateRequest.read(this.#reader);
        return change.create(
          op,
          create,
          null,
          sessionId,
          this.#check(request, create.flags),
          authInfo,
          zxid,
          timeMs,
        );
      }
      case OpCode.createTTL: {
        const create = CreateTTLRequest.read(this.#reader);
        return change.create(
          op,
          create,
          create.ttl,
          sessionId,
          this.#check(request),
          authInfo,
          zxid,
          timeMs,
        );
      }
      case OpCode.delete: {
        const { path, version } = DeleteRequest.read(this.#reader);
        const denied = this.#check(request);
        return denied === ErrorCode.OK ? change.delete(path, version, authInfo, zxid) : denied;
      }
      case OpCode.setData: {
        const { path, data, version } = SetDataRequest.read(this.#reader);
        const denied = this.#check(request);
        return denied === ErrorCode.OK
          ? change.setData(path, data, version, authInfo, zxid, timeMs)
          : denied;
      }
      default:
        return ErrorCode.UNIMPLEMENTED;
    }
  }

  /** Whether this session may write through that server. `flags`: of a create. */
  #check({ sessionId, owner }: WriteRequest, flags = 0): ErrorCode {
    const denied = this.#tracker.check(sessionId, owner);
    const mayBeLocal =
      this.#localSessions && !this.#tracker.has(sessionId) && !this.#ended.has(sessionId);
    if (denied !== ErrorCode.SESSIONEXPIRED || !mayBeLocal) return denied;
    return isEphemeral(flags) ? ErrorCode.EPHEMERALONLOCALSESSION : ErrorCode.OK;
  }

  #ofMulti(request: WriteRequest, op: ChangeOp, zxid: Zxid, timeMs: number): SubTxn | ErrorCode {
    const denied = this.#check(request, "flags" in op ? op.flags : 0);
    const change = this.#change;
    const { sessionId, authInfo } = request;
    switch (op.type) {
      case OpCode.createTTL:
        return change.create(op.type, op, op.ttl, sessionId, denied, authInfo, zxid, timeMs);
      case OpCode.create:
      case OpCode.create2:
      case OpCode.createContainer:
        return change.create(op.type, op, null, sessionId, denied, authInfo, zxid, timeMs);
      default:
        if (denied !== ErrorCode.OK) return denied;
    }
    switch (op.type) {
      case OpCode.delete:
        return change.delete(op.path, op.version, authInfo, zxid);
      case OpCode.setData:
        return change.setData(op.path, op.data, op.version, authInfo, zxid, timeMs);
      case OpCode.check:
        return change.check(op.path, op.version, authInfo);
    }
  }

  /**
   * Prepares all ops or none. If one fails, every op becomes an error: 0 before it, its own code,
   * -2 after it. The caller keeps or reverts the changes.
   */
  #multi(request: WriteRequest, zxid: Zxid, timeMs: number): TxnBody | ErrorCode {
    const ops = readMultiRequest(this.#reader);
    if (ops.some(isRead)) return ErrorCode.MARSHALLINGERROR;
    const txns: SubTxn[] = [];
    this.records.begin();
    for (const op of ops as readonly ChangeOp[]) {
      const made = this.#ofMulti(request, op, zxid, timeMs);
      if (typeof made === "number") {
        this.records.rollBack();
        return { type: OpCode.multi, txns: failedMulti(ops.length, txns.length, made) };
      }
      txns.push(made);
    }
    return { type: OpCode.multi, txns };
  }

  /** A session that has expired has no owner any more, so the leader itself can close it. */
  #closeSession({ sessionId, owner }: WriteRequest, zxid: Zxid): TxnBody | ErrorCode {
    if (this.#tracker.check(sessionId, owner) === ErrorCode.SESSIONMOVED) {
      return ErrorCode.SESSIONMOVED;
    }
    const { nodes, pending } = this.#change.endSession(sessionId, zxid);
    this.#tracker.setClosing(sessionId);
    if (this.#localSessions) this.#remember(sessionId);
    const paths = closingPaths(this.#database.tree, nodes, pending, this.#maxListBytes);
    return { type: OpCode.closeSession, paths };
  }

  #remember(ended: SessionId): void {
    this.#ended.add(ended);
    if (this.#ended.size <= MAX_ENDED) return;
    for (const oldest of this.#ended) {
      this.#ended.delete(oldest);
      return;
    }
  }
}

type ChangeOp = Exclude<
  MultiOp,
  { readonly type: typeof OpCode.getData | typeof OpCode.getChildren }
>;

function isRead(op: MultiOp): boolean {
  return op.type === OpCode.getData || op.type === OpCode.getChildren;
}

function failedMulti(length: number, culprit: number, code: ErrorCode): SubTxn[] {
  return Array.from({ length }, (_, index) => {
    if (index === culprit) return { type: OpCode.error, err: code };
    return {
      type: OpCode.error,
      err: index < culprit ? ErrorCode.OK : ErrorCode.RUNTIMEINCONSISTENCY,
    };
  });
}

const LENGTH_BYTES = 4;

/**
 * The paths listed in a closeSession txn. The servers that apply it delete these and all other
 * nodes of the session, so a shorter list has the same result. The list is needed when a log is
 * replayed over a fuzzy snapshot in which some nodes are already missing: the parent's pzxid must
 * still be updated (ZOOKEEPER-3145), for which one child per parent is sufficient.
 *
 * Returns all paths if they fit into `maxBytes`; otherwise one child of each parent, then others
 * while there is room. `pending`: nodes that are not in the tree yet.
 */
function closingPaths(
  tree: DataTree,
  nodes: OwnedNodes,
  pending: readonly string[],
  maxBytes: number,
): string[] {
  const paths: string[] = [];
  let left = maxBytes;
  const fits = (pathBytes: number): boolean => {
    const size = LENGTH_BYTES + pathBytes;
    if (size > left) return false;
    left -= size;
    return true;
  };
  for (const node of nodes.oneOfEachParent) {
    if (fits(tree.pathBytes(node))) paths.push(tree.path(node));
  }
  for (const path of oneOfEachParentFirst(pending)) {
    if (fits(Buffer.byteLength(path))) paths.push(path);
  }
  for (const node of nodes.others) {
    if (!fits(tree.pathBytes(node))) break;
    paths.push(tree.path(node));
  }
  return paths;
}

function oneOfEachParentFirst(paths: readonly string[]): string[] {
  const parents = new Set<string>();
  const others: string[] = [];
  const first = paths.filter((path) => {
    const before = parents.size;
    parents.add(path.slice(0, path.lastIndexOf("/")));
    if (parents.size === before) others.push(path);
    return parents.size > before;
  });
  return first.concat(others);
}

/** Some errors are found before the session is checked, and an empty multi checks nothing. */
function mayLackSessionCheck(body: TxnBody | ErrorCode): boolean {
  if (typeof body === "number") return true;
  if (body.type !== OpCode.multi) return false;
  const [first] = body.txns;
  return (
    first === undefined || (first.type === OpCode.error && first.err !== ErrorCode.SESSIONMOVED)
  );
}
