/**
 * A pruning rule of the search. If answers show a version of a znode that no answered write has
 * created, an unanswered ("lost") write must have created it. So whenever the search uses up or
 * skips a lost write, enough others must remain for these versions. Without the rule, a missing
 * version would be noticed only thousands of operations later, after trying all orders in between.
 *
 * The rule applies to znodes that are created once and never deleted. Writes are identified by the
 * index of their entry in the search; a lane is the sequence of one client's writes.
 */
import { isRead, Op, type Operations, Outcome } from "../../history/operations.ts";
import { permanentPaths } from "./lifetimes.ts";
import type { Entry, Step } from "./problem.ts";

/** The versions of one znode that no answered write accounts for, and the writes that could. */
interface Gaps {
  /** Versions created by lost writes, ascending. */
  readonly versions: readonly number[];

  /**
   * For each version, the time by which it existed: that of the first answer with this or a later
   * version.
   */
  readonly until: readonly number[];

  /**
   * For each version, the lost writes that can only have created this one, because they were
   * conditional on the previous version.
   */
  readonly only: readonly (readonly number[])[];

  /** Unconditional lost writes, by the time of their request. */
  readonly writers: readonly number[];
}

/** Information from the answers about one znode. */
interface VersionEvidence {
  /** Versions created by answered writes. */
  readonly made: Set<number>;

  /** For each version, the time of the first answer that contains it. */
  readonly shown: Map<number, number>;

  /** Lost writes with the version that they were conditional on; -1: unconditional. */
  readonly lost: { readonly index: number; readonly ifVersion: number }[];

  /** Whether the version created by some answered write is unknown. */
  hasUnknownVersion: boolean;
}

export class LostVersions {
  readonly #entries: readonly Entry[];
  readonly #done: Uint8Array;
  readonly #gaps = new Map<string, Gaps>();

  /** By lost write: znodes whose missing versions it may have created. */
  readonly #fills = new Map<number, string[]>();

  /** By lost write: later entries of its lane, after which it can no longer be ordered. */
  readonly #after = new Map<number, readonly number[]>();

  /** By entry: lost writes that can no longer be ordered after it. */
  readonly #passes = new Map<number, number[]>();

  constructor(operations: Operations, entries: readonly Entry[], steps: readonly Step[]) {
    this.#entries = entries;
    this.#done = new Uint8Array(entries.length);

    if (!entries.some(({ optional }) => optional)) return;
    for (const [path, evidence] of collectEvidence(operations, entries, steps))
      this.#findGaps(path, evidence);
    if (this.#gaps.size > 0) this.#findPassed();
  }

  /** Called when an entry is ordered or removed from the order. */
  mark(index: number, isDone: boolean): void {
    this.#done[index] = isDone ? 1 : 0;
  }

  /**
   * Whether the remaining lost writes suffice after this entry was ordered. `versionOf` returns the
   * current version of a znode.
   */
  canFollow(index: number, versionOf: (path: string) => number): boolean {
    const canSpare = (lost: number): boolean =>
      this.#fills.get(lost)!.every((path) => this.#canFill(this.#gaps.get(path)!, versionOf(path)));
    if (this.#fills.has(index) && !canSpare(index)) return false;
    return (this.#passes.get(index) ?? []).every(
      (lost) => this.#done[lost] === 1 || canSpare(lost),
    );
  }

  /**
   * Whether each missing version can be matched with a different lost write that was requested
   * early enough.
   */
  #canFill({ versions, until, only, writers }: Gaps, version: number): boolean {
    let needed = 0;
    let found = 0;
    let at = 0;

    for (const [i, missing] of versions.entries()) {
      if (missing <= version || only[i]!.some((lost) => this.#isAvailable(lost))) continue;
      needed++;
      for (; at < writers.length && this.#entries[writers[at]!]!.call <= until[i]!; at++) {
        if (this.#isAvailable(writers[at]!)) found++;
      }
      if (found < needed) return false;
    }
    return true;
  }

  /** Whether a lost write can still be ordered: neither it nor a later write of its client is. */
  #isAvailable(lost: number): boolean {
    return (
      this.#done[lost] === 0 && !this.#after.get(lost)!.some((later) => this.#done[later] === 1)
    );
  }

  /**
   * Records which versions of a znode are unaccounted for, and which lost writes can create them.
   */
  #findGaps(path: string, { made, shown, lost, hasUnknownVersion }: VersionEvidence): void {
    if (hasUnknownVersion || lost.length === 0) return;

    const versions: number[] = [];
    const until: number[] = [];
    let first = Number.POSITIVE_INFINITY;
    for (let version = Math.max(...shown.keys()); version > 0; version--) {
      first = Math.min(first, shown.get(version) ?? first);
      if (made.has(version)) continue;
      versions.push(version);
      until.push(first);
    }
    if (versions.length === 0) return;

    const conditionalOn = (version: number): number[] => {
      return lost.filter(({ ifVersion }) => ifVersion === version).map(({ index }) => index);
    };
    const writers = conditionalOn(-1).sort(
      (a, b) => this.#entries[a]!.call - this.#entries[b]!.call,
    );
    const only = versions.reverse().map((version) => conditionalOn(version - 1));
    this.#gaps.set(path, { versions, until: until.reverse(), only, writers });

    for (const index of [...writers, ...only.flat()]) {
      this.#fills.set(index, [...(this.#fills.get(index) ?? []), path]);
    }
  }

  /**
   * Finds the entries that rule out each lost write. A client's lost writes are ordered in sequence
   * and before its next answered write, or not at all.
   */
  #findPassed(): void {
    const open = new Map<number, { readonly lost: number; readonly after: number[] }[]>();
    for (const [index, { lane, optional }] of this.#entries.entries()) {
      if (lane < 0) continue;

      const before = open.get(lane) ?? [];
      for (const { after } of before) after.push(index);
      if (before.length > 0) {
        this.#passes.set(
          index,
          before.map(({ lost }) => lost),
        );
      }

      const still = optional ? before : [];
      if (this.#fills.has(index)) {
        const after: number[] = [];
        this.#after.set(index, after);
        open.set(lane, [...still, { lost: index, after }]);
      } else {
        open.set(lane, still);
      }
    }
  }
}

