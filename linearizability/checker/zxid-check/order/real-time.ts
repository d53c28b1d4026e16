/**
 * Rules 6 and 7 of docs/reference/checker-rules.md, which compare the zxid order with real time:
 *
 * - An operation must not be ordered after a write that was requested only after its answer.
 * - A sync, and each read after it, must reflect everything that any client had been answered
 *   before the sync was sent.
 *
 * Operations are identified by their index in the history. `orderedAt[i]` is the zxid of a write,
 * or the zxid in the reply to any other operation.
 */

import { parentOf } from "../../../../spec/models/znode-tree.ts";
import { epochOf, type Zxid } from "../../../../spec/vocabulary.ts";
import type { History } from "../../../history/history.ts";
import { isRead, Op, type Operations, Outcome } from "../../../history/operations.ts";
import { hex } from "../../findings/describe.ts";
import { clientDid, clientsRequest, did, stateAt } from "../../findings/phrases.ts";
import type { Findings } from "../../findings/violation.ts";
import { lowerBound } from "../logs/merged-log.ts";
import { type Effect, effectsOf } from "../requests/effects.ts";
import { Fate, type Timeline } from "../timeline/timeline.ts";

/** The name of the anomaly, and the prefix of its variant for a deposed leader. */
export const STALE_READ = "stale read after sync";

/**
 * The ways in which a sync can fail. Only `stale` breaks what ZooKeeper documents: it allows a
 * stale sync while two servers believe that they lead, and says nothing of zxids.
 */
const SYNC_FAILURES = {
  stale: { property: "C8 sync", anomaly: STALE_READ },
  deposed: { property: "C9 linearizable sync", anomaly: `${STALE_READ} at a deposed leader` },
  behind: {
    property: "C9 linearizable sync",
    anomaly: "sync returned before the server caught up",
  },
} as const;

/**
 * Rule 6. Walks through all operations in zxid order, and remembers the latest request among the
 * writes so far. No later operation may have been answered before that request.
 * @param observers the answered operations other than writes, sorted by their zxid
 */
export function checkRealTime(
  { operations }: History,
  timeline: Timeline,
  observers: Int32Array,
  findings: Findings,
): void {
  const { zxids, count, op, orderedAt } = timeline;
  let latest = Number.NEGATIVE_INFINITY;
  let latestOp = -1;
  let next = 0;

  for (let row = 0; row <= count; row++) {
    const zxid = row < count ? zxids[row]! : Number.POSITIVE_INFINITY;
    for (; next < observers.length && orderedAt[observers[next]!]! < zxid; next++) {
      const observer = observers[next]!;
      if (operations.completed[observer]! < latest) {
        reportAnswerFromFuture(operations, observer, latestOp, timeline, findings);
      }
    }

    const i = row < count ? op[row]! : -1;
    if (i < 0) continue;
    if (operations.completed[i]! < latest) {
      reportWriteOutOfOrder(operations, i, latestOp, timeline, findings);
    }
    if (operations.invoked[i]! > latest) {
      latest = operations.invoked[i]!;
      latestOp = i;
    }
  }
}

/** Reports a write that is ordered after a write that was requested later. */
function reportWriteOutOfOrder(
  operations: Operations,
  i: number,
  later: number,
  { orderedAt }: Timeline,
  findings: Findings,
): void {
  findings.add({
    property: "C1 linearizable writes",
    rule: "6 real time",
    anomaly: "order against real time",
    summary:
      `${clientDid(operations, i)}. Only after that response, ` +
      `${clientsRequest(operations, later)} was sent. But the servers put that later write ` +
      `first (as transaction ${hex(orderedAt[later]!)}, before ${hex(orderedAt[i]!)}).`,
    ops: [i, later],
    line: operations.completeLine[i]!,
    zxid: orderedAt[i]!,
    path: operations.path[i]!,
  });
}

