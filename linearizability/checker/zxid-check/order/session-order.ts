/**
 * Rule 8 of docs/reference/checker-rules.md: the order within each client. Replies come in the
 * order of the requests, their zxids never decrease, and writes take effect in the order in which
 * they were sent, also across connections. If a connection breaks, a prefix of its unanswered
 * writes took effect.
 *
 * Operations are identified by their index in the history, which is the order of the requests.
 * `orderedAt[i]` is the zxid at which a write took effect, or -1.
 */

import { OpCode } from "../../../../src/common/protocol/opcodes.ts";
import type { History } from "../../../history/history.ts";
import { isOutOfBand, isWrite, Op, Outcome } from "../../../history/operations.ts";
import { hex } from "../../findings/describe.ts";
import { clientDid, did, request, stateAt } from "../../findings/phrases.ts";
import type { Findings, Property } from "../../findings/violation.ts";
import { Fate, type Timeline } from "../timeline/timeline.ts";
import { clientOf } from "./real-time.ts";

/** State of one client; indices of operations, or -1 if there is none yet. */
class Client {
  /** The operation with the largest zxid in its answer. */
  seen = -1;

  /** The last write with a position in the order. */
  written = -1;

  /** The last answered operation. */
  answered = -1;

  /** The last write that was sent but did not take effect. */
  skipped = -1;
}

/** Checks each operation against the earlier ones of its client. */
export function checkSessionOrder(
  { operations }: History,
  timeline: Timeline,
  findings: Findings,
): void {
  const { fate, orderedAt } = timeline;
  const { outcome, conn, completeLine, zxid } = operations;

  const clients = new Map<number, Client>();
  for (let i = 0; i < operations.count; i++) {
    if (isOutOfBand(operations.op[i]!)) continue;

    const key = clientOf(operations, i);
    let client = clients.get(key);
    if (client === undefined) {
      client = new Client();
      clients.set(key, client);
    }

    if (outcome[i] !== Outcome.info && zxid[i]! > 0) checkAnswer(client, i);
    if (!isWrite(operations.op[i]!)) continue;

    if (orderedAt[i]! >= 0) {
      checkEffect(client, i);
    } else if (wasSentInVain(i)) {
      client.skipped = i;
    }
  }

  /** Answers on one connection come in order, and a client never sees an older zxid. */
  function checkAnswer(client: Client, i: number): void {
    const { answered, seen } = client;

    if (answered >= 0 && conn[answered] === conn[i] && completeLine[answered]! > completeLine[i]!) {
      const summary =
        `Client ${operations.proc[i]} sent its ${request(operations, answered)}, and then its ` +
        `${request(operations, i)} on the same connection. But the server responded to the ` +
        "second request first.";
      report("C2 FIFO client order", "replies out of order", i, answered, summary);
    }
    client.answered = i;

    if (seen >= 0 && zxid[i]! < zxid[seen]!) {
      const summary =
        `${clientDid(operations, seen)}, in ${stateAt(zxid[seen]!)}. Later it ` +
        `${did(operations, i)}. But that response is from an older state, the one after ` +
        `${hex(zxid[i]!)}: the client went back in time.`;
      report("C4 single system image", "zxid goes back", i, seen, summary);
    } else if (fate[i] === Fate.ordered && seen >= 0 && zxid[i] === zxid[seen]) {
      reportEarlyEffect(i, zxid[i]!, seen);
    } else {
      client.seen = i;
    }
  }

  /** A write takes effect after all that its client requested earlier. */
  function checkEffect(client: Client, i: number): void {
    const { written, skipped, seen } = client;

    if (fate[i] === Fate.resolved && seen >= 0 && orderedAt[i]! <= zxid[seen]!) {
      reportEarlyEffect(i, orderedAt[i]!, seen);
    }

    if (written >= 0 && orderedAt[i]! < orderedAt[written]!) {
      const summary =
        `Client ${operations.proc[i]} sent its ${request(operations, written)}, and then its ` +
        `${request(operations, i)}. But the servers executed the second one first (as ` +
        `transaction ${hex(orderedAt[i]!)}, before ${hex(orderedAt[written]!)}).`;
      report("C2 FIFO client order", "writes out of order", i, written, summary);
    }
    if (written < 0 || orderedAt[i]! > orderedAt[written]!) client.written = i;

    if (skipped >= 0 && conn[skipped] === conn[i] && !followsExpiry(i)) {
      const summary =
        `Client ${operations.proc[i]} sent its ${request(operations, skipped)}, and then its ` +
        `${request(operations, i)} on the same connection. But the servers executed only the ` +
        "second one. A broken connection may lose only the last requests.";
      report("C2 FIFO client order", "hole in the applied prefix", i, skipped, summary);
    }
  }

  /**
   * The writes of an expired session may be rejected without a txn. But a request to close it
   * becomes a txn all the same, and so does a multi without parts.
   */
  function followsExpiry(i: number): boolean {
    const { count, zxids, op, session, txn } = timeline;
    for (let row = 0; row < count && zxids[row]! < orderedAt[i]!; row++) {
      const isOfLeader = op[row]! < 0 && session[row] === operations.session[i];
      if (isOfLeader && txn?.(row).type === OpCode.closeSession) return true;
    }
    return false;
  }

  /** Whether an unanswered write has left the client, and certainly did not take effect. */
  function wasSentInVain(i: number): boolean {
    const wasSent = operations.xid[i] !== 0 && conn[i]! > 0;
    return wasSent && outcome[i] === Outcome.info && fate[i] === Fate.none;
  }

  /** An answer reflects a write that its client sent later. That answer is the wrong one. */
  function reportEarlyEffect(write: number, txnZxid: number, seen: number): void {
    const anomaly = "effect before its turn";
    const read = findings.isFull(anomaly) ? -1 : earlierReadOf(write, txnZxid);
    const summary =
      read >= 0
        ? `${clientDid(operations, read)}. But it sent the ${request(operations, write)} only ` +
          "after that read."
        : `${clientDid(operations, seen)}. By its zxid, that response already includes the ` +
          `client's ${request(operations, write)} (transaction ${hex(txnZxid)}). But the client ` +
          "sent that write only afterwards.";
    report("C2 FIFO client order", anomaly, read >= 0 ? read : seen, write, summary);
  }

  /** An earlier read of the same client that shows the value of this write; -1 if there is none. */
  function earlierReadOf(write: number, txnZxid: number): number {
    const { op, path, data } = operations;
    return op
      .subarray(0, write)
      .findLastIndex(
        (kind, i) =>
          kind === Op.getData &&
          outcome[i] === Outcome.ok &&
          zxid[i]! >= txnZxid &&
          path[i] === path[write] &&
          data[i] === data[write] &&
          clientOf(operations, i) === clientOf(operations, write),
      );
  }

  function report(
    property: Property,
    anomaly: string,
    i: number,
    other: number,
    summary: string,
  ): void {
    findings.add({
      property,
      rule: "8 session order",
      anomaly,
      summary,
      ops: [i, other],
      line: completeLine[i]!,
      zxid: orderedAt[i]!,
      path: operations.path[i]!,
    });
  }
}

