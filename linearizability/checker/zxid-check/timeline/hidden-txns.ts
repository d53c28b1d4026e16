/**
 * Tells where txns with an unknown effect can be, when the servers' logs are not available. Zxids
 * count up by one within an epoch. So each zxid that no answer accounts for belongs to such a txn,
 * or to none: it may be the end of a session, an unanswered write, or a write of somebody else.
 */
import { Op, type Operations, Outcome } from "../../../history/operations.ts";
import { lowerBound } from "../logs/merged-log.ts";
import { Fate, type Timeline } from "./timeline.ts";

/** The answers to these ops of ClickHouse Keeper do not say what they have changed. */
const UNTOLD_CHANGES = new Set(["createIfNotExists", "tryRemove", "removeRecursive"]);

export class HiddenTxns {
  /** The zxids of the writes whose answers tell their effect, ascending. */
  readonly #known: Float64Array;

  constructor(operations: Operations, { zxids, op, fate }: Timeline) {
    this.#known = zxids.filter(
      (_, row) => fate[op[row]!] === Fate.ordered && tellsEffect(operations, op[row]!),
    );
  }

  /** Whether the effect of the txn with this zxid is unknown. */
  has(zxid: number): boolean {
    return this.#known[lowerBound(this.#known, zxid)] !== zxid;
  }

  /** Whether such a txn can lie after the zxid `after`, up to and including `upTo`. */
  between(after: number, upTo: number): boolean {
    const known = lowerBound(this.#known, upTo + 1) - lowerBound(this.#known, after + 1);
    return known < upTo - after;
  }
}

/** Whether the request and the answer of a write say what it has changed. */
export function tellsEffect({ op, outcome, extra }: Operations, i: number): boolean {
  if (outcome[i] === Outcome.fail) return true;

  const { ops = [], keeperOps = [], results = [] } = extra[i]!;
  const lacksName = [...ops, ...keeperOps].some(
    ({ args }, at) =>
      "mode" in args &&
      args.mode.includes("Sequential") &&
      (results[at] as { path?: string } | undefined)?.path === undefined,
  );
  const isUntold = keeperOps.some((part) => UNTOLD_CHANGES.has(part.op));

  // Nothing says which ephemeral nodes a close has deleted.
  return op[i] !== Op.closeSession && !isUntold && !lacksName;
}
