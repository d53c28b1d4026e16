/**
 * Decides which connection is read in a turn of the event loop, and for how long, so that neither
 * one client nor a crowd can keep the rest of the server waiting. It can delay a connection but
 * never reorder its requests: `Requests` executes them, and keeps the order within a session.
 *
 * - The requests that arrive in a turn have a *slice* of it, which is measured by the clock.
 * - A connection that has requests left then, or exceeds one of the `RequestLimits`, is *paused*:
 *   its socket is not read, and it joins the *line*. At the end of each turn, the line is served
 *   for a second slice, longest waiting first. Each connection gets an equal *share* of that slice.
 * - A single *small* request, such as a ping, does not join the line (small-requests.ts).
 * - A request that was read and cannot be executed yet is *deferred*. Its connection is paused, and
 *   the request is executed first when the connection is resumed.
 *
 * docs/design/scheduling.md gives the reasons.
 */

import { assert } from "../../../common/assert.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { threshold } from "../../../common/threshold.ts";
import { CLIENT_SLICE_MS, TimeSlice } from "../../../common/time-slice.ts";
import { isThrottlable, OP_OFFSET, REQUEST_HEADER_BYTES } from "../base/request-kinds.ts";
import type { ServingOptions } from "../base/serving-options.ts";
import type { ClientConnection } from "../connection/client-connection.ts";
import { canBePaused, isPaused } from "../connection/connection-table.ts";
import type { Connections } from "../connection/connections.ts";
import type { PendingRequest } from "../connection/request-queue.ts";
import { MIN_PREFETCH_BYTES, type Reads } from "../read/reads.ts";
import { RequestLimits } from "./request-limits.ts";
import { hasOneSmallRequest } from "./small-requests.ts";

/**
 * A getData or an exists is so quick that reading the clock for each would be noticeable. So it is
 * read only after this many of them. After any other request it is read at once.
 */
const LOOKUPS_PER_READING = threshold("lookups between clock readings", 32, 1);

/**
 * In one turn, paused connections are resumed until they have added this many waiting requests. So
 * `globalOutstandingLimit` has room for several groups of writes, and the next group can be
 * prepared while the disk writes the last one.
 */
const MAX_RESUMED_REQUESTS = threshold("resumed requests", 250, 1);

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

  /** All complete requests of the connection have been read. */
  inputExhausted(connection: ClientConnection): void;

  /** Whether this request must wait for earlier ones of its client. */
  mustWait(connection: ClientConnection, request: PendingRequest): boolean;

  /** Executes a request that was deferred. */
  execute(connection: ClientConnection, request: PendingRequest): void;

  /** Refuses the next request, which has waited longer than `throttledOpWaitTime`. */
  throttle(connection: ClientConnection, xid: number, op: number): void;
}

/** One object schedules all connections of a server. */
export class Scheduler {
  readonly limits: RequestLimits;

  readonly #options: ServingOptions;
  readonly #connections: Connections;
  readonly #reads: Reads;
  readonly #executor: Executor;
  readonly #slice: TimeSlice;

  /** The paused connections, in the order in which they will be resumed. */
  #line: ClientConnection[] = [];

  /** Whether a connection in the line waits for nothing but its share. */
  #isShareAwaited = false;

  constructor(options: ServingOptions, connections: Connections, reads: Reads, executor: Executor) {
    this.#options = options;
    this.#connections = connections;
    this.#reads = reads;
    this.#executor = executor;
    this.#slice = new TimeSlice(options.stopwatch, CLIENT_SLICE_MS);
    this.limits = new RequestLimits(options.config, options.counters);
  }

