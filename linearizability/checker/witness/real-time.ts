import { parentOf } from "../../../spec/models/znode-tree.ts";
import { epochOf, type Zxid } from "../../../spec/vocabulary.ts";
import type { History } from "../../history/history.ts";
import { isRead, Op, type Operations, Outcome } from "../../history/operations.ts";
import { describeOp, hex } from "../describe.ts";
import type { Findings } from "../violation.ts";
import { type Effect, effectsOf } from "./effects.ts";
import { lowerBound } from "./merged-log.ts";
import { Fate, type Timeline } from "./timeline.ts";

export const STALE = "stale read after sync";
/**
 * ZooKeeper documents that a sync can be stale while two servers believe that they lead, and says
 * nothing of zxids.
 */
const KINDS = {
  stale: { property: "C8 sync", anomaly: STALE },
  deposed: { property: "C9 linearizable sync", anomaly: `${STALE} at a deposed leader` },
  behind: {
    property: "C9 linearizable sync",
    anomaly: "sync answered before the server has caught up",
  },
} as const;

/** `observers`: all operations except writes that have a zxid, sorted by it. */
export function checkRealTime(
  { operations }: History,
  timeline: Timeline,
  observers: Int32Array,
  findings: Findings,
): void {
  const { zxids, count, op, place } = timeline;
  let latest = Number.NEGATIVE_INFINITY;
  let latestOp = -1;
  let next = 0;
  for (let row = 0; row <= count; row++) {
    const zxid = row < count ? zxids[row]! : Number.POSITIVE_INFINITY;
    for (; next < observers.length && place[observers[next]!]! < zxid; next++) {
      const observer = observers[next]!;
      if (operations.completed[observer]! < latest) {
        addFuture(operations, observer, latestOp, timeline, findings);
      }
    }
    const i = row < count ? op[row]! : -1;
    if (i < 0) continue;
    if (operations.completed[i]! < latest) addDisorder(operations, i, latestOp, timeline, findings);
    if (operations.invoked[i]! > latest) {
      latest = operations.invoked[i]!;
      latestOp = i;
    }
  }
}

function addDisorder(
  operations: Operations,
  i: number,
  later: number,
  { place }: Timeline,
  findings: Findings,
): void {
  findings.add({
    property: "C1 linearizable writes",
    rule: "6 real time",
    anomaly: "order against real time",
    summary:
      `${describeOp(operations, i)} was answered before ${describeOp(operations, later)} was ` +
      `asked for, but is ordered after it (${hex(place[i]!)} after ${hex(place[later]!)}).`,
    ops: [i, later],
    line: operations.completeLine[i]!,
    zxid: place[i]!,
    path: operations.path[i]!,
  });
}

function addFuture(
  operations: Operations,
  i: number,
  later: number,
  { place }: Timeline,
  findings: Findings,
): void {
  findings.add({
    property: "C6 reads return only written values",
    rule: "6 real time",
    anomaly: "answer from the future",
    summary:
      `${describeOp(operations, i)} was answered at ${hex(place[i]!)}, ` +
      `before ${describeOp(operations, later)}, ordered at ${hex(place[later]!)}, was asked for.`,
    ops: [i, later],
    line: operations.completeLine[i]!,
    zxid: place[i]!,
    path: operations.path[i]!,
  });
}

/**
 * Finds the largest zxid in answers up to a given time, with prefix maxima over the completions.
 * Reads count too: a value that was read is committed, whether its writer has received an answer or
 * not.
 */
class AnsweredBy {
  readonly #times: Float64Array;
  readonly #ops: Int32Array;

  constructor(operations: Operations, { fate, place }: Timeline) {
    // Completions are recorded in the order of their lines, so sorting by line sorts them by time.
    const byLine = new Int32Array(
      operations.completeLine.reduce((most, line) => Math.max(most, line), 0) + 1,
    ).fill(-1);
    for (let i = 0; i < operations.count; i++) {
      if (fate[i] === Fate.ordered || fate[i] === Fate.observed) {
        byLine[operations.completeLine[i]!] = i;
      }
    }
    const order = byLine.filter((i) => i >= 0);
    this.#times = Float64Array.from(order, (i) => operations.completed[i]!);
    this.#ops = order;
    for (let at = 1; at < order.length; at++) {
      if (place[order[at]!]! < place[order[at - 1]!]!) order[at] = order[at - 1]!;
    }
  }

