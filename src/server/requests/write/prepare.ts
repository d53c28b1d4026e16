/**
 * Turns the writes of clients into txns (ZooKeeper's PrepRequestProcessor). It runs on a leader or
 * a standalone server, before a txn is proposed.
 *
 * Many txns are under way at once, so a write is checked against the tree as it will be when all
 * earlier txns are applied; `ChangeRecords` keeps that view. This file decodes the request, checks
 * its session and encodes the txn. `PrepareChange` has the checks for each kind of change.
 *
 * A request that fails becomes an error txn. It has a place in the order like any other txn, so its
 * answer cannot overtake the writes that made it fail.
 */

import type { Zxid } from "../../../../spec/vocabulary.ts";
import type { Environment } from "../../../common/io/environment.ts";
import { slabPool } from "../../../common/io/slab.ts";
import { reportProgress } from "../../../common/progress.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { type KeeperChange, keeperMultiTypes } from "../../../common/protocol/keeper.ts";
import { type MultiOp, multiOpTypes, readParts } from "../../../common/protocol/multi.ts";
import { CreateFlags, KeeperOpCode, OpCode } from "../../../common/protocol/opcodes.ts";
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
  START_CXID,
  type SubTxn,
  type Txn,
  type TxnBody,
  takeDataFrom,
} from "../../../common/protocol/txn.ts";
import { threshold } from "../../../common/threshold.ts";
import type { RequestedChange } from "../../config/ensemble/reconfiguration.ts";
import { isEphemeral } from "../../sessions/local-sessions.ts";
import type { SessionTracker } from "../../sessions/session-tracker.ts";
import type { WriteRequest } from "../../sessions/upstream.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { CONFIG_PATH, type Database } from "../../tree/database.ts";
import type { ServingConfig } from "../base/serving-options.ts";
import { ChangeRecords, type OwnedNodes } from "./change-records.ts";
import { PrepareChange } from "./prepare-change.ts";
import { TreeBudget } from "./tree-budget.ts";
import { maxTxnBytes } from "./txn-size.ts";

/**
 * Returns the text of the configuration that a reconfig requests, as it will be from this zxid on,
 * or why it is refused. The reason is logged only if the client `mayChange` the configuration,
 * because other clients could fill the log.
 */
export type Reconfigure = (
  ask: RequestedChange,
  zxid: Zxid,
  mayChange: boolean,
) => string | ErrorCode;

/** A txn that is ready to be proposed. */
export interface Prepared {
  readonly txn: Txn;

  /** Header, record and digest, as written to the log and to PROPOSAL. */
  readonly entry: Buffer;

  /** For the log: the limit of this server that made the request fail; null if there is none. */
  readonly exceededLimit: string | null;
}

/**
 * Stores encoded txns. `keep` returns the entry in memory that is valid as long as it is needed.
 */
export interface EntryKeeper {
  keep(zxid: Zxid, entry: Buffer): Buffer;
}

/** A longer txn gets a slab of its own size, in which it can be kept without another copy. */
const WRITER_SLAB_BYTES = threshold("prepared txns", 8192, 256);

/**
 * Bytes that the txn of one node can have in addition to its request: header, digest, and a
 * sequence number.
 */
const MAX_ADDED_BYTES = 128;

/** Size of the mzxid with which the record of a deleteContainer may end. */
const ZXID_BYTES = 8;

/** One object prepares all txns of one leadership. */
export class Prepare {
  readonly #database: Database;
  readonly #tracker: SessionTracker;
  readonly #environment: Environment;
  readonly #entries: EntryKeeper;

  /** The tree as it will be. The caller tells it which txns have been applied. */
  readonly records: ChangeRecords;

  /** Whether a multi may have the ops of ClickHouse Keeper (`zoetrope.keeperExtensions`). */
  readonly takesKeeperOps: boolean;

  readonly #budget: TreeBudget;
  readonly #change: PrepareChange;
  readonly #maxTxnBytes: number;
  /** Limit for the list of paths in a closeSession txn. */
  readonly #maxListBytes: number;
  readonly #reconfigure: Reconfigure;
  readonly #localSessionsEnabled: boolean;

  readonly #writer = new JuteWriter(WRITER_SLAB_BYTES.value, slabPool);
  readonly #reader = new JuteReader(Buffer.alloc(0));

