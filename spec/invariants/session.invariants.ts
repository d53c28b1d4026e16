/**
 * The guarantees about sessions (docs/guarantees.md). The searches, the simulator and the step
 * check all call these statements. Each collects the facts in its own way, and none takes a number
 * from production's code. Times are in ms, on one clock.
 */

/** The sentence of each guarantee, by the name of its statement in `SESSION_HOLDS`. */
export const SESSION_GUARANTEES = {
  ExpiryNotEarly:
    "A session expires only a whole timeout after its client's last answered request.",
  ExpiryNotLate: "Without faults, a silent session expires soon after its timeout.",
  ConnectedMeansAlive:
    "No answer lets the owner of an ephemeral node believe in a session that has expired.",
  ExpiredOnlyIfClosed:
    "A client is told that its session has expired only if the session has ended.",
  NoWriteReturns: "After an answer on a newer connection, no write from an older one takes effect.",
} as const;

/** A client gives up its connection after this share of its timeout without an answer. */
export const TRUSTED_SHARE = 2 / 3;

/** A session at some moment. Its timeout counts from `heardMs`. */
export interface Silence {
  readonly nowMs: number;
  readonly heardMs: number;
  readonly timeoutMs: number;
}

export const SESSION_HOLDS = {
  /** A leader proposes the expiry. */
  ExpiryNotEarly: ({ nowMs, heardMs, timeoutMs }: Silence): boolean => nowMs >= heardMs + timeoutMs,

  /** The session still lives. `graceMs` is the time that the servers may need to notice its end. */
  ExpiryNotLate: ({ nowMs, heardMs, timeoutMs }: Silence, graceMs: number): boolean =>
    nowMs < heardMs + timeoutMs + graceMs,

  /** An owner has got an answer, and its expiry is committed, in either order. */
  ConnectedMeansAlive: (times: {
    readonly answeredMs: number;
    readonly expiredMs: number;
    readonly timeoutMs: number;
  }): boolean => times.answeredMs + times.timeoutMs * TRUSTED_SHARE <= times.expiredMs,

  /** A write is committed. Later connections have higher numbers. */
  NoWriteReturns: (connections: { readonly ofWrite: number; readonly newestAnswered: number }) =>
    connections.ofWrite >= connections.newestAnswered,
} as const;
