/**
 * Shrinks a violation for the report: finds a small excerpt of the history (excerpt.ts) in which
 * the same operation, the culprit, still has an impossible answer. Each candidate excerpt is judged
 * by the checker itself, without logs. Operations are identified by their index in the history.
 */

import { range } from "d3-array";
import { cpuTimeMs } from "../../harness/cpu-time.ts";
import { parentOf } from "../../spec/models/znode-tree.ts";
import { type CheckOptions, checkHistory } from "../checker/check-history.ts";
import { isOfSearch, type Violation } from "../checker/findings/violation.ts";
import { createsEphemeral } from "../checker/search/entries.ts";
import type { History } from "../history/history.ts";
import { isSubtreeRead, isWrite, Op, type Operations, Outcome } from "../history/operations.ts";
import { historyOf } from "../history/read-history.ts";
import { type Excerpt, Excerpts, pathsOf } from "./excerpt.ts";
import { shrink } from "./shrink.ts";

/** Maximum number of operations to consider; those closest to the violation are chosen. */
const MAX_RELATED = 3000;

/** The CPU time that shrinking one violation may take. */
const MAX_MS = 8000;

/** The maximum number of states when an excerpt is searched. */
const SEARCH_BUDGET = 20_000;

/** So many operations of a client are shown for a violation that names only its connection. */
const LAST_OF_CLIENT = 2;

/** More operations do not fit on the first screen of a report. */
const MAX_DRAWN = 7;

export interface Minimal {
  /**
   * An excerpt that is a violation by itself; null if the violation is visible only with the logs
   * or the whole run.
   */
  readonly proof: Excerpt | null;

  /**
   * The operations that a report draws, in ascending order: those of the proof, or the most
   * important ones of a long proof. Without a proof, those that the violation concerns.
   */
  readonly ops: readonly number[];
}

/** Finds the smallest excerpt that shows the `target` violation. */
export function minimise(
  history: History,
  target: Violation,
  options: Omit<CheckOptions, "logs">,
): Minimal {
  const { operations } = history;
  const named = target.ops.filter((i) => i >= 0);
  const [culprit] = named;
  const event = history.events.find(({ line }) => line === target.line);
  if (culprit === undefined) {
    const ops = event ? beforeEvent(operations, event) : concerned(history, target);
    return { proof: null, ops };
  }

  // An excerpt is judged without logs, and only these show what ClickHouse Keeper's writes did.
  // It cannot express logins and reads of subtrees either.
  const isBeyondExcerpts = (i: number) =>
    operations.op[i]! >= Op.auth || isSubtreeRead(operations.op[i]!);
  const needsLogins = target.property === "C11 ACLs decide access";
  if (operations.countOfKeeper() > 0 || needsLogins || named.some(isBeyondExcerpts)) {
    return { proof: null, ops: ascending(named) };
  }

  const excerpts = new Excerpts(history, options.only !== "search");
  const untilMs = cpuTimeMs() + MAX_MS;
  const isSpent = () => cpuTimeMs() > untilMs;

  const proc = event?.proc ?? operations.proc[culprit]!;
  const watcher =
    target.rule === "9 watches" && target.path !== undefined
      ? { proc, path: target.path }
      : undefined;

  const shows = ({ lines, ops }: Excerpt): boolean => {
    const { violations } = checkHistory(historyOf(lines), {
      ...options,
      logs: null,
      budgets: [SEARCH_BUDGET],
      diagnoses: false,
    });

    // Where a search gets stuck need not be the answer that its diagnosis blames.
    if (isOfSearch(target)) return violations.length > 0;

    // An event is wrongly blamed if the excerpt lacks its watch.
    if (!target.blamesLine && violations.some(({ blamesLine }) => blamesLine)) return false;
    return violations.some(
      (found) =>
        ops[found.ops[0]!] === culprit &&
        (found.anomaly === target.anomaly || found.rule === "search"),
    );
  };

  // Often the named operations contradict each other, whatever else has happened. An unexpected
  // event is different: it would also be unexpected if only its watch were left out.
  if (!isOfSearch(target) && options.only !== "search" && !target.blamesLine) {
    const proof = excerpts.alone(named, watcher, target.line);
    if (proof.ops.length <= MAX_DRAWN && shows(proof)) return { proof, ops: proof.ops };
  }

  // The starting point is the first selection that shows the violation: the operations that it
  // names, or else all related ones; each without and then with their Stats and conditions.
  const first = [named, relatedOperations(operations, target).filter((i) => !isBeyondExcerpts(i))]
    .flatMap((ops) => [false, true].map((isExact) => ({ ops, isExact, watcher })))
    .find((selection) => shows(excerpts.of(selection)));
  if (first === undefined) return { proof: null, ops: ascending(named) };

  // The operations that the violation's message speaks of must stay.
  const core = shrink(first.ops, {
    groups: [(i) => !isWrite(operations.op[i]!)],
    without: (kept, gone) => {
      const ops = kept.filter((i) => !gone(i) || named.includes(i));
      return ops.length < kept.length && !isSpent() && shows(excerpts.of({ ...first, ops }))
        ? ops
        : kept;
    },
    isSpent,
  });
  const proof = excerpts.of({ ...first, ops: core });

  // The zxid check names all operations that matter. The others only set the stage, and are not
  // drawn.
  if (!isOfSearch(target) && proof.ops.length > MAX_DRAWN) return { proof, ops: ascending(named) };

  // Of a long proof, only the operations that matter most are drawn.
  const earlier = proof.ops.filter((i) => i < culprit).reverse();
  // No request names the znodes that a close deletes, so a reader would overlook these first.
  const ofSessions = earlier.filter(
    (i) => operations.op[i] === Op.closeSession || createsEphemeral(operations, i),
  );
  const ofZnode = earlier.filter((i) => operations.path[i] === operations.path[culprit]);
  const important = [...named, ...core, ...ofZnode.slice(0, 2), ...ofSessions];
  const drawn =
    proof.ops.length <= MAX_DRAWN ? proof.ops : [...new Set(important)].slice(0, MAX_DRAWN);
  return { proof, ops: ascending(drawn) };
}

