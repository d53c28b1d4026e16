/**
 * Executes the requests of established sessions, and keeps the order within each session
 * (ZooKeeper's CommitProcessor and FinalRequestProcessor).
 *
 * A write or a sync goes to the *upstream*, which is this server's current role, and waits in its
 * connection's queue until the ensemble has answered. A read is answered at once if that queue is
 * empty, and otherwise waits in it. So replies are sent in the order of the requests, and a read
 * never waits for the writes of other sessions.
 *
 * The `Scheduler` decides whose requests are read next. The forwarded-write chart
 * (spec/serving/forwarded-write.machine.ts) decides what becomes of a write or a sync, also when
 * the leader changes.
 */

import type { ServerConnectionHot } from "../../../spec/connection/server-connection.machine.ts";
import type { ForwardedWriteEffect } from "../../../spec/serving/forwarded-write.machine.ts";
import { assert, required } from "../../common/assert.ts";
import { UNEXPECTED } from "../../common/charts/compiled-table.ts";
import type { HandlersOf } from "../../common/charts/hot-handlers.ts";
import { confirmSync } from "../../common/protocol/confirmed-sync.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { intAt } from "../../common/protocol/jute/jute-reader.ts";
import { FEATURE_FLAGS_PATH } from "../../common/protocol/keeper.ts";
import { OpCode, Xid } from "../../common/protocol/opcodes.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import type { SessionGate } from "../sessions/gate.ts";
import type { Upstream } from "../sessions/upstream.ts";
import type { ApplyResult } from "../tree/database.ts";
import type { Audit } from "./audit.ts";
import {
  kindOf,
  needsKeeperExtensions,
  OP_OFFSET,
  REFUSED_OP,
  REQUEST_HEADER_BYTES,
  RequestKind,
} from "./base/request-kinds.ts";
import type { ServingOptions } from "./base/serving-options.ts";
import type { ClientConnection } from "./connection/client-connection.ts";
import { connectionTable } from "./connection/connection-table.ts";
import type { Connections } from "./connection/connections.ts";
import type { Logins } from "./connection/logins.ts";
import { beginReply, endReply } from "./connection/reply.ts";
import {
  isRunnable,
  PendingRequest,
  RecordCopies,
  writeTable,
} from "./connection/request-queue.ts";
import { asksForFeatures, type KeeperFeatures } from "./keeper/features.ts";
import { answerBytes } from "./read/answer-size.ts";
import type { Reads } from "./read/reads.ts";
import { type Executor, Scheduler } from "./scheduler/scheduler.ts";
import { KeeperWrite } from "./write/keeper-write.ts";
import { saysSessionMoved, writeTxnReply } from "./write/txn-reply.ts";

const { events } = writeTable;

/** The zxid in the reply to a request with an unknown opcode. */
const NO_ZXID = -1;

/** Frequent events of the write-access chart. */
const WRITE = { type: "WRITE" } as const;
const INPUT_EXHAUSTED = { type: "INPUT_EXHAUSTED" } as const;

/** The hot event of a connection's chart: one request as bytes. The state selects the handler. */
interface ConnectionFunctions {
  REQUEST(connection: ClientConnection, bytes: Buffer, start: number, end: number): void;
}

export interface RequestsOptions extends ServingOptions {
  /** null if the audit log is disabled. */
  readonly audit: Audit | null;
}

/** One object executes the requests of all connections of a server. */
export class Requests implements Executor {
  /**
   * Monotonic time, read once per chunk or txn, because reading the clock for each request would be
   * noticeable.
   */
  nowMs = 0;

  readonly scheduler: Scheduler;

  readonly #options: RequestsOptions;
  readonly #connections: Connections;
  readonly #gate: SessionGate<ClientConnection>;
  readonly #reads: Reads;
  readonly #logins: Logins;

  /** null without `zoetrope.keeperExtensions`. */
  readonly #keeper: KeeperFeatures | null;

  readonly #copies = new RecordCopies();

  /** The handler of a request for each state of a connection; undefined if it accepts none. */
  readonly #onRequest: readonly (ConnectionFunctions["REQUEST"] | undefined)[];

  /** null between two roles. */
  #upstream: Upstream | null = null;

  /**
   * Whether the record of a write is kept until the write is answered. It must be submitted again
   * if the leader dies before executing it.
   */
  #keepsWrites = false;

  /** Syncs that wait for the ensemble, oldest first. Their connections may have ended. */
  #syncs: { readonly connection: ClientConnection; readonly request: PendingRequest }[] = [];

