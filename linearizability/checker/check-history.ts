/**
 * Decides whether a correct ZooKeeper service could have produced a history. Two independent
 * algorithms judge it:
 *
 * - The zxid check (`zxid-check/`) takes the zxids in the answers as the order of the operations,
 *   and executes the operations in that order.
 * - The search (`search/`) trusts no zxid, and searches for any legal order.
 *
 * They share no code, so that an error in one is revealed by the other. If the search finds no
 * order, the diagnosis (`diagnosis/`) names the guarantee that is broken.
 */
import { type History, hasAllWrites } from "../history/history.ts";
import { isOutOfBand, Op, Outcome } from "../history/operations.ts";
import { diagnose, undiagnosed } from "./diagnosis/diagnose.ts";
import { guaranteeOf, isDocumented } from "./findings/promises.ts";
import { type Caveat, type Doubt, isRecordBroken, type Violation } from "./findings/violation.ts";
import { repliesOutOfOrder, writesAfterClose } from "./search/rules-of-one-client.ts";
import { BUDGETS, checkBySearch, type SearchVerdict } from "./search/search.ts";
import { doubtsAboutUnknowns } from "./search/unknowns.ts";
import { leftOutOf } from "./verdict/left-out.ts";
import { STALE_READ } from "./zxid-check/order/real-time.ts";
import {
  checkByZxids,
  type ZxidCheckOptions,
  type ZxidCheckVerdict,
} from "./zxid-check/zxid-check.ts";

/** "unknown": nothing wrong was found, but the evidence is not sufficient. */
export type Result = "valid" | "violation" | "unknown";

export interface CheckOptions extends ZxidCheckOptions {
  /** Runs only one of the algorithms. If answers have no zxids, that is always the search. */
  readonly only?: "zxids" | "search" | undefined;

  /**
   * Whether so many clients have competed for the znodes that the search may not find an order in
   * time. It then gets little time, and leaves to the zxid check what it cannot decide.
   */
  readonly isContended?: boolean | undefined;

  /** Maximum number of states per partition in each round of the search. */
  readonly budgets?: readonly number[];

  /** false: a violation that the search finds gets no diagnosis, which takes dozens of searches. */
  readonly diagnoses?: boolean;

  /** Reports progress, since large histories take minutes. */
  readonly progress?: (text: string) => void;
}

export interface Verdict {
  readonly verdict: Result;

  /**
   * Violations found by both algorithms, the zxid check's first; limited to the first few per
   * anomaly.
   */
  readonly violations: readonly Violation[];

  /** Why the history is not sufficient evidence. A violation counts all the same. */
  readonly doubts: readonly Doubt[];

  /** What else was left out. */
  readonly caveats: readonly Caveat[];

  /**
   * Sentences about problems with the evidence, such as a log that could not be read completely.
   */
  readonly remarks: readonly string[];

  /** null if only the other algorithm was requested. */
  readonly zxidCheck: ZxidCheckVerdict | null;
  readonly search: SearchVerdict | null;

  /** Duration of each algorithm in ms. */
  readonly took: { readonly zxidCheck: number; readonly search: number };
}

/** Judges a history. Whether enough happened in it to prove anything is checked in `figures.ts`. */
export function checkHistory(history: History, options: CheckOptions): Verdict {
  const { budgets = BUDGETS, progress = () => {} } = options;
  const logs = canUseLogs(history) ? options.logs : null;

  // The search can take hours, unless the load was written to suit it.
  const asked = options.only ?? (options.hasProgram ? "zxids" : undefined);
  const only = hasZxids(history) ? asked : "search";

  const startedAt = performance.now();
  const zxidCheck = only === "search" ? null : checkByZxids(history, { ...options, logs });
  const zxidCheckDoneAt = performance.now();
  if (zxidCheck !== null) {
    progress(`the zxid check is done after ${((zxidCheckDoneAt - startedAt) / 1000).toFixed(1)} s`);
  }

  // With logs, the zxid check knows where each lost write took effect, and so ties all znodes
  // together. If a violation is certain already, the search gets no time for difficult partitions.
  const isViolated = zxidCheck?.violations.some(isDocumented) ?? false;
  const mayGiveUp = zxidCheck !== null && options.isContended === true;
  const searchOptions = {
    budgets: isViolated || mayGiveUp ? budgets.slice(0, 1) : budgets,
    mayGiveUp,
    progress,
    merges: zxidCheck === null || logs === null,
    triesZxids: zxidCheck !== null && !isViolated,
    loggedZxids:
      logs !== null && zxidCheck?.timeline.complete ? zxidCheck.timeline.orderedAt : undefined,
  };
  const search =
    only === "zxids" || !hasAllWrites(history) ? null : checkBySearch(history, searchOptions);

  const describe = options.diagnoses === false ? undiagnosed : diagnose;
  const ofSearch = search?.stuck ? [describe(history, search.stuck)] : [];
  const ofAnswers = [
    ...(zxidCheck?.violations ?? repliesOutOfOrder(history)),
    ...(zxidCheck?.violations.length || logs !== null ? [] : writesAfterClose(history)),
  ];
  const violations = mergeViolations(ofAnswers, ofSearch, { hasLogs: logs !== null });

  const ignoresZxids = options.only === "search";
  const leftOut = leftOutOf(history, {
    zxidCheck,
    search,
    hasLogs: logs !== null,
    ignoresZxids,
  });
  const doubts = [...(zxidCheck?.doubts ?? []), ...leftOut.doubts];
  if (search?.result === "valid" && searchOptions.merges && violations.length === 0) {
    doubts.push(...doubtsAboutUnknowns(history, searchOptions));
  }
  const searchDoneAt = performance.now();

  // With complete logs the zxid check decides every case, so the search must not find more.
  const checkersDisagree =
    logs !== null &&
    zxidCheck?.log?.gaps.length === 0 &&
    zxidCheck?.violations.length === 0 &&
    search?.result === "invalid";
  if (checkersDisagree) {
    const summary =
      "The two checkers disagree: the search finds no legal order, but the check in zxid " +
      "order is valid. This is a bug in the checker; please report it.";
    doubts.push({ reason: "disagreement", summary });
  }

  return {
    verdict: checkersDisagree ? "unknown" : resultOf(violations, doubts),
    violations,
    doubts,
    caveats: leftOut.caveats,
    remarks: [...(logs ?? []).flatMap(({ damage }) => damage), ...(zxidCheck?.log?.bridges ?? [])],
    zxidCheck,
    search,
    took: { zxidCheck: zxidCheckDoneAt - startedAt, search: searchDoneAt - zxidCheckDoneAt },
  };
}

