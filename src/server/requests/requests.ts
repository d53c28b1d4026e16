import type { ServerConnectionHot } from "../../../spec/connection/server-connection.machine.ts";
import type { HandlersOf } from "../../common/charts/hot-handlers.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { JuteError } from "../../common/protocol/jute/jute-reader.ts";
import { OpCode, Xid } from "../../common/protocol/opcodes.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import type { ApplyResult } from "../tree/database.ts";
import type { ClientConnection } from "./connection/client-connection.ts";
import { canBePaused, connectionTable, isPaused } from "./connection/connection-table.ts";
import type { Connections } from "./connection/connections.ts";
import type { Logins } from "./connection/logins.ts";
import { beginReply, endReply } from "./connection/reply.ts";
import { isCostly, isRunnable, KeptBytes, PendingRequest } from "./connection/request-queue.ts";
import { answerBytes } from "./read/answer-size.ts";
import { isSetWatches, LOOK_AHEAD_FROM_BYTES, type Reads } from "./read/reads.ts";
import { isThrottlable, kindOf, mayBeCostly, RequestKind } from "./request-kinds.ts";
import { COSTLY_WORK, Turn, WORK_OF_WRITE, workOfIdentities, workOfRead, workOfWrite } from "./scheduler/cost.ts";
import { PausedConnections } from "./scheduler/paused-connections.ts";
import { HIGH_WATER_BYTES, overflows, RequestLimits } from "./scheduler/request-limits.ts";
import type { ServingOptions } from "./serving-options.ts";
import type { Upstream } from "./upstream.ts";
import { Orphans } from "./write/orphaned-writes.ts";
import { saysSessionMoved, writeTxnReply } from "./write/txn-reply.ts";

const NOTHING = Buffer.alloc(0);

/** The chart's hot event: one request as bytes. The state determines how it is handled. */
interface ConnectionFunctions {
  REQUEST(connection: ClientConnection, bytes: Buffer, start: number, end: number): void;
}

/**
 * The requests of established sessions. A read is executed at once unless a write or sync of its own session precedes
 * it; replies are sent in the order of the requests (CommitProcessor, FinalRequestProcessor).
 */
export class Requests {
  /** Monotonic time, read once per chunk or txn, because reading the clock for each request would be noticeable. */
  nowMs = 0;
  readonly orphans = new Orphans();
  readonly #options: ServingOptions;
  readonly #connections: Connections;
  readonly #reads: Reads;
  readonly #logins: Logins;
  readonly #kept = new KeptBytes();
  /** By state of a connection; undefined if it accepts no requests. */
  readonly #onRequest: readonly (ConnectionFunctions["REQUEST"] | undefined)[];
  readonly #limits: RequestLimits;
  #upstream: Upstream | null = null;
  /** Whether writes are kept until they are answered, because a leader may die before it has executed them. */
  #keepsWrites = false;
  /** Syncs that wait for the ensemble; their connections may have ended. */
  #syncs: { readonly connection: ClientConnection; readonly request: PendingRequest }[] = [];
  readonly #heldBack: PausedConnections;
  readonly #turn = new Turn();

