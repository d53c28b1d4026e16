/**
 * Builds the timeline (all writes in zxid order) in black-box mode, where the servers' logs are not
 * available. `from-logs.ts` does the same with logs.
 *
 * An answered write has its zxid in its answer. An unanswered write can often be placed too: the
 * czxid or mzxid in a later Stat is a sighting of it. A sighting that no request can explain is a
 * violation (a phantom write). The znodes that unanswered writes or unnoticed expiries may have
 * changed are marked as uncertain, so that the zxid check judges them less strictly.
 */

import type { History } from "../../../history/history.ts";
import { isWrite, Op, Outcome, STAT_WIDTH, StatOffset } from "../../../history/operations.ts";
import { hex } from "../../findings/describe.ts";
import { clientDid } from "../../findings/phrases.ts";
import type { Findings } from "../../findings/violation.ts";
import { lowerBound } from "../logs/merged-log.ts";
import { type Effect, effectsOf, withoutNumber } from "../requests/effects.ts";
import { duplicateZxid } from "./duplicate-zxid.ts";
import { Fate, isOrderedError, isStateError, type Timeline } from "./timeline.ts";
import { UncertainState } from "./uncertain-state.ts";

interface BlackBoxOptions {
  readonly localSessions: boolean;

  /** Whether a write may have been rejected for its length, without a txn. */
  readonly mayBeTooLong: (i: number) => boolean;

  /** Whether the history is not the whole story, so that a sighting proves nothing. */
  readonly isPartial: boolean;
}

/** Orders the operations of a history by the clients' answers alone. */
export function resolveWithoutLogs(
  history: History,
  findings: Findings,
  options: BlackBoxOptions,
): Timeline {
  return new BlackBox(history, findings).run(options);
}

/** A zxid in a Stat that belongs to no answered write. */
interface Sighting {
  readonly path: string;
  readonly kind: "create" | "set";
  readonly zxid: number;
  /** undefined if the data was not read. */
  readonly data: string | null | undefined;

  /** The operation whose answer contains the Stat. */
  readonly seenBy: number;
}

class BlackBox {
  readonly #history: History;
  readonly #findings: Findings;

  readonly #fate: Uint8Array;
  readonly #orderedAt: Float64Array;

  /** The zxids that are accounted for, with their operations. */
  readonly #taken = new Map<number, number>();

  /**
   * Unanswered writes by the path that they may have changed; sequential creates by their name
   * without the number.
   */
  readonly #unanswered = new Map<string, Effect[]>();

  /** By unanswered operation: it can only have taken effect after this zxid. */
  readonly #after = new Map<number, number>();

  readonly #uncertain = new UncertainState();

  constructor(history: History, findings: Findings) {
    const { count } = history.operations;
    this.#history = history;
    this.#findings = findings;
    this.#fate = new Uint8Array(count);
    this.#orderedAt = new Float64Array(count).fill(-1);
  }

  run({ localSessions, mayBeTooLong, isPartial }: BlackBoxOptions): Timeline {
    const { operations } = this.#history;
    const seen = seenBefore(this.#history);
    const owners = new Set<number>();

    // With some settings, a server refuses a request by itself, and answers with its latest zxid.
    const hasOwnZxid = (i: number): boolean => {
      const err = operations.err[i]!;
      return isPartial ? isStateError(err) : isOrderedError(err) && !mayBeTooLong(i);
    };

    for (let i = 0; i < operations.count; i++) {
      const outcome = operations.outcome[i]!;
      const zxid = operations.zxid[i]!;

      // With local sessions, only a session that has created an ephemeral node is known to the
      // leader. The close of any other session is not a txn.
      if (localSessions && outcome === Outcome.ok) {
        for (const { owner } of effectsOf(operations, i)) owners.add(owner);
      }

      const mayBeLocal =
        localSessions &&
        operations.op[i] === Op.closeSession &&
        !owners.has(operations.session[i]!);

      if (!isWrite(operations.op[i]!) || mayBeLocal) {
        if (outcome !== Outcome.info && zxid > 0) this.#setFate(i, Fate.observed, zxid);
      } else if (outcome === Outcome.info) {
        this.#recordUnanswered(i, seen(operations.invoked[i]!));
      } else if (zxid > 0 && (outcome === Outcome.ok || hasOwnZxid(i))) {
        this.#placeAnswered(i, zxid);
      }
    }

    this.#markPossibleExpiries();
    if (!isPartial) this.#resolveSightings();
    return this.#buildTimeline();
  }

  #setFate(i: number, fate: number, zxid: number): void {
    this.#fate[i] = fate;
    this.#orderedAt[i] = zxid;
  }

