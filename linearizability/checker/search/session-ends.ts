/**
 * When sessions end, as far as clients can know. Their ephemeral nodes are then deleted without a
 * request.
 */
import type { History } from "../../history/history.ts";
import { isWrite, Op, Outcome } from "../../history/operations.ts";

export interface SessionEnd {
  /** The client's closeSession; -1 if the session would expire. */
  readonly op: number;
  readonly call: number;
  /** Infinity: it can end at any time, or never. */
  readonly end: number;
  readonly certain: boolean;
}

/** By index of the session. */
export function sessionEnds({ operations, endedAt }: History): Map<number, SessionEnd> {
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
  for (let session = 1; session < lastServed.length; session++) {
    ends.set(session, {
      op: -1,
      call: lastServed[session]!,
      end: Number.POSITIVE_INFINITY,
      certain: false,
    });
  }
  // An expiry reported to a client proves no more either: an isolated leader reports it before the
  // other servers agree.
  for (let i = 0; i < operations.count; i++) {
    if (operations.op[i] !== Op.closeSession) continue;
    const certain = operations.outcome[i] === Outcome.ok;
    const end = certain ? operations.completed[i]! : Number.POSITIVE_INFINITY;
    if (certain) {
      ends.set(operations.session[i]!, { op: i, call: operations.invoked[i]!, end, certain });
    }
  }
  for (const [session, end] of ends) if (end.call > endedAt) ends.delete(session);
  return ends;
}
