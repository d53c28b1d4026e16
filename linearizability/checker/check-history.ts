/**
 * Decides whether a correct ZooKeeper service could have produced a history. Two independent
 * algorithms judge it:
 *
 * - The replay (`replay/`) takes the zxids in the answers as the order of the operations, and
 *   replays the operations in that order.
 * - The search (`search/`) ignores zxids, and searches for any legal order.
 *
 * They share no code, so that an error in one is revealed by the other. If the search finds no
 * order, the diagnosis (`diagnosis/`) names the guarantee that is broken.
 *
 * Both first assume that the history is the whole story. If that leads to a violation, and the
 * history shows that it is not the whole story, it is judged again with fewer assumptions.
 */
import { parentOf } from "../../spec/models/znode-tree.ts";
import type { History } from "../history/history.ts";
import { isOutOfBand, Op, Outcome } from "../history/operations.ts";
import { diagnose, undiagnosed } from "./diagnosis/diagnose.ts";
import { earlierZnodes, mayExplain } from "./earlier-znodes.ts";
import { guaranteeOf, isDocumented } from "./findings/promises.ts";
import { type Caveat, type Doubt, isRecordBroken, type Violation } from "./findings/violation.ts";
import { STALE_READ } from "./replay/real-time.ts";
import { checkByReplay, type ReplayOptions, type ReplayVerdict } from "./replay/replay.ts";
import { repliesOutOfOrder, writesAfterClose } from "./search/rules-of-one-client.ts";
import { BUDGETS, checkBySearch, type SearchVerdict } from "./search/search.ts";
import { doubtsAboutUnknowns } from "./search/unknowns.ts";
import { leftOutOf } from "./verdict/left-out.ts";

/** "unknown": nothing wrong was found, but the evidence is not sufficient. */
export type Result = "valid" | "violation" | "unknown";

export interface CheckOptions extends ReplayOptions {
  /** Runs only one of the algorithms. If answers have no zxids, that is always the search. */
  readonly only?: "replay" | "search" | undefined;

  /** Whether it is known that the history's znodes did not exist before it. */
  readonly beginsEmpty?: boolean | undefined;

  /** Whether other clients may have changed the recorded clients' znodes, before and meanwhile. */
  readonly isShared?: boolean | undefined;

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
   * Violations found by both algorithms, the replay's first; limited to the first few per anomaly.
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
  readonly replay: ReplayVerdict | null;
  readonly search: SearchVerdict | null;

  /** Duration of each algorithm in ms. */
  readonly took: { readonly replay: number; readonly search: number };
}

/** Judges a history. Whether enough happened in it to prove anything is checked in `figures.ts`. */
export function checkHistory(history: History, options: CheckOptions): Verdict {
  const { fields, guessedField, guessedArguments } = history.omissions;
  const withoutLogs = { ...options, logs: null };
  if (options.isShared && options.only !== "search")
    return judgeAmongStrangers(history, withoutLogs);

  // Such a history gets a second round, so a violation of the first one needs no diagnosis.
  const isIncomplete =
    guessedField !== null || guessedArguments.size > 0 || history.beginning === "cut off";
  const first = judge(history, isIncomplete ? { ...options, diagnoses: false } : options);
  const [suspected] = first.violations;
  if (suspected === undefined) return first;

  // If it is not even certain who has sent what, no second round can help.
  if (guessedField !== null) {
    const unjudged = { ...first, violations: [], replay: null, search: null };
    return withDoubt(unjudged, suspected, ...aboutField(guessedField));
  }

  if (guessedArguments.size > 0) {
    const second = judgeAllBut(new Set(guessedArguments.keys()), history, withoutLogs);
    return withDoubt(second, suspected, ...aboutField([...guessedArguments.values()][0]!));
  }

  if (history.beginning === "cut off") {
    const cause = "its beginning is missing";
    const advice = "Record it from the start, and number its requests from 1.";
    return withDoubt(judgeAmongStrangers(history, withoutLogs), suspected, cause, advice);
  }

  if (options.logs !== null) {
    const lacking = FIELDS_FOR_LOGS.find((field) => fields.has(field));
    if (lacking === undefined) return first;
    return withDoubt(checkHistory(history, withoutLogs), suspected, ...aboutField(lacking));
  }

  const earlier = options.beginsEmpty ? new Set<string>() : earlierZnodes(history);
  if (!mayExplain(history, earlier, first.violations)) return first;
  return judge(history, { ...options, lacks: "its past" }, earlier);
}

