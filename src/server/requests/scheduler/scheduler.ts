/**
 * Decides which connection is read in a turn of the event loop, and for how long, so that no client
 * can keep the others waiting. It can delay a connection but never reorder its requests: the order
 * within a session is in requests.ts.
 */

import { assert } from "../../../common/assert.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import type { ClientConnection } from "../connection/client-connection.ts";
import { canBePaused, isPaused } from "../connection/connection-table.ts";
import type { Connections } from "../connection/connections.ts";
import { isRunnable, type PendingRequest } from "../connection/request-queue.ts";
import { answerBytes } from "../read/answer-size.ts";
import { isSetWatches, LOOK_AHEAD_FROM_BYTES, type Reads } from "../read/reads.ts";
import { isThrottlable, kindOf, RequestKind } from "../request-kinds.ts";
import type { ServingOptions } from "../serving-options.ts";
import {
  COSTLY_WORK,
  isCostly,
  mayBeCostly,
  WAITING_OF_PAUSED,
  WORK_OF_EVENT,
  WORK_OF_PAUSED,
  WORK_OF_TURN,
  WORK_OF_WRITE,
  workOfIdentities,
  workOfLogin,
  workOfRead,
  workOfWrite,
} from "./cost.ts";
import { RequestLimits } from "./request-limits.ts";

/** Requests that take less than this count only for their connection, not for the turn. */
const NOTABLE_WORK = 50;
/**
 * A client that caused less work than this in a turn, but not only pings, is interactive: it waits
 * for each answer.
 */
const INTERACTIVE_WORK = 30;
/** The server expects the next request of an interactive client for so long. */
const INTERACTIVE_MS = 1000;
/** Meanwhile, the reads of other clients count so many times, which makes their turns shorter. */
const WEIGHT_BESIDE_INTERACTIVE = 10;

/** Executes the requests whose turn has come. */
export interface Executor {
  /** Monotonic time in ms. */
  readonly nowMs: number;
  /** Whether the connection takes requests in its present state. */
  accepts(connection: ClientConnection): boolean;
  /** Handles the next request, whose header and record are `bytes[start, end)`. */
  received(connection: ClientConnection, bytes: Buffer, start: number, end: number): void;
  /** Whether the connection's deferred request must still wait for earlier ones. */
  isBlocked(connection: ClientConnection): boolean;
  /** Executes the request that was deferred. */
  execute(connection: ClientConnection, request: PendingRequest): void;
  /** Refuses the next request, which has waited longer than `throttledOpWaitTime`. */
  throttle(connection: ClientConnection, xid: number, op: number): void;
  /** Answers the requests at the head of the connection's queue. */
  advance(connection: ClientConnection): void;
}

export class Scheduler {
  readonly #options: ServingOptions;
  readonly #connections: Connections;
  readonly #reads: Reads;
  readonly #executor: Executor;
  readonly #limits: RequestLimits;
  /** Connections that are not read at present, in the order in which they will be resumed. */
  #paused: ClientConnection[] = [];
  /** Number of the present turn, and the work of its costly requests. */
  #turn = 1;
  #costlyWork = 0;
  /** A costly request had to wait, so later ones must wait too. */
  #costlyWaits = false;
  /**
   * Costly writes that are not applied yet. There is only one at a time, because txns that are
   * committed together are also applied together.
   */
  #costlyWrites = 0;
  #interactive: ClientConnection | null = null;
  #interactiveUntilMs = 0;
  /** Number of watch events up to the last txn. */
  #eventsBefore = 0;

  constructor(options: ServingOptions, connections: Connections, reads: Reads, executor: Executor) {
    this.#options = options;
    this.#connections = connections;
    this.#reads = reads;
    this.#executor = executor;
    this.#limits = new RequestLimits(options.config, options.counters);
  }

  // ---- reading, pausing and resuming

