import type { ServerConnectionHot } from "../../../spec/connection/server-connection.machine.ts";
import type { ForwardedWriteEffect } from "../../../spec/serving/forwarded-write.machine.ts";
import { assert, required } from "../../common/assert.ts";
import { UNEXPECTED } from "../../common/charts/compiled-table.ts";
import type { HandlersOf } from "../../common/charts/hot-handlers.ts";
import { confirmSync } from "../../common/protocol/confirmed-sync.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { OpCode, Xid } from "../../common/protocol/opcodes.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import type { ApplyResult } from "../tree/database.ts";
import type { ClientConnection } from "./connection/client-connection.ts";
import { connectionTable } from "./connection/connection-table.ts";
import type { Connections } from "./connection/connections.ts";
import type { Logins } from "./connection/logins.ts";
import { OrphanedWrites } from "./connection/orphaned-writes.ts";
import { beginReply, endReply } from "./connection/reply.ts";
import { isRunnable, KeptBytes, PendingRequest, writeTable } from "./connection/request-queue.ts";
import type { Reads } from "./read/reads.ts";
import { kindOf, RequestKind } from "./request-kinds.ts";
import { type Executor, Scheduler } from "./scheduler/scheduler.ts";
import type { ServingOptions } from "./serving-options.ts";
import type { Upstream } from "./upstream.ts";
import { saysSessionMoved, writeTxnReply } from "./write/txn-reply.ts";

const { events } = writeTable;

/** The chart's hot event: one request as bytes. The state determines how it is handled. */
interface ConnectionFunctions {
  REQUEST(connection: ClientConnection, bytes: Buffer, start: number, end: number): void;
}

/**
 * Keeps the order of each session's requests (CommitProcessor, FinalRequestProcessor). A read is
 * executed at once unless a write or sync of its own session precedes it; replies are sent in the
 * order of the requests. The scheduler decides whose turn it is, and the forwarded-write chart what
 * becomes of a write or a sync.
 */
export class Requests implements Executor {
  /**
   * Monotonic time, read once per chunk or txn, because reading the clock for each request would be
   * noticeable.
   */
  nowMs = 0;
  readonly orphans = new OrphanedWrites();
  readonly scheduler: Scheduler;
  readonly #options: ServingOptions;
  readonly #connections: Connections;
  readonly #reads: Reads;
  readonly #logins: Logins;
  readonly #kept = new KeptBytes();
  /** By state of a connection; undefined if it accepts no requests. */
  readonly #onRequest: readonly (ConnectionFunctions["REQUEST"] | undefined)[];
  #upstream: Upstream | null = null;
  /**
   * Whether writes are kept until they are answered, because a leader may die before it has
   * executed them.
   */
  #keepsWrites = false;
  /** Syncs that wait for the ensemble; their connections may have ended. */
  #syncs: { readonly connection: ClientConnection; readonly request: PendingRequest }[] = [];