  #placeAnswered(i: number, zxid: number): void {
    const other = this.#taken.get(zxid);
    if (other !== undefined) {
      this.#findings.add(duplicateZxid(this.#history, i, other, zxid));
      return;
    }

    this.#taken.set(zxid, i);
    this.#setFate(i, Fate.ordered, zxid);

    if (this.#history.operations.outcome[i] !== Outcome.ok) return;

    // The leader may delete a container or a node with a TTL at any later time.
    for (const effect of effectsOf(this.#history.operations, i)) {
      if (effect.isSelfDeleting) this.#uncertain.add({ ...effect, kind: "delete" }, zxid);
    }
  }

  /** Records a write without an answer, which may have taken effect after the zxid `after`. */
  #recordUnanswered(i: number, after: number): void {
    this.#fate[i] = Fate.unknown;
    this.#after.set(i, after);
    for (const effect of effectsOf(this.#history.operations, i)) {
      this.#uncertain.add(effect, after);
      if (effect.kind === "delete") this.#uncertain.addDelete(effect.path, after);

      const others = this.#unanswered.get(effect.path);
      if (others === undefined) {
        this.#unanswered.set(effect.path, [effect]);
      } else {
        others.push(effect);
      }
    }
  }

  /**
   * A session that its client did not close may have ended at any time after its last answer, so
   * its ephemeral nodes are uncertain from then on.
   */
  #markPossibleExpiries(): void {
    const { operations } = this.#history;
    const last = new Map<number, number>();
    for (let i = 0; i < operations.count; i++) {
      if (operations.outcome[i] === Outcome.info || operations.zxid[i]! <= 0) continue;
      const closed = operations.op[i] === Op.closeSession && operations.outcome[i] === Outcome.ok;
      const session = operations.session[i]!;
      const until = closed ? Number.POSITIVE_INFINITY : operations.zxid[i]!;
      last.set(session, Math.max(last.get(session) ?? 0, until));
    }

    for (let i = 0; i < operations.count; i++) {
      if (!isWrite(operations.op[i]!) || operations.outcome[i] === Outcome.fail) continue;
      for (const { owner, path, unnumbered } of effectsOf(operations, i)) {
        const until = last.get(owner) ?? 0;
        if (owner !== 0 && until < Number.POSITIVE_INFINITY) {
          this.#uncertain.add({ path, kind: "delete", unnumbered }, until);
        }
      }
    }
  }

