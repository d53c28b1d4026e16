/**
 * Finds the moment at which a server that is stopping can close a client's connection without
 * failing a request (docs/design/failover.md).
 *
 * ZooKeeper's protocol has no way to announce a close. A request that the client sends while the
 * close is on its way ends with ConnectionLoss. So the server looks for a moment at which the next
 * request is probably far away.
 */
import type { ClientConnection } from "./client-connection.ts";

/**
 * A client that goes on at once after an answer, as from a read to a write, has done so by then.
 */
export const SHORTEST_PAUSE_MS = 5;

/**
 * Apache's Java client sleeps for 100 ms when its connection has ended, and then fails the requests
 * that the application has made meanwhile (ClientCnxnSocketNIO.cleanup). So a request that is
 * expected within that time, with a margin, is near.
 */
const NEAR_MS = 200;

/** The time in which a close reaches a client in the same data centre, with a wide margin. */
const CLOSE_TRAVELS_MS = 8;

/** When a client sends. Times are monotonic, in ms. */
interface Rhythm {
  lastRequestMs: number;

  /** The time between its last two requests; null until a second request has been seen. */
  intervalMs: number | null;
}

export class Pauses {
  readonly #rhythms = new WeakMap<ClientConnection, Rhythm>();

  /**
   * Whether the client has all its answers, and will probably not send a request just now. It must
   * be asked at the end of every turn, because that is how it learns the client's rhythm.
   */
  isPausing(connection: ClientConnection, nowMs: number): boolean {
    const { lastRequestMs, intervalMs } = this.#observe(connection);
    if (hasRequestUnderWay(connection)) return false;

    const silentMs = nowMs - Math.max(connection.lastActiveMs, connection.lastReplyMs);
    const sinceRequestMs = nowMs - lastRequestMs;

    // The client has sent nothing since the stop began. If it sends that rarely, almost any moment
    // is good. But if its silence is about as long as the one before, its next request is near, and
    // the moment after that answer is the better one.
    if (intervalMs === null) {
      const toNextRequestMs = connection.previousSilenceMs - sinceRequestMs;
      return silentMs >= NEAR_MS && Math.abs(toNextRequestMs) >= NEAR_MS;
    }

    // A client that sends by the clock does not rest after a slow answer. It is left alone from
    // just before its next request is due, until that request is long overdue.
    const isDue = sinceRequestMs > intervalMs - CLOSE_TRAVELS_MS && sinceRequestMs < 2 * intervalMs;
    return silentMs >= SHORTEST_PAUSE_MS && !isDue;
  }

  #observe(connection: ClientConnection): Rhythm {
    const { lastActiveMs } = connection;
    const rhythm = this.#rhythms.get(connection) ?? {
      lastRequestMs: lastActiveMs,
      intervalMs: null,
    };
    this.#rhythms.set(connection, rhythm);

    // Requests that follow each other at once count as one.
    if (lastActiveMs >= rhythm.lastRequestMs + SHORTEST_PAUSE_MS) {
      rhythm.intervalMs = lastActiveMs - rhythm.lastRequestMs;
      rhythm.lastRequestMs = lastActiveMs;
    }
    return rhythm;
  }
}

/** Whether a request has arrived, wholly or in part, whose answer has not been sent. */
function hasRequestUnderWay(connection: ClientConnection): boolean {
  const { queue, account, decoder, unflushedBytes } = connection;
  const isArriving = decoder.pendingBytes > 0 || decoder.awaitedFrameBytes > 0;
  return isArriving || queue.length > 0 || account.deferred !== null || unflushedBytes > 0;
}