/** Whether the history says enough to find each of its requests among the txns of a log. */
export function canUseLogs(history: History): boolean {
  const lacksField = ["session", "xid", "conn"].some((field) => history.omitted.has(field));
  return hasAllWrites(history) && !lacksField;
}

/** The zxid check's rules that compare an answer with the tree, and do not know why they differ. */
const RULES_OF_VALUES = ["4 writes", "5 reads"];

/**
 * Lists the zxid check's violations, and those of the search that the zxid check has not reported.
 */
function mergeViolations(
  ofZxidCheck: readonly Violation[],
  ofSearch: readonly Violation[],
  { hasLogs }: { readonly hasLogs: boolean },
): Violation[] {
  const [found] = ofSearch;
  if (found === undefined) return [...ofZxidCheck];

  // The zxid check's report of a stale sync is preferred, because only the zxid check can tell
  // whether the leader had been replaced.
  const hasStaleSync = ofZxidCheck.some(({ anomaly }) => anomaly.startsWith(STALE_READ));
  const properties = [found.property, ...(found.alternatives ?? [])];
  if (hasStaleSync && properties.includes("C8 sync")) return [...ofZxidCheck];

  const same = ofZxidCheck.filter((known) => isDocumented(known) && known.ops[0] === found.ops[0]);
  if (same.length === 0) return [...ofZxidCheck, found];

  // Both have found one fault. With logs, the zxid check knows all about it.
  const isNamedOtherwise = same.every(
    ({ property }) => guaranteeOf(property) !== guaranteeOf(found.property),
  );
  if (hasLogs || !isNamedOtherwise || found.expected === undefined) return [...ofZxidCheck];

  // Zxids in a wrong order prove the zxid check's violation, but the values may show another one.
  if (same.some(({ rule }) => !RULES_OF_VALUES.includes(rule))) {
    const isExplained = same.some(({ property }) => properties.includes(property));
    const isAnother = !isExplained || found.property === "C2 FIFO client order";
    return isAnother ? [...ofZxidCheck, { ...found, alternatives: [] }] : [...ofZxidCheck];
  }

  // The zxid check only sees that a value is wrong. The diagnosis knows what else would explain it.
  if (same[0]!.rule === "5 reads") {
    return [...ofZxidCheck, { ...found, rule: "diagnosis", zxid: same[0]!.zxid }];
  }
  const withAlternatives = { ...same[0]!, alternatives: properties };
  return ofZxidCheck.map((known) => (known === same[0] ? withAlternatives : known));
}

/** Whether every successful answer has a zxid. Most client libraries do not expose it. */
function hasZxids({ operations: { count, outcome, zxid, op, watch, err } }: History): boolean {
  for (let i = 0; i < count; i++) {
    if (isOutOfBand(op[i]!)) continue;

    // An exists sets its watch even if it fails.
    if (watch[i] === 1 && err[i] === "NONODE" && zxid[i]! < 0) return false;

    // A read of an empty tree has the zxid 0, and so may the close of a session.
    const minZxid = op[i]! < Op.closeSession ? 1 : 0;
    if (outcome[i] === Outcome.ok && zxid[i]! < minZxid) return false;
  }
  return true;
}

/** A violation counts whatever the doubts, unless the record of the run is incomplete. */
export function resultOf(violations: readonly Violation[], doubts: readonly Doubt[]): Result {
  if (doubts.some(isRecordBroken)) return "unknown";
  if (violations.length > 0) return "violation";
  return doubts.length > 0 ? "unknown" : "valid";
}