  /** Looks in all Stats for zxids that belong to no answered write. */
  #resolveSightings(): void {
    const { operations } = this.#history;
    if (operations.statCount === 0) return;
    for (let i = 0; i < operations.count; i++) {
      const row = operations.stat[i]!;

      if (row < 0 || operations.outcome[i] !== Outcome.ok) continue;
      const czxid = operations.stats[row * STAT_WIDTH + StatOffset.czxid]!;
      const mzxid = operations.stats[row * STAT_WIDTH + StatOffset.mzxid]!;
      const path = operations.created[i] ?? operations.path[i]!;
      const data = operations.op[i] === Op.getData ? operations.data[i]! : undefined;

      if (czxid > 0 && !this.#taken.has(czxid)) {
        // A multi can create a znode and change it, with one zxid.
        const version = operations.stats[row * STAT_WIDTH + StatOffset.version]!;
        const first = version === 0 ? data : undefined;
        this.#explain({ path, kind: "create", zxid: czxid, data: first, seenBy: i });
      }
      if (mzxid > czxid && !this.#taken.has(mzxid)) {
        this.#explain({ path, kind: "set", zxid: mzxid, data, seenBy: i });
      }
    }
  }

  /** Finds the unanswered write that caused a sighting, and gives it the sighting's zxid. */
  #explain(sighting: Sighting): void {
    const { path, kind, zxid, data, seenBy } = sighting;
    const { operations } = this.#history;

    const prefix = withoutNumber(path);
    const named = this.#unanswered.get(path) ?? [];
    const numbered =
      prefix === null
        ? []
        : (this.#unanswered.get(prefix) ?? []).filter(({ unnumbered }) => unnumbered);
    const candidates = [...named, ...numbered].filter((effect) => {
      if (effect.kind !== kind || zxid <= this.#after.get(effect.op)!) return false;
      if (data !== undefined && effect.data !== data) return false;
      return (
        this.#fate[effect.op] === Fate.unknown &&
        operations.invoked[effect.op]! < operations.completed[seenBy]!
      );
    });

    if (candidates.length === 0) {
      this.#reportPhantom(sighting);
      return;
    }

    // If several writes may have caused it, none can be identified.
    if (candidates.some(({ op }) => op !== candidates[0]!.op)) return;
    this.#taken.set(zxid, candidates[0]!.op);
    this.#setFate(candidates[0]!.op, Fate.resolved, zxid);
  }

  // ---- violations

  #reportPhantom({ path, kind, zxid, seenBy }: Sighting): void {
    const { operations } = this.#history;
    const what = kind === "create" ? "created" : "changed";
    this.#taken.set(zxid, seenBy);
    this.#findings.add({
      property: "C6 reads return only written values",
      rule: "black box",
      anomaly: "phantom write",
      summary:
        `${clientDid(operations, seenBy)}. The response says that ${path} was ${what} by ` +
        `transaction ${hex(zxid)}. But no recorded request can have done that.`,
      ops: [seenBy],
      line: operations.completeLine[seenBy]!,
      zxid,
      path,
    });
  }

  #buildTimeline(): Timeline {
    const { operations } = this.#history;
    const rows: number[] = [];
    for (let i = 0; i < operations.count; i++) {
      if (this.#fate[i] === Fate.ordered || this.#fate[i] === Fate.resolved) rows.push(i);
    }
    const op = Int32Array.from(rows).sort((a, b) => this.#orderedAt[a]! - this.#orderedAt[b]!);
    const zxids = Float64Array.from(op, (i) => this.#orderedAt[i]!);

    const times = timesOf(this.#history);
    return {
      count: op.length,
      zxids,
      op,
      session: op.map((i) => operations.session[i]!),
      time: zxids.map((zxid) => times.get(zxid) ?? Number.NaN),
      txn: null,
      type: null,
      fate: this.#fate,
      orderedAt: this.#orderedAt,
      uncertain: this.#uncertain,
      complete: false,
      completeUntil: Number.POSITIVE_INFINITY,
    };
  }
}

/** Returns a function that gives the largest zxid that any client had received before a time. */
function seenBefore({ operations }: History): (t: number) => number {
  const answered: number[] = [];
  for (let i = 0; i < operations.count; i++) {
    if (operations.outcome[i] !== Outcome.info && operations.zxid[i]! > 0) answered.push(i);
  }
  answered.sort((a, b) => operations.completeLine[a]! - operations.completeLine[b]!);

  const times = Float64Array.from(answered, (i) => operations.completed[i]!);
  const seen = Float64Array.from(answered, (i) => operations.zxid[i]!);
  for (let at = 1; at < seen.length; at++) seen[at] = Math.max(seen[at]!, seen[at - 1]!);
  return (t) => seen[lowerBound(times, t) - 1] ?? 0;
}

/** Times of txns as far as Stats contain them: ctime belongs to czxid, mtime to mzxid. */
function timesOf({ operations: { stats, statCount } }: History): ReadonlyMap<number, number> {
  const times = new Map<number, number>();
  for (let at = 0; at < statCount * STAT_WIDTH; at += STAT_WIDTH) {
    times.set(stats[at + StatOffset.czxid]!, stats[at + StatOffset.ctime]!);
    times.set(stats[at + StatOffset.mzxid]!, stats[at + StatOffset.mtime]!);
  }
  return times;
}
