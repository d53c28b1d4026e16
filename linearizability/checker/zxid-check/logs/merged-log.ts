/**
 * Rule 1 of docs/reference/checker-rules.md: the txn logs of all servers are parts of one
 * sequence, the merged log. This file merges the logs by zxid, reports contradictions between them,
 * and gives the other rules the sequence of committed txns.
 *
 * A log _covers_ the ranges that it contains without a gap; a txn that is missing there did not
 * happen for that server. A txn is _contested_ if one log contains it, and another covers its zxid
 * but lacks it. That need not be a violation: a server that was down at the end may have txns that
 * were never committed, and so may a copy of a log that was taken before the server lost it. Such
 * _orphans_ are left out of the merged log.
 *
 * Where no log covers a range, the merged log has a _gap_, and nothing that depends on it is
 * judged. A gap is _bridged_ if digests prove that the tree did not change in it.
 */
import { epochOf, type Zxid } from "../../../../spec/vocabulary.ts";
import { opName } from "../../../../src/common/protocol/opcodes.ts";
import { decodeTxn, type Txn } from "../../../../src/common/protocol/txn.ts";
import { Database } from "../../../../src/server/tree/database.ts";
import { DIGEST_VERSION } from "../../../../src/server/tree/digest.ts";
import { hex } from "../../findings/describe.ts";
import type { Findings } from "../../findings/violation.ts";
import { isFailedMulti } from "../requests/model-writes.ts";
import { Coverage } from "./coverage.ts";
import { entryAt, type ServerLog } from "./server-log.ts";

const RULE = "1 logs";

/** At most this many gaps, and as many undecided contested txns, are described. */
const MAX_DESCRIBED = 20;

/** Txns are or may be missing after `certain` and before `next`. */
export interface LogGap {
  /** The last logged txn before the gap; -1 if the beginning is missing. */
  readonly before: number;

  /**
   * The last txn that was certainly committed; -1 if there is none. Logged txns between this one
   * and `before` may never have been committed.
   */
  readonly certain: number;

  readonly next: number;
}

/** The committed txns of a run in zxid order, as far as the servers' logs show them. */
export class MergedLog {
  readonly logs: readonly ServerLog[];
  readonly count: number;

  /** Ascending. */
  readonly zxids: Float64Array;

  /** For each txn, the index of a log that contains it, and the position there. */
  readonly #log: Int32Array;
  readonly #at: Int32Array;

  /**
   * Txns that were logged but never committed, by zxid, with the names of the logs that contain
   * them.
   */
  readonly orphans: ReadonlyMap<number, string>;

  readonly #gaps: readonly LogGap[];

  /** Sentences about missing evidence. */
  readonly gaps: readonly string[];

  /** Sentences about gaps in which the tree did not change. */
  readonly bridges: readonly string[];

  /** Up to this zxid, the merged log contains everything that changed the tree. */
  readonly completeUntil: number;

  constructor(
    logs: readonly ServerLog[],
    rows: Rows,
    orphans: ReadonlyMap<number, string>,
    gaps: readonly LogGap[],
    unsettled: readonly string[],
    answered: (upTo: number) => number,
  ) {
    this.logs = logs;
    this.count = rows.zxids.length;
    this.zxids = rows.zxids;
    this.#log = rows.log;
    this.#at = rows.at;
    this.orphans = orphans;

    const bridged = countBridgedGaps(this, gaps, answered);
    const open = gaps.slice(bridged);
    this.#gaps = gaps;
    this.gaps = [...open.slice(0, MAX_DESCRIBED).map(describeGap), ...unsettled];
    this.bridges = gaps.slice(0, bridged).map(describeBridge);
    this.completeUntil = open[0]?.certain ?? Number.POSITIVE_INFINITY;
  }

  /** Whether every possible zxid is covered by a log. */
  get isComplete(): boolean {
    return this.gaps.length === 0 && this.bridges.length === 0;
  }

