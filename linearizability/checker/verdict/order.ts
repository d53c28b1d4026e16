/**
 * Sorts violations by time, so that a report leads with the first thing that went wrong. All that
 * comes later may be a consequence of it.
 *
 * The only measure of time is the line of the history. A violation's _moment_ is the first line in
 * which a client can have noticed it.
 */
import { bisectLeft, min, rollup, sort } from "d3-array";
import type { History } from "../../history/history.ts";
import { isOfSearch, type Property, type Violation } from "../findings/violation.ts";
import type { MergedLog } from "../zxid-check/logs/merged-log.ts";
import { holeAt } from "./lost-txns.ts";

/** These rules object to a txn. Other clients may see its effect before its author is answered. */
export const RULES_OF_TXNS = ["1 logs", "3 uniqueness", "2 unknown writes", "4 writes"];

/** If several rules object at the same moment, the earliest in this list explains the most. */
const RULE_ORDER: readonly string[] = [
  ...RULES_OF_TXNS,
  "10 sessions",
  "8 session order",
  "7 sync",
  "6 real time",
  "black box",
  // The search's explanation of a wrong read, which the next rule has found too.
  "diagnosis",
  "5 reads",
  "9 watches",
  "11 invariants",
  "digests",
  "steps",
  "the run",
  // Knows less than the zxid check, which has the zxids.
  "search",
];

/** If servers disagree or their logs are broken, this explains everything else. */
const ROOT_CAUSES: readonly Property[] = ["Z2 agreement", "Z3 total order", "I8 log continuity"];

/** @param log the servers' merged log; null if there is none */
export function earliestFirst(
  violations: readonly Violation[],
  history: History,
  log: MergedLog | null,
): Violation[] {
  // Txns that were lost together are one event, whichever of them a client has seen first.
  const eventOf = (violation: Violation) => (log && holeAt(log, violation.zxid)) ?? violation;
  const moments = rollup(
    violations,
    (ofEvent) => min(ofEvent, (violation) => momentOf(violation, history, log))!,
    eventOf,
  );

  const sorted = sort(violations, (violation) => moments.get(eventOf(violation)), rankOf, lineOf);

  // A server also diverges if it applies a txn that is wrong itself, and that txn explains more.
  const [first] = sorted;
  const isOfTxn = (rule: string) => RULES_OF_TXNS.includes(rule) || rule === "10 sessions";
  const cause = sorted.find(
    ({ rule, zxid }) => first?.diverged && isOfTxn(rule) && zxid === first.zxid,
  );
  return cause === undefined ? sorted : [...new Set([cause, ...sorted])];
}

/** A violation that has no place in the history comes after its end. */
function momentOf(violation: Violation, history: History, log: MergedLog | null): number {
  const { rule, anomaly, line, zxid, crashedServer, diverged, step } = violation;

  // A wrong step is exact, while the other rules may blame a response that came before the cause.
  // Only a step that reports an error has merely noticed something.
  if (step !== undefined && step.rule !== "NoComplaint") return -1;

  // A log has its times in whole milliseconds, so they are never too late.
  const us = (diverged ?? step)?.us;
  if (us !== undefined) {
    const { invoked, invokeLine, count } = history.operations;
    return invokeLine[bisectLeft(invoked, us, 0, count) - 1] ?? 0;
  }

  // These show that something went wrong, but neither what nor when.
  if (rule === "digests" || anomaly === "no legal order") return history.lines;

  // The search does not read the logs, so it may blame an answer that they prove right.
  if (log !== null && isOfSearch(violation)) return history.lines;

  if (crashedServer !== undefined) {
    const exit = history.servers.find(
      ({ server, state }) => server === crashedServer && state === "exited",
    );
    return exit?.line ?? history.lines;
  }

  const ownLine = line < 0 ? history.lines : line;
  const isOfTxn = zxid > 0 && (line < 0 || RULES_OF_TXNS.includes(rule));
  return isOfTxn ? Math.min(ownLine, firstLineShowing(zxid, history)) : ownLine;
}

/** The first line with an answer or an event from a server that had reached this zxid. */
function firstLineShowing(zxid: number, { operations, events, lines }: History): number {
  let first = events.find((event) => event.zxid >= zxid)?.line ?? lines;
  for (let i = 0; i < operations.count && operations.invokeLine[i]! < first; i++) {
    if (operations.zxid[i]! >= zxid) first = Math.min(first, operations.completeLine[i]!);
  }
  return first;
}

function rankOf({ property, rule, anomaly }: Violation): number {
  if (ROOT_CAUSES.includes(property) && rule === "1 logs") return -1;

  // A lost rejection (an error txn that is in no log) changed nothing, so it ranks after lost
  // writes.
  return RULE_ORDER.indexOf(anomaly === "lost rejection" ? "4 writes" : rule);
}

function lineOf({ line }: Violation): number {
  return line < 0 ? Number.POSITIVE_INFINITY : line;
}
