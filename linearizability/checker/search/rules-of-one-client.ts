/**
 * Two rules that need neither zxids nor a search, because they look at one client's requests alone.
 * The zxid check has rules of its own for them (zxid-check/order and zxid-check/sessions).
 */
import type { History } from "../../history/history.ts";
import { isOutOfBand, isWrite, Op, Outcome } from "../../history/operations.ts";
import { request } from "../findings/phrases.ts";
import type { Violation } from "../findings/violation.ts";
import { clientOf } from "./constraints.ts";

/** A connection's requests are answered in the order of sending. Returns the first violation. */
export function repliesOutOfOrder({ operations }: History): Violation[] {
  const { op, conn, proc, completeLine } = operations;
  const lastAnswered = new Map<number, number>();

  for (let i = 0; i < operations.count; i++) {
    if (!operations.isAnswered(i) || isOutOfBand(op[i]!)) continue;

    const earlier = lastAnswered.get(clientOf(operations, i)) ?? i;
    lastAnswered.set(clientOf(operations, i), i);
    if (conn[earlier] !== conn[i] || completeLine[earlier]! <= completeLine[i]!) continue;

    return [
      {
        property: "C2 FIFO client order",
        rule: "8 session order",
        anomaly: "replies out of order",
        summary:
          `Client ${proc[i]} sent its ${request(operations, earlier)}, and then its ` +
          `${request(operations, i)}. But the server responded to the second request first.`,
        ops: [i, earlier],
        line: completeLine[i]!,
        zxid: -1,
        path: operations.path[i]!,
      },
    ];
  }
  return [];
}

/** No write succeeds in a session that its client has closed. Returns the first violation. */
export function writesAfterClose({ operations }: History): Violation[] {
  const { op, outcome, proc, completeLine } = operations;
  const closes = new Map<number, number>();

  for (let i = 0; i < operations.count; i++) {
    if (outcome[i] !== Outcome.ok || !isWrite(op[i]!)) continue;

    const close = closes.get(clientOf(operations, i));
    if (op[i] === Op.closeSession) closes.set(clientOf(operations, i), i);
    if (close === undefined || op[i] === Op.closeSession) continue;

    return [
      {
        property: "S3 expiry is final",
        rule: "10 sessions",
        anomaly: "write in a closed session",
        summary:
          `Client ${proc[i]} closed its session. But its ${request(operations, i)} succeeded in ` +
          "that session afterwards. SESSIONEXPIRED was expected.",
        ops: [i, close],
        line: completeLine[i]!,
        zxid: -1,
        path: operations.path[i]!,
      },
    ];
  }
  return [];
}
