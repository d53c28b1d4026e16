/**
 * Builds the table of guarantees that the terminal and the report show: for each guarantee, whether
 * it held in a run, and on how many operations that result rests.
 */

import { groups, range } from "d3-array";
import type { History } from "../../history/history.ts";
import { isRead, isWrite, Op, type Operations, Outcome } from "../../history/operations.ts";
import type { Judgement } from "../check-run.ts";
import { counted } from "../findings/describe.ts";
import {
  alternativesOf,
  DOCUMENTED,
  type Guarantee,
  guaranteeOf,
  MODEL,
  STRONGER,
  titleOf,
  type Unit,
} from "../findings/promises.ts";
import type { Property } from "../findings/violation.ts";
import { countsAsWork } from "../run/figures.ts";
import { clientOf } from "../search/constraints.ts";
import { createsEphemeral } from "../search/entries.ts";
import { isErrorOfAcl } from "../zxid-check/answers/access.ts";
import { Fate } from "../zxid-check/timeline/timeline.ts";

/**
 * - holds: the rule was applied to everything that it speaks of, and nothing broke it.
 * - possibly broken: a violation has several explanations, and this is not the one that names it.
 * - partly checked, not checked: some or all of it was left out.
 * - not exercised: the history has nothing that the rule speaks of.
 * - undecided: nothing was found, but the run has another violation or is not sufficient evidence.
 */
type Status =
  | "holds"
  | "broken"
  | "possibly broken"
  | "partly checked"
  | "not checked"
  | "not exercised"
  | "undecided";

/** One row of the table. */
export interface Checked extends Pick<Guarantee, "name" | "statement"> {
  /** How much was checked: "1,234 writes". */
  readonly evidence: string;
  readonly status: Status;

  /** The status with its reason, as it is printed. */
  readonly result: string;
}

/** These units are counted in the history, so that zero means that there was nothing to check. */
const OF_HISTORY: readonly Unit[] = ["watch events", "syncs", "digests", "ACL decisions"];

/** Counting visits every operation, and the terminal, the page and the summary all need it. */
const knownCounts = new WeakMap<Judgement, Record<Unit, number>>();

/** The result for each guarantee, under two headings. */
export function guaranteesOf(
  judgement: Judgement,
): { readonly heading: string; readonly checked: Checked[] }[] {
  const counts = knownCounts.getOrInsertComputed(judgement, countsOf);
  const checked = (guarantee: Guarantee): Checked => {
    const { name, statement, unit } = guarantee;
    const [status, result] = resultOf(judgement, guarantee, counts[unit]);

    const hasEvidence = counts[unit] > 0 && status !== "not checked";
    const evidence = hasEvidence ? counted(counts[unit], unit.slice(0, -1)) : "";
    return { name, statement, evidence, status, result };
  };

  const aside = judgement.manifest.promises === "zookeeper" ? " (not part of this verdict)" : "";
  return [
    { heading: "What ZooKeeper documents", checked: DOCUMENTED.map(checked) },
    { heading: `What only Zoetrope promises${aside}`, checked: STRONGER.map(checked) },
  ];
}

/** @param count how many of the guarantee's units the run has */
function resultOf(judgement: Judgement, guarantee: Guarantee, count: number): [Status, string] {
  const { violations, doubts, caveats, verdict, zxidCheck, logs, steps } = judgement;
  const isConcerned = (properties: readonly Property[]): boolean =>
    properties.some((property) => guaranteeOf(property) === guarantee);

  const found = violations.filter(({ property }) => guaranteeOf(property) === guarantee);
  if (found.length > 0) {
    // The zxid check lists only the first violations of each anomaly, but counts all.
    const anomalies = [...new Set(found.map(({ anomaly }) => anomaly))].map((anomaly) => {
      const listed = found.filter((violation) => violation.anomaly === anomaly).length;
      return `${Math.max(listed, zxidCheck?.counts.get(anomaly) ?? 0)} × ${anomaly}`;
    });
    return ["broken", `BROKEN: ${anomalies.join(", ")}`];
  }

  const ambiguous = violations.find((violation) => alternativesOf(violation).includes(guarantee));
  if (ambiguous !== undefined) {
    const other = guaranteeOf(ambiguous.property).name;
    return ["possibly broken", `POSSIBLY BROKEN, instead of ${other}`];
  }

  const { needs, unit } = guarantee;
  const has = {
    zxids: zxidCheck !== null,
    logs: zxidCheck !== null && logs !== null,
    settings: zxidCheck !== null && logs !== null && judgement.manifest.access !== undefined,
    recordings: steps?.result === "checked",
  };
  const doubt = doubts.find(({ concerns }) => concerns !== undefined && isConcerned(concerns));
  const leftOut = caveats.filter(({ concerns }) => isConcerned(concerns));
  const isLeftOut = doubt !== undefined || leftOut.length > 0;

  const hasNothingToCheck = count === 0 && OF_HISTORY.includes(unit) && !isLeftOut;
  if (needs !== undefined && !has[needs] && !hasNothingToCheck) {
    const lacking = needs === "settings" && !has.logs ? "logs" : needs;
    const why = needs === "recordings" ? whyNoSteps(steps) : `no ${lacking}`;
    return ["not checked", `not checked: ${why}`];
  }
  if (guarantee.ids === "T1" && steps?.result === "checked" && steps.checked.refinedSteps === 0) {
    return ["not checked", "not checked: all steps are outside the proof"];
  }
  if (count === 0 && (unit !== "watch events" || !isLeftOut)) {
    return ["not exercised", "not exercised"];
  }

  if (doubt !== undefined) return ["partly checked", `partly checked: ${doubt.summary}`];
  if (verdict === "violation") {
    // The zxid check goes on after a violation, but the search and the check of steps do not.
    const hasAllSteps = steps?.result === "checked" && steps.checked.wrong === null;
    const isComplete = needs === "recordings" ? hasAllSteps : has.logs;
    return ["undecided", isComplete ? "nothing found" : "undecided, because of the violation"];
  }
  if (doubts.some(({ concerns }) => concerns === undefined)) {
    return ["undecided", "nothing found, but the run is in doubt"];
  }

  if (leftOut.length === 0) return ["holds", "holds"];
  const what = leftOut.map((caveat) => caveat.leftOut).join("; ");
  return ["partly checked", `partly checked: all but ${what}`];
}