/** Collects what the answers say about the versions of each znode that is never deleted. */
function collectEvidence(
  operations: Operations,
  entries: readonly Entry[],
  steps: readonly Step[],
): Map<string, VersionEvidence> {
  const { op, outcome, path, extra, version } = operations;
  const evidence = new Map<string, VersionEvidence>();
  for (const ofZnode of permanentPaths(operations, steps)) {
    evidence.set(ofZnode, {
      made: new Set(),
      shown: new Map(),
      lost: [],
      hasUnknownVersion: false,
    });
  }

  /** `seen` is undefined if the answer does not contain the version. */
  const show = (where: string, seen: number | undefined, end: number, isMade: boolean): void => {
    const ofZnode = evidence.get(where);
    if (ofZnode === undefined) return;
    if (seen === undefined) {
      ofZnode.hasUnknownVersion ||= isMade;
      return;
    }
    if (isMade) ofZnode.made.add(seen);
    ofZnode.shown.set(seen, Math.min(ofZnode.shown.get(seen) ?? end, end));
  };

  for (const [index, step] of steps.entries()) {
    if (step.kind !== "op" || outcome[step.op] === Outcome.fail) continue;
    const i = step.op;
    const { end } = entries[index]!;
    const { ops = [], results } = extra[i]!;

    if (outcome[i] === Outcome.info) {
      if (op[i] === Op.setData)
        evidence.get(path[i]!)?.lost.push({ index, ifVersion: version[i]! });
      const sets = ops.filter((sub) => sub.op === "setData").map(({ args }) => args.path);
      for (const where of new Set(sets)) evidence.get(where)?.lost.push({ index, ifVersion: -1 });
      // Two changes of the same znode in one multi create two versions.
      for (const where of sets) {
        if (sets.indexOf(where) !== sets.lastIndexOf(where)) show(where, undefined, end, true);
      }
    } else if (op[i] === Op.setData || isRead(op[i]!)) {
      show(path[i]!, operations.versionOf(i), end, op[i] === Op.setData);
    } else {
      for (const [at, { op: sub, args }] of ops.entries()) {
        const result = results?.[at];
        if (sub === "setData") {
          show(args.path, typeof result === "object" ? result.stat?.version : undefined, end, true);
        } else if (sub === "check" && args.version >= 0) {
          show(args.path, args.version, end, false);
        }
      }
    }
  }
  return evidence;
}
