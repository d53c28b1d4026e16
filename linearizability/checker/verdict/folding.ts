/**
 * One bug often breaks several rules, many times each. This file groups the violations of a run, so
 * that a report can show each first cause once, and fold the rest below it.
 *
 * Folding changes no verdict and drops no violation. A violation is called a consequence only if
 * the record proves that. One without any known link to an earlier one begins a group of its own.
 */
import { groups } from "d3-array";
import { STAT_WIDTH, StatOffset } from "../../history/operations.ts";
import type { Judgement } from "../check-run.ts";
import { counted } from "../findings/describe.ts";
import { titleOf } from "../findings/promises.ts";
import { isOfSearch, type Violation } from "../findings/violation.ts";
import type { MergedLog } from "../zxid-check/logs/merged-log.ts";
import { holeAt, lossOf } from "./lost-txns.ts";

export interface ViolationGroup {
  readonly first: Violation;

  /** Further violations of the same kind. They may have another cause. */
  readonly alike: Violation[];

  /** These break other rules only because the same txns were lost. */
  readonly consequences: Violation[];

  /** The record suggests that these are consequences, but does not prove it. */
  readonly probableConsequences: Violation[];
}

type Evidence = Pick<Judgement, "violations" | "history" | "zxidCheck">;

/** The finding about servers that have not come back (faults/phases.ts). */
const NOT_SERVING = /^Not every server serves clients after the last fault: (\d+(?:, \d+)*) /;

/** Puts each violation into exactly one group. Groups are in the order of the violations. */
export function foldViolations(evidence: Evidence): ViolationGroup[] {
  const folded: ViolationGroup[] = [];

  for (const violation of evidence.violations) {
    const ofSameKind = folded.find(({ first }) => isSameKind(first, violation));
    if (ofSameKind !== undefined) {
      ofSameKind.alike.push(violation);
      continue;
    }

    const certain = folded.find(({ first, alike }) =>
      [first, ...alike].some((cause) => follows(evidence, violation, cause)),
    );
    if (certain !== undefined) {
      certain.consequences.push(violation);
      continue;
    }

    const probable = folded.find((group) =>
      membersOf(group).some((cause) => probablyFollows(evidence, violation, cause)),
    );
    if (probable !== undefined) {
      probable.probableConsequences.push(violation);
      continue;
    }

    folded.push({ first: violation, alike: [], consequences: [], probableConsequences: [] });
  }
  return folded;
}

export function membersOf(group: ViolationGroup): Violation[] {
  return [group.first, ...group.alike, ...group.consequences, ...group.probableConsequences];
}

function isSameKind(a: Violation, b: Violation): boolean {
  // The findings of the run share their anomalies, although each tells of something else.
  if (a.rule === "the run") return a.summary === b.summary;
  return a.property === b.property && a.anomaly === b.anomaly;
}

function follows(evidence: Evidence, violation: Violation, cause: Violation): boolean {
  const log = evidence.zxidCheck?.log;
  const loss = log && lossOf(log, cause);
  if (!loss) return false;

  return lossOf(log, violation) === loss || showsLostChange(evidence, log, violation, loss);
}

function probablyFollows(evidence: Evidence, violation: Violation, cause: Violation): boolean {
  // A server with a wrong tree gives wrong answers, and has a wrong digest.
  if (cause.diverged !== undefined) {
    const answeredBy = evidence.history.operations.server[violation.ops[0] ?? -1];
    return violation.rule === "digests" || answeredBy === cause.diverged.server;
  }

  // Two rules object to the same answer.
  if (violation.ops.length > 0 && violation.ops[0] === cause.ops[0]) return true;

  // A znode that has gone wrong stays wrong.
  const isSameZnode = violation.path !== undefined && violation.path === cause.path;
  const isLater = cause.line >= 0 && violation.line > cause.line;
  if (isSameZnode && isLater && changesTheTree(cause)) return true;

  // The search reports only one contradiction, which the zxid check has usually seen too.
  if (isOfSearch(violation) && cause.ops.some((i) => violation.ops.includes(i))) return true;

  // A log that lacks a txn has a gap before the next one.
  const isNextTxn = violation.zxid === cause.zxid + 1;
  if (cause.anomaly === "logs diverge" && violation.anomaly === "gap in a log") return isNextTxn;

  if (cause.crashedServer !== undefined) return isOnlyAboutCrashed(evidence, violation, cause);

  const log = evidence.zxidCheck?.log;
  const loss = log && lossOf(log, cause);
  if (!loss) return false;

  // A server stops if it would have to drop txns that it has committed.
  const { crashedServer } = violation;
  if (crashedServer !== undefined) {
    const holders = log.holders(cause.zxid);
    const hasLostTxn = log.logs.some(
      ({ server, name }) => server === crashedServer && holders.includes(name),
    );
    const firstExit = evidence.history.servers.find(
      ({ server, state }) => server === crashedServer && state === "exited",
    );
    return hasLostTxn && firstExit !== undefined && firstExit.line > cause.line;
  }

  // The answer came from a tree that had the lost txns.
  const answeredAt = evidence.history.operations.zxid[violation.ops[0] ?? -1] ?? -1;
  return holeAt(log, answeredAt) === loss;
}

