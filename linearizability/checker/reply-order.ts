/**
 * A server answers the requests of a connection in the order in which they were sent. This needs
 * neither zxids nor a search. The witness has a rule of its own for it (witness/session-order.ts).
 */
import type { History } from "../history/history.ts";
import { Op } from "../history/operations.ts";
import { describeRequest } from "./describe.ts";
import { clientOf } from "./search/constraints.ts";
import type { Violation } from "./violation.ts";

/** Returns the first answer that has overtaken an earlier request; null if there is none. */
export function replyOutOfOrder({ operations }: History): Violation | null {
  const { op, conn, proc, completeLine } = operations;
  const lastAnswered = new Map<number, number>();

  for (let i = 0; i < operations.count; i++) {
    // The client library sends setWatches by itself, ahead of the requests that were waiting.
    if (!operations.isAnswered(i) || op[i] === Op.setWatches) continue;

    const earlier = lastAnswered.get(clientOf(operations, i)) ?? i;
    lastAnswered.set(clientOf(operations, i), i);
    if (conn[earlier] !== conn[i] || completeLine[earlier]! <= completeLine[i]!) continue;

    return {
      property: "C2 FIFO client order",
      rule: "8 session order",
      anomaly: "replies out of order",
      summary:
        `p${proc[i]} sent ${describeRequest(operations, earlier)} and then ` +
        `${describeRequest(operations, i)}. The answers were expected in that order, but the ` +
        "second came first.",
      ops: [i, earlier],
      line: completeLine[i]!,
      zxid: -1,
      path: operations.path[i]!,
    };
  }
  return null;
}