  constructor(options: ServingOptions, connections: Connections, reads: Reads, logins: Logins) {
    this.#options = options;
    this.#connections = connections;
    this.#reads = reads;
    this.#logins = logins;
    this.scheduler = new Scheduler(options, connections, reads, this);
    const handlers: HandlersOf<ServerConnectionHot, ConnectionFunctions> = {
      "connection.request": this.#request,
      "connection.credentials": this.#login,
    };
    this.#onRequest = connectionTable.functions<ConnectionFunctions, "REQUEST">(
      "REQUEST",
      handlers,
    );
  }

  /**
   * A role starts, which ends the last one. `newEpoch`: whether the last one had another leader.
   */
  open(upstream: Upstream, newEpoch: boolean): void {
    this.#options.audit?.abandon();
    this.suspend();
    this.#upstream = upstream;
    this.#keepsWrites = upstream.mode !== "standalone";
    this.nowMs = this.#options.environment.monotonicMs();
    this.#stepAll(newEpoch ? events.EPOCH_CHANGED : events.EPOCH_CONTINUED);
  }

  /** Writes and syncs wait for the next role. */
  suspend(): void {
    this.#upstream = null;
    this.#syncs = [];
    this.#keepsWrites = true;
    this.#stepAll(events.LEADER_LOST);
  }

  close(): void {
    this.#upstream = null;
    this.orphans.clear();
    this.#syncs = [];
    this.scheduler.clear();
  }

  // ---- called by the scheduler

  accepts(connection: ClientConnection): boolean {
    return this.#onRequest[connection.state] !== undefined;
  }

  received(connection: ClientConnection, bytes: Buffer, start: number, end: number): void {
    const handle = required(
      this.#onRequest[connection.state],
      "Requests are read only while they are accepted.",
    );
    handle.call(this, connection, bytes, start, end);
  }

  /**
   * A write waits for earlier syncs. Its commit could overtake them, and a read between the two
   * would then see it.
   */
  isBlocked(connection: ClientConnection): boolean {
    return connection.queue.syncs > 0;
  }

  execute(connection: ClientConnection, request: PendingRequest): void {
    const { xid, op, bytes, start, end, receivedMs } = request;
    if (kindOf(op) === RequestKind.write) {
      this.#submit(connection, request);
    } else {
      this.#answer(connection, xid, op, bytes, start, end, receivedMs);
    }
  }

  throttle(connection: ClientConnection, xid: number, op: number): void {
    this.#options.counters.throttledOps++;
    this.#refuse(connection, xid, op, ErrorCode.THROTTLEDOP);
  }

  /**
   * Answers requests at the head of the queue, up to the next one that the ensemble must answer.
   */
  advance(connection: ClientConnection): void {
    const { queue } = connection;
    for (let head = queue.head; head !== null; head = queue.head) {
      if (!isRunnable(head) || !this.scheduler.admitsQueued(connection, head)) return;
      this.#shift(connection);
      if (head.refusal !== ErrorCode.OK) {
        this.#answerCode(connection, head, head.refusal, this.#options.database.lastProcessedZxid);
        if (head.refusal === ErrorCode.CONNECTIONLOSS) return this.#connections.end(connection);
        continue;
      }
      if (kindOf(head.op) === RequestKind.unknown) {
        this.#answerCode(connection, head, ErrorCode.UNIMPLEMENTED, -1);
        return this.#connections.end(connection);
      }
      this.#answer(
        connection,
        head.xid,
        head.op,
        head.bytes,
        head.start,
        head.end,
        head.receivedMs,
      );
      if (connection.overflows) {
        return this.#connections.disconnect(
          connection,
          "it does not read its answers",
          connection.unsent,
        );
      }
    }
  }

  // ---- answers of the ensemble

  /** The connection's requests wait until `moved`. */
  awaitMove(connection: ClientConnection): void {
    const move = new PendingRequest(0, OpCode.createSession, this.nowMs);
    connection.handshake.heldUntilMs = Number.POSITIVE_INFINITY;
    this.#push(connection, move);
    this.#step(connection, move, events.MOVE_QUEUED);
  }

  moved(connection: ClientConnection): void {
    this.nowMs = this.#options.environment.monotonicMs();
    connection.handshake.heldUntilMs = this.nowMs;
    this.#step(
      connection,
      required(connection.queue.head, "A move precedes all requests."),
      events.MOVE_CONFIRMED,
    );
    this.#shift(connection);
    this.advance(connection);
    for (const request of connection.queue.requests()) {
      if (this.#upstream !== null) this.#step(connection, request, events.LEADER_PRESENT);
    }
  }

  /**
   * A write of the session was applied: replies if it came from this connection, then executes
   * waiting reads.
   */
  committed(connection: ClientConnection | undefined, txn: Txn, result: ApplyResult): void {
    this.#options.audit?.applied(txn, result);
    const isOrphan = this.orphans.size > 0 && this.orphans.take(txn);
    const head = connection?.queue.head;
    if (connection === undefined || head === undefined || head === null) return;
    if (
      head.xid !== txn.cxid ||
      (txn.type === OpCode.closeSession && head.op !== OpCode.closeSession)
    ) {
      return;
    }
    // An observer master may have dropped the orphan, so nobody knows whose txn this is.
    if (isOrphan) return this.#connections.end(connection);
    // If the chart expects no txn, the write was sent through another server, before the client
    // moved here.
    if (!this.#step(connection, head, events.COMMITTED)) return;
    this.nowMs = this.#options.environment.monotonicMs();
    this.scheduler.committed(head);
    this.#shift(connection);
    // The client is connected to another server now, so it gets no answer here.
    if (saysSessionMoved(txn)) return this.#connections.end(connection);
    const writer = connection.output();
    const size = writeTxnReply(writer, txn, result, this.#options.database);
    this.replied(connection, head.op, head.xid, txn.zxid, size, head.receivedMs);
    this.advance(connection);
  }

  /**
   * Answers the last submitted request with an error, without a txn. False: earlier answers must go
   * first.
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
    this.#answerCode(connection, head, error, this.#options.database.lastProcessedZxid);
    return true;
  }

  /** The oldest pending sync is complete. */
  synced(): void {
    const sync = this.#syncs.shift();
    if (sync === undefined) return;
    const { connection, request } = sync;
    if (!this.#step(connection, request, events.SYNCED)) return;
    assert(connection.queue.syncs > 0, "A sync is counted until it is complete.");
    connection.queue.syncs--;
    if (this.#upstream?.asksQuorum) confirmSync(request.bytes, request.start, request.end);
    this.nowMs = this.#options.environment.monotonicMs();
    this.advance(connection);
  }

  /**
   * The connection no longer represents its session: discards its requests, but remembers the
   * writes in progress.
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

  #request(connection: ClientConnection, bytes: Buffer, start: number, end: number): void {
    const xid = bytes.readInt32BE(start);
    const op = bytes.readInt32BE(start + 4);
    const at = start + 8;
    switch (kindOf(op)) {
      case RequestKind.read:
        return this.#read(connection, xid, op, bytes, at, end);
      case RequestKind.write:
        return this.#write(connection, new PendingRequest(xid, op, this.nowMs, bytes, at, end));
      case RequestKind.sync:
        return this.#submit(
          connection,
          this.#kept.keep(new PendingRequest(xid, op, this.nowMs, bytes, at, end)),
        );
      case RequestKind.auth:
      case RequestKind.sasl:
        return this.#login(connection, bytes, start, end);
      default:
        // Answered in order; then the connection is closed, because the request type is unknown.
        this.#connections.step(connection, "LAST_REQUEST");
        this.#push(connection, new PendingRequest(xid, op, this.nowMs));
        return this.advance(connection);
    }
  }

  #read(
    connection: ClientConnection,
    xid: number,
    op: number,
    bytes: Buffer,
    at: number,
    end: number,
  ): void {
    // Pings are answered before requests that wait for a leader, or have waited for a move: this
    // server runs.
    const { head } = connection.queue;
    const ahead =
      head === null ||
      (op === OpCode.ping &&
        (this.#upstream === null || head.receivedMs <= connection.handshake.heldUntilMs));
    if (ahead && this.scheduler.admitsRead(op, bytes, at, end)) {
      return this.#answer(connection, xid, op, bytes, at, end, this.nowMs);
    }
    const request = this.#kept.keep(new PendingRequest(xid, op, this.nowMs, bytes, at, end));
    this.scheduler.estimateRead(request);
    if (ahead) {
      this.scheduler.defer(connection, request);
    } else {
      this.#push(connection, request);
    }
  }

  #write(connection: ClientConnection, request: PendingRequest): void {
    if (connection.writeAccess === "superseded") return this.#connections.end(connection);
    if (connection.writeAccess !== "granted") {
      // A client that is still there learns the present zxid from the answer, so its next
      // connection is not in doubt.
      this.#connections.step(connection, "LAST_REQUEST");
      return this.#refuse(connection, request.xid, request.op, ErrorCode.CONNECTIONLOSS);
    }
    if (!this.scheduler.admitsWrite(connection, request) || this.isBlocked(connection)) {
      return this.scheduler.defer(connection, this.#kept.keep(request));
    }
    if (this.#keepsWrites || connection.queue.awaitsMove) {
      return this.#submit(connection, this.#kept.keep(request));
    }
    this.#submit(connection, request);
    request.dropRecord();
  }

  /** Logins are answered at once, before waiting requests. */
  #login(connection: ClientConnection, bytes: Buffer, start: number, end: number): void {
    this.scheduler.loginReceived(connection, bytes.readInt32BE(start + 4), end - start - 8);
    this.#logins.request(connection, bytes, start, end);
  }

  /**
   * Answers with an error instead of executing the request. Earlier requests are answered first.
   */
  #refuse(connection: ClientConnection, xid: number, op: number, code: number): void {
    const request = new PendingRequest(xid, op, this.nowMs);
    request.refusal = code;
    this.#push(connection, request);
    this.advance(connection);
  }

  // ---- requests that this server answers by itself

  #answer(
    connection: ClientConnection,
    xid: number,
    op: number,
    bytes: Buffer,
    at: number,
    end: number,
    receivedMs: number,
  ): void {
    const size = this.#reads.answer(
      connection,
      op === OpCode.ping ? Xid.ping : xid,
      op,
      bytes,
      at,
      end,
    );
    this.#options.counters.reads++;
    connection.answeredWith(size);
    this.scheduler.answered(connection, op, end - at, size);
    this.replied(connection, op, xid, this.#options.database.lastProcessedZxid, size, receivedMs);
  }

  #answerCode(
    connection: ClientConnection,
    { op, xid, receivedMs }: PendingRequest,
    code: number,
    zxid: number,
  ): void {
    const writer = connection.output();
    const size = endReply(writer, beginReply(writer, xid, zxid), code);
    this.replied(connection, op, xid, zxid, size, receivedMs);
  }

  /** Called after an answer of `size` bytes was written to the connection's output. */
  replied(
    connection: ClientConnection,
    op: number,
    xid: number,
    zxid: number,
    size: number,
    receivedMs: number,
  ): void {
    const { nowMs } = this;
    const latencyMs = this.#options.counters.countReply(
      op,
      kindOf(op) === RequestKind.write,
      size,
      receivedMs,
      nowMs,
    );
    connection.counters.sent++;
    connection.counters.countReply(op, xid, zxid, nowMs, latencyMs);
    connection.written();
  }

  // ---- requests that wait

  #push(connection: ClientConnection, request: PendingRequest): void {
    this.#options.counters.outstanding++;
    connection.counters.outstanding++;
    connection.queue.push(request);
  }

  #shift(connection: ClientConnection): void {
    this.scheduler.dequeued(connection.queue.shift());
    this.#options.counters.outstanding--;
    connection.counters.outstanding--;
  }

  /** Adds a write or a sync, which the ensemble will answer. */
  #submit(connection: ClientConnection, request: PendingRequest): void {
    if (request.op === OpCode.sync) {
      connection.queue.syncs++;
    } else {
      this.#options.counters.writes++;
    }
    this.scheduler.submitted(connection, request);
    if (request.op === OpCode.closeSession) this.#connections.step(connection, "LAST_REQUEST");
    request.authInfo = connection.login.authInfo;
    this.#push(connection, request);
    this.#step(
      connection,
      request,
      request.op === OpCode.sync ? events.SYNC_QUEUED : events.WRITE_QUEUED,
    );
    if (this.#upstream !== null && !connection.queue.awaitsMove) {
      this.#step(connection, request, events.LEADER_PRESENT);
    }
  }

  /** Returns false if the event does not concern the request in its present state. */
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

  #stepAll(event: number): void {
    // A step may remove requests from the queue, so the loop needs a copy.
    for (const connection of this.#connections.all.values()) {
      if (!connection.queue.awaitsMove) {
        for (const request of connection.queue.requests()) this.#step(connection, request, event);
      }
    }
  }

  #perform(
    connection: ClientConnection,
    request: PendingRequest,
    effect: ForwardedWriteEffect,
  ): void {
    switch (effect.type) {
      case "request.submit":
        return this.#forward(
          connection,
          request,
          required(this.#upstream, "Requests are forwarded only to a role."),
        );
      case "connection.end":
        return this.#connections.end(connection);
      case "orphan.remember":
        return this.orphans.add(connection.sessionId, request.xid);
      default:
        effect satisfies never;
    }
  }

  #forward(connection: ClientConnection, request: PendingRequest, upstream: Upstream): void {
    const { xid: cxid, op, authInfo, bytes, start, end } = request;
    const { sessionId } = connection;
    const ask = {
      sessionId,
      cxid,
      op,
      body: bytes.subarray(start, end),
      authInfo,
      owner: upstream.serverId,
    };
    if (upstream.mode !== "read-only") this.#options.audit?.asked(connection, ask);
    if (op !== OpCode.sync) return upstream.submit(ask);
    this.#syncs.push({ connection, request });
    upstream.sync(ask);
  }
}