  /** The operation with the largest zxid among those answered before `t`; -1 if there is none. */
  before(t: number): number {
    const at = lowerBound(this.#times, t) - 1;
    return at < 0 ? -1 : this.#ops[at]!;
  }
}

/**
 * The most informative operation that a stale read or sync has missed: a write to its znode,
 * otherwise any write, otherwise the newest answer.
 */
function missedBy(
  operations: Operations,
  { fate, place }: Timeline,
  read: number,
  { seen, sync }: { readonly seen: number; readonly sync: number },
): number {
  let best = seen;
  for (let i = 0; i < operations.count; i++) {
    if (
      fate[i] !== Fate.ordered ||
      place[i]! <= place[read]! ||
      operations.outcome[i] !== Outcome.ok
    ) {
      continue;
    }
    if (operations.completed[i]! >= operations.invoked[sync]!) continue;
    if (changesAnswer(operations, i, read)) return i;
    if (fate[best] !== Fate.ordered || place[i]! > place[best]!) best = i;
  }
  return best;
}

/** Program order is the order of requests, which is also the order of `operations`. */
export function checkSync({ operations }: History, timeline: Timeline, findings: Findings): void {
  const { place } = timeline;
  let answered: AnsweredBy | null = null;
  const newestAt = (i: number) => place[answered!.before(operations.completed[i]!)]!;
  /** By client: the answer that its reads must not be behind, and the sync that requires this. */
  const floors = new Map<number, { readonly seen: number; readonly sync: number }>();
  /** Syncs that are behind such an answer. A stale read after them is a better example. */
  const behind = new Map<number, number>();
  for (let i = 0; i < operations.count; i++) {
    const op = operations.op[i]!;
    if (op === Op.sync) {
      if (operations.outcome[i] !== Outcome.ok) continue;
      answered ??= new AnsweredBy(operations, timeline);
      const seen = answered.before(operations.invoked[i]!);
      if (seen >= 0 && place[i]! > 0 && place[i]! < place[seen]!) behind.set(i, seen);
      const client = clientOf(operations, i);
      const floor = floors.get(client);
      if (seen < 0 || (floor !== undefined && place[floor.seen]! >= place[seen]!)) continue;
      floors.set(client, { seen, sync: i });
    } else if (isRead(op) && place[i]! > 0) {
      const floor = floors.size === 0 ? undefined : floors.get(clientOf(operations, i));
      if (floor === undefined || place[i]! >= place[floor.seen]!) continue;
      behind.delete(floor.sync);
      const isDeposed = epochOf(place[i] as Zxid) < epochOf(newestAt(i) as Zxid);
      const kind =
        KINDS[
          missesChange(operations, timeline, i, place[floor.seen]!)
            ? isDeposed
              ? "deposed"
              : "stale"
            : "behind"
        ];
      const missed = findings.isFull(kind.anomaly)
        ? floor.seen
        : missedBy(operations, timeline, i, floor);
      findings.add({
        ...kind,
        rule: "7 sync",
        summary:
          `${describeOp(operations, i)} reads at ${hex(place[i]!)}, ` +
          `though ${describeOp(operations, missed)} had been answered at ${hex(place[missed]!)} ` +
          "before the sync ahead of it was sent.",
        ops: [i, floor.sync, missed],
        line: operations.completeLine[i]!,
        zxid: place[i]!,
        path: operations.path[i]!,
      });
    }
  }
  for (const [sync, seen] of behind) addBehind(operations, timeline, sync, seen, findings);
}

/** Whether a write after a read's zxid and up to this one would have changed its answer. */
function missesChange(
  operations: Operations,
  { zxids, op, place }: Timeline,
  read: number,
  upTo: number,
): boolean {
  return op
    .subarray(lowerBound(zxids, place[read]! + 1), lowerBound(zxids, upTo + 1))
    .some((i) => i >= 0 && changesAnswer(operations, i, read));
}

/** Whether a write has changed the znode of a read, or the children of that. */
function changesAnswer(operations: Operations, write: number, read: number): boolean {
  const isSeen = ({ path, kind }: Effect) =>
    operations.path[read] === path ||
    ((kind === "create" || kind === "delete") && operations.path[read] === parentOf(path));
  return operations.outcome[write] !== Outcome.fail && effectsOf(operations, write).some(isSeen);
}

/**
 * The reads after such a sync are not necessarily stale, because the server may have caught up in
 * between.
 */
function addBehind(
  operations: Operations,
  timeline: Timeline,
  i: number,
  seen: number,
  findings: Findings,
): void {
  const { place } = timeline;
  const kind = KINDS.behind;
  const missed = findings.isFull(kind.anomaly)
    ? seen
    : missedBy(operations, timeline, i, { seen, sync: i });
  findings.add({
    ...kind,
    rule: "7 sync",
    summary:
      `${describeOp(operations, i)} was answered at ${hex(place[i]!)}, though ` +
      `${describeOp(operations, missed)} had been answered at ` +
      `${hex(place[missed]!)} before it was sent.`,
    ops: [i, missed],
    line: operations.completeLine[i]!,
    zxid: place[i]!,
    path: operations.path[i]!,
  });
}

/** Identifies a client within one session: process and session. */
export function clientOf(
  { proc, session }: { readonly [name in "proc" | "session"]: ArrayLike<number> },
  i: number,
): number {
  return session[i]! * 2 ** 20 + proc[i]!;
}
