/**
 * Determines when each session may have ended, as far as clients can know. The end of a session
 * deletes its ephemeral nodes without a request, so the search must place it in the order like an
 * operation.
 */
import type { History } from "../../history/history.ts";
import { isWrite, Op, Outcome } from "../../history/operations.ts";

export interface SessionEnd {
  /** The client's closeSession; -1 if the session would expire. */
  readonly op: number;

  /** The session ends between these times, in µs. An `end` of Infinity includes "never". */
  readonly call: number;
  readonly end: number;

  /** Whether the session is known to have ended. */
  readonly certain: boolean;
}

/** Returns the possible end of each session, by the session's index. */
export function sessionEnds(
  history: History,
  { trustsExpiries = false } = {},
): ReadonlyMap<number, SessionEnd> {
  const { operations, endedAt } = history;
  const ends = new Map<number, SessionEnd>();

  const lastServed = new Float64Array(operations.sessions.ids.length).fill(-1);
  for (let i = 0; i < operations.count; i++) {
    const session = operations.session[i]!;
    // A session whose writes succeed had not ended before they were requested. Reads prove nothing,
    // because an isolated server continues to answer them.
    if (operations.outcome[i] === Outcome.ok && isWrite(operations.op[i]!)) {
      lastServed[session] = Math.max(lastServed[session]!, operations.invoked[i]!);
    }
  }

  // From then on, a session may expire at any time. Even an expiry that was reported to the client
  // is not certain: an isolated leader reports it before the other servers agree.
  for (let session = 1; session < lastServed.length; session++) {
    ends.set(session, {
      op: -1,
      call: lastServed[session]!,
      end: Number.POSITIVE_INFINITY,
      certain: false,
    });
  }

  for (const [session, end] of trustsExpiries ? reportedExpiries(history) : []) {
    const call = Math.min(lastServed[session]!, end);
    ends.set(session, { op: -1, call, end, certain: true });
  }

  // Only a successful close fixes the end.
  for (let i = 0; i < operations.count; i++) {
    if (operations.op[i] !== Op.closeSession || operations.outcome[i] !== Outcome.ok) continue;
    ends.set(operations.session[i]!, {
      op: i,
      call: operations.invoked[i]!,
      end: operations.completed[i]!,
      certain: true,
    });
  }

  for (const [session, end] of ends) if (end.call > endedAt) ends.delete(session);
  return ends;
}

/** By the session's index: when its client was first told that it had expired, in µs. */
export function reportedExpiries({ operations, connections }: History): Map<number, number> {
  const expiries = new Map<number, number>();
  const add = (session: number, us: number): void => {
    if (session > 0) expiries.set(session, Math.min(us, expiries.get(session) ?? us));
  };

  for (let i = 0; i < operations.count; i++) {
    if (operations.err[i] === "SESSIONEXPIRED") add(operations.session[i]!, operations.ended[i]!);
  }
  for (const { state, session, t } of connections) {
    if (state === "expired") add(operations.sessions.index(session), t);
  }
  return expiries;
}