/** Reports an answer that reflects a write that had not been requested yet. */
function reportAnswerFromFuture(
  operations: Operations,
  i: number,
  later: number,
  { orderedAt }: Timeline,
  findings: Findings,
): void {
  findings.add({
    property: "C6 reads return only written values",
    rule: "6 real time",
    anomaly: "response from the future",
    summary:
      `${clientDid(operations, i)}. By its zxid, that response already includes ` +
      `${clientsRequest(operations, later)} (transaction ${hex(orderedAt[later]!)}). But ` +
      "that write had not been sent yet.",
    ops: [i, later],
    line: operations.completeLine[i]!,
    zxid: orderedAt[i]!,
    path: operations.path[i]!,
  });
}

/**
 * Finds the largest zxid in answers up to a given time, with prefix maxima over the completions.
 * Reads count too: a value that was read is committed, whether its writer has received an answer or
 * not.
 */
class NewestAnswers {
  readonly #times: Float64Array;
  readonly #ops: Int32Array;

  constructor(operations: Operations, { fate, orderedAt }: Timeline) {
    // Completions are recorded in the order of their lines, so sorting by line sorts them by time.
    const byLine = new Int32Array(
      operations.completeLine.reduce((maxLine, line) => Math.max(maxLine, line), 0) + 1,
    ).fill(-1);
    for (let i = 0; i < operations.count; i++) {
      if (fate[i] === Fate.ordered || fate[i] === Fate.observed) {
        byLine[operations.completeLine[i]!] = i;
      }
    }

    const order = byLine.filter((i) => i >= 0);
    this.#times = Float64Array.from(order, (i) => operations.completed[i]!);
    this.#ops = order;

    // Each position gets the operation with the largest zxid so far.
    for (let at = 1; at < order.length; at++) {
      if (orderedAt[order[at]!]! < orderedAt[order[at - 1]!]!) order[at] = order[at - 1]!;
    }
  }