  constructor(
    database: Database,
    tracker: SessionTracker,
    config: ServingConfig,
    environment: Environment,
    entries: EntryKeeper = { keep: (_, entry) => Buffer.from(entry) },
    reconfigure: Reconfigure = () => ErrorCode.RECONFIGDISABLED,
  ) {
    this.#database = database;
    this.#tracker = tracker;
    this.#environment = environment;
    this.#entries = entries;
    this.#reconfigure = reconfigure;
    this.#localSessionsEnabled = config.localSessionsEnabled;
    this.takesKeeperOps = config.keeperExtensions;

    this.records = new ChangeRecords(database, config.digestEnabled);
    this.#budget = new TreeBudget(database, config);
    this.#change = new PrepareChange(database, this.records, this.#budget, config);
    this.#maxTxnBytes = maxTxnBytes(config);

    // This limit does not use `jute.maxbuffer.extrasize`, because a server with a smaller setting
    // must be able to read the end of a session too.
    this.#maxListBytes = config.juteMaxBuffer - MAX_ADDED_BYTES;
  }

  /**
   * Always returns a txn that every server can read. `timeMs`: wall clock, becomes ctime and mtime.
   * Calls must be in zxid order, and each txn must be applied in that order too, unless `reset` is
   * called.
   */
  prepare(request: WriteRequest, zxid: Zxid, timeMs: number): Prepared {
    let body = this.#tryPrepareBody(request, zxid, timeMs);

    // A write from a session's old server must fail with SESSIONMOVED, whatever else is wrong with
    // it. The new connection may wait with the same xid, and would take any other result for that
    // of its own write.
    const needsSessionCheck = request.cxid > 0 && mayLackSessionCheck(body);
    if (needsSessionCheck && this.#checkSession(request) === ErrorCode.SESSIONMOVED) {
      body = ErrorCode.SESSIONMOVED;
    }

    const writer = this.#writer;
    let txn = this.#encode(request, zxid, timeMs, body);

    // Each op of a multi adds a few bytes, and there may be many thousands. So only the encoded txn
    // shows whether it is too long.
    if (request.op === OpCode.multi) {
      if (writer.offset > this.#maxTxnBytes) {
        this.records.rollBack();
        writer.reset();
        txn = this.#encode(request, zxid, timeMs, ErrorCode.MARSHALLINGERROR);
      }
      this.records.keep();
    }

    const { growthBytes } = this.#change;
    if (growthBytes > 0 && txn.body.type !== OpCode.error) this.#budget.prepared(zxid, growthBytes);

    const entry = this.#entries.keep(zxid, writer.bytes());
    writer.discard();

    // The txn's data still lies in the request's bytes, which are valid only during this call.
    takeDataFrom(entry, txn);
    return { txn, entry, exceededLimit: this.#change.exceededLimit };
  }

  /** Discards pending changes, because the leadership ended or the database was replaced. */
  reset(): void {
    this.records.reset();
    this.#budget.reset();
  }

  /** Like `#prepareBody`, but a request that is too long or malformed results in an error. */
  #tryPrepareBody(request: WriteRequest, zxid: Zxid, timeMs: number): TxnBody | ErrorCode {
    const bytes = request.body;
    this.#reader.reset(bytes, 0, bytes.length);

    const spareBytes = this.#maxTxnBytes - MAX_ADDED_BYTES - bytes.length;
    this.#change.begin(spareBytes, request.op, request.sessionId);
    this.records.lastContentCrc = 0;

    // This server would not accept such a long request from a client. It came through a server with
    // higher limits.
    if (spareBytes < 0) return ErrorCode.MARSHALLINGERROR;

    try {
      return this.#prepareBody(request, zxid, timeMs);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      return ErrorCode.MARSHALLINGERROR;
    }
  }

  /** Makes a txn of the body, or an error txn of the code, and encodes it into `#writer`. */
  #encode(request: WriteRequest, zxid: Zxid, timeMs: number, outcome: TxnBody | ErrorCode): Txn {
    const hasFailed = typeof outcome === "number";
    const body: TxnBody = hasFailed ? { type: OpCode.error, err: outcome } : outcome;
    const digest = hasFailed ? null : this.records.digest();

    // The txn carries the checksum of its node's path and data. A multi would need several.
    const contentCrc = request.op === OpCode.multi ? 0 : this.records.lastContentCrc;

