/**
 * Decides which connection is read in a turn of the event loop, and for how long, so that no client
 * can keep the others waiting. It can delay a connection but never reorder its requests: `Requests`
 * executes them, and keeps the order within a session.
 *
 * The scheduler counts *work*, which is the estimated time of a request in µs (cost.ts).
 *
 * - A connection is *paused* when it has used its share of the turn, or exceeds one of the
 *   `RequestLimits`. Paused connections are resumed at the end of a turn, longest waiting first.
 * - A request is *costly* if it takes a large part of a turn by itself. The costly requests of all
 *   connections share one budget per turn. One that does not fit is *deferred*: its connection is
 *   paused, and the request is executed first when the connection is resumed.
 * - A client is *interactive* if it sends few requests and waits for each answer. While there is
 *   one, the other clients get smaller shares, which keeps its latency low.
 */

import { assert } from "../../../common/assert.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import { threshold } from "../../../common/threshold.ts";
import type { ClientConnection } from "../connection/client-connection.ts";
import { canBePaused, isPaused } from "../connection/connection-table.ts";
import type { Connections } from "../connection/connections.ts";
import { isRunnable, type PendingRequest } from "../connection/request-queue.ts";
import { answerBytes } from "../read/answer-size.ts";
import { isSetWatches, MIN_PREFETCH_BYTES, type Reads } from "../read/reads.ts";
import {
  isThrottlable,
  kindOf,
  OP_OFFSET,
  REQUEST_HEADER_BYTES,
  RequestKind,
} from "../request-kinds.ts";
import type { ServingOptions } from "../serving-options.ts";
import {
  COSTLY_WORK,
  isCostly,
  MAX_RESUMED_REQUESTS,
  MAX_WORK_PER_CONNECTION,
  MAX_WORK_PER_TURN,
  mayBeCostly,
  WORK_OF_EVENT,
  WORK_OF_REMOVED_NODE,
  WORK_OF_VISITED_NODE,
  WORK_OF_WRITE,
  workOfIdentities,
  workOfLogin,
  workOfRead,
  workOfWrite,
} from "./cost.ts";
import { RequestLimits } from "./request-limits.ts";

/** Requests that take less than this count only for their connection, not for the turn. */
const NOTABLE_WORK = threshold("notable work", 50, 2);

/**
 * A client is interactive if it caused some work in a turn, but less than this. Pings cause none.
 */
const INTERACTIVE_WORK = 30;

/** For this long, the server expects the next request of an interactive client. */
const INTERACTIVE_MS = 1000;

/** Meanwhile the work of other clients' reads is multiplied by this, which shortens their turns. */
const YIELDING_WEIGHT = 10;

/** Executes the requests whose turn has come. */
export interface Executor {
  /** Monotonic time in ms. */
  readonly nowMs: number;

  /** Whether the connection takes requests in its current state. */
  accepts(connection: ClientConnection): boolean;

  /** The opcode of the request that begins at `start`; an unknown one if the server refuses it. */
  opOf(bytes: Buffer, start: number): number;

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

/** One object schedules all connections of a server. */
export class Scheduler {
  readonly #options: ServingOptions;
  readonly #connections: Connections;
  readonly #reads: Reads;
  readonly #executor: Executor;
  readonly #limits: RequestLimits;

  /** Connections that are not being read, in the order in which they will be resumed. */
  #paused: ClientConnection[] = [];

  /** Number of the current turn. */
  #turn = 1;

  /** How much of this turn's budget for costly requests has been used. */
  #costlyWork = 0;

  /** Whether a costly request is waiting. Later ones must then wait too, or it might starve. */
  #isCostlyWaiting = false;

  /**
   * Number of costly writes that are not applied yet. Only one is admitted at a time, because txns
   * that are committed together are also applied together.
   */
  #costlyWrites = 0;

  /** The client that was last seen to be interactive, and until when the others yield to it. */
  #interactive: ClientConnection | null = null;
  #interactiveUntilMs = 0;