  /** The operation with the largest zxid among those answered before `t`; -1 if there is none. */
  before(t: number): number {
    const at = lowerBound(this.#times, t) - 1;
    return at < 0 ? -1 : this.#ops[at]!;
  }
}

/**
 * Chooses the best example of what a stale read or sync has missed: a write to its znode, otherwise
 * any write, otherwise the newest answer.
 */
function missedBy(
  operations: Operations,
  { fate, orderedAt }: Timeline,
  read: number,
  { seen, sync }: { readonly seen: number; readonly sync: number },
): number {
  let best = seen;
  for (let i = 0; i < operations.count; i++) {
    if (
      fate[i] !== Fate.ordered ||
      orderedAt[i]! <= orderedAt[read]! ||
      operations.outcome[i] !== Outcome.ok
    ) {
      continue;
    }
    if (operations.completed[i]! >= operations.invoked[sync]!) continue;
    if (changesAnswer(operations, i, read)) return i;
    if (fate[best] !== Fate.ordered || orderedAt[i]! > orderedAt[best]!) best = i;
  }
  return best;
}

/**
 * Rule 7. Visits the operations in the order of their requests, which is each client's own order.
 */
export function checkSync({ operations }: History, timeline: Timeline, findings: Findings): void {
  const { orderedAt } = timeline;
  let answered: NewestAnswers | null = null;
  const newestAt = (i: number) => orderedAt[answered!.before(operations.completed[i]!)]!;

  /**
   * By client: the newest answer before its last sync, which its reads must reflect; and that sync.
   */
  const floors = new Map<number, { readonly seen: number; readonly sync: number }>();

  /**
   * The syncs whose own zxid is behind such an answer. They are reported only if no stale read
   * follows, which would be a better example.
   */
  const behind = new Map<number, number>();

  for (let i = 0; i < operations.count; i++) {
    const op = operations.op[i]!;
    if (op === Op.sync) {
      if (operations.outcome[i] !== Outcome.ok) continue;
      answered ??= new NewestAnswers(operations, timeline);
      const seen = answered.before(operations.invoked[i]!);
      if (seen >= 0 && orderedAt[i]! > 0 && orderedAt[i]! < orderedAt[seen]!) behind.set(i, seen);

      const client = clientOf(operations, i);
      const floor = floors.get(client);
      if (seen < 0 || (floor !== undefined && orderedAt[floor.seen]! >= orderedAt[seen]!)) continue;
      floors.set(client, { seen, sync: i });
    } else if (isRead(op) && orderedAt[i]! > 0) {
      const floor = floors.size === 0 ? undefined : floors.get(clientOf(operations, i));
      if (floor === undefined || orderedAt[i]! >= orderedAt[floor.seen]!) continue;

      behind.delete(floor.sync);
      const isDeposed = epochOf(orderedAt[i] as Zxid) < epochOf(newestAt(i) as Zxid);
      const staleKind = isDeposed ? SYNC_FAILURES.deposed : SYNC_FAILURES.stale;
      const hasStaleValue = missesChange(operations, timeline, i, orderedAt[floor.seen]!);
      const kind = hasStaleValue ? staleKind : SYNC_FAILURES.behind;

      // Finding a good example takes a pass over the history, so it is skipped for violations that
      // are only counted.
      const missed = findings.isFull(kind.anomaly)
        ? floor.seen
        : missedBy(operations, timeline, i, floor);
      findings.add({
        ...kind,
        rule: "7 sync",
        summary:
          `Client ${operations.proc[i]} sent a sync, and then ${did(operations, i)}. But that ` +
          `response is stale. Before the sync was sent, client ${operations.proc[missed]} ` +
          `${did(operations, missed)}. That was ${stateAt(orderedAt[missed]!)}, and the server ` +
          `had only reached ${hex(orderedAt[i]!)}.`,
        ops: [i, floor.sync, missed],
        line: operations.completeLine[i]!,
        zxid: orderedAt[i]!,
        path: operations.path[i]!,
      });
    }
  }

  for (const [sync, seen] of behind) reportSyncBehind(operations, timeline, sync, seen, findings);
}

/**
 * Whether a write after the read's zxid, and up to `upTo`, would have changed the read's answer.
 */
function missesChange(
  operations: Operations,
  { zxids, op, orderedAt }: Timeline,
  read: number,
  upTo: number,
): boolean {
  return op
    .subarray(lowerBound(zxids, orderedAt[read]! + 1), lowerBound(zxids, upTo + 1))
    .some((i) => i >= 0 && changesAnswer(operations, i, read));
}

/** Whether a write has changed the znode of a read, or its list of children. */
function changesAnswer(operations: Operations, write: number, read: number): boolean {
  const isSeen = ({ path, kind }: Effect) =>
    operations.path[read] === path ||
    ((kind === "create" || kind === "delete") && operations.path[read] === parentOf(path));
  return operations.outcome[write] !== Outcome.fail && effectsOf(operations, write).some(isSeen);
}

/**
 * Reports a sync that was answered with too old a zxid. The reads after it are not necessarily
 * stale, because the server may have caught up in between.
 */
function reportSyncBehind(
  operations: Operations,
  timeline: Timeline,
  i: number,
  seen: number,
  findings: Findings,
): void {
  const { orderedAt } = timeline;
  const kind = SYNC_FAILURES.behind;
  const missed = findings.isFull(kind.anomaly)
    ? seen
    : missedBy(operations, timeline, i, { seen, sync: i });
  findings.add({
    ...kind,
    rule: "7 sync",
    summary:
      `Client ${operations.proc[i]} got the response to a sync from a server that had only ` +
      `reached transaction ${hex(orderedAt[i]!)}. But before the sync was sent, client ` +
      `${operations.proc[missed]} ${did(operations, missed)}, in ` +
      `${stateAt(orderedAt[missed]!)}. The server should have caught up first.`,
    ops: [i, missed],
    line: operations.completeLine[i]!,
    zxid: orderedAt[i]!,
    path: operations.path[i]!,
  });
}

/** Combines the session and the process of an operation into one number, as a key for maps. */
export function clientOf(
  { proc, session }: { readonly [name in "proc" | "session"]: ArrayLike<number> },
  i: number,
): number {
  return session[i]! * 2 ** 20 + proc[i]!;
}
