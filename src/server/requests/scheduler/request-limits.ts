import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import type { LimitSettings } from "../../config/settings.ts";
import { type ClientConnection, HIGH_WATER_BYTES } from "../connection/client-connection.ts";
import { MAX_QUEUED_WHILE_YIELDING, MAX_WORK_PER_CONNECTION } from "./cost.ts";

/**
 * The limits on what clients may have in progress: unsent output, waiting requests, work, and large
 * requests (ZooKeeper's RequestThrottler and `globalOutstandingLimit`, and some of our own). The
 * `Scheduler` pauses a connection that exceeds a limit. Most limits must fall to half before it is
 * resumed, so that it is not paused again after one request.
 */
export class RequestLimits {
  /** Whether the number of concurrent requests is limited for all connections together. */
  readonly #isThrottleEnabled: boolean;

  /** Whether large requests are limited at all. */
  readonly countsLarge: boolean;

  readonly #settings: LimitSettings;
  readonly #counters: ServerCounters;

  /** Total size in bytes of large requests that are being received. */
  #largeBytes = 0;

  constructor(settings: LimitSettings, counters: ServerCounters) {
    this.#settings = settings;
    this.#counters = counters;
    this.#isThrottleEnabled = settings.requestThrottleMaxRequests > 0;
    this.countsLarge = settings.largeRequestThresholdBytes >= 0;
  }

  /** Whether the server stops reading from all connections. */
  get isFull(): boolean {
    return (
      this.#isThrottleEnabled &&
      this.#counters.outstanding >= this.#settings.requestThrottleMaxRequests
    );
  }

  /** Whether the server stops reading from this connection. */
  isExceededBy(connection: ClientConnection): boolean {
    const { account, queue } = connection;

    if (connection.reservedBytes > HIGH_WATER_BYTES.value) return true;

    // Queued work counts too: reads that wait for a write are all executed when it is applied.
    if (
      account.work > MAX_WORK_PER_CONNECTION.value ||
      queue.work > MAX_WORK_PER_CONNECTION.value
    ) {
      return true;
    }

    const yieldsToInteractive = account.weight > 1;
    if (queue.length > MAX_QUEUED_WHILE_YIELDING.value && yieldsToInteractive) return true;

    // Even above the global limit, each connection may have one waiting request.
    return this.#counters.outstanding > this.#settings.globalOutstandingLimit && queue.length > 0;
  }

  /** Whether a paused connection may be read again. */
  allowsResuming(connection: ClientConnection): boolean {
    const { account, queue } = connection;

    if (connection.reservedBytes > HIGH_WATER_BYTES.value / 2) return false;
    if (queue.work > MAX_WORK_PER_CONNECTION.value / 2) return false;

    // A deferred request has been read already, so the limit on reading does not hold it back.
    if (this.isFull && account.deferred === null) return false;

    const yieldsToInteractive = account.weight > 1;
    if (queue.length > MAX_QUEUED_WHILE_YIELDING.value / 2 && yieldsToInteractive) return false;

    return (
      this.#counters.outstanding <= this.#settings.globalOutstandingLimit || queue.length === 0
    );
  }

  /** Whether a request that has waited since `sinceMs` is refused (`throttledOpWaitTime`). */
  isLate(sinceMs: number, nowMs: number): boolean {
    const { throttledOpWaitTimeMs } = this.#settings;
    return throttledOpWaitTimeMs > 0 && nowMs - sinceMs > throttledOpWaitTimeMs;
  }

  /**
   * Registers the request of `length` bytes that is being received on this connection (0: none),
   * replacing the previous one. Returns null, or why the client must be disconnected: large
   * requests together would exceed their memory limit.
   */
  reserveLarge(connection: ClientConnection, length: number): string | null {
    const { largeRequestThresholdBytes, largeRequestMaxBytes } = this.#settings;

    this.release(connection);
    if (length <= largeRequestThresholdBytes) return null;

    if (this.#largeBytes + length > largeRequestMaxBytes) {
      this.#counters.largeRequestsRejected++;
      return `its request of ${length} bytes and others would take more than largeRequestMaxBytes`;
    }

    connection.account.largeBytes = length;
    this.#largeBytes += length;
    return null;
  }

  /** Removes the connection's large request, if there is one, from the total. */
  release(connection: ClientConnection): void {
    this.#largeBytes -= connection.account.largeBytes;
    connection.account.largeBytes = 0;
  }
}