function aboutField(field: string): [cause: string, advice: string] {
  return [`some lines leave out the field ${field}`, "Record that field in every line."];
}

/** Judges a history without the answers about some znodes and their parents. */
function judgeAllBut(paths: ReadonlySet<string>, history: History, options: CheckOptions): Verdict {
  const verdict =
    history.beginning === "cut off"
      ? judgeAmongStrangers(history, options)
      : judge(
          history,
          { ...options, lacks: "writes" },
          new Set([...paths, ...earlierZnodes(history)]),
        );

  const concerned = new Set([...paths].flatMap((path) => [path, parentOf(path)]));
  const violations = verdict.violations.filter(({ path = "" }) => !concerned.has(path));
  return { ...verdict, violations };
}

/** Without these fields, a request cannot be told from the others among the txns of a log. */
const FIELDS_FOR_LOGS = ["session", "xid", "conn"];

/** Judges a history in which any znode may have changed unrecorded. No search can do that. */
function judgeAmongStrangers(history: History, options: CheckOptions): Verdict {
  const only = options.only === "search" ? "search" : "replay";
  return judge(history, { ...options, only, lacks: "writes" }, null);
}

/** Says that a violation was found only under an assumption, unless another one is certain. */
function withDoubt(verdict: Verdict, suspected: Violation, cause: string, advice: string): Verdict {
  if (verdict.violations.length > 0) return verdict;

  const summary =
    `The history cannot be judged, because ${cause}. ${advice} ` +
    `If nothing were missing, this would be a violation: ${suspected.summary}`;
  return {
    ...verdict,
    verdict: "unknown",
    doubts: [{ reason: "not judged", summary }, ...verdict.doubts],
  };
}

/**
 * Runs both algorithms once.
 * @param earlier the znodes that may have existed before the history began; null: any may have
 */