  /** The server's count of watch events after the last txn. */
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
    if (connection.account.isBeingRead) return;
    connection.account.isBeingRead = true;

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
      connection.account.isBeingRead = false;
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
   * Resumes paused connections, as far as the turn's limit allows. `markActive` is called for
   * paused clients that must count as alive, because their pings are unread like their other
   * requests. Returns whether another turn must be scheduled.
   */
  endTurn(markActive: (connection: ClientConnection) => void): boolean {
    const needsAnotherTurn = this.#paused.length > 0 && this.#resumeAll(markActive);

    this.#turn++;
    this.#costlyWork = 0;
    return needsAnotherTurn;
  }

  /** The connection has ended. To be called before its queue is discarded. */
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
   * Whether the read with the record `bytes[start, end)` may be answered now. If fifty clients each
   * list half a million children, most of them wait, and other clients are served in between.
   */
  admitsRead(op: number, bytes: Buffer, start: number, end: number): boolean {
    if (!mayBeCostly(op)) return true;

    const { database } = this.#options;
    const replyBytes = answerBytes(database.tree, op, bytes, start, end);
    const work = workOfRead(op, end - start, replyBytes, database);
    if (work < COSTLY_WORK.value) return true;

    // A long setWatches is always deferred: it is done in steps, one each time it is resumed.
    if (isSetWatches(op)) return false;

    return this.#admitsCostly(work, RequestKind.read);
  }

