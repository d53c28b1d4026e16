import type { ServerCounters } from "../../../common/telemetry/counters.ts";
import { threshold } from "../../../common/threshold.ts";
import type { BudgetSettings, LimitSettings } from "../../config/settings.ts";
import { kindOf, RequestKind } from "../base/request-kinds.ts";
import { type ClientConnection, HIGH_WATER_BYTES } from "../connection/client-connection.ts";
import type { PendingRequest } from "../connection/request-queue.ts";
import { SMALL_BYTES } from "../read/answer-size.ts";

/**
 * The most that one connection's reads may ask for while they wait for its writes. They are all
 * answered at the moment when the write before them is applied.
 */
const MAX_QUEUED_READ_BYTES = threshold("queued reads", 512 * 1024, 300);

/** A write is copied several times on its way, so the budget is only this part of the memory. */
const WRITE_SHARE = threshold("writes under way", 1 / 8, 2 ** -21);

type MemorySettings = Pick<BudgetSettings, "clientMemoryBytes" | "learnerMemoryBytes">;
type Settings = LimitSettings & MemorySettings;

/**
 * The bytes of the writes that may be under way: as requests at the server of their clients, and as
 * txns at the leader. They take the memory for clients, and then that for the leader's learners.
 */
export function writeBudgetOf({ clientMemoryBytes, learnerMemoryBytes }: MemorySettings): number {
  return WRITE_SHARE.value * Math.min(clientMemoryBytes, learnerMemoryBytes);
}

/**
 * The limits on what clients may have in progress: unsent output, waiting requests, and large
 * requests (ZooKeeper's RequestThrottler and `globalOutstandingLimit`, and some of our own). The
 * `Scheduler` pauses a connection that meets a limit.
 *
 * An *upload* is a long request that arrives in several pieces. Uploads and unanswered writes share
 * one budget of bytes. While it is used up, no upload begins, so its bytes stay with its client. A
 * request that has arrived does not wait for the budget, because that would free no memory.
 */
export class RequestLimits {
  /** Whether the number of concurrent requests is limited for all connections together. */
  readonly #isThrottleEnabled: boolean;

  /** Whether large requests are limited at all. */
  readonly countsLarge: boolean;

  readonly #settings: Settings;
  readonly #counters: ServerCounters;

  /** Total size in bytes of large requests that are being received. */
  #largeBytes = 0;

  /** Total size in bytes of the writes in all connections' queues. */
  #writeBytes = 0;

  /** The same for the connections that have ended since the last txn was applied. */
  #orphanBytes = 0;

  /** The memory that is reserved for each upload, and for all of them. */
  readonly #uploads = new Map<ClientConnection, number>();
  #uploadBytes = 0;

  /**
   * Whether an upload has found no room since `beginRound`. Later ones must then wait too, or they
   * could take all room that becomes free, for ever.
   */
  #isUploadWaiting = false;

  constructor(settings: Settings, counters: ServerCounters) {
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
    return connection.reservedBytes > HIGH_WATER_BYTES.value || this.#hasTooManyWaiting(connection);
  }

  /** The paused connections are about to be asked for in their order, longest waiting first. */
  beginRound(): void {
    this.#isUploadWaiting = false;
  }

  /** Whether there is room by now for an upload that has found none. */
  get needsRound(): boolean {
    return this.#isUploadWaiting && !this.#isBudgetUsedUp;
  }

  get #isBudgetUsedUp(): boolean {
    const usedBytes = this.#uploadBytes + this.#writeBytes + this.#orphanBytes;
    return usedBytes >= writeBudgetOf(this.#settings);
  }

  /** Whether a paused connection may be read again. */
  allowsResuming(connection: ClientConnection): boolean {
    // With less room, the connection would be paused again after one request.
    if (connection.reservedBytes > HIGH_WATER_BYTES.value / 2) return false;

    // A deferred request has been read already, so the limits on reading do not hold it back.
    const mayRead = !this.isFull && !this.#lacksRoomForUpload(connection);
    if (!mayRead && connection.account.deferred === null) return false;

    return !this.#hasTooManyWaiting(connection);
  }

  /** Even above the global limit, each connection may have one waiting request. */
  #hasTooManyWaiting({ queue }: ClientConnection): boolean {
    return this.#counters.outstanding > this.#settings.globalOutstandingLimit && queue.length > 0;
  }

  // ---- requests that wait in a connection's queue

  /** Whether a read may join the queue of its connection. */
  hasRoomForRead({ queue }: ClientConnection, { chargeBytes }: PendingRequest): boolean {
    return queue.readBytes + chargeBytes <= MAX_QUEUED_READ_BYTES.value;
  }

  queued(request: PendingRequest): void {
    if (kindOf(request.op) === RequestKind.write) this.#writeBytes += request.chargeBytes;
  }

  dequeued(request: PendingRequest): void {
    if (kindOf(request.op) === RequestKind.write) this.#writeBytes -= request.chargeBytes;
  }

  /** The request's connection has ended. A write still counts, because the leader has it. */
  orphaned(request: PendingRequest): void {
    this.dequeued(request);
    if (kindOf(request.op) === RequestKind.write) this.#orphanBytes += request.chargeBytes;
  }

  /**
   * A txn was applied, or a role has begun. Orphans do not wait for their own txns, because
   * one that was dropped on its way would then keep its part of the budget for ever.
   */
  releaseOrphans(): void {
    this.#orphanBytes = 0;
  }

  // ---- uploads

  /**
   * The connection's next request is incomplete. If it is an upload, reserves memory for it.
   * Returns false if there is none, so that the rest must stay with the client for now.
   */
  beginUpload(connection: ClientConnection): boolean {
    if (!needsReservation(connection)) return true;
    if (this.#lacksRoomForUpload(connection)) return false;

    const bytes = connection.decoder.awaitedFrameBytes;
    connection.account.mayUpload = true;
    this.#uploads.set(connection, bytes);
    this.#uploadBytes += bytes;
    return true;
  }

  /** The connection's upload, if it has one, has been executed or given up. */
  endUpload(connection: ClientConnection): void {
    connection.account.mayUpload = false;
    this.#cancelReservation(connection);
  }

  /**
   * Called every half tick. An upload that waits for its client goes on without its reservation,
   * because nobody may block the uploads of others by sending or reading slowly. `ClientMemory`
   * still counts the bytes that have arrived.
   */
  forgetSlowUploads(): void {
    for (const connection of this.#uploads.keys()) {
      if (connection.isReading || connection.hasBacklog) this.#cancelReservation(connection);
    }
  }

  #cancelReservation(connection: ClientConnection): void {
    this.#uploadBytes -= this.#uploads.get(connection) ?? 0;
    this.#uploads.delete(connection);
  }

  #lacksRoomForUpload(connection: ClientConnection): boolean {
    if (!needsReservation(connection)) return false;

    this.#isUploadWaiting ||= this.#isBudgetUsedUp;
    return this.#isUploadWaiting;
  }

  // ---- Apache's settings for late and for large requests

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
      return (
        `its request has ${length} bytes, and together with the other large requests in ` +
        "progress that exceeds largeRequestMaxBytes"
      );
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

/** Whether the connection has begun an upload that has not been admitted. */
function needsReservation({ decoder, account }: ClientConnection): boolean {
  return decoder.awaitedFrameBytes > SMALL_BYTES.value && !account.mayUpload;
}