function whyNoSteps(steps: Judgement["steps"]): string {
  if (steps?.result === "failed") return "the recordings cannot be replayed";
  return steps?.result === "not checked" ? steps.why : "no recordings";
}

/** The verdict as one line, which also says what it does not cover. */
export function describeVerdict(judgement: Judgement): string {
  const { verdict, violations, doubts } = judgement;
  const [first] = violations;

  if (verdict === "violation") {
    const others = alternativesOf(first!).map(({ name }) => name);
    const instead = others.length === 0 ? "" : ` (or else of ${others.join(", or of ")})`;
    return `violation of ${titleOf(first!)}${instead}`;
  }
  if (verdict === "unknown") {
    const { reason, summary, concerns } = doubts[0]!;
    return concerns === undefined ? `unknown, ${reason}` : `unknown, ${reason}. ${summary}`;
  }

  const lacks = first === undefined ? "" : `; it lacks Zoetrope's ${titleOf(first)}`;
  const leftOut = describeLeftOut(judgement);
  return `valid under ${MODEL}${lacks}${leftOut === null ? "" : `. ${leftOut}`}`;
}

/** A sentence about all that the verdict does not cover; null if it covers everything. */
export function describeLeftOut(judgement: Judgement): string | null {
  const [documented, stronger] = guaranteesOf(judgement);
  const counts =
    judgement.manifest.promises === "zookeeper" ? [documented!] : [documented!, stronger!];
  const unchecked = counts
    .flatMap(({ checked }) => checked)
    .filter(({ status }) => status === "not checked");

  const byReason = groups(unchecked, ({ result }) => result.replace("not checked: ", ""));
  const parts = [
    ...judgement.caveats.map(({ leftOut }) => leftOut),
    ...byReason.map(([why, rows]) => `${rows.map(({ name }) => name).join(", ")} (${why})`),
  ];
  return parts.length === 0 ? null : `Not checked: ${parts.join("; ")}.`;
}

function countsOf({
  history,
  zxidCheck,
  manifest,
  experience,
  steps,
}: Judgement): Record<Unit, number> {
  const { operations, events, digests } = history;
  const counts = countsAsWork(operations, experience);
  const { op, outcome, session } = operations;

  const all = range(operations.count);
  const answered = all.filter((i) => counts(i) && operations.isAnswered(i));
  const succeeded = answered.filter((i) => outcome[i] === Outcome.ok);
  const writesZnodes = (i: number): boolean => isWrite(op[i]!) && op[i] !== Op.closeSession;
  const wasExecuted = (i: number): boolean =>
    outcome[i] === Outcome.ok || zxidCheck?.timeline.fate[i] === Fate.resolved;

  return {
    operations: answered.length,
    writes: answered.filter(writesZnodes).length,
    "acknowledged writes": succeeded.filter(writesZnodes).length,
    reads: answered.filter((i) => isRead(op[i]!)).length,
    multis: answered.filter((i) => op[i] === Op.multi || op[i] === Op.keeperMulti).length,
    syncs: syncsOf(history, counts, { hasZxids: zxidCheck !== null }),
    "watch events": events.length,
    "ephemeral nodes": all.filter((i) => wasExecuted(i) && createsEphemeral(operations, i)).length,
    "ACL decisions": answered.filter((i) => isAboutAcl(operations, i)).length,
    sessions: new Set(succeeded.map((i) => session[i])).size,
    transactions: zxidCheck?.log?.count ?? 0,
    digests: digests.length,
    servers: manifest.servers.length,
    steps: steps?.result === "checked" ? steps.checked.steps : 0,
  };
}

/** An open ACL allows everything, so only rejections and the requests about ACLs count. */
function isAboutAcl({ op, err }: Operations, i: number): boolean {
  return op[i] === Op.setACL || op[i] === Op.getACL || isErrorOfAcl(err[i]!);
}

/** The syncs that prove something. Without its zxid, a sync does so only by a read after it. */
function syncsOf(
  { operations }: History,
  counts: (i: number) => boolean,
  { hasZxids }: { readonly hasZxids: boolean },
): number {
  const unread = new Set<number>();
  let syncs = 0;
  let followed = 0;

  for (let i = 0; i < operations.count; i++) {
    if (!counts(i) || !operations.isAnswered(i)) continue;

    if (operations.op[i] === Op.sync) {
      syncs++;
      unread.add(clientOf(operations, i));
    } else if (isRead(operations.op[i]!) && unread.delete(clientOf(operations, i))) {
      followed++;
    }
  }
  return hasZxids ? syncs : followed;
}

/** The verdict in a few words, to stand beside the result of a program. */
export function describeServers({ verdict, violations, doubts }: Judgement): string {
  if (verdict === "valid") return "The servers gave only legal responses.";
  if (verdict === "violation") return `The servers BROKE a guarantee: ${titleOf(violations[0]!)}.`;
  return `There is no verdict on the servers. ${doubts[0]!.summary}`;
}