  constructor(options: ServingOptions, connections: Connections, reads: Reads, logins: Logins) {
    this.#options = options;
    this.#connections = connections;
    this.#reads = reads;
    this.#limits = new RequestLimits(options.config, options.counters);
    const handlers: HandlersOf<ServerConnectionHot, ConnectionFunctions> = {
      "connection.request": this.#request,
      "connection.credentials": (connection, bytes, start, end) => logins.request(connection, bytes, start, end),
    };
    this.#onRequest = connectionTable.functions<ConnectionFunctions, "REQUEST">("REQUEST", handlers);
    this.#logins = logins;
    this.#heldBack = new PausedConnections(this.#turn, this.#limits, {
      advance: (connection) => this.#advance(connection),
      resumeReading: (connection) => {
        connections.step(connection, "LET_GO");
        this.#resume(connection);
        this.take(connection);
        if (!isPaused[connection.state]) connection.waitingSinceMs = Number.POSITIVE_INFINITY;
      },
    });
  }

  /** Submits all unanswered requests to the leader. `newEpoch`: whether a different leader may have received them. */
  open(upstream: Upstream, newEpoch: boolean): void {
    this.#options.audit?.abandon();
    this.#upstream = upstream;
    this.#keepsWrites = upstream.mode !== "standalone";
    this.nowMs = this.#options.environment.monotonicMs();
    for (const connection of this.#connections.all.values())
      if (connection.queue.head !== null) this.#submitAgain(connection, newEpoch);
  }

  /** Writes and syncs wait for the next role. */
  suspend(): void {
    this.#upstream = null;
    this.#syncs = [];
    this.#keepsWrites = true;
  }

  close(): void {
    this.#upstream = null;
    this.orphans.clear();
    this.#syncs = [];
    this.#heldBack.clear();
    this.#turn.writesUnderWay = 0;
  }

  /** Processes all requests that have arrived, as long as the connection may be read. */
  take(connection: ClientConnection): void {
    if (connection.parsing) return;
    connection.parsing = true;
    if (connection.turn !== this.#turn.number) this.#turn.serves(connection, this.nowMs);
    const { decoder } = connection;
    const { countsLarge, throttles } = this.#limits;
    // All requests that are taken now have waited for the same time.
    const late = connection.waitingSinceMs < this.nowMs && this.#limits.isLate(connection.waitingSinceMs, this.nowMs);
    try {
      // The first request is not prefetched, because usually there is no other.
      for (let prefetched = 1; ; prefetched--) {
        const request = this.#onRequest[connection.state];
        if (request === undefined) break;
        if (throttles && this.#limits.full && canBePaused[connection.state]) {
          this.#holdBack(connection);
          break;
        }
        if (prefetched === 0 && decoder.pending >= LOOK_AHEAD_FROM_BYTES) {
          decoder.peek();
          prefetched = this.#reads.prefetch(decoder.bytes, decoder.start, decoder.end);
        }
        const whole = decoder.next();
        if (countsLarge) {
          const refusal = this.#limits.refuses(connection, whole ? decoder.end - decoder.start : decoder.awaited);
          if (refusal !== null) return this.#connections.drop(connection, refusal);
        }
        if (!whole) {
          connection.mayBeAbandoned &&= decoder.pending > 0 || decoder.awaited > 0;
          break;
        }
        this.#options.counters.packetsReceived++;
        connection.counters.received++;
        const length = decoder.end - decoder.start;
        if (length < 8) throw new JuteError("TRUNCATED", `A request of ${length} bytes`, length);
        (late ? this.#lateRequest : request).call(this, connection, decoder.bytes, decoder.start, decoder.end);
        if (this.#limits.exceededBy(connection)) this.#holdBack(connection);
      }
    } catch (error) {
      // An invalid frame length, or a truncated header or auth packet: nothing after it can be trusted.
      if (!(error instanceof JuteError)) throw error;
      this.#options.counters.malformedRequests++;
      this.#connections.drop(connection, error.message);
    } finally {
      connection.parsing = false;
    }
  }

  /** The turn ends. See PausedConnections.resumeReading. */
  endTurn(heard: (connection: ClientConnection) => void): boolean {
    this.nowMs = this.#options.environment.monotonicMs();
    const again = this.#heldBack.connections.length > 0 && this.#heldBack.resumeReading(heard);
    this.#turn.end();
    return again;
  }

  /** Continues with the request at which it was held back. */
  #resume(connection: ClientConnection): void {
    const { stash } = connection;
    if (stash === null) return;
    const { xid, op, bytes, start, end, receivedMs } = stash;
    connection.stash = null;
    const late = isThrottlable(op) && this.#limits.isLate(receivedMs, this.nowMs);
    if (late && !this.#reads.hasRest(connection)) return this.#refuse(connection, xid, op);
    if (this.#reads.leavesRest(connection, stash)) {
      this.#turn.costly += COSTLY_WORK;
      connection.stash = stash;
      return this.#holdBack(connection);
    }
    if (isCostly(stash)) this.#turn.costly += stash.work;
    if (kindOf(op) === RequestKind.write) this.#submit(connection, stash, bytes, start, end);
    else this.#answer(connection, xid, op, bytes, start, end, receivedMs);
  }

  /** A write of the session was applied: replies if it came from this connection, then executes waiting reads. */
  committed(connection: ClientConnection | undefined, txn: Txn, result: ApplyResult): void {
    this.#options.audit?.applied(txn, result);
    if (this.orphans.size > 0 && this.orphans.take(txn)) return;
    const head = connection?.queue.head;
    if (connection === undefined || head === undefined || head === null) return;
    // The write was sent through another server, before the client moved here.
    if (head.xid !== txn.cxid || !head.forwarded || head.op === OpCode.sync) return;
    if (txn.type === OpCode.closeSession && head.op !== OpCode.closeSession) return;
    this.nowMs = this.#options.environment.monotonicMs();
    if (isCostly(head)) this.#turn.fill();
    this.#shift(connection);
    // The client is connected to another server now, so it gets no answer here.
    if (saysSessionMoved(txn)) return this.#connections.end(connection);
    const writer = connection.output();
    const size = writeTxnReply(writer, txn, result, this.#options.database);
    this.replied(connection, head.op, head.xid, txn.zxid, size, head.receivedMs);
    this.#advance(connection);
  }

  /** Answers the last submitted request with an error, without a txn. False: earlier answers must go first. */
  answerHere(connection: ClientConnection, op: number, error: number): boolean {
    const { queue } = connection;
    const { head } = queue;
    if (head?.op !== op) return false;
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
    request.completed = true;
    // The connection has ended in the meantime, so its queue is empty.
    if (connection.queue.length === 0) return;
    connection.queue.syncs--;
    this.nowMs = this.#options.environment.monotonicMs();
    this.#advance(connection);
  }

  /** The connection no longer represents its session: discards its requests, but remembers the writes in progress. */
  forget(connection: ClientConnection): void {
    const { queue } = connection;
    for (let request = queue.head; request !== null; request = request.next) {
      if (request.forwarded && request.op !== OpCode.sync) this.orphans.add(connection.sessionId, request.xid);
      if (request.submitted && isCostly(request)) this.#turn.writesUnderWay--;
    }
    this.#limits.release(connection);
    this.#options.counters.outstanding -= queue.length;
    connection.counters.outstanding = 0;
    connection.stash = null;
    queue.clear();
  }

  #request(connection: ClientConnection, bytes: Buffer, start: number, end: number): void {
    const xid = bytes.readInt32BE(start);
    const op = bytes.readInt32BE(start + 4);
    const kind = kindOf(op);
    if (kind === RequestKind.write) return this.#write(connection, xid, op, bytes, start + 8, end);
    if (mayBeCostly(op) && this.#mustWait(connection, xid, op, bytes, start + 8, end)) return;
    // Without a leader, pings are answered before waiting writes, so that the client knows that this server runs.
    const ahead = connection.queue.head === null || (op === OpCode.ping && this.#upstream === null);
    if (kind === RequestKind.read && ahead) {
      return this.#answer(connection, xid, op, bytes, start + 8, end, this.nowMs);
    }
    switch (kind) {
      case RequestKind.auth:
      case RequestKind.sasl:
        return this.#logins.request(connection, bytes, start, end);
      case RequestKind.read:
        return this.#enqueue(connection, xid, op, bytes, start + 8, end);
      case RequestKind.sync:
        return this.#sync(connection, xid, bytes, start + 8, end);
      default:
        // Answered in order; then the connection is closed, because the request type is unknown.
        this.#connections.step(connection, "LAST_REQUEST");
        this.#enqueue(connection, xid, op, bytes, start + 8, end);
        return this.#advance(connection);
    }
  }

  #lateRequest(connection: ClientConnection, bytes: Buffer, start: number, end: number): void {
    const op = bytes.readInt32BE(start + 4);
    if (isThrottlable(op)) this.#refuse(connection, bytes.readInt32BE(start), op);
    else this.#request(connection, bytes, start, end);
  }

  /** Refuses a request, by default because it has waited too long. Earlier requests are answered first. */
  #refuse(connection: ClientConnection, xid: number, op: number, code: number = ErrorCode.THROTTLEDOP): void {
    if (code === ErrorCode.THROTTLEDOP) this.#options.counters.throttledOps++;
    const request = new PendingRequest(xid, op, this.nowMs, NOTHING, 0, 0, 0);
    request.refusal = code;
    this.#push(connection, request);
    this.#advance(connection);
  }

  /** A client that is still there learns the present zxid from the answer, so its next connection is not in doubt. */
  #refuseAbandoned(connection: ClientConnection, xid: number, op: number): void {
    this.#connections.step(connection, "LAST_REQUEST");
    this.#refuse(connection, xid, op, ErrorCode.CONNECTIONLOSS);
  }

  /**
   * Whether a costly read must wait for a later turn, because enough costly requests were executed in this one. So
   * if fifty clients each list half a million children, other clients are served in between.
   */
  #mustWait(connection: ClientConnection, xid: number, op: number, bytes: Buffer, start: number, end: number): boolean {
    // Requests after a write wait until it is applied; the connection is not read until then.
    if (connection.queue.head !== null) return false;
    const work = this.#reads.workOf(op, bytes, start, end);
    if (work < COSTLY_WORK) return false;
    // A long setWatches continues over several turns, each starting when reading is resumed.
    if (!isSetWatches(op) && this.#turn.takes(work, false)) return false;
    connection.stash = this.#kept.request(xid, op, this.nowMs, bytes, start, end, end - start, work);
    this.#holdBack(connection);
    return true;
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
    const size = this.#reads.answer(connection, op === OpCode.ping ? Xid.ping : xid, op, bytes, at, end);
    this.#options.counters.reads++;
    if (size > HIGH_WATER_BYTES) connection.longAnswerBytes = Math.max(connection.longAnswerBytes, size);
    this.#turn.answered(connection, op, workOfRead(op, end - at, size, this.#options.database));
    this.replied(connection, op, xid, this.#options.database.lastProcessedZxid, size, receivedMs);
  }

  #answerCode(connection: ClientConnection, { op, xid, receivedMs }: PendingRequest, code: number, zxid: number): void {
    const writer = connection.output();
    const size = endReply(writer, beginReply(writer, xid, zxid), code);
    this.replied(connection, op, xid, zxid, size, receivedMs);
  }

  /** Called after an answer of `size` bytes was written to the connection's output. */
  replied(connection: ClientConnection, op: number, xid: number, zxid: number, size: number, receivedMs: number): void {
    const { nowMs } = this;
    const latencyMs = this.#options.counters.answered(op, kindOf(op) === RequestKind.write, size, receivedMs, nowMs);
    connection.counters.sent++;
    connection.counters.answered(op, xid, zxid, nowMs, latencyMs);
    connection.written();
  }

  // ---- requests that wait

  #write(connection: ClientConnection, xid: number, op: number, bytes: Buffer, start: number, end: number): void {
    if (connection.mayBeAbandoned) return this.#refuseAbandoned(connection, xid, op);
    const own = workOfWrite(op, bytes, start, end, connection.identityBytes);
    const mustWait = own >= COSTLY_WORK && mayBeCostly(op) && !this.#turn.takes(own, true);
    const work = own + connection.workOfEvents + workOfIdentities(connection);
    // After a sync: the commit could overtake it; a read between the two would then see a write that was sent after it.
    // Besides, nobody may keep the costly requests of others waiting with a stream of costly writes.
    if (mustWait || connection.queue.syncs > 0 || (work >= COSTLY_WORK && this.#turn.someWait)) {
      connection.stash = this.#kept.request(xid, op, this.nowMs, bytes, start, end, end - start, work);
      return this.#holdBack(connection);
    }
    const request = this.#keepsWrites
      ? this.#kept.request(xid, op, this.nowMs, bytes, start, end, end - start, work)
      : new PendingRequest(xid, op, this.nowMs, NOTHING, 0, 0, end - start, work);
    this.#submit(connection, request, bytes, start, end);
  }

  /** The request's record is `bytes[start, end)`. */
  #submit(connection: ClientConnection, request: PendingRequest, bytes: Buffer, start: number, end: number): void {
    this.#options.counters.writes++;
    connection.work += WORK_OF_WRITE + request.work;
    if (isCostly(request)) this.#turn.writesUnderWay++;
    if (request.op === OpCode.closeSession) this.#connections.step(connection, "LAST_REQUEST");
    this.#await(connection, request);
    this.#forward(connection, request, bytes, start, end);
  }

  #sync(connection: ClientConnection, xid: number, bytes: Buffer, start: number, end: number): void {
    const request = this.#kept.request(xid, OpCode.sync, this.nowMs, bytes, start, end, end - start);
    this.#await(connection, request);
    connection.queue.syncs++;
    connection.work += workOfIdentities(connection);
    this.#forward(connection, request, bytes, start, end);
  }

  #enqueue(connection: ClientConnection, xid: number, op: number, bytes: Buffer, start: number, end: number): void {
    const answer = answerBytes(this.#options.database.tree, op, bytes, start, end);
    const work = workOfRead(op, end - start, answer, this.#options.database);
    this.#push(connection, this.#kept.request(xid, op, this.nowMs, bytes, start, end, end - start + answer, work));
  }

  /** Answers requests at the head of the queue, up to the next one that the ensemble must answer. */
  #advance(connection: ClientConnection): void {
    const { queue } = connection;
    for (let head = queue.head; head !== null; head = queue.head) {
      if (!isRunnable(head)) return;
      // No requests follow a costly read, because the connection was held back with it.
      if (isCostly(head) && head.next === null && isPaused[connection.state]) {
        if (this.#turn.isFull) return;
        this.#turn.costly += isSetWatches(head.op) ? COSTLY_WORK : head.work;
        if (this.#reads.leavesRest(connection, head)) return;
      }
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
      this.#answer(connection, head.xid, head.op, head.bytes, head.start, head.end, head.receivedMs);
      if (overflows(connection))
        return this.#connections.disconnect(connection, "it does not read its answers", connection.unsent);
    }
  }

  #push(connection: ClientConnection, request: PendingRequest): void {
    this.#options.counters.outstanding++;
    connection.counters.outstanding++;
    connection.queue.push(request);
  }

  #shift(connection: ClientConnection): void {
    const { queue } = connection;
    if (queue.head?.submitted && isCostly(queue.head)) this.#turn.writesUnderWay--;
    this.#options.counters.outstanding--;
    connection.counters.outstanding--;
    queue.shift();
  }

  /** Adds a request that the ensemble will answer. */
  #await(connection: ClientConnection, request: PendingRequest): void {
    request.submitted = true;
    request.authInfo = connection.authInfo;
    this.#push(connection, request);
  }

  /** Sends the request to the leader, if there is one. Its record is `bytes[start, end)`. */
  #forward(connection: ClientConnection, request: PendingRequest, bytes: Buffer, start: number, end: number): void {
    const upstream = this.#upstream;
    if (upstream === null) return;
    request.forwarded = true;
    const { xid: cxid, op, authInfo } = request;
    const { sessionId } = connection;
    const ask = { sessionId, cxid, op, body: bytes.subarray(start, end), authInfo, owner: upstream.serverId };
    if (upstream.mode !== "read-only") this.#options.audit?.asked(connection, ask);
    if (op !== OpCode.sync) return upstream.submit(ask);
    this.#syncs.push({ connection, request });
    upstream.sync(ask);
  }

  /**
   * The history of a new epoch is complete and applied here, so a write that it has not answered was not executed and
   * never will be. In the same epoch, the leader may still have it.
   */
  #submitAgain(connection: ClientConnection, newEpoch: boolean): void {
    if (!newEpoch && connection.queue.hasForwardedWrite) return this.#connections.end(connection);
    // A request that is refused at once leaves the queue.
    for (const request of connection.queue.requests())
      if (request.submitted && !request.completed)
        this.#forward(connection, request, request.bytes, request.start, request.end);
  }

  #holdBack(connection: ClientConnection): void {
    if (!canBePaused[connection.state]) return;
    connection.waitingSinceMs = Math.min(connection.waitingSinceMs, this.nowMs);
    this.#connections.step(connection, "HELD_BACK");
    this.#heldBack.add(connection);
  }
}