  constructor(
    options: RequestsOptions,
    connections: Connections,
    gate: SessionGate<ClientConnection>,
    reads: Reads,
    logins: Logins,
    keeper: KeeperFeatures | null,
  ) {
    this.#options = options;
    this.#connections = connections;
    this.#gate = gate;
    this.#reads = reads;
    this.#logins = logins;
    this.#keeper = keeper;
    this.scheduler = new Scheduler(options, connections, reads, this);

    const handlers: HandlersOf<ServerConnectionHot, ConnectionFunctions> = {
      "connection.request": this.#handleRequest,
      "connection.credentials": this.#login,
    };
    this.#onRequest = connectionTable.functions<ConnectionFunctions, "REQUEST">(
      "REQUEST",
      handlers,
    );
  }

  /**
   * A role starts, and the waiting writes and syncs continue. `newEpoch`: whether its epoch differs
   * from that of the last role.
   */
  open(upstream: Upstream, newEpoch: boolean): void {
    // The last role may not have been suspended, if the new one replaces it directly.
    this.#options.audit?.abandon();
    this.suspend();

    this.#upstream = upstream;
    this.#keepsWrites = upstream.mode !== "standalone";
    if (this.#keeper !== null) this.#keeper.leaderPreparesWrites = upstream.preparesKeeperWrites;
    this.nowMs = this.#options.environment.monotonicMs();

    // In a new epoch, an unanswered write is not in the leader's history, and is submitted again.
    // In the same epoch the leader may still have it, so its connection is ended.
    this.#stepAll(newEpoch ? events.EPOCH_CHANGED : events.EPOCH_CONTINUED);
  }

  /**
   * Writes and syncs wait for the next role. Syncs that were under way are submitted again then.
   */
  suspend(): void {
    this.#upstream = null;
    this.#syncs = [];
    this.#keepsWrites = true;
    this.#stepAll(events.LEADER_LOST);
  }

  /** All connections have been dropped, so nobody waits for an answer any more. */
  close(): void {
    this.#upstream = null;
    this.#syncs = [];
    this.scheduler.clear();
  }

  // ---- called by the scheduler (see `Executor`)

  accepts(connection: ClientConnection): boolean {
    return this.#onRequest[connection.state] !== undefined;
  }

  opOf(bytes: Buffer, start: number): number {
    const op = intAt(bytes, start + OP_OFFSET);
    return this.#keeper === null && needsKeeperExtensions(op) ? REFUSED_OP : op;
  }

  received(connection: ClientConnection, bytes: Buffer, start: number, end: number): void {
    const handle = required(
      this.#onRequest[connection.state],
      "Requests are read only while this server is serving clients.",
    );
    handle.call(this, connection, bytes, start, end);
  }

  inputExhausted(connection: ClientConnection): void {
    if (!connection.hasPartialRequest) this.#gate.fence.send(connection, INPUT_EXHAUSTED);
  }

  mustWait(connection: ClientConnection, request: PendingRequest): boolean {
    const { queue } = connection;
    const { limits } = this.scheduler;

    // A write waits for earlier syncs. Its commit could overtake them, and a read between the two
    // would then see it.
    if (kindOf(request.op) === RequestKind.write) return queue.syncs > 0;

    // A queued read is answered in the time for txns, so a long one stays out of the queue.
    return queue.head !== null && !limits.hasRoomForRead(connection, request);
  }

  execute(connection: ClientConnection, request: PendingRequest): void {
    const { xid, op, bytes, start, end, receivedMs } = request;

    if (kindOf(op) === RequestKind.write) {
      this.#submit(connection, request);
    } else if (connection.queue.head !== null) {
      this.#push(connection, request);
    } else {
      this.#answer(connection, xid, op, bytes, start, end, receivedMs);
      request.dropRecord();
    }
  }

  throttle(connection: ClientConnection, xid: number, op: number): void {
    this.#options.counters.throttledOps++;
    this.#refuse(connection, xid, op, ErrorCode.THROTTLEDOP);
  }

  // ---- answers of the ensemble

  /**
   * Answers requests at the head of the queue, up to the next one that the ensemble must answer.
   */
  #advance(connection: ClientConnection): void {
    const { queue } = connection;

    for (let head = queue.head; head !== null; head = queue.head) {
      if (!isRunnable(head)) return;
      this.#shift(connection);

      if (head.refusal !== ErrorCode.OK) {
        this.#answerWithCode(
          connection,
          head,
          head.refusal,
          this.#options.database.lastProcessedZxid,
        );
        if (head.refusal !== ErrorCode.CONNECTIONLOSS) continue;

        this.#connections.end(connection, "doubtful");
        return;
      }

      if (kindOf(head.op) === RequestKind.unknown) {
        this.#answerWithCode(connection, head, ErrorCode.UNIMPLEMENTED, NO_ZXID);
        this.#connections.end(connection, "unsupported");
        return;
      }

      const { xid, op, bytes, start, end, receivedMs } = head;
      this.#answer(connection, xid, op, bytes, start, end, receivedMs);
      head.dropRecord();

      // A write can make the reads behind it far longer than estimated, within a single turn.
      const { unsentBytes } = connection;
      if (unsentBytes > this.#options.config.clientMemoryBytes) {
        const reason = "its responses exceed zoetrope.clientMemory";
        this.#connections.disconnect(connection, reason, unsentBytes);
        return;
      }
    }
  }

  /**
   * The client gets its session before the *move* is committed, which is the txn that records its
   * new connection. Until then, writes of older connections may still take effect. So a placeholder
   * is queued, behind which the client's requests wait until `moved`.
   */
  awaitMove(connection: ClientConnection): void {
    const move = new PendingRequest(0, OpCode.createSession, this.nowMs);
    connection.handshake.heldUntilMs = Number.POSITIVE_INFINITY;

    this.#push(connection, move);
    this.#step(connection, move, events.MOVE_QUEUED);
  }

  /** The move is committed, so the requests behind its placeholder continue. */
  moved(connection: ClientConnection): void {
    this.nowMs = this.#options.environment.monotonicMs();
    connection.handshake.heldUntilMs = this.nowMs;

    const move = required(
      connection.queue.head,
      "When a session moves to a new connection, the move is first in that connection's queue.",
    );
    this.#step(connection, move, events.MOVE_CONFIRMED);
    this.#shift(connection);

    // The reads at the head are answered, and then the writes and syncs are submitted.
    this.#advance(connection);
    for (const request of connection.queue.requests()) {
      if (this.#upstream !== null) this.#step(connection, request, events.LEADER_PRESENT);
    }
  }

  /**
   * A txn was applied. If it answers the oldest request of its session's `connection`, replies to
   * that request and executes the reads that have waited for it.
   */
  committed(connection: ClientConnection | undefined, txn: Txn, result: ApplyResult): void {
    this.#options.audit?.applied(txn, result);
    const { orphans } = this.#gate;
    const isOrphan = orphans.size > 0 && orphans.take(txn);

    if (connection === undefined) return;
    const { head } = connection.queue;
    if (head === null || head.xid !== txn.cxid) return;

    // When a session expires, the leader closes it with cxid 0, which a request may have as well.
    if (txn.type === OpCode.closeSession && head.op !== OpCode.closeSession) return;

    // An orphaned write has the same xid as this request. A follower that passes an observer's
    // requests on may have dropped the orphan, so nobody knows whose txn this is.
    if (isOrphan) {
      this.#connections.end(connection, "unknownOutcome");
      return;
    }

    // If the chart expects no txn, the write was sent through another server, before the client
    // moved here.
    if (!this.#step(connection, head, events.COMMITTED)) return;

    this.nowMs = this.#options.environment.monotonicMs();
    this.#shift(connection);
    head.dropRecord();

    // The client is connected to another server now, so it gets no answer here.
    if (saysSessionMoved(txn)) {
      this.#connections.end(connection, "moved");
      return;
    }

    const { keeperWrite } = head;
    if (keeperWrite !== null && this.#isUnknownToLeader(txn)) {
      this.#refuseKeeperWrite(connection, head, txn);
      return;
    }

    const size =
      keeperWrite === null
        ? writeTxnReply(connection.output(), txn, result)
        : keeperWrite.writeReply(connection.output(), txn, result);
    this.replied(connection, head.op, head.xid, txn.zxid, size, head.receivedMs);
    this.#advance(connection);
  }

  /** Whether this txn is what a leader without Keeper's extensions makes of such a write. */
  #isUnknownToLeader({ body }: Txn): boolean {
    const isMalformed = body.type === OpCode.error && body.err === ErrorCode.MARSHALLINGERROR;
    return isMalformed && this.#keeper?.leaderPreparesWrites === false;
  }

  /**
   * ClickHouse reads the feature flags only at the start of a session. So its connection is closed
   * after the error, and its next session is offered only what this leader can do.
   */
  #refuseKeeperWrite(connection: ClientConnection, request: PendingRequest, { zxid }: Txn): void {
    this.#connections.warn(
      connection,
      "A request was rejected, and its client was disconnected: the leader does not support " +
        "the writes of ClickHouse Keeper. Set zoetrope.keeperExtensions=true on all servers",
    );
    this.#answerWithCode(connection, request, ErrorCode.UNIMPLEMENTED, zxid);
    this.#connections.end(connection, "unsupported");
  }

  /**
   * Answers the request that is being submitted with an ErrorCode, without a txn: this server is
   * read-only, or the request closes a local session. Returns false, and does nothing, if earlier
   * requests must be answered first.
   */
  answerHere(connection: ClientConnection, op: number, error: number): boolean {
    const { queue } = connection;
    const { head } = queue;
    if (head?.op !== op || !this.#step(connection, head, events.ANSWERED_HERE)) return false;

    if (op === OpCode.sync) {
      queue.syncs--;
      this.#syncs.pop();
    }

    this.#shift(connection);
    this.#answerWithCode(connection, head, error, this.#options.database.lastProcessedZxid);
    return true;
  }

  /** The oldest pending sync is complete. */
  synced(): void {
    const oldest = this.#syncs.shift();
    if (oldest === undefined) return;

    const { connection, request } = oldest;
    if (!this.#step(connection, request, events.SYNCED)) return;

    assert(
      connection.queue.syncs > 0,
      "A connection counts each of its syncs until that sync is answered.",
    );
    connection.queue.syncs--;

    // A client can ask whether a quorum has confirmed its sync. The reply repeats the request's
    // record, so the confirmation is written there.
    if (this.#upstream?.asksQuorum) confirmSync(request.bytes, request.start, request.end);

    this.nowMs = this.#options.environment.monotonicMs();
    this.#advance(connection);
  }

  /**
   * The connection no longer represents its session. Discards its requests; the writes that a
   * leader may have become orphans.
   */
  forget(connection: ClientConnection): void {
    const { queue } = connection;
    for (let request = queue.head; request !== null; request = request.next) {
      this.#step(connection, request, events.CONNECTION_ENDED);
    }

    this.scheduler.forget(connection);
    this.#options.counters.outstanding -= queue.length;
    connection.counters.outstanding = 0;
    queue.clear();
  }

  // ---- new requests

  /** Handles the request whose header and record are `bytes[start, end)`. */
  #handleRequest(connection: ClientConnection, bytes: Buffer, start: number, end: number): void {
    const xid = intAt(bytes, start);
    const op = this.opOf(bytes, start);
    const recordStart = start + REQUEST_HEADER_BYTES;
    connection.dialect ??= this.#dialectOf(connection, op, bytes, recordStart, end);

    // Only ClickHouse's connections admit such long frames, and only for the sake of multiRead.
    if (end - start > this.#options.config.juteMaxBuffer && op !== OpCode.multiRead) {
      this.#refuseLength(connection, xid, op, end - start);
      return;
    }

    switch (kindOf(op)) {
      case RequestKind.read:
        this.#read(connection, xid, op, bytes, recordStart, end);
        return;

      case RequestKind.write:
        this.#write(connection, new PendingRequest(xid, op, this.nowMs, bytes, recordStart, end));
        return;

      case RequestKind.sync: {
        const sync = new PendingRequest(xid, op, this.nowMs, bytes, recordStart, end);
        this.#submit(connection, this.#copies.keep(sync));
        return;
      }

      case RequestKind.auth:
      case RequestKind.sasl:
        this.#login(connection, bytes, start, end);
        return;

      default:
        // An unknown request is answered in its order, and then the connection is closed.
        this.#connections.step(connection, "LAST_REQUEST");
        this.#push(connection, new PendingRequest(xid, op, this.nowMs));
        this.#advance(connection);
    }
  }

  /** The connection stays open, because ClickHouse would repeat the request in a new session. */
  #refuseLength(connection: ClientConnection, xid: number, op: number, bytes: number): void {
    const message =
      `A request was rejected: it is longer than ${this.#options.config.juteMaxBuffer} bytes. ` +
      "Write fewer rows at once, or raise jute.maxbuffer on all servers";
    this.#connections.warn(connection, message, bytes);
    this.#refuse(connection, xid, op, ErrorCode.BADARGUMENTS);
  }

  /**
   * Tells ClickHouse from other clients by its first request; null if this one shows nothing.
   * ClickHouse may send longer frames from then on.
   */
  #dialectOf(
    connection: ClientConnection,
    op: number,
    bytes: Buffer,
    start: number,
    end: number,
  ): ClientConnection["dialect"] {
    if (op === OpCode.ping || op === OpCode.auth || op === OpCode.sasl) return null;
    if (this.#keeper === null || !asksForFeatures(op, bytes, start, end)) return "zookeeper";
    if (this.#options.database.tree.get(FEATURE_FLAGS_PATH) === undefined) {
      connection.decoder.limit = this.#keeper.maxRequestBytes;
      return "keeper";
    }

    // The node may belong to an application, which must go on working as before.
    this.#connections.warn(
      connection,
      `A client gets the data of the real node ${FEATURE_FLAGS_PATH} instead of this server's ` +
        "feature flags. If the client is ClickHouse, delete that node",
    );
    return "zookeeper";
  }

  #read(
    connection: ClientConnection,
    xid: number,
    op: number,
    bytes: Buffer,
    start: number,
    end: number,
  ): void {
    // A ping overtakes requests that wait for a leader, or have waited for a move. Otherwise the
    // client would take this server for dead.
    const { head } = connection.queue;
    const isNext =
      head === null ||
      (op === OpCode.ping &&
        (this.#upstream === null || head.receivedMs <= connection.handshake.heldUntilMs));

    // The usual case, which creates no object for the request.
    if (isNext) {
      this.#answer(connection, xid, op, bytes, start, end, this.nowMs);
      return;
    }

    // The read waits for earlier requests.
    const request = this.#copies.keep(new PendingRequest(xid, op, this.nowMs, bytes, start, end));
    request.chargeBytes += answerBytes(this.#options.database.tree, op, bytes, start, end);
    if (this.mustWait(connection, request)) {
      this.scheduler.defer(connection, request);
    } else {
      this.#push(connection, request);
    }
  }

  /** The request's record still lies in the received chunk, and is copied only if it is needed. */
  #write(connection: ClientConnection, request: PendingRequest): void {
    const verdict = this.#gate.fence.send(connection, WRITE);
    if (verdict === "write.refuse") {
      this.#connections.step(connection, "LAST_REQUEST");
      this.#refuse(connection, request.xid, request.op, ErrorCode.CONNECTIONLOSS);
    }
    if (verdict !== "write.accept") return;

    if (this.#keeper !== null) {
      request.keeperWrite = KeeperWrite.of(request.op, request.bytes, request.start, request.end);
    }

    // A learner sends the client's identities to the leader with each write.
    request.chargeBytes += connection.login.identityBytes;

    if (this.mustWait(connection, request)) {
      this.scheduler.defer(connection, this.#copies.keep(request));
      return;
    }

    if (this.#keepsWrites || connection.queue.awaitsMove) {
      this.#submit(connection, this.#copies.keep(request));
      return;
    }

    // A standalone server is done with the record when the call returns.
    this.#submit(connection, request);
    request.dropRecord();
  }

  /** Logins are answered at once, before waiting requests. */
  #login(connection: ClientConnection, bytes: Buffer, start: number, end: number): void {
    this.#logins.handleRequest(connection, bytes, start, end);
  }

  /**
   * Answers with an error instead of executing the request. Earlier requests are answered first.
   */
  #refuse(connection: ClientConnection, xid: number, op: number, code: number): void {
    const request = new PendingRequest(xid, op, this.nowMs);
    request.refusal = code;
    this.#push(connection, request);
    this.#advance(connection);
  }

  // ---- requests that this server answers by itself

  /** Answers a read, or a completed sync, whose record is `bytes[start, end)`. */
  #answer(
    connection: ClientConnection,
    xid: number,
    op: number,
    bytes: Buffer,
    start: number,
    end: number,
    receivedMs: number,
  ): void {
    const replyXid = op === OpCode.ping ? Xid.ping : xid;
    const size = this.#reads.answer(connection, replyXid, op, bytes, start, end);

    this.#options.counters.reads++;
    this.replied(connection, op, xid, this.#options.database.lastProcessedZxid, size, receivedMs);
  }

  /** Writes a reply that consists only of a header with this ErrorCode. */
  #answerWithCode(
    connection: ClientConnection,
    { op, xid, receivedMs }: PendingRequest,
    code: number,
    zxid: number,
  ): void {
    const writer = connection.output();
    const size = endReply(writer, beginReply(writer, xid, zxid), code);
    this.replied(connection, op, xid, zxid, size, receivedMs);
  }

  /**
   * Counts a reply of `size` bytes. To be called after it was written to the connection's output.
   */
  replied(
    connection: ClientConnection,
    op: number,
    xid: number,
    zxid: number,
    size: number,
    receivedMs: number,
  ): void {
    const { nowMs } = this;
    const isWrite = kindOf(op) === RequestKind.write;
    const latencyMs = this.#options.counters.countReply(op, isWrite, size, receivedMs, nowMs);

    connection.lastReplyMs = nowMs;
    connection.lastReplyOp = op;
    connection.hasUnsentReply = true;
    connection.counters.sent++;
    connection.counters.countReply(op, xid, zxid, nowMs, latencyMs);
    connection.endMessage();
  }

  // ---- requests that wait

  #push(connection: ClientConnection, request: PendingRequest): void {
    this.#options.counters.outstanding++;
    connection.counters.outstanding++;
    connection.queue.push(request);
    this.scheduler.limits.queued(request);
  }

  #shift(connection: ClientConnection): void {
    this.scheduler.limits.dequeued(connection.queue.shift());
    this.#options.counters.outstanding--;
    connection.counters.outstanding--;
  }

  /** Queues a write or a sync, and passes it to the upstream unless it has to wait. */
  #submit(connection: ClientConnection, request: PendingRequest): void {
    const isSync = request.op === OpCode.sync;
    if (isSync) {
      connection.queue.syncs++;
    } else {
      this.#options.counters.writes++;
    }

    if (request.op === OpCode.closeSession) this.#connections.step(connection, "LAST_REQUEST");

    // A later login must not change the outcome of this request.
    request.authInfo = connection.login.authInfo;
    this.#push(connection, request);
    this.#step(connection, request, isSync ? events.SYNC_QUEUED : events.WRITE_QUEUED);

    // Without a role, or behind a move, the request waits for `open` or for `moved`.
    if (this.#upstream !== null && !connection.queue.awaitsMove) {
      this.#step(connection, request, events.LEADER_PRESENT);
    }
  }

  /**
   * Sends an event to the request's forwarded-write chart. Returns false if the event does not
   * concern the request in its current state.
   */
  #step(connection: ClientConnection, request: PendingRequest, event: number): boolean {
    const from = request.state;
    const next = writeTable.next(from, event);
    if (next === UNEXPECTED) return false;

    request.state = next;
    for (const effect of writeTable.effects(from, event)) {
      this.#perform(connection, request, effect);
    }

    return true;
  }

  /**
   * Sends an event to all waiting requests, except those behind a move, which no leader has had.
   */
  #stepAll(event: number): void {
    for (const connection of this.#connections.all.values()) {
      if (connection.queue.awaitsMove) continue;

      // A step may remove requests from the queue, so the loop needs a copy.
      for (const request of connection.queue.requests()) this.#step(connection, request, event);
    }
  }

  #perform(
    connection: ClientConnection,
    request: PendingRequest,
    effect: ForwardedWriteEffect,
  ): void {
    switch (effect.type) {
      case "request.submit":
        return this.#forward(connection, request);
      case "connection.end":
        return this.#connections.end(connection, "unknownOutcome");
      case "orphan.remember":
        return this.#gate.orphans.add(connection.sessionId, request.xid);
      default:
        effect satisfies never;
    }
  }

  #forward(connection: ClientConnection, request: PendingRequest): void {
    const upstream = required(
      this.#upstream,
      "Requests are forwarded only while this server is serving clients.",
    );
    const { xid: cxid, op, authInfo, bytes, start, end } = request;
    const { sessionId } = connection;
    const forwarded = {
      sessionId,
      cxid,
      op,
      body: bytes.subarray(start, end),
      authInfo,
      owner: upstream.serverId,
    };

    // A read-only server refuses the request as it is.
    if (upstream.mode !== "read-only") {
      this.#options.audit?.submitted(connection, forwarded);

      if (request.keeperWrite !== null) {
        forwarded.op = OpCode.multi;
        forwarded.body = request.keeperWrite.asMulti(forwarded.body);
      }
    }

    if (op === OpCode.sync) {
      this.#syncs.push({ connection, request });
      upstream.sync(forwarded);
    } else {
      this.#gate.submit(forwarded);
    }
  }
}