  /** Passes the requests that have arrived to the executor, or lets them wait for their turn. */
  read(connection: ClientConnection): void {
    if (connection.account.isBeingRead || !this.#executor.accepts(connection)) return;

    const nowMs = this.#options.stopwatch();
    const isCrowded = this.#slice.isOver(nowMs) || this.#isShareAwaited;
    const mustWait =
      isCrowded &&
      this.#hasRequestToPostpone(connection) &&
      !hasOneSmallRequest(connection.decoder, this.#options.database.tree);

    if (mustWait) {
      this.#awaitShare(connection);
    } else {
      this.#serve(connection, nowMs + CLIENT_SLICE_MS.value);
    }
  }

  /**
   * Pauses the connection. When it is resumed, this request is executed before any other is read.
   */
  defer(connection: ClientConnection, request: PendingRequest): void {
    assert(
      connection.account.deferred === null,
      "No further request of a connection is read while an earlier one is postponed.",
    );
    connection.account.deferred = request;
    this.#pause(connection);
  }

  /**
   * Serves the line. `markActive` is called for each client that is resumed, because its pings were
   * unread like its other requests.
   * @returns whether another turn must be scheduled
   */
  endTurn(markActive: (connection: ClientConnection) => void): boolean {
    this.#slice.renew();
    this.#serveLine(markActive);
    this.#slice.renew();

    return this.#isShareAwaited || this.limits.needsRound;
  }

  /**
   * Called every half tick. A session must not expire because this server does not read its pings.
   * So `markActive` is called for each client that waits for this server. A client that has not
   * taken its answers may be dead, so its socket is read again to find out.
   */
  tick(markActive: (connection: ClientConnection) => void): void {
    for (const connection of this.#line) {
      if (!isPaused[connection.state]) continue;

      if (!connection.isSlowReader) {
        markActive(connection);
      } else if (connection.mayReceiveWhilePaused) {
        this.#connections.setReceiving(connection, { isReceiving: true });
      }
    }

    this.limits.forgetSlowUploads();
  }

  /** The connection has ended. To be called before its queue is discarded. */
  forget(connection: ClientConnection): void {
    for (let request = connection.queue.head; request !== null; request = request.next) {
      this.limits.orphaned(request);
    }

    this.limits.release(connection);
    this.limits.endUpload(connection);
    connection.account.deferred = null;
  }

  /** All connections have been dropped. */
  clear(): void {
    this.#line = [];
    this.#isShareAwaited = false;
  }

  // ---- who is served now

  /** False if the connection cannot be paused, or its next request has not arrived completely. */
  #hasRequestToPostpone({ state, decoder }: ClientConnection): boolean {
    if (!canBePaused[state]) return false;
    return decoder.pendingBytes > 0 && decoder.pendingBytes >= decoder.awaitedFrameBytes;
  }

  /** Resumes paused connections, one after another, until the slice is used up. */
  #serveLine(markActive: (connection: ClientConnection) => void): void {
    this.#isShareAwaited = false;
    this.limits.beginRound();
    if (this.#line.length === 0) return;

    const { counters, stopwatch } = this.#options;
    const line = this.#line;
    this.#line = [];

    // A client gives up if it hears nothing for long, so a longer line means shorter shares.
    const shareMs = CLIENT_SLICE_MS.value / line.length;
    const maxOutstanding = counters.outstanding + MAX_RESUMED_REQUESTS.value;

    const blocked: ClientConnection[] = [];
    let visited = 0;
    for (; visited < line.length; visited++) {
      const connection = line[visited] as ClientConnection;
      if (!isPaused[connection.state]) continue;

      if (!this.#mayResume(connection)) {
        blocked.push(connection);
        continue;
      }

      const nowMs = stopwatch();
      if (this.#slice.isOver(nowMs) || counters.outstanding > maxOutstanding) {
        this.#isShareAwaited = true;
        break;
      }

      // The client is sent away if its session has just expired.
      markActive(connection);
      if (isPaused[connection.state]) this.#resume(connection, nowMs + shareMs);
    }

    // Connections that were resumed and paused again go to the end of the line.
    this.#line = blocked.concat(line.slice(visited), this.#line);
  }

  #mayResume(connection: ClientConnection): boolean {
    const { deferred } = connection.account;
    if (deferred !== null && this.#executor.mustWait(connection, deferred)) return false;

    return this.limits.allowsResuming(connection);
  }

  // ---- pausing and resuming

  #pause(connection: ClientConnection): void {
    if (!canBePaused[connection.state]) return;

    // If the connection is paused again at once, its unread requests have waited since before.
    const { account } = connection;
    account.waitingSinceMs = Math.min(account.waitingSinceMs, this.#executor.nowMs);

    this.#connections.step(connection, "PAUSED");
    this.#line.push(connection);
  }

  #awaitShare(connection: ClientConnection): void {
    this.#pause(connection);
    this.#isShareAwaited = true;
  }