/**
 * Checks the lastZxidSeen that a client sends when it reconnects, by which a server that is behind
 * knows to refuse the connection. A value that is too small is an error, even if by chance the
 * server was not behind or no answer shows it.
 */
export function checkLastZxidSeen({ operations, connections }: History, findings: Findings): void {
  const { completeLine, outcome, zxid } = operations;
  const reconnections = connections.filter(({ state, conn }) => state === "connected" && conn > 1);
  if (reconnections.length === 0) return;

  const byLine = new Int32Array(reconnections.at(-1)!.line + 1).fill(-1);
  for (let i = 0; i < operations.count; i++) {
    if (outcome[i] !== Outcome.info && completeLine[i]! < byLine.length) {
      byLine[completeLine[i]!] = i;
    }
  }

  /** By client: the operation with the largest zxid in its answer. */
  const seen = new Map<number, number>();
  let next = 0;
  for (const { line, proc, session, lastZxidSeen } of reconnections) {
    for (; next < line; next++) {
      const i = byLine[next]!;
      if (i < 0) continue;
      const client = clientOf(operations, i);
      if (zxid[i]! > zxid[seen.get(client) ?? i]! || !seen.has(client)) seen.set(client, i);
    }

    const i = seen.get(
      clientOf({ proc: [proc], session: [operations.sessions.index(session)] }, 0),
    );
    if (i === undefined || lastZxidSeen === undefined || lastZxidSeen >= zxid[i]!) continue;
    findings.add({
      property: "C4 single system image",
      rule: "8 session order",
      anomaly: "client forgets what it has seen",
      summary:
        `${clientDid(operations, i)}, in ${stateAt(zxid[i]!)}. But when it reconnected, it ` +
        `told the server that it had seen only ${hex(lastZxidSeen)}. That is a fault of the ` +
        "client library.",
      ops: [i],
      line,
      blamesLine: true,
      zxid: zxid[i]!,
    });
  }
}

/**
 * Checks that a server has not taken a client that had seen more than the server has. The first
 * answer on the connection shows that, even if the client's earlier answers are not recorded.
 */
export function checkServersBehind({ operations, connections }: History, findings: Findings): void {
  const { proc, session, sessions, conn, zxid, completeLine } = operations;
  const told = new Map<string, number>();
  for (const line of connections) {
    const { lastZxidSeen = 0 } = line;
    const key = `${line.proc} ${sessions.index(line.session)} ${line.conn}`;
    if (line.conn > 0 && lastZxidSeen > 0) told.set(key, lastZxidSeen);
  }

  for (let i = 0; i < operations.count && told.size > 0; i++) {
    if (zxid[i]! <= 0) continue;

    const key = `${proc[i]} ${session[i]} ${conn[i]}`;
    const seen = told.get(key) ?? 0;
    told.delete(key);
    if (zxid[i]! >= seen) continue;

    findings.add({
      property: "C4 single system image",
      rule: "8 session order",
      anomaly: "zxid goes back",
      summary:
        `Client ${operations.proc[i]} reconnected, and told the server that it had seen ` +
        `transaction ${hex(seen)}. Then it ${did(operations, i)}. But that response is from an ` +
        `older state, the one after ${hex(zxid[i]!)}. A server that is behind must reject the ` +
        "client.",
      ops: [i],
      line: completeLine[i]!,
      zxid: zxid[i]!,
    });
  }
}

/** Reports each connection that its client closed because an answer was invalid or out of order. */
export function checkBrokenConnections(
  { operations, connections }: History,
  findings: Findings,
): void {
  for (const { broken, proc, conn, server, line } of connections) {
    if (broken === undefined) continue;

    const unanswered = (i: number): boolean =>
      operations.proc[i] === proc &&
      operations.conn[i] === conn &&
      operations.outcome[i] === Outcome.info;
    let due = 0;
    while (due < operations.count && !unanswered(due)) due++;
    findings.add({
      property: "C2 FIFO client order",
      rule: "8 session order",
      anomaly: "response that was not due",
      summary: `Client ${proc} got an invalid response from server ${server}. ${broken}.`,
      ops: due < operations.count ? [due] : [],
      line,
      zxid: -1,
    });
  }
}
