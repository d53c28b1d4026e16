import type { PendingRequest } from "../connection/request-queue.ts";

/** What the scheduler and its limits know of one connection. */
export class Account {
  /** A request that was read but must not be executed yet. */
  deferred: PendingRequest | null = null;
  /**
   * Monotonic time in ms since which its received requests wait, because it is paused; infinity if
   * none does.
   */
  waitingSinceMs = Number.POSITIVE_INFINITY;
  /**
   * Work for the watch events that its last write caused here. Its next writes will probably cause
   * as many.
   */
  workOfEvents = 0;
  /**
   * Length of the large request that is being received; 0 if there is none (largeRequestThreshold).
   */
  largeBytes = 0;
  /** Work done for this connection (cost.ts) in the turn with the given number. */
  work = 0;
  turn = 0;
  /**
   * Its reads count so many times: more than once if it must yield to an interactive client
   * (scheduler.ts).
   */
  weight = 1;
  /**
   * Whether its frames are being processed at present, so that processing need not be started again
   * when reading is allowed.
   */
  parsing = false;
}