  /**
   * Whether the head of the queue may be answered now. If not, the executor is told to `advance` in
   * a later turn.
   */
  admitsQueued(connection: ClientConnection, head: PendingRequest): boolean {
    // A costly read pauses its connection, so it is the last request in the queue. Only such a read
    // can be postponed, since only a paused connection is visited again.
    if (!isCostly(head) || head.next !== null || !isPaused[connection.state]) return true;
    if (this.#isBudgetUsed) return false;

    // Of a setWatches, only one step is done in this turn.
    this.#costlyWork += isSetWatches(head.op) ? COSTLY_WORK.value : head.work;
    const isUnfinished = this.#reads.continueSetWatches(connection, head);
    return !isUnfinished;
  }

  /** Estimates the write's cost, and returns whether it may be submitted now. */
  admitsWrite(connection: ClientConnection, request: PendingRequest): boolean {
    const { op, bytes, start, end } = request;
    const { account, login } = connection;

    const ownWork =
      workOfWrite(op, bytes, start, end, login.identityBytes) + this.#workOfRemovals(request);
    request.work = ownWork + account.workOfEvents + workOfIdentities(login);

    const needsBudget = ownWork >= COSTLY_WORK.value && mayBeCostly(op);
    if (needsBudget && !this.#admitsCostly(ownWork, RequestKind.write)) return false;

    // Nobody may keep the costly requests of others waiting with a stream of costly writes.
    return !(isCostly(request) && this.#isCostlyWaiting);
  }

  /** A request of a few bytes can remove a large subtree, so the tree decides what it costs. */
  #workOfRemovals({ keeperWrite }: PendingRequest): number {
    if (keeperWrite === null) return 0;

    const maxNodes = Math.ceil(MAX_WORK_PER_TURN.value / WORK_OF_REMOVED_NODE);
    return keeperWrite.removedNodes(this.#options.database.tree, maxNodes) * WORK_OF_REMOVED_NODE;
  }

  // ---- cost accounting

  /** Counts the work for nodes that a read has looked at, which its answer may leave out. */
  visited({ account }: ClientConnection, nodes: number): void {
    account.work += account.weight * nodes * WORK_OF_VISITED_NODE;
  }

  /** Estimates the cost of a read that will be queued or deferred. */
  estimateRead(request: PendingRequest): void {
    const { op, bytes, start, end } = request;
    const replyBytes = answerBytes(this.#options.database.tree, op, bytes, start, end);

    request.chargeBytes += replyBytes;
    request.work = workOfRead(op, end - start, replyBytes, this.#options.database);
  }

  /** Counts the work of a read that was answered. */
  answered(
    connection: ClientConnection,
    op: number,
    recordBytes: number,
    replyBytes: number,
  ): void {
    const work = workOfRead(op, recordBytes, replyBytes, this.#options.database);
    connection.account.work += connection.account.weight * work;

    const countedAtAdmission = work >= COSTLY_WORK.value && mayBeCostly(op);
    if (work < NOTABLE_WORK.value || countedAtAdmission) return;

    // If this read has used up the turn's budget, its client must wait for a later turn.
    this.#costlyWork += work;
    if (this.#isBudgetUsed) connection.account.work += MAX_WORK_PER_CONNECTION.value;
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
   * A txn was applied, and the watch events since the last txn are charged to its writer.
   * `connection`: that of the txn's session, if the session is connected to this server.
   */
  applied(connection: ClientConnection | undefined): void {
    const { watchesFired } = this.#options.counters;
    if (connection !== undefined) {
      connection.account.workOfEvents = (watchesFired - this.#eventsBefore) * WORK_OF_EVENT;
    }
    this.#eventsBefore = watchesFired;
  }

  /**
   * A write of this server was committed. A costly one uses up the turn's budget, so that the next
   * one is prepared in a later turn, and other clients need not wait for both.
   */
  committed(write: PendingRequest): void {
    if (isCostly(write)) this.#costlyWork = Math.max(this.#costlyWork, MAX_WORK_PER_TURN.value + 1);
  }

  /** The request leaves its connection's queue. */
  dequeued(request: PendingRequest): void {
    if (isCostly(request) && kindOf(request.op) === RequestKind.write) this.#costlyWrites--;
  }

  /** Whether this turn's budget for costly requests is used up. */
  get #isBudgetUsed(): boolean {
    return this.#costlyWork > MAX_WORK_PER_TURN.value;
  }

  /** Takes `work` from the turn's budget, unless the request must wait. `kind`: a RequestKind. */
  #admitsCostly(work: number, kind: number): boolean {
    const followsCostlyWrite = kind === RequestKind.write && this.#costlyWrites > 0;
    if (this.#isBudgetUsed || followsCostlyWrite) this.#isCostlyWaiting = true;
    if (this.#isCostlyWaiting) return false;

    this.#costlyWork += work;
    return true;
  }

  /** Starts the connection's account for this turn. Its last turn shows if it is interactive. */
  #beginTurnOf(connection: ClientConnection): void {
    const { nowMs } = this.#executor;
    const { account, queue } = connection;

    const isInteractive = account.work > 0 && account.work < INTERACTIVE_WORK && queue.length === 0;
    if (isInteractive) {
      this.#interactive = connection;
      this.#interactiveUntilMs = nowMs + INTERACTIVE_MS;
    }

    const mustYield = connection !== this.#interactive && nowMs < this.#interactiveUntilMs;
    account.turn = this.#turn;
    account.work = 0;
    account.weight = mustYield ? YIELDING_WEIGHT : 1;
  }

  /** @throws JuteError if the client sends something that is not a request */
  #readFrames(connection: ClientConnection): void {
    const { decoder } = connection;
    const executor = this.#executor;
    const limits = this.#limits;

    // All requests that are read now have waited for the same time.
    const isLate = limits.isLate(connection.account.waitingSinceMs, executor.nowMs);

    // The first request is not prefetched, because usually there is no other.
    for (let framesToPrefetch = 1; executor.accepts(connection); framesToPrefetch--) {
      if (limits.isFull && canBePaused[connection.state]) {
        this.#pause(connection);
        return;
      }

      // The nodes that the next requests will read are loaded into the processor's cache together.
      if (framesToPrefetch === 0 && decoder.pendingBytes >= MIN_PREFETCH_BYTES) {
        decoder.peek();
        framesToPrefetch = this.#reads.prefetch(decoder.bytes, decoder.start, decoder.end);
      }

      const isComplete = decoder.next();
      const { bytes, start, end } = decoder;

      // A large request is judged as soon as its length is known, before its bytes fill the memory.
      if (limits.countsLarge) {
        const refusal = limits.reserveLarge(
          connection,
          isComplete ? end - start : decoder.awaitedFrameBytes,
        );
        if (refusal !== null) {
          this.#connections.drop(connection, refusal);
          return;
        }
      }

      if (!isComplete) {
        connection.inputExhausted();
        return;
      }

      this.#options.counters.packetsReceived++;
      connection.counters.received++;
      if (end - start < REQUEST_HEADER_BYTES) {
        throw new JuteError("TRUNCATED", `A request of ${end - start} bytes`, end - start);
      }

      if (isLate && isThrottlable(executor.opOf(bytes, start))) {
        const xid = bytes.readInt32BE(start);
        executor.throttle(connection, xid, bytes.readInt32BE(start + OP_OFFSET));
      } else {
        executor.received(connection, bytes, start, end);
      }

      if (limits.isExceededBy(connection)) this.#pause(connection);
    }
  }

  #pause(connection: ClientConnection): void {
    if (!canBePaused[connection.state]) return;

    // If the connection is paused again at once, its unread requests have waited since before.
    const { account } = connection;
    account.waitingSinceMs = Math.min(account.waitingSinceMs, this.#executor.nowMs);

    this.#connections.step(connection, "PAUSED");
    this.#paused.push(connection);
  }

  /** Returns whether a connection is left that waits for nothing but another turn. */
  #resumeAll(markActive: (connection: ClientConnection) => void): boolean {
    const paused = this.#paused;
    this.#paused = [];
    this.#isCostlyWaiting = false;

    const { counters } = this.#options;
    const maxOutstanding = counters.outstanding + MAX_RESUMED_REQUESTS.value;
    const stillPaused: ClientConnection[] = [];
    let work = 0;
    let needsAnotherTurn = false;

    for (const connection of paused) {
      if (!isPaused[connection.state]) continue;
      const { account, queue } = connection;

      const isTurnFull = work > MAX_WORK_PER_TURN.value || counters.outstanding > maxOutstanding;
      const awaitsTurn = isTurnFull || this.#awaitsTurn(connection);

      // A costly read that `admitsQueued` has postponed comes before anything new is read.
      if (!awaitsTurn && isRunnable(queue.head)) this.#executor.advance(connection);

      if (awaitsTurn || !this.#mayResume(connection)) {
        needsAnotherTurn ||= awaitsTurn || isRunnable(queue.head);
        this.#isCostlyWaiting ||= isCostly(account.deferred);

        // The client's answers may wait for a lease, which needs a ping, which is unread until
        // those answers are sent. The client has accepted all earlier output, so it counts as
        // alive.
        if (!awaitsTurn && connection.unflushedBytes > 0 && !connection.hasBacklog) {
          markActive(connection);
        }

        stillPaused.push(connection);
        continue;
      }

      markActive(connection);
      this.#resume(connection);
      work += account.work;
      needsAnotherTurn ||=
        account.work > MAX_WORK_PER_CONNECTION.value || isCostly(account.deferred);
    }

    // Connections that were resumed and paused again go to the end of the line.
    this.#paused = stillPaused.concat(this.#paused);
    return needsAnotherTurn;
  }

  /**
   * Whether the connection has had its share of this turn, or its next request does not fit into
   * it.
   */
  #awaitsTurn({ account: { turn, work, deferred }, queue }: ClientConnection): boolean {
    if (turn === this.#turn && work > MAX_WORK_PER_CONNECTION.value) return true;
    return this.#isBudgetUsed && (isRunnable(queue.head) || isCostly(deferred));
  }

  #mayResume(connection: ClientConnection): boolean {
    // A postponed read, such as a setWatches with steps left, goes on only while its connection is
    // paused. A request behind it would have it answered as if it were complete.
    if (isRunnable(connection.queue.head)) return false;

    const { deferred } = connection.account;
    if (deferred !== null) {
      if (this.#executor.isBlocked(connection)) return false;

      const isCostlyWrite = isCostly(deferred) && kindOf(deferred.op) === RequestKind.write;
      if (isCostlyWrite && this.#costlyWrites > 0) return false;
    }

    return this.#limits.allowsResuming(connection);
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
    // A request that has waited too long is refused, unless a part of it has been executed.
    const isLate =
      isThrottlable(request.op) && this.#limits.isLate(request.receivedMs, this.#executor.nowMs);
    if (isLate && !this.#reads.isSettingWatches(connection)) {
      this.#executor.throttle(connection, request.xid, request.op);
      return;
    }

    // A long setWatches takes one step, and is deferred again.
    const isUnfinished = this.#reads.continueSetWatches(connection, request);
    if (isUnfinished) {
      this.#costlyWork += COSTLY_WORK.value;
      this.defer(connection, request);
      return;
    }

    if (isCostly(request)) this.#costlyWork += request.work;
    this.#executor.execute(connection, request);
  }
}