const ascending = (ops: readonly number[]): number[] => [...new Set(ops)].sort((a, b) => a - b);

/**
 * For an event that no watch explains: the write that caused it, and what its client last did
 * about watches there.
 */
function beforeEvent(operations: Operations, event: History["events"][number]): number[] {
  const { count, invokeLine, op, path, proc, watch, zxid } = operations;
  const earlier = range(count).filter((i) => invokeLine[i]! < event.line);
  const own = earlier.filter((i) => proc[i] === event.proc);

  // A recursive watch may be on any ancestor.
  const lasting = own.filter((i) => op[i] === Op.addWatch || op[i] === Op.removeWatches);
  const aboutWatches = [
    own.filter((i) => watch[i] === 1 && path[i] === event.path),
    lasting.filter((i) => path[i] === event.path),
    lasting.filter((i) => path[i] === "/" || event.path.startsWith(`${path[i]}/`)),
  ].flatMap((requests) => requests.slice(-1));
  const restoring = own.filter(
    (i) => op[i] === Op.setWatches && aboutWatches.some((request) => request < i),
  );

  const mayBeCause = (i: number) =>
    event.zxid > 0 ? zxid[i] === event.zxid : pathsOf(operations, i).includes(event.path);
  const causes = earlier.filter((i) => isWrite(op[i]!) && mayBeCause(i));

  return ascending([...aboutWatches, ...restoring.slice(-1), ...causes.slice(-1)]);
}

/**
 * For a violation without operations, as in a log: the write with its zxid, or else the last
 * operations of the client whose connection it is about.
 */
function concerned(history: History, { zxid, line, diverged }: Violation): number[] {
  if (diverged !== undefined) return [...diverged.ops];

  const { count, op, proc, invokeLine, zxid: zxids } = history.operations;
  const writes = range(count).filter((i) => zxid > 0 && zxids[i] === zxid && isWrite(op[i]!));
  if (writes.length > 0) return writes.slice(0, 1);

  const client = history.connections.find((connection) => connection.line === line)?.proc;
  return range(count)
    .filter((i) => proc[i] === client && invokeLine[i]! < line)
    .slice(-LAST_OF_CLIENT);
}

/**
 * Selects the operations that may be related to a violation: those on its znodes and on their
 * children, and the syncs of its clients.
 */
function relatedOperations(operations: Operations, { ops, path }: Violation): number[] {
  const paths = new Set([path, ...ops.flatMap((i) => pathsOf(operations, i))]);
  const clients = new Set(ops.map((i) => operations.proc[i]!));
  const related: number[] = [];

  const answeredAt = operations.completed[ops[0]!]!;
  for (let i = 0; i < operations.count && operations.invoked[i]! <= answeredAt; i++) {
    const isSync = clients.has(operations.proc[i]!) && operations.op[i] === Op.sync;
    if (
      isSync ||
      path === "/" ||
      pathsOf(operations, i).some((one) => paths.has(one) || paths.has(parentOf(one)))
    ) {
      related.push(i);
    }
  }

  // A later write proves that the owner of an ephemeral node had not expired.
  const owners = new Set(
    related.filter((i) => createsEphemeral(operations, i)).map((i) => operations.session[i]),
  );
  for (let i = ops[0]!; i < operations.count; i++) {
    const isLater = operations.outcome[i] === Outcome.ok && operations.invoked[i]! > answeredAt;
    if (isLater && isWrite(operations.op[i]!) && owners.delete(operations.session[i]))
      related.push(i);
  }
  return ascending([...ops, ...related.slice(-MAX_RELATED)]);
}