  #resume(connection: ClientConnection, untilMs: number): void {
    this.#connections.step(connection, "RESUMED");
    this.#serve(connection, untilMs);

    if (!isPaused[connection.state]) connection.account.waitingSinceMs = Number.POSITIVE_INFINITY;
  }

  // ---- serving one connection

  /** Executes the connection's requests, until the stopwatch shows `untilMs` or a limit is met. */
  #serve(connection: ClientConnection, untilMs: number): void {
    const { account } = connection;
    account.isBeingRead = true;

    try {
      if (account.deferred !== null) this.#executeDeferred(connection, account.deferred, untilMs);
      this.#readFrames(connection, untilMs);
    } catch (error) {
      // An invalid frame length, or a truncated header or auth packet: nothing after it can be
      // trusted.
      if (!(error instanceof JuteError)) throw error;
      this.#options.counters.malformedRequests++;
      this.#connections.drop(connection, error.message);
    } finally {
      account.isBeingRead = false;
      connection.decoder.copyUnread();
    }
  }

  #executeDeferred(connection: ClientConnection, request: PendingRequest, untilMs: number): void {
    connection.account.deferred = null;

    const isLate =
      isThrottlable(request.op) && this.limits.isLate(request.receivedMs, this.#executor.nowMs);
    if (isLate) {
      this.#executor.throttle(connection, request.xid, request.op);
    } else {
      this.#executor.execute(connection, request);
    }

    this.limits.endUpload(connection);
    this.#endShareIfOver(connection, untilMs);
    if (this.limits.isExceededBy(connection)) this.#pause(connection);
  }

  /** @throws JuteError if the client sends something that is not a request */
  #readFrames(connection: ClientConnection, untilMs: number): void {
    const { decoder, account } = connection;
    const { limits } = this;
    const executor = this.#executor;

    // All requests that are read now have waited for the same time.
    const isLate = limits.isLate(account.waitingSinceMs, executor.nowMs);
    let lookupsLeft = LOOKUPS_PER_READING.value;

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

      if (!this.#takeFrame(connection)) return;

      const { bytes, start, end } = decoder;
      const op = executor.opOf(bytes, start);
      if (isLate && isThrottlable(op)) {
        const xid = bytes.readInt32BE(start);
        executor.throttle(connection, xid, bytes.readInt32BE(start + OP_OFFSET));
      } else {
        executor.received(connection, bytes, start, end);
      }

      // A deferred request still occupies the memory that was reserved for it.
      if (account.mayUpload && account.deferred === null) limits.endUpload(connection);

      lookupsLeft = op === OpCode.getData || op === OpCode.exists ? lookupsLeft - 1 : 0;
      if (lookupsLeft === 0) {
        lookupsLeft = LOOKUPS_PER_READING.value;
        this.#endShareIfOver(connection, untilMs);
      }
      if (limits.isExceededBy(connection)) this.#pause(connection);
    }
  }

  #endShareIfOver(connection: ClientConnection, untilMs: number): void {
    if (this.#hasRequestToPostpone(connection) && this.#options.stopwatch() >= untilMs) {
      this.#awaitShare(connection);
    }
  }

  /**
   * Lets the decoder show the next request. Returns false if there is none to be executed.
   * @throws JuteError if the client sends something that is not a request
   */
  #takeFrame(connection: ClientConnection): boolean {
    const { decoder } = connection;
    const { limits } = this;

    const isComplete = decoder.next();
    const length = isComplete ? decoder.end - decoder.start : decoder.awaitedFrameBytes;

    // A large request is judged as soon as its length is known, before its bytes fill the memory.
    const refusal = limits.countsLarge ? limits.reserveLarge(connection, length) : null;
    if (refusal !== null) {
      this.#connections.drop(connection, refusal);
      return false;
    }

    if (!isComplete) {
      this.#executor.inputExhausted(connection);
      if (!limits.beginUpload(connection)) this.#pause(connection);
      return false;
    }

    this.#options.counters.packetsReceived++;
    connection.counters.received++;
    if (length < REQUEST_HEADER_BYTES) {
      throw new JuteError(
        "TRUNCATED",
        `A request has only ${length} bytes, but its header alone needs ${REQUEST_HEADER_BYTES}`,
        length,
      );
    }

    return true;
  }
}
