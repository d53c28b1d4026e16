import type { PendingRequest } from "../connection/request-queue.ts";

/**
 * The scheduler's record of one client connection: what the connection has cost in the current turn
 * of the event loop, and what it waits for. `Scheduler` and `RequestLimits` use it to keep one
 * client from delaying the others. *Work* is estimated time in µs (cost.ts).
 */
export class Account {
  /** A request that was read but must not be executed yet. The connection is paused meanwhile. */
  deferred: PendingRequest | null = null;

  /** Monotonic time since which received requests wait because of a pause; otherwise infinity. */
  waitingSinceMs = Number.POSITIVE_INFINITY;

  /**
   * Work for the watch events that the connection's last write caused on this server. Its next
   * writes will probably cause as many.
   */
  workOfEvents = 0;

  /**
   * Length of the request that is being received, if it exceeds `largeRequestThreshold`; else 0.
   */
  largeBytes = 0;

  /** Work done for this connection in the turn with the number `turn`. */
  work = 0;
  turn = 0;

  /**
   * The factor by which the work of its reads is multiplied. It is above 1 while the connection
   * must yield to an interactive client, which waits for each single answer.
   */
  weight = 1;

  /** Whether `Scheduler.read` is running for this connection, and so must not be entered again. */
  isBeingRead = false;
}
