import type { PendingRequest } from "./request-queue.ts";

/** What `Scheduler` and `RequestLimits` remember of one client connection. */
export class Account {
  /** A request that was read but must not be executed yet. The connection is paused meanwhile. */
  deferred: PendingRequest | null = null;

  /** Monotonic time since which all unread requests wait because of a pause; otherwise infinity. */
  waitingSinceMs = Number.POSITIVE_INFINITY;

  /**
   * Length of the request that is being received, if it exceeds `largeRequestThreshold`; else 0.
   */
  largeBytes = 0;

  /** Whether the rest of a long request may be received, because there was memory for it. */
  mayUpload = false;

  /** Whether the scheduler is reading this connection, and so must not be entered again for it. */
  isBeingRead = false;
}
