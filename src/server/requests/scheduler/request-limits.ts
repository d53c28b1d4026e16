import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import type { LimitSettings } from "../../config/settings.ts";
import { type ClientConnection, HIGH_WATER_BYTES } from "../connection/client-connection.ts";
import { MAX_WAITING_BESIDE_OTHERS, WORK_OF_TURN } from "./cost.ts";

/** Number of unsent bytes below which a paused connection is resumed. */
const LOW_WATER_BYTES = HIGH_WATER_BYTES / 2;

/**
 * Limits for concurrent requests. A connection that exceeds them is not read until it is below them
 * again.
 */
export class RequestLimits {
  /** Whether the number of concurrent requests is limited for all connections together. */
  readonly throttles: boolean;
  /** Whether large requests are limited at all. */
  readonly countsLarge: boolean;
  readonly #settings: LimitSettings;
  readonly #counters: ServerCounters;
  /** Total size in bytes of large requests that are being received. */
  #largeBytes = 0;

  constructor(settings: LimitSettings, counters: ServerCounters) {
    this.#settings = settings;
    this.throttles = settings.requestThrottleMaxRequests > 0;
    this.countsLarge = settings.largeRequestThresholdBytes >= 0;
    this.#counters = counters;
  }

  /** Whether the server stops reading from all connections. */
  get full(): boolean {
    return (
      this.throttles && this.#counters.outstanding >= this.#settings.requestThrottleMaxRequests
    );
  }

  /** Whether the server stops reading from this connection. */
  exceededBy(connection: ClientConnection): boolean {
    if (connection.owed > HIGH_WATER_BYTES) return true;
    // Reads that wait for a write are all executed at once when the write is applied.
    if (
      connection.account.work > WORK_OF_TURN.value ||
      connection.queue.work > WORK_OF_TURN.value
    ) {
      return true;
    }
    if (connection.queue.length > MAX_WAITING_BESIDE_OTHERS && connection.account.weight > 1) {
      return true;
    }
    return (
      this.#counters.outstanding > this.#settings.globalOutstandingLimit &&
      connection.queue.length > 0
    );
  }

  /** Whether a paused connection may be read again. */
  allows(connection: ClientConnection): boolean {
    if (connection.owed > LOW_WATER_BYTES) return false;
    if (
      connection.queue.work > WORK_OF_TURN.value / 2 ||
      (this.full && connection.account.deferred === null)
    ) {
      return false;
    }
    if (connection.queue.length > MAX_WAITING_BESIDE_OTHERS / 2 && connection.account.weight > 1) {
      return false;
    }
    return (
      this.#counters.outstanding <= this.#settings.globalOutstandingLimit ||
      connection.queue.length === 0
    );
  }

  /** Whether a request that has waited since then, in monotonic ms, is refused. */
  isLate(sinceMs: number, nowMs: number): boolean {
    const { throttledOpWaitTimeMs } = this.#settings;
    return throttledOpWaitTimeMs > 0 && nowMs - sinceMs > throttledOpWaitTimeMs;
  }

  /**
   * Registers the request of `length` bytes that is being received on this connection (0: none),
   * replacing the previous one. Returns why the client must be disconnected, if large requests
   * would then exceed their memory limit.
   */
  refuses(connection: ClientConnection, length: number): string | null {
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