/** Whether the violation is that a write was executed or logged wrongly. */
function changesTheTree({ rule }: Violation): boolean {
  return rule === "4 writes" || rule === "2 unknown writes";
}

/** Whether the violation is that servers do not serve at the end, which have all crashed. */
function isOnlyAboutCrashed(
  { violations }: Evidence,
  { summary }: Violation,
  crash: Violation,
): boolean {
  const silent = NOT_SERVING.exec(summary)?.[1]?.split(", ").map(Number) ?? [];
  const hasCrashed = (id: number) => violations.some(({ crashedServer }) => crashedServer === id);
  return silent.includes(crash.crashedServer!) && silent.every(hasCrashed);
}

/** Whether the violation is a wrong read, whose Stat names a txn of this loss. */
function showsLostChange(
  { history: { operations } }: Evidence,
  log: MergedLog,
  { rule, ops }: Violation,
  loss: string,
): boolean {
  const row = operations.stat[ops[0] ?? -1] ?? -1;
  if (row < 0 || (rule !== "5 reads" && rule !== "diagnosis")) return false;

  return [StatOffset.mzxid, StatOffset.pzxid].some(
    (offset) => holeAt(log, operations.stats[row * STAT_WIDTH + offset]!) === loss,
  );
}

// ---- in words

/** A part of a group, as a report shows it. */
export interface Fold {
  readonly heading: string;
  readonly violations: readonly Violation[];

  /** Its kinds of violations, one line each. */
  readonly lines: readonly string[];
}

/** What is folded below the first violation of a group. */
export function foldsOf(evidence: Evidence, group: ViolationGroup): Fold[] {
  const { alike, consequences, probableConsequences } = group;
  const count = (kind: readonly Violation[]): string =>
    `${atLeast(evidence, kind[0]!)}${kind.length} × ${titleOf(kind[0]!)}`;

  // What is not proven may be another bug, so its facts are shown too.
  const countWithFacts = (kind: readonly Violation[]): string[] =>
    kind[0]!.rule === "the run"
      ? [...new Set(kind.map(({ summary }) => summary))]
      : [`${count(kind)}. The first: ${kind[0]!.summary}`];

  const others = `${atLeast(evidence, group.first)}${counted(alike.length, "more violation")}`;
  return [
    { heading: `The run has ${others} of this kind.`, violations: alike, lines: [] },
    {
      heading: "These follow from the loss of the same transactions:",
      violations: consequences,
      lines: kindsOf(consequences).map(count),
    },
    {
      heading: "These probably follow from it, but the record does not prove that:",
      violations: probableConsequences,
      lines: kindsOf(probableConsequences).flatMap(countWithFacts),
    },
  ].filter(({ violations }) => violations.length > 0);
}

/** The folds of a group as lines of text. */
export function describeFolds(evidence: Evidence, group: ViolationGroup): string[] {
  return foldsOf(evidence, group).flatMap(({ heading, lines }) => [
    heading,
    ...lines.map((line) => `  - ${line}`),
  ]);
}

function kindsOf(violations: readonly Violation[]): Violation[][] {
  return groups(violations, titleOf).map(([, kind]) => kind);
}

/** The zxid check keeps only the first violations of each anomaly, and just counts the others. */
function atLeast({ violations, zxidCheck }: Evidence, { anomaly }: Violation): string {
  const kept = violations.filter((violation) => violation.anomaly === anomaly).length;
  return (zxidCheck?.counts.get(anomaly) ?? 0) > kept ? "at least " : "";
}
