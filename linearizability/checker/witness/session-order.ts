import type { History } from "../../history/history.ts";
import { isWrite, Op, Outcome } from "../../history/operations.ts";
import { describeOp, hex } from "../describe.ts";
import type { Findings, Property } from "../violation.ts";
import { clientOf } from "./real-time.ts";
import { Fate, type Timeline } from "./timeline.ts";

/** State of one client; indices of operations, or -1 if there is none yet. */
class Client {
  /** The operation with the largest zxid in its answer. */
  seen = -1;
  /** The last write with a position in the order. */
  written = -1;
  /** The last answered operation on the present connection. */
  answered = -1;
  /** A write that was sent on the present connection but did not take effect. */
  skipped = -1;
}

export function checkSessionOrder(
  { operations }: History,
  timeline: Timeline,
  findings: Findings,
): void {
  const { fate, place } = timeline;
  const clients = new Map<number, Client>();
  const { outcome, conn, completeLine, zxid } = operations;
  const add = (
    property: Property,
    anomaly: string,
    i: number,
    other: number,
    summary: (it: string, that: string) => string,
  ): void => {
    findings.add({
      property,
      rule: "8 session order",
      anomaly,
      summary: summary(describeOp(operations, i), describeOp(operations, other)),
      ops: [i, other],
      line: completeLine[i]!,
      zxid: place[i]!,
      path: operations.path[i]!,
    });
  };

  for (let i = 0; i < operations.count; i++) {
    // A request of the client library itself: each new connection starts with it, before the
    // waiting requests of the application.
    if (operations.op[i] === Op.setWatches) continue;
    const key = clientOf(operations, i);
    let client = clients.get(key);
    if (client === undefined) {
      client = new Client();
      clients.set(key, client);
    }
    const placed = place[i]! >= 0;
    const write = isWrite(operations.op[i]!);
    if (outcome[i] !== Outcome.info && zxid[i]! > 0) {
      const { answered, seen } = client;
      // The client library sends its watches before all requests that waited for the new
      // connection.
      const queued = operations.op[i] !== Op.setWatches;
      if (
        queued &&
        answered >= 0 &&
        conn[answered] === conn[i] &&
        completeLine[answered]! > completeLine[i]!
      ) {
        add("C2 FIFO client order", "replies out of order", i, answered, (it, that) => {
          return `${it} was answered before ${that}, which was asked for first on the same connection.`;
        });
      }
      if (queued) client.answered = i;
      if (seen >= 0 && zxid[i]! < zxid[seen]!) {
        add("C4 single system image", "zxid goes back", i, seen, (it, that) => {
          return (
            `${it} was answered at ${hex(zxid[i]!)} after ${that} at ${hex(zxid[seen]!)}: ` +
            "the client went back in time."
          );
        });
      } else if (fate[i] === Fate.ordered && seen >= 0 && zxid[i] === zxid[seen]) {
        add("C2 FIFO client order", "effect before its turn", i, seen, (it, that) => {
          return `${it} is txn ${hex(zxid[i]!)}, which ${that}, asked for before it, has already seen.`;
        });
      } else {
        client.seen = i;
      }
    }
    if (!write) continue;
    if (placed) {
      const { written, skipped, seen } = client;
      if (fate[i] === Fate.resolved && seen >= 0 && place[i]! <= zxid[seen]!) {
        add("C2 FIFO client order", "effect before its turn", i, seen, (it, that) => {
          return (
            `${it} is txn ${hex(place[i]!)}, which ${that}, asked for before it, ` +
            "has already seen."
          );
        });
      }
      if (written >= 0 && place[i]! < place[written]!) {
        add("C2 FIFO client order", "writes out of order", i, written, (it, that) => {
          return (
            `${it} took effect at ${hex(place[i]!)}, before ${that} at ${hex(place[written]!)}, ` +
            "which was asked for first."
          );
        });
      }
      if (written < 0 || place[i]! > place[written]!) client.written = i;
      if (skipped >= 0 && conn[skipped] === conn[i]) {
        add("C2 FIFO client order", "hole in the applied prefix", i, skipped, (it, that) => {
          return `${it} took effect, but not ${that}, sent before it on the same connection.`;
        });
      }
    } else if (
      outcome[i] === Outcome.info &&
      fate[i] === Fate.none &&
      operations.xid[i] !== 0 &&
      conn[i]! > 0
    ) {
      client.skipped = i;
    }
  }
}

/**
 * A client reports the last zxid it has seen, so that a server that is behind it refuses the
 * connection. A zxid that is too small is an error, even if by chance the server was not behind or
 * no answer shows it.
 */
export function checkIntroductions({ operations, connections }: History, findings: Findings): void {
  const { completeLine, outcome, zxid } = operations;
  const introductions = connections.filter(({ state, conn }) => state === "connected" && conn > 1);
  if (introductions.length === 0) return;
  const byLine = new Int32Array(introductions.at(-1)!.line + 1).fill(-1);
  for (let i = 0; i < operations.count; i++) {
    if (outcome[i] !== Outcome.info && completeLine[i]! < byLine.length) {
      byLine[completeLine[i]!] = i;
    }
  }
  /** By client: the operation with the largest zxid in its answer. */
  const seen = new Map<number, number>();
  let next = 0;
  for (const { line, proc, session, lastZxidSeen } of introductions) {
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
        `p${proc} told its new server that it had seen ${hex(lastZxidSeen)}, ` +
        `after ${describeOp(operations, i)} at ${hex(zxid[i]!)}.`,
      ops: [i],
      line,
      zxid: zxid[i]!,
    });
  }
}

/** Clients close a connection after an answer that is invalid or out of order. */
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
      anomaly: "answer that was not due",
      summary: `p${proc} gave up its connection to server ${server}. ${broken}.`,
      ops: due < operations.count ? [due] : [],
      line,
      zxid: -1,
    });
  }
}
