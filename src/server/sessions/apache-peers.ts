/**
 * What the rules of sessions fall back to beside servers of Apache ZooKeeper. Those record no
 * moves, know no floor, and do not say which sessions they have expired.
 */
import type { SessionId } from "../../../spec/vocabulary.ts";
import type { SessionConnection } from "./gate-options.ts";
import type { ActiveSession } from "./upstream.ts";

/** A session's timeout is a Java int on the wire. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/**
 * Whether a confirmation that names no expired sessions shows that this one lives. Once its lease
 * has run out, the session may have expired before the report arrived.
 */
export function isProvedAlive({ lease, timeoutMs }: SessionConnection, nowMs: number): boolean {
  return nowMs < lease.fromMs + timeoutMs;
}

/** The report that has the effect of a floor: all sessions, with timeouts that are longer by it. */
export function floorAsReport(
  sessions: ReadonlyMap<bigint, number>,
  remainingMs: number,
): ActiveSession[] {
  if (remainingMs === 0) return [];

  return [...sessions].map(([sessionId, timeoutMs]) => ({
    sessionId: sessionId as SessionId,
    timeoutMs: Math.min(timeoutMs + remainingMs, MAX_TIMEOUT_MS),
  }));
}

/**
 * To the leader, a follower and all observers that learn from it are one server. So it cannot
 * refuse a late write from a connection that the client has left, unless the write names a zxid. If
 * the leader or the observer is Apache's, writes name none, and the follower drops the late ones.
 * Nobody waits for their answers.
 */
export class LateWrites<Server> {
  /** Where each client has last asked to resume its session. */
  readonly #resumptions = new Map<SessionId, { readonly at: Server; hasDroppedWrite: boolean }>();

  resumed(sessionId: SessionId, at: Server): void {
    const hasDroppedWrite = this.#resumptions.get(sessionId)?.hasDroppedWrite ?? false;
    this.#resumptions.set(sessionId, { at, hasDroppedWrite });
  }

  /**
   * The leader has refused the session. A local one goes on at its own server. If one of its writes
   * was dropped meanwhile, the later ones must be dropped too, or they would take effect without
   * it.
   */
  refused(sessionId: SessionId): void {
    if (!this.#resumptions.get(sessionId)?.hasDroppedWrite) this.#resumptions.delete(sessionId);
  }

  closed(sessionId: SessionId): void {
    this.#resumptions.delete(sessionId);
  }

  /** Whether a write that names no zxid is dropped. */
  drops(sessionId: SessionId, from: Server): boolean {
    const resumption = this.#resumptions.get(sessionId);
    if (resumption === undefined || resumption.at === from) return false;

    resumption.hasDroppedWrite = true;
    return true;
  }
}
