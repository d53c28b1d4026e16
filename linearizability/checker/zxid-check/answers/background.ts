/**
 * Finds the earlier writes that help a reader to understand a wrong answer: the last change of its
 * znode, and a failed write whose effect the servers may have kept.
 */

import { max } from "d3-array";
import { parentOf } from "../../../../spec/models/znode-tree.ts";
import type { History } from "../../../history/history.ts";
import { Op, type Operations, Outcome } from "../../../history/operations.ts";
import { clientsRequest } from "../../findings/phrases.ts";
import { lowerBound } from "../logs/merged-log.ts";
import { type Effect, effectsOf, withoutNumber } from "../requests/effects.ts";
import { type PathEvent, writesTo } from "../timeline/path-history.ts";
import { Fate, type Timeline } from "../timeline/timeline.ts";

/** What an answer is wrong about: a znode, its children, or its counter of their changes. */
export interface Subject {
  readonly path: string;
  readonly aspect: "znode" | "children" | "counter";

  /** Whether the answer shows too few changes, which no failed write can explain. */
  readonly isBehind?: boolean;
}

interface Background {
  /** Further sentences, each with a space in front. */
  readonly text: string;

  /** The operations that they speak of. */
  readonly ops: readonly number[];
}

/** The background of the wrong answer to operation `i`. */
export function backgroundOf(
  history: History,
  timeline: Timeline,
  i: number,
  subject: Subject,
): Background {
  const { operations } = history;
  const { path, aspect } = subject;
  const zxid = timeline.orderedAt[i]!;
  const earlier = timeline.op
    .subarray(0, lowerBound(timeline.zxids, zxid + 1))
    .filter((op) => op >= 0 && op !== i && timeline.fate[op] === Fate.ordered);

  let last: Pick<PathEvent, "op" | "zxid"> | undefined;
  let text = "";
  if (aspect === "znode") {
    const isEarlier = (write: PathEvent) => write.zxid <= zxid && write.op !== i;
    const change = writesTo(path, history, timeline).findLast(isEarlier);
    if (change !== undefined) text = describeLastChange(operations, path, change);
    last = change;
  } else {
    const op = earlier.findLast((write) => changesChildren(operations, write, subject));
    if (op !== undefined) {
      text = ` An earlier change below ${path} was ${clientsRequest(operations, op)}.`;
      last = { op, zxid: timeline.orderedAt[op]! };
    }
  }

  // If a multi changes the znode more than once, its own parts are the nearest explanation.
  const isOnZnode = (effect: Effect) => effect.path === path || concerns(effect, subject);
  const isOwnCause =
    operations.outcome[i] === Outcome.ok && effectsOf(operations, i).filter(isOnZnode).length > 1;
  if (isOwnCause) {
    text +=
      ` Several parts of this multi change ${path} or its children. The result of each part must ` +
      "show the changes of the parts before it, and none of those after it.";
  }

  // A wrong counter stays wrong through later changes, until an answer shows it.
  const since = aspect === "counter" ? lastSightOfCounter(operations, path, zxid) : last?.zxid;
  const failed = earlier
    .filter((op) => timeline.orderedAt[op]! > (since ?? 0))
    .findLast((op) => !isOwnCause && mayHaveLeftEffect(operations, op, i, subject));
  if (failed !== undefined) {
    text +=
      ` Also before that response, ${clientsRequest(operations, failed)} failed with ` +
      `${operations.err[failed]}, so it should have changed nothing.`;
  }

  return { text, ops: [last?.op ?? -1, failed ?? -1].filter((op) => op >= 0) };
}

function describeLastChange(operations: Operations, path: string, write: PathEvent): string {
  if (write.kind === "closeSession") return ` ${path} was ephemeral, and its session had ended.`;
  if (write.op < 0) return "";

  const version = operations.versionOf(write.op);
  const isVersionKnown = operations.op[write.op] === Op.setData && version !== undefined;
  const effect = isVersionKnown ? `, which made it version ${version}` : "";
  return ` The last change of ${path} was ${clientsRequest(operations, write.op)}${effect}.`;
}

function changesChildren(operations: Operations, write: number, subject: Subject): boolean {
  if (operations.outcome[write] !== Outcome.ok) return false;
  return effectsOf(operations, write).some((effect) => concerns(effect, subject));
}

/** The zxid of the last earlier answer with the znode's Stat, or with a new child's number. */
function lastSightOfCounter(operations: Operations, parent: string, before: number): number {
  const { count, zxid, path, stat, created } = operations;
  const showsCounter = (i: number): boolean => {
    const name = created[i] ?? path[i]!;
    return name === path[i] ? name === parent && stat[i]! >= 0 : parentOf(name) === parent;
  };

  const sights = zxid.subarray(0, count).filter((at, i) => at < before && showsCounter(i));
  return max(sights) ?? 0;
}

/** Whether a failed write could explain the wrong answer to operation `i`. */
function mayHaveLeftEffect(
  operations: Operations,
  write: number,
  i: number,
  subject: Subject,
): boolean {
  if (operations.outcome[write] !== Outcome.fail || subject.isBehind) return false;
  const effects = effectsOf(operations, write);

  const hasReadValue = operations.op[i] === Op.getData && operations.outcome[i] === Outcome.ok;
  const isShown = (effect: Effect) => hasReadValue && effect.data === operations.data[i];

  // Of a multi, a server has to undo the parts before the one that fails.
  const { ops = [], results = [] } = operations.extra[write]!;
  const undone = ops.filter(({ op }, at) => op !== "check" && (results[at] ?? "OK") === "OK");

  return effects.some(
    (effect, at) => concerns(effect, subject) && (at < undone.length || isShown(effect)),
  );
}

function concerns({ kind, path, unnumbered }: Effect, subject: Subject): boolean {
  if (subject.aspect === "znode") {
    return path === (unnumbered ? withoutNumber(subject.path) : subject.path);
  }
  return (kind === "create" || kind === "delete") && parentOf(path) === subject.path;
}
