/** Finds a small excerpt of a history (excerpt.ts) in which the same operation is impossible. */
import { parentOf } from "../../spec/models/znode-tree.ts";
import { type CheckOptions, checkHistory } from "../checker/check-history.ts";
import { createsEphemeral } from "../checker/search/entries.ts";
import type { Violation } from "../checker/violation.ts";
import type { History } from "../history/history.ts";
import { isWrite, Op, type Operations, Outcome } from "../history/operations.ts";
import { historyOf } from "../history/read-history.ts";
import { type Excerpt, Excerpts, pathsOf, type Selection } from "./excerpt.ts";
import { shrink } from "./shrink.ts";

/** Maximum number of operations to consider; those closest to the violation are chosen. */
const MAX_CONE = 3000;
const MAX_MS = 8000;
const NEARBY = 6;
const MAX_DRAWN = 14;

export interface Minimal {
  /**
   * It is a violation by itself. null: the violation is visible only beside the logs or the whole
   * run.
   */
  readonly proof: Excerpt | null;
  /**
   * What a report draws, as ascending indices: the proof, the core of a long one, or without one
   * the operations that are concerned.
   */
  readonly ops: readonly number[];
}

export function minimise(
  history: History,
  target: Violation,
  options: Omit<CheckOptions, "logs">,
): Minimal {
  const { operations } = history;
  const named = target.ops.filter((i) => i >= 0);
  const [culprit] = named;
  if (culprit === undefined) return { proof: null, ops: nearby(history, target) };
  const excerpts = new Excerpts(history, options.only !== "search");
  const untilMs = performance.now() + MAX_MS;
  const isSpent = () => performance.now() > untilMs;
  const proc =
    history.events.find(({ line }) => line === target.line)?.proc ?? operations.proc[culprit]!;
  const watcher =
    target.rule === "9 watches" && target.path !== undefined
      ? { proc, path: target.path }
      : undefined;
  const shows = (selection: Selection): boolean => {
    const { lines, ops } = excerpts.of(selection);
    const { violations } = checkHistory(historyOf(lines), {
      ...options,
      logs: null,
      budgets: [20_000],
    });
    return violations.some(
      (it) =>
        ops[it.ops[0]!] === culprit && (it.anomaly === target.anomaly || it.rule === "search"),
    );
  };
  const first = [named, coneOf(operations, target)]
    .flatMap((ops) => [false, true].map((isExact) => ({ ops, isExact, watcher })))
    .find(shows);
  if (first === undefined) return { proof: null, ops: ascending(named) };
  // Beside a wrong write, the checker only names the last writes before it.
  const spokenOf = target.rule === "4 replay" || target.rule === "search" ? [culprit] : named;
  const core = shrink(first.ops, {
    groups: [(i) => !isWrite(operations.op[i]!)],
    without: (kept, gone) => {
      const ops = kept.filter((i) => !gone(i) || spokenOf.includes(i));
      return ops.length < kept.length && !isSpent() && shows({ ...first, ops }) ? ops : kept;
    },
    isSpent,
  });
  const proof = excerpts.of({ ...first, ops: core });
  const earlier = proof.ops.filter((i) => i < culprit).reverse();
  // No request names the znodes that a close deletes, so a reader would overlook these first.
  const ofSessions = earlier.filter(
    (i) => operations.op[i] === Op.closeSession || createsEphemeral(operations, i),
  );
  const ofZnode = earlier
    .filter((i) => operations.path[i] === operations.path[culprit])
    .slice(0, 3);
  const drawn =
    proof.ops.length <= MAX_DRAWN
      ? proof.ops
      : [...new Set([...spokenOf, ...core, ...ofZnode, ...ofSessions, ...earlier])].slice(
          0,
          MAX_DRAWN,
        );
  return { proof, ops: ascending(drawn) };
}

const ascending = (ops: readonly number[]): number[] => [...new Set(ops)].sort((a, b) => a - b);

/** For a violation without operations (logs, events): the operations just before and after it. */
function nearby({ operations }: History, { zxid, line, path }: Violation): number[] {
  const concerned: number[] = [];
  if (line < 0 && zxid <= 0) return concerned;
  for (let i = 0; i < operations.count; i++) {
    if (path === undefined || pathsOf(operations, i).includes(path)) concerned.push(i);
  }
  const distance = (i: number): number =>
    line >= 0 ? Math.abs(operations.completeLine[i]! - line) : Math.abs(operations.zxid[i]! - zxid);
  return ascending(concerned.sort((a, b) => distance(a) - distance(b)).slice(0, NEARBY));
}

/**
 * The operations on the znodes of a violation and on their children, and the syncs of its clients.
 */
function coneOf(operations: Operations, { ops, path }: Violation): number[] {
  const paths = new Set([path, ...ops.flatMap((i) => pathsOf(operations, i))]);
  const clients = new Set(ops.map((i) => operations.proc[i]!));
  const cone: number[] = [];
  for (
    let i = 0;
    i < operations.count && operations.invoked[i]! <= operations.completed[ops[0]!]!;
    i++
  ) {
    const isSync = clients.has(operations.proc[i]!) && operations.op[i] === Op.sync;
    if (
      isSync ||
      path === "/" ||
      pathsOf(operations, i).some((one) => paths.has(one) || paths.has(parentOf(one)))
    ) {
      cone.push(i);
    }
  }
  // A later write proves that the owner of an ephemeral node had not expired.
  const owners = new Set(
    cone.filter((i) => createsEphemeral(operations, i)).map((i) => operations.session[i]),
  );
  for (let i = ops[0]!; i < operations.count; i++) {
    const isLater =
      operations.outcome[i] === Outcome.ok &&
      operations.invoked[i]! > operations.completed[ops[0]!]!;
    if (isLater && isWrite(operations.op[i]!) && owners.delete(operations.session[i])) cone.push(i);
  }
  return ascending([...ops, ...cone.slice(-MAX_CONE)]);
}