  /** Passes the requests that have arrived to the executor, until the connection must be paused. */
  read(connection: ClientConnection): void {
    if (connection.account.parsing) return;
    connection.account.parsing = true;
    if (connection.account.turn !== this.#turn) this.#beginTurnOf(connection);
    try {
      this.#readFrames(connection);
    } catch (error) {
      // An invalid frame length, or a truncated header or auth packet: nothing after it can be
      // trusted.
      if (!(error instanceof JuteError)) throw error;
      this.#options.counters.malformedRequests++;
      this.#connections.drop(connection, error.message);
    } finally {
      connection.account.parsing = false;
    }
  }

  /**
   * Pauses the connection. When it is resumed, this request is executed before any other is read.
   */
  defer(connection: ClientConnection, request: PendingRequest): void {
    assert(connection.account.deferred === null, "Nothing is read after a deferred request.");
    connection.account.deferred = request;
    this.#pause(connection);
  }

  /**
   * Resumes paused connections, as far as the turn's limit allows. `heard` is called for clients
   * that have sent data meanwhile, because their pings are unread too. Returns whether another turn
   * must be scheduled.
   */
  endTurn(heard: (connection: ClientConnection) => void): boolean {
    const again = this.#paused.length > 0 && this.#resumeAll(heard);
    this.#turn++;
    this.#costlyWork = 0;
    return again;
  }

  /** Called before the connection's queue is discarded. */
  forget(connection: ClientConnection): void {
    for (let request = connection.queue.head; request !== null; request = request.next) {
      this.dequeued(request);
    }
    this.#limits.release(connection);
    connection.account.deferred = null;
  }

  /** All connections have been dropped. */
  clear(): void {
    this.#paused = [];
    this.#costlyWrites = 0;
  }

  // ---- admission: whether a request may be executed in this turn

  /**
   * Whether the read with the record `bytes[start, end)` may be answered now. So if fifty clients
   * each list half a million children, other clients are served in between.
   */
  admitsRead(op: number, bytes: Buffer, start: number, end: number): boolean {
    if (!mayBeCostly(op)) return true;
    const { database } = this.#options;
    const work = workOfRead(
      op,
      end - start,
      answerBytes(database.tree, op, bytes, start, end),
      database,
    );
    // A long setWatches continues over several turns, each starting when the connection is resumed.
    return work < COSTLY_WORK.value || (!isSetWatches(op) && this.#admitsCostly(work, false));
  }

  /**
   * Whether the head of the queue may be answered now. If not, the executor is told to `advance` in
   * a later turn.
   */
  admitsQueued(connection: ClientConnection, head: PendingRequest): boolean {
    // No requests follow a costly read, because the connection was paused with it.
    if (!isCostly(head) || head.next !== null || !isPaused[connection.state]) return true;
    if (this.#isFull) return false;
    this.#costlyWork += isSetWatches(head.op) ? COSTLY_WORK.value : head.work;
    return !this.#reads.leavesRest(connection, head);
  }

  /** Estimates the write's cost, and returns whether it may be submitted now. */
  admitsWrite(connection: ClientConnection, request: PendingRequest): boolean {
    const own = workOfWrite(
      request.op,
      request.bytes,
      request.start,
      request.end,
      connection.login.identityBytes,
    );
    request.work = own + connection.account.workOfEvents + workOfIdentities(connection.login);
    if (own >= COSTLY_WORK.value && mayBeCostly(request.op) && !this.#admitsCostly(own, true)) {
      return false;
    }
    // Nobody may keep the costly requests of others waiting with a stream of costly writes.
    return !(isCostly(request) && this.#costlyWaits);
  }

  // ---- cost accounting

  /** Estimates the cost of a read that will be queued or deferred. */
  estimateRead(request: PendingRequest): void {
    const { op, bytes, start, end } = request;
    const answer = answerBytes(this.#options.database.tree, op, bytes, start, end);
    request.charge += answer;
    request.work = workOfRead(op, end - start, answer, this.#options.database);
  }

  /** A read was answered. If this fills the turn, its client must wait for a later one. */
  answered(
    connection: ClientConnection,
    op: number,
    recordBytes: number,
    replyBytes: number,
  ): void {
    const work = workOfRead(op, recordBytes, replyBytes, this.#options.database);
    connection.account.work += connection.account.weight * work;
    const countedAtAdmission = work >= COSTLY_WORK.value && mayBeCostly(op);
    if (work < NOTABLE_WORK || countedAtAdmission) return;
    this.#costlyWork += work;
    if (this.#isFull) connection.account.work += WORK_OF_TURN.value;
  }

  /** An auth or SASL request was received. */
  loginReceived(connection: ClientConnection, op: number, recordBytes: number): void {
    connection.account.work += workOfLogin(op, recordBytes, connection.login.authInfo.length);
  }

  /** A write or a sync was submitted to the ensemble. */
  submitted(connection: ClientConnection, request: PendingRequest): void {
    const isSync = kindOf(request.op) === RequestKind.sync;
    connection.account.work += isSync
      ? workOfIdentities(connection.login)
      : WORK_OF_WRITE + request.work;
    if (isCostly(request)) this.#costlyWrites++;
  }

  /**
   * A txn was applied. `connection`: that of its session, if the session is connected to this
   * server.
   */
  applied(connection: ClientConnection | undefined): void {
    const { watchesFired } = this.#options.counters;
    if (connection !== undefined) {
      connection.account.workOfEvents = (watchesFired - this.#eventsBefore) * WORK_OF_EVENT;
    }
    this.#eventsBefore = watchesFired;
  }

  /**
   * After a costly write, the next one is prepared in a later turn, so that others need not wait
   * for both.
   */
  committed(write: PendingRequest): void {
    if (isCostly(write)) this.#costlyWork = Math.max(this.#costlyWork, WORK_OF_PAUSED + 1);
  }

  /** The request leaves its connection's queue. */
  dequeued(request: PendingRequest): void {
    if (isCostly(request) && kindOf(request.op) === RequestKind.write) this.#costlyWrites--;
  }

  get #isFull(): boolean {
    return this.#costlyWork > WORK_OF_PAUSED;
  }

  #admitsCostly(work: number, isWrite: boolean): boolean {
    this.#costlyWaits ||= this.#isFull || (isWrite && this.#costlyWrites > 0);
    if (!this.#costlyWaits) this.#costlyWork += work;
    return !this.#costlyWaits;
  }

  #beginTurnOf(connection: ClientConnection): void {
    const { nowMs } = this.#executor;
    if (
      connection.account.work > 0 &&
      connection.account.work < INTERACTIVE_WORK &&
      connection.queue.length === 0
    ) {
      this.#interactive = connection;
      this.#interactiveUntilMs = nowMs + INTERACTIVE_MS;
    }
    connection.account.turn = this.#turn;
    connection.account.work = 0;
    const yields = connection !== this.#interactive && nowMs < this.#interactiveUntilMs;
    connection.account.weight = yields ? WEIGHT_BESIDE_INTERACTIVE : 1;
  }

  #readFrames(connection: ClientConnection): void {
    const { decoder } = connection;
    const executor = this.#executor;
    const limits = this.#limits;
    // All requests that are read now have waited for the same time.
    const late = limits.isLate(connection.account.waitingSinceMs, executor.nowMs);
    // The first request is not prefetched, because usually there is no other.
    for (let prefetched = 1; executor.accepts(connection); prefetched--) {
      if (limits.full && canBePaused[connection.state]) return this.#pause(connection);
      if (prefetched === 0 && decoder.pendingBytes >= LOOK_AHEAD_FROM_BYTES) {
        decoder.peek();
        prefetched = this.#reads.prefetch(decoder.bytes, decoder.start, decoder.end);
      }
      const whole = decoder.next();
      const { bytes, start, end } = decoder;
      if (limits.countsLarge) {
        const refusal = limits.refuses(connection, whole ? end - start : decoder.awaitedFrameBytes);
        if (refusal !== null) return this.#connections.drop(connection, refusal);
      }
      if (!whole) return connection.inputExhausted();
      this.#options.counters.packetsReceived++;
      connection.counters.received++;
      if (end - start < 8) {
        throw new JuteError("TRUNCATED", `A request of ${end - start} bytes`, end - start);
      }
      if (late && isThrottlable(bytes.readInt32BE(start + 4))) {
        executor.throttle(connection, bytes.readInt32BE(start), bytes.readInt32BE(start + 4));
      } else {
        executor.received(connection, bytes, start, end);
      }
      if (limits.exceededBy(connection)) this.#pause(connection);
    }
  }

  #pause(connection: ClientConnection): void {
    if (!canBePaused[connection.state]) return;
    connection.account.waitingSinceMs = Math.min(
      connection.account.waitingSinceMs,
      this.#executor.nowMs,
    );
    this.#connections.step(connection, "PAUSED");
    this.#paused.push(connection);
  }

  #resumeAll(heard: (connection: ClientConnection) => void): boolean {
    const paused = this.#paused;
    this.#paused = [];
    const waiting: ClientConnection[] = [];
    const { counters } = this.#options;
    const mostWaiting = counters.outstanding + WAITING_OF_PAUSED;
    let work = 0;
    let again = false;
    this.#costlyWaits = false;
    for (const connection of paused) {
      if (!isPaused[connection.state]) continue;
      const awaitsTurn =
        work > WORK_OF_PAUSED || counters.outstanding > mostWaiting || this.#awaitsTurn(connection);
      if (!awaitsTurn && isRunnable(connection.queue.head)) this.#executor.advance(connection);
      if (awaitsTurn || !this.#mayResume(connection)) {
        again ||= awaitsTurn || isRunnable(connection.queue.head);
        this.#costlyWaits ||= isCostly(connection.account.deferred);
        // Its answers may wait for a lease, and its pings for those answers. It has accepted all
        // earlier output.
        if (!awaitsTurn && connection.outputOfTurn > 0 && !connection.writing) heard(connection);
        waiting.push(connection);
        continue;
      }
      heard(connection);
      this.#resume(connection);
      work += connection.account.work;
      again ||=
        connection.account.work > WORK_OF_TURN.value || isCostly(connection.account.deferred);
    }
    this.#paused = waiting.concat(this.#paused);
    return again;
  }

  /**
   * Whether the connection has had its share of this turn, or its next request does not fit into
   * it.
   */
  #awaitsTurn({ account: { turn, work, deferred }, queue }: ClientConnection): boolean {
    if (turn === this.#turn && work > WORK_OF_TURN.value) return true;
    return this.#isFull && (isRunnable(queue.head) || isCostly(deferred));
  }

  #mayResume(connection: ClientConnection): boolean {
    const { deferred } = connection.account;
    if (deferred !== null) {
      if (this.#executor.isBlocked(connection)) return false;
      if (
        isCostly(deferred) &&
        kindOf(deferred.op) === RequestKind.write &&
        this.#costlyWrites > 0
      ) {
        return false;
      }
    }
    return this.#limits.allows(connection);
  }

  #resume(connection: ClientConnection): void {
    this.#connections.step(connection, "RESUMED");
    const { deferred } = connection.account;
    connection.account.deferred = null;
    if (deferred !== null) this.#executeDeferred(connection, deferred);
    this.read(connection);
    if (!isPaused[connection.state]) connection.account.waitingSinceMs = Number.POSITIVE_INFINITY;
  }

  #executeDeferred(connection: ClientConnection, request: PendingRequest): void {
    const late =
      isThrottlable(request.op) && this.#limits.isLate(request.receivedMs, this.#executor.nowMs);
    if (late && !this.#reads.hasRest(connection)) {
      return this.#executor.throttle(connection, request.xid, request.op);
    }
    if (this.#reads.leavesRest(connection, request)) {
      this.#costlyWork += COSTLY_WORK.value;
      return this.defer(connection, request);
    }
    if (isCostly(request)) this.#costlyWork += request.work;
    this.#executor.execute(connection, request);
  }
}