function judge(
  history: History,
  options: CheckOptions,
  earlier: ReadonlySet<string> | null = new Set(),
): Verdict {
  const { logs, budgets = BUDGETS, progress = () => {} } = options;

  // The search can take hours, unless the load was written to suit it.
  const asked = options.only ?? (options.hasProgram ? "replay" : undefined);
  const only = hasZxids(history) ? asked : "search";

  // Without logs, the replay takes the effects of writes from their answers. Those of Keeper's
  // writes do not say whether anything has changed.
  const hidesEffects = logs === null && history.operations.countOfKeeper() > 0;
  const lacks = hidesEffects ? "writes" : options.lacks;

  const startedAt = performance.now();
  const replay = only === "search" ? null : checkByReplay(history, { ...options, lacks });
  const replayDoneAt = performance.now();
  if (replay !== null) {
    progress(`the replay is done after ${((replayDoneAt - startedAt) / 1000).toFixed(1)} s`);
  }

  // With logs, the replay knows where each lost write took effect, and so ties all znodes
  // together. If a violation is certain already, the search gets no time for difficult partitions.
  const isViolated = replay?.violations.some(isDocumented) ?? false;
  const searchOptions = {
    budgets: isViolated ? budgets.slice(0, 1) : budgets,
    progress,
    merges: replay === null || logs === null,
    triesZxids: replay !== null && logs === null && !isViolated,
    earlier: earlier ?? new Set<string>(),
  };
  const search =
    only === "replay" || earlier === null ? null : checkBySearch(history, searchOptions);

  const describe = options.diagnoses === false ? undiagnosed : diagnose;
  const ofSearch = search?.stuck ? [describe(history, search.stuck)] : [];
  const ofAnswers = [
    ...(replay?.violations ?? repliesOutOfOrder(history)),
    ...(replay?.violations.length || logs !== null ? [] : writesAfterClose(history)),
  ];
  const violations = mergeViolations(ofAnswers, ofSearch, { hasLogs: logs !== null });

  const ignoresZxids = options.only === "search";
  const leftOut = leftOutOf(history, {
    replay,
    search,
    hasLogs: logs !== null,
    ignoresZxids,
    earlier,
  });
  const doubts = [...(replay?.doubts ?? []), ...leftOut.doubts];
  if (search?.result === "valid" && searchOptions.merges && violations.length === 0) {
    doubts.push(...doubtsAboutUnknowns(history, searchOptions));
  }
  const searchDoneAt = performance.now();

  // With complete logs the replay decides every case, so the search must not find more.
  const checkersDisagree =
    logs !== null &&
    replay?.log?.gaps.length === 0 &&
    replay?.violations.length === 0 &&
    search?.result === "invalid";
  if (checkersDisagree) {
    const summary =
      "The two checkers disagree: the search finds no legal order, but the replay in zxid " +
      "order is valid. This is a bug in the checker; please report it.";
    doubts.push({ reason: "disagreement", summary });
  }

  return {
    verdict: checkersDisagree ? "unknown" : resultOf(violations, doubts),
    violations,
    doubts,
    caveats: leftOut.caveats,
    remarks: [...(logs ?? []).flatMap(({ damage }) => damage), ...(replay?.log?.bridges ?? [])],
    replay,
    search,
    took: { replay: replayDoneAt - startedAt, search: searchDoneAt - replayDoneAt },
  };
}

/** The replay's rules that compare an answer with the tree, and do not know why they differ. */
const RULES_OF_VALUES = ["4 replay", "5 reads"];

/** Lists the replay's violations, and those of the search that the replay has not reported. */
function mergeViolations(
  ofReplay: readonly Violation[],
  ofSearch: readonly Violation[],
  { hasLogs }: { readonly hasLogs: boolean },
): Violation[] {
  const [found] = ofSearch;
  if (found === undefined) return [...ofReplay];

  // The replay's report of a stale sync is preferred, because only the replay can tell whether
  // the leader had been replaced.
  const hasStaleSync = ofReplay.some(({ anomaly }) => anomaly.startsWith(STALE_READ));
  const properties = [found.property, ...(found.alternatives ?? [])];
  if (hasStaleSync && properties.includes("C8 sync")) return [...ofReplay];

  const same = ofReplay.filter((known) => isDocumented(known) && known.ops[0] === found.ops[0]);
  if (same.length === 0) return [...ofReplay, found];

  // Both have found one fault. With logs, the replay knows all about it.
  const isNamedOtherwise = same.every(
    ({ property }) => guaranteeOf(property) !== guaranteeOf(found.property),
  );
  if (hasLogs || !isNamedOtherwise || found.expected === undefined) return [...ofReplay];

  // Zxids in a wrong order prove the replay's violation, but the values may show another one.
  if (same.some(({ rule }) => !RULES_OF_VALUES.includes(rule))) {
    const isExplained = same.some(({ property }) => properties.includes(property));
    const isAnother = !isExplained || found.property === "C2 FIFO client order";
    return isAnother ? [...ofReplay, { ...found, alternatives: [] }] : [...ofReplay];
  }

  // The replay only sees that a value is wrong. The diagnosis knows what else would explain it.
  if (same[0]!.rule === "5 reads") {
    return [...ofReplay, { ...found, rule: "diagnosis", zxid: same[0]!.zxid }];
  }
  const withAlternatives = { ...same[0]!, alternatives: properties };
  return ofReplay.map((known) => (known === same[0] ? withAlternatives : known));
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