    const txn = makeTxn(request.sessionId, request.cxid, zxid, timeMs, body, digest, contentCrc);
    encodeTxn(this.#writer, txn);
    return txn;
  }

  /**
   * Decodes the request from `#reader`, checks it, and records its changes as pending.
   * @throws JuteError if the request's record is invalid
   */
  #prepareBody(request: WriteRequest, zxid: Zxid, timeMs: number): TxnBody | ErrorCode {
    const { sessionId, owner } = request;

    switch (request.op) {
      case OpCode.createSession: {
        // The upgrade of a local session may arrive after another server has closed that session.
        if (this.#tracker.closed.has(sessionId)) return ErrorCode.SESSIONEXPIRED;

        const { timeOut } = CreateSessionRequest.read(this.#reader);
        const session = { sessionId, timeoutMs: timeOut };
        this.#tracker.add("CREATE_PROPOSED", session, owner, this.#environment.monotonicMs());
        return { type: OpCode.createSession, timeOut };
      }

      case OpCode.closeSession:
        return this.#closeSession(request, zxid);

      // The leader submits these itself, for txns that change nothing. One with MOVE_CXID records
      // that a session has moved to a new connection.
      case OpCode.error:
        if (request.cxid === START_CXID) return ErrorCode.OK;
        return request.cxid === MOVE_CXID ? ErrorCode.SESSIONMOVED : ErrorCode.UNIMPLEMENTED;

      case OpCode.deleteContainer: {
        const path = this.#reader.ustring() ?? "";
        const mzxid = this.#reader.remaining >= ZXID_BYTES ? this.#reader.long() : null;
        return this.#change.deleteContainer(path, mzxid, zxid);
      }

      case OpCode.reconfig:
        return this.#reconfig(request, zxid);

      case OpCode.multi:
        return this.#multi(request, zxid, timeMs);

      case OpCode.setACL: {
        const { path, acl, version } = SetACLRequest.read(this.#reader);
        const sessionError = this.#checkSession(request);
        if (sessionError !== ErrorCode.OK) return sessionError;

        return this.#change.setAcl(path, acl, version, request.authInfo, zxid);
      }

      default:
        return this.#singleChange(request, zxid, timeMs);
    }
  }

  /**
   * The permission to change the configuration is checked last, so an invalid request gets its
   * specific error from any client.
   */
  #reconfig(request: WriteRequest, zxid: Zxid): TxnBody | ErrorCode {
    const reconfig = ReconfigRequest.read(this.#reader);
    const sessionError = this.#checkSession(request);
    if (sessionError !== ErrorCode.OK) return sessionError;

    const mayChange = this.#change.mayWrite(CONFIG_PATH, request.authInfo);
    const text = this.#reconfigure(reconfig, zxid, mayChange);
    if (typeof text !== "string") return text;
    if (!mayChange) return ErrorCode.NOAUTH;

    return { type: OpCode.reconfig, path: CONFIG_PATH, data: Buffer.from(text), version: -1 };
  }

  /**
   * Prepares a create, a delete or a setData. The record is decoded completely before any check, so
   * a truncated one is a MARSHALLINGERROR in any case.
   */
  #singleChange(request: WriteRequest, zxid: Zxid, timeMs: number): SubTxn | ErrorCode {
    const { op, sessionId, authInfo } = request;
    const change = this.#change;

    switch (op) {
      case OpCode.create:
      case OpCode.create2:
      case OpCode.createContainer: {
        let create = CreateRequest.read(this.#reader);

        // Outside a multi, only the opcode makes a container in Apache ZooKeeper. aiozk sets the
        // flag for every parent that it creates, and its users count on those nodes to stay.
        if (op !== OpCode.createContainer && create.flags === CreateFlags.container) {
          create = { ...create, flags: CreateFlags.persistent };
        }

        const sessionError = this.#checkSession(request, create.flags);
        return change.create(op, create, null, sessionId, sessionError, authInfo, zxid, timeMs);
      }

      case OpCode.createTTL: {
        const create = CreateTTLRequest.read(this.#reader);
        const { ttl } = create;
        const sessionError = this.#checkSession(request);
        return change.create(op, create, ttl, sessionId, sessionError, authInfo, zxid, timeMs);
      }

      case OpCode.delete: {
        const { path, version } = DeleteRequest.read(this.#reader);
        const sessionError = this.#checkSession(request);
        if (sessionError !== ErrorCode.OK) return sessionError;

        return change.delete(path, version, authInfo, zxid);
      }

      case OpCode.setData: {
        const { path, data, version } = SetDataRequest.read(this.#reader);
        const sessionError = this.#checkSession(request);
        if (sessionError !== ErrorCode.OK) return sessionError;

        return change.setData(path, data, version, authInfo, zxid, timeMs);
      }

      default:
        return ErrorCode.UNIMPLEMENTED;
    }
  }

  /**
   * Returns OK if the request's session may write through the server that has sent the request.
   * `flags`: those of a create.
   */
  #checkSession(request: WriteRequest, flags = 0): ErrorCode {
    const { sessionId } = request;
    const sessionError = this.#tracker.check(request);
    const mayBeLocal =
      this.#localSessionsEnabled &&
      !this.#tracker.sessions.has(sessionId) &&
      !this.#tracker.closed.has(sessionId);
    if (sessionError !== ErrorCode.SESSIONEXPIRED || !mayBeLocal) return sessionError;

    // An unknown session is taken for a local one, which only its own server knows. It may write,
    // but it may own no node, since nobody would delete the node when the session ends.
    return isEphemeral(flags) ? ErrorCode.EPHEMERALONLOCALSESSION : ErrorCode.OK;
  }

  /** Only a recursive remove becomes several txns. */
  #opOfMulti(
    request: WriteRequest,
    op: ChangeOp,
    zxid: Zxid,
    timeMs: number,
  ): SubTxn | SubTxn[] | ErrorCode {
    const { sessionId, authInfo } = request;
    const change = this.#change;
    const sessionError = this.#checkSession(request, "flags" in op ? op.flags : 0);

    // A create reports invalid flags before an error of the session, so it is given that error.
    switch (op.type) {
      case OpCode.createTTL:
        return change.create(op.type, op, op.ttl, sessionId, sessionError, authInfo, zxid, timeMs);
      case OpCode.create:
      case OpCode.create2:
      case OpCode.createContainer:
        return change.create(op.type, op, null, sessionId, sessionError, authInfo, zxid, timeMs);
    }

    if (sessionError !== ErrorCode.OK) return sessionError;

    switch (op.type) {
      case OpCode.delete:
        return change.delete(op.path, op.version, authInfo, zxid);
      case OpCode.setData:
        return change.setData(op.path, op.data, op.version, authInfo, zxid, timeMs);
      case OpCode.check:
        return change.check(op.path, op.version, authInfo);

      case KeeperOpCode.checkNotExists:
      case KeeperOpCode.checkStat:
        return change.keeperCheck(op, authInfo);
      case KeeperOpCode.createIfNotExists:
        return change.createIfNotExists(op, sessionId, authInfo, zxid, timeMs);
      case KeeperOpCode.tryRemove:
        return change.tryRemove(op.path, op.version, authInfo, zxid);
      case KeeperOpCode.removeRecursive:
        return change.removeRecursive(op.path, op.limit, authInfo, zxid);
    }
  }

  /**
   * Prepares all ops or none. Each op sees the changes of those before it. If all succeed, the
   * caller must still keep or roll back the changes.
   */
  #multi(request: WriteRequest, zxid: Zxid, timeMs: number): TxnBody | ErrorCode {
    const ops = readParts(this.#reader, this.takesKeeperOps ? keeperMultiTypes : multiOpTypes);
    if (ops.some(isRead)) return ErrorCode.MARSHALLINGERROR;

    const txns: SubTxn[] = [];
    const change = this.#change;
    let firstGrowing = -1;
    this.records.begin();

    for (let index = 0; index < ops.length; index++) {
      const outcome = this.#opOfMulti(request, ops[index] as ChangeOp, zxid, timeMs);
      if (typeof outcome === "number") return this.#failMulti(ops.length, index, outcome);
      if (firstGrowing < 0 && change.growthBytes > 0) firstGrowing = index;

      if (Array.isArray(outcome)) {
        for (const txn of outcome) txns.push(txn);
      } else {
        txns.push(outcome);
      }
    }

    change.exceededLimit ??= change.limitAgainstGrowth();
    if (change.exceededLimit !== null) {
      return this.#failMulti(ops.length, firstGrowing, ErrorCode.BADARGUMENTS);
    }
    return { type: OpCode.multi, txns };
  }

  /** Undoes the ops of a multi with `length` ops, of which the one at `index` has failed. */
  #failMulti(length: number, index: number, code: ErrorCode): TxnBody {
    this.records.rollBack();
    this.#change.growthBytes = 0;
    return { type: OpCode.multi, txns: failedMulti(length, index, code) };
  }

  #closeSession(request: WriteRequest, zxid: Zxid): TxnBody | ErrorCode {
    const { sessionId } = request;

    // Only its owner may close a live session. An expired one has no owner, so the leader can.
    if (this.#tracker.check(request) === ErrorCode.SESSIONMOVED) {
      return ErrorCode.SESSIONMOVED;
    }

    // From here on the session's writes are refused, so no ephemeral node can be created after the
    // list of its nodes has been made.
    const { nodes, pending } = this.#change.endSession(sessionId, zxid);
    this.#tracker.send(sessionId, { type: "CLOSE_PROPOSED" });

    const paths = closingPaths(this.#database.tree, nodes, pending, this.#maxListBytes);
    return { type: OpCode.closeSession, paths };
  }
}

/** An op that a multi may contain. The others belong to multiRead, which has the same encoding. */
type ChangeOp = Exclude<
  MultiOp | KeeperChange,
  { readonly type: typeof OpCode.getData | typeof OpCode.getChildren }
>;

function isRead(op: MultiOp | KeeperChange): boolean {
  return op.type === OpCode.getData || op.type === OpCode.getChildren;
}

/**
 * The results of a multi whose op at `failedIndex` has failed. Every op becomes an error: OK before
 * that one, its own `code`, and RUNTIMEINCONSISTENCY after it.
 */
function failedMulti(length: number, failedIndex: number, code: ErrorCode): SubTxn[] {
  return Array.from({ length }, (_, index) => {
    if (index === failedIndex) return { type: OpCode.error, err: code };

    return {
      type: OpCode.error,
      err: index < failedIndex ? ErrorCode.OK : ErrorCode.RUNTIMEINCONSISTENCY,
    };
  });
}

/** Size of the length that precedes each path in a txn. */
const LENGTH_BYTES = 4;

/**
 * The paths listed in a closeSession txn. The servers that apply it delete these and all other
 * nodes of the session, so a shorter list has the same result. The list is needed when a log is
 * replayed over one of Apache's fuzzy snapshots, in which some nodes are already missing: the
 * parent's pzxid must still be updated (ZOOKEEPER-3145), for which one child per parent is enough.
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

  let freeBytes = maxBytes;
  const reserve = (pathBytes: number): boolean => {
    reportProgress();
    const size = LENGTH_BYTES + pathBytes;
    if (size > freeBytes) return false;

    freeBytes -= size;
    return true;
  };

  for (const node of nodes.oneOfEachParent) {
    if (reserve(tree.pathBytes(node))) paths.push(tree.path(node));
  }

  for (const path of oneOfEachParentFirst(pending)) {
    if (reserve(Buffer.byteLength(path))) paths.push(path);
  }

  for (const node of nodes.others) {
    if (!reserve(tree.pathBytes(node))) break;
    paths.push(tree.path(node));
  }

  return paths;
}

/** Reorders the paths so that the first child of each parent precedes all other children. */
function oneOfEachParentFirst(paths: readonly string[]): string[] {
  const parents = new Set<string>();
  const firstChildren: string[] = [];
  const others: string[] = [];

  for (const path of paths) {
    const parent = path.slice(0, path.lastIndexOf("/"));
    if (parents.has(parent)) {
      others.push(path);
    } else {
      parents.add(parent);
      firstChildren.push(path);
    }
  }

  return firstChildren.concat(others);
}

/**
 * Whether this outcome may have come about without a check of the session. Some errors are found
 * before that check, and an empty multi checks nothing.
 */
function mayLackSessionCheck(body: TxnBody | ErrorCode): boolean {
  if (typeof body === "number") return true;
  if (body.type !== OpCode.multi) return false;

  const [first] = body.txns;
  return (
    first === undefined || (first.type === OpCode.error && first.err !== ErrorCode.SESSIONMOVED)
  );
}