  /**
   * Whether a txn with this zxid may have been committed although no log contains it. (In a bridged
   * gap it can only be one that changed nothing, such as a refused write.)
   */
  isInGap(zxid: number): boolean {
    return this.#gaps.some(({ certain, next }) => zxid > certain && zxid < next);
  }

  /** Returns the index of the txn with this zxid; -1 if there is none. */
  find(zxid: number): number {
    const at = lowerBound(this.zxids, zxid);
    return this.zxids[at] === zxid ? at : -1;
  }

  txn(index: number): Txn {
    return decodeTxn(this.entry(index));
  }

  /** The bytes of a txn as they were logged. */
  entry(index: number): Buffer {
    return entryAt(this.logs[this.#log[index]!]!, this.#at[index]!);
  }

  /** The txn with a zxid of `orphans`. */
  orphan(zxid: number): Txn {
    const log = this.logs.find(({ zxids }) => zxids[lowerBound(zxids, zxid)] === zxid)!;
    return decodeTxn(entryAt(log, lowerBound(log.zxids, zxid)));
  }

  /** Names of the logs that contain the txn, for reports. */
  holders(zxid: number): string[] {
    return this.logs
      .filter(({ zxids }) => zxids[lowerBound(zxids, zxid)] === zxid)
      .map(({ name }) => name);
  }

  get first(): number {
    return this.zxids[0] ?? 0;
  }

  get last(): number {
    return this.zxids[this.count - 1] ?? 0;
  }
}

/** Txns as columns: the zxid, the index of a log that contains the txn, and the position there. */
interface Rows {
  readonly zxids: Float64Array;
  readonly log: Int32Array;
  readonly at: Int32Array;
}

/**
 * Merges the logs, and reports their contradictions to `findings`.
 * @param answered returns the largest zxid up to a given one that a client received
 * @param isShared whether the ensemble existed before the run; earlier gaps then do not matter
 */
export function mergeLogs(
  logs: readonly ServerLog[],
  answered: (upTo: number) => number,
  findings: Findings,
  isShared = false,
): MergedLog {
  for (const log of logs) checkOrder(log, findings);
  const covered = logs.map((log) => new Coverage(log));
  for (const coverage of covered) checkBreaks(coverage, findings);

  const contested = new Map<number, Contest>();
  const merged = mergeByZxid(covered, contested, findings);
  const { orphans, unsettled } = judgeContested(covered, contested, findings);
  const agreed = orphans.size === 0 ? merged : without(merged, (zxid) => orphans.has(zxid));

  const found = gapsOf(covered, agreed.zxids, answered).filter(
    ({ next }) => !isShared || answered(next - 1) > 0,
  );

  // The last txns before a gap are dropped if nothing shows that they were committed.
  const logWith = (gaps: readonly LogGap[]): MergedLog => {
    const doubtful = gaps.filter(({ certain, before }) => certain < before);
    const isDoubtful = (zxid: number): boolean =>
      doubtful.some(({ certain, before }) => zxid > certain && zxid <= before);
    const rows = doubtful.length === 0 ? agreed : without(agreed, isDoubtful);
    return new MergedLog(logs, rows, orphans, gaps, unsettled, answered);
  };

  // The digest after the gap shows that too, if it fits only with these txns.
  let gaps = found;
  let log = logWith(gaps);
  for (const [at, gap] of found.entries()) {
    if (at !== log.bridges.length || gap.certain === gap.before) continue;

    const withTail = gaps.with(at, { ...gap, certain: gap.before });
    const other = logWith(withTail);
    if (other.bridges.length > at) [gaps, log] = [withTail, other];
  }
  return log;
}

function checkOrder(log: ServerLog, findings: Findings): void {
  for (const { zxid, after, file } of log.backwards) {
    findings.add({
      property: "Z3 total order",
      rule: RULE,
      anomaly: "log goes backwards",
      summary:
        `In the log of ${log.name}, transaction ${hex(zxid)} comes after ${hex(after)} ` +
        `(${file}). But zxids must only grow.`,
      ops: [],
      line: -1,
      zxid,
    });
  }
}

/** Missing txns within a log are valid only if a snapshot replaced them. */
function checkBreaks({ log, holes }: Coverage, findings: Findings): void {
  for (const i of holes) {
    const before = log.zxids[i - 1]!;
    const next = log.zxids[i]!;
    findings.add({
      property: "I8 log continuity",
      rule: RULE,
      anomaly: "gap in a log",
      summary:
        `The log of ${log.name} has a gap: transaction ${hex(before)} is followed by ` +
        `${hex(next)}, and no snapshot contains the transactions between them.`,
      ops: [],
      line: -1,
      zxid: next,
    });
  }
}

/** Logs that contain a txn, and those that cover its range but lack it. */
interface Contest {
  readonly holders: number[];
  readonly without: number[];
}

/**
 * Merges the txns of all logs, each once, and records which of them are missing in a log that
 * covers them.
 */
function mergeByZxid(
  covered: readonly Coverage[],
  contested: Map<number, Contest>,
  findings: Findings,
): Rows {
  const logs = covered.map(({ log }) => log);
  const size = logs.reduce((sum, { zxids }) => sum + zxids.length, 0);
  const zxids = new Float64Array(size);
  const owner = new Int32Array(size);
  const position = new Int32Array(size);
  const next = logs.map(() => 0);

  /**
   * By log: its next zxid. A long run has dozens of logs, all of which are checked for each txn.
   */
  const heads = Float64Array.from(logs, ({ zxids }) => zxids[0] ?? Number.POSITIVE_INFINITY);

  let count = 0;
  for (;;) {
    let zxid = Number.POSITIVE_INFINITY;
    for (let i = 0; i < heads.length; i++) if (heads[i]! < zxid) zxid = heads[i]!;
    if (zxid === Number.POSITIVE_INFINITY) break;

    let first = -1;
    let lacking = false;
    for (let i = 0; i < heads.length; i++) {
      if (heads[i] !== zxid) {
        lacking ||= covered[i]!.covers(zxid);
        continue;
      }
      const log = logs[i]!;
      const at = next[i]!;
      if (first < 0) {
        first = i;
        zxids[count] = zxid;
        owner[count] = i;
        position[count] = at;
      } else if (!sameEntry(logs[first]!, position[count]!, log, at)) {
        reportFork(logs[first]!, position[count]!, log, at, zxid, findings);
      }
    }

    if (lacking) contested.set(zxid, contestOf(covered, next, zxid));
    for (let i = 0; i < heads.length; i++) {
      if (heads[i] !== zxid) continue;
      next[i] = next[i]! + 1;
      heads[i] = logs[i]!.zxids[next[i]!] ?? Number.POSITIVE_INFINITY;
    }
    count++;
  }
  return { zxids: zxids.slice(0, count), log: owner.slice(0, count), at: position.slice(0, count) };
}

function contestOf(covered: readonly Coverage[], next: readonly number[], zxid: number): Contest {
  const contest: Contest = { holders: [], without: [] };
  for (const [i, coverage] of covered.entries()) {
    if (coverage.log.zxids[next[i]!] === zxid) {
      contest.holders.push(i);
    } else if (coverage.covers(zxid)) {
      contest.without.push(i);
    }
  }
  return contest;
}

/** Compares two entries by checksum and length. */
function sameEntry(a: ServerLog, i: number, b: ServerLog, j: number): boolean {
  return a.checksums[i] === b.checksums[j] && a.to[i]! - a.from[i]! === b.to[j]! - b.from[j]!;
}

/** Reports that two logs have different txns with the same zxid. */
function reportFork(
  log: ServerLog,
  index: number,
  otherLog: ServerLog,
  otherIndex: number,
  zxid: number,
  findings: Findings,
): void {
  const one = decodeTxn(entryAt(log, index));
  const other = decodeTxn(entryAt(otherLog, otherIndex));

  // Apache turns the other parts of a failed multi into errors when it applies it, which may be
  // before it has logged it.
  if (
    isFailedMulti(one) &&
    isFailedMulti(other) &&
    one.sessionId === other.sessionId &&
    one.cxid === other.cxid
  ) {
    return;
  }

  findings.add({
    property: "Z2 agreement",
    rule: RULE,
    anomaly: "fork",
    summary:
      `The logs of ${log.name} and ${otherLog.name} have different transactions with the ` +
      `same zxid, ${hex(zxid)}.`,
    expected: `${log.name}: ${describeTxn(one)}`,
    actual: `${otherLog.name}: ${describeTxn(other)}`,
    ops: [],
    line: -1,
    zxid,
  });
}

/**
 * Decides what each contested txn means. It is an orphan if the logs that contain it end with it,
 * or with other contested txns: their servers crashed with it and did not return, or received a
 * snapshot afterwards, which replaces the earlier log. If such a log continues with txns that the
 * others have too, the logs have diverged permanently. `unsettled` describes the cases that the
 * evidence cannot decide.
 */
function judgeContested(
  covered: readonly Coverage[],
  contested: ReadonlyMap<number, Contest>,
  findings: Findings,
): { readonly orphans: Map<number, string>; readonly unsettled: string[] } {
  const orphans = new Map<number, string>();
  const unsettled: string[] = [];
  const logs = covered.map(({ log }) => log);
  const isAgreed = (zxid: number): boolean => !contested.has(zxid);

  for (const [zxid, { holders, without }] of contested) {
    const diverged = holders.filter((i) => covered[i]!.lastFrom(zxid, isAgreed) > zxid);
    if (diverged.length === 0) {
      orphans.set(zxid, names(logs, holders));
      continue;
    }

    const entry = logs[diverged[0]!]!;
    const txn = describeTxn(decodeTxn(entryAt(entry, lowerBound(entry.zxids, zxid))));
    const summary =
      `Transaction ${hex(zxid)} is in the log of ${names(logs, diverged)}, followed by later ` +
      `ones. But it is missing in the log of ${names(logs, without)}. The transaction is ${txn}.`;

    // Copies taken before damage show an earlier state; the server may have been told to truncate
    // it since.
    if (!diverged.some((i) => logs[i]!.final) || !without.some((i) => logs[i]!.final)) {
      if (unsettled.length < MAX_DESCRIBED) unsettled.push(summary);
      continue;
    }

    // The majority decides whether the txn stays in the merged log.
    const isInMinority = diverged.length < without.length;
    if (isInMinority) orphans.set(zxid, names(logs, holders));
    findings.add({
      property: "Z2 agreement",
      rule: RULE,
      anomaly: "logs diverge",
      summary,
      ops: [],
      line: -1,
      zxid,
    });
  }
  return { orphans, unsettled };
}

function without({ zxids, log, at }: Rows, isGone: (zxid: number) => boolean): Rows {
  const keep = (_: number, index: number): boolean => !isGone(zxids[index]!);
  return { zxids: zxids.filter(keep), log: log.filter(keep), at: at.filter(keep) };
}

/**
 * Finds the ranges that no log covers. At the end of an epoch that no log contains together with
 * the next epoch, there may be txns that were logged but never committed; only txns up to the last
 * zxid that a client received are certain.
 */
function gapsOf(
  covered: readonly Coverage[],
  zxids: Float64Array,
  answered: (upTo: number) => number,
): LogGap[] {
  const gaps: LogGap[] = [];
  const isBeginning = ({ log }: Coverage): boolean => log.startsEmpty && log.zxids[0] === zxids[0];
  if (zxids.length > 0 && !covered.some(isBeginning)) {
    gaps.push({ before: -1, certain: -1, next: zxids[0]! });
  }

  for (let i = 1; i < zxids.length; i++) {
    const before = zxids[i - 1]!;
    const next = zxids[i]!;
    if (next === before + 1 || covered.some((coverage) => coverage.joins(before, next))) continue;
    const endOfEpoch = epochOf(before as Zxid) !== epochOf(next as Zxid);
    gaps.push({ before, certain: endOfEpoch ? Math.min(before, answered(before)) : before, next });
  }
  return gaps;
}

function describeGap({ before, certain, next }: LogGap): string {
  if (before < 0) {
    return (
      "No log reaches back to the beginning of the run: the earliest transaction " +
      `in any log is ${hex(next)}.`
    );
  }
  const unsure =
    certain < before ? `, nor whether what follows ${hex(certain)} was ever committed` : "";
  return `No log shows what lies between ${hex(before)} and ${hex(next)}${unsure}.`;
}

function describeBridge({ before, next }: LogGap): string {
  return (
    `No log has the transactions between ${hex(before)} and ${hex(next)}. The next digest ` +
    "shows that they did not change the tree."
  );
}

function names(logs: readonly ServerLog[], indices: readonly number[]): string {
  return indices.map((i) => logs[i]!.name).join(" and ");
}

/** Index of the first value that is not less than `value`. */
export function lowerBound(values: Float64Array, value: number): number {
  let low = 0;
  let high = values.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (values[middle]! < value) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

/** Formats a txn for messages: its body as JSON, its session and its cxid. */
export function describeTxn(txn: Txn): string {
  const { sessionId, cxid, body } = txn;
  const session = `0x${BigInt.asUintN(64, sessionId).toString(16)}`;
  const json = JSON.stringify(body, (key, value) => {
    if (key === "acl") return undefined;
    return key === "type" && typeof value === "number" ? opName(value) : plain(value);
  });
  return `${json} of ${session}, cxid ${cxid}`;
}

function plain(value: unknown): unknown {
  const { type, data } = (value ?? {}) as { type?: unknown; data?: unknown };
  if (type === "Buffer" && Array.isArray(data)) return Buffer.from(data as number[]).toString();
  return typeof value === "bigint" ? String(value) : value;
}

// ---- bridging gaps
//
// A logged txn contains the digest of the tree after it. If the txn after a gap has the digest that
// results from the txns before the gap, nothing in between changed a znode; even a node that was
// created and deleted would have changed its parent's Stat. The exception is a change that this txn
// itself overwrites. So a gap is bridged only if this txn changes nothing, or if no client received
// a zxid from the gap. A bridged gap may still contain refused writes and session txns.

/**
 * Number of gaps, from the first one on, that are bridged. After an unbridged gap, the tree is
 * unknown.
 * @param answered returns the largest zxid up to a given one that a client received
 */
function countBridgedGaps(
  log: MergedLog,
  gaps: readonly LogGap[],
  answered: (upTo: number) => number,
): number {
  if (gaps.length === 0 || gaps[0]!.before < 0) return 0;

  const database = new Database({ extendedTypes: true });
  let bridged = 0;
  for (let row = 0; row < log.count && bridged < gaps.length; row++) {
    const txn = log.txn(row);
    const { digest } = database;
    database.apply(txn);

    // The txn of a refused write has no digest, and changes nothing. So the next one decides.
    if (txn.zxid < gaps[bridged]!.next || txn.digest === null) continue;
    if (txn.digest.version !== DIGEST_VERSION || !database.agreesWith(txn.digest)) break;

    for (; bridged < gaps.length && gaps[bridged]!.next <= txn.zxid; bridged++) {
      const { certain, next } = gaps[bridged]!;
      const hidesNothing = database.agreesWith(digest) || answered(next - 1) <= certain;
      if (!hidesNothing) return bridged;
    }
  }
  return bridged;
}
