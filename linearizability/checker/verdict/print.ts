/**
 * Formats the judgement of a run for the terminal: one line per check with counts and times, the
 * result for each guarantee, and the violations with their operations.
 */

import { formatRow } from "../../../src/cli/table.ts";
import { describeDeciders } from "../../steps/deciders.ts";
import type { StepCheck } from "../../steps/launch.ts";
import type { Judgement } from "../check-run.ts";
import { counted, describeOp } from "../findings/describe.ts";
import {
  describeAlternatives,
  isDocumented,
  MODEL,
  MODEL_IN_WORDS,
  titleOf,
} from "../findings/promises.ts";
import { isRecordBroken, type Violation } from "../findings/violation.ts";
import { adviceFor, describeExperience, momentsOf, resultOfProgram } from "../run/experience.ts";
import { describeFigures } from "../run/figures.ts";
import { describeUnreached } from "../run/reach.ts";
import { type Checked, describeServers, guaranteesOf } from "./results.ts";

/** So many of the functions that ran in a wrong step are printed, from the innermost on. */
const MAX_FRAMES = 5;

/** The lines above the violations: what was checked, and the result for each guarantee. */
export function headOf(judgement: Judgement): string[] {
  const { violations, doubts, remarks } = judgement;
  const broken = doubts.filter(isRecordBroken);

  return [
    ...checks(judgement).map(([name, what, ms]) => {
      const took = ms === null ? "" : `  (${(ms / 1000).toFixed(1)} s)`;
      return labelledLine(name, `${what}${took}`);
    }),
    ...remarks.map((remark) => labelledLine("remark", remark)),
    ...program(judgement),
    ...guarantees(judgement),
    ...broken.map(({ reason, summary }) => `NO VERDICT, ${reason}: ${summary}`),
    ...(broken.length > 0 && violations.length > 0
      ? ["The part that was recorded already shows these violations:"]
      : []),
  ];
}

/**
 * The doubts, and then the first violation, which so remains on the screen. The table above them
 * names the other violations, and the report explains those.
 * @param narrative the lines with which the report explains the first violation, if it was written
 */
export function findingLinesOf(
  judgement: Judgement,
  narrative: readonly string[] | null,
): string[] {
  const { violations, doubts, manifest } = judgement;
  const doubtLines = doubts
    .filter((doubt) => !isRecordBroken(doubt))
    .map(({ reason, summary }) => `In doubt, ${reason}: ${summary}`);

  const [first] = violations;
  if (first === undefined) return doubtLines;

  const isAllowed = manifest.promises === "zookeeper" && !isDocumented(first);
  const lines = [
    ...(narrative ?? describeBriefly(judgement, first)),
    ...(violations.length > 1 ? ["This is the first violation. The report has the others."] : []),
  ];
  return [
    ...doubtLines,
    "",
    `${isAllowed ? "ALLOWED BY ZOOKEEPER" : "VIOLATION"} ${titleOf(first)}`,
    ...lines.map((line) => `  ${line}`),
    "",
  ];
}

/** The lines that precede the verdict "valid", about what the run has not tried. */
export function limitsOf({ verdict, reach, experience }: Judgement): string[] {
  // Whoever checks a program has chosen its requests, and does not test the servers.
  const rows = describeUnreached(reach);
  if (verdict !== "valid" || experience !== null || rows.length === 0) return [];

  return [
    "This never occurred in the run, so the verdict says nothing about it:",
    ...rows.map(([label, text]) => labelledLine(label, text)),
  ];
}

function program({ experience }: Judgement): string[] {
  if (experience === null) return [];

  const rows = describeExperience(experience).map((row) => formatRow(row, [20], { indent: 2 }));
  return ["What the program went through:", ...rows];
}

/** The last lines for a run with a program: how the servers did, and how the program did. */
export function programResultOf(judgement: Judgement): string[] {
  const { experience } = judgement;
  if (experience === null) return [];

  // A violation of the servers explains more than the faults do, and must remain on the screen.
  if (judgement.verdict === "violation") {
    return ["", describeServers(judgement), resultOfProgram(experience).text];
  }

  const moments = momentsOf(experience).map((row) => formatRow(row, [14], { indent: 2 }));
  const output = experience.failure?.output.map((line) => `  ${line}`) ?? [];
  const advice = adviceFor(experience);
  return [
    ...(moments.length > 0
      ? ["", "What the program encountered before it ended:", ...moments]
      : []),
    ...(output.length > 0 ? ["", "The program's last output:", ...output] : []),
    ...(advice.length > 0 ? ["", ...advice] : []),
    "",
    describeServers(judgement),
    resultOfProgram(experience).text,
  ];
}

/** After a violation, only the broken guarantees are listed. */
function guarantees(judgement: Judgement): string[] {
  const isShown = ({ status }: Checked) =>
    judgement.verdict !== "violation" || status === "broken" || status === "possibly broken";

  return guaranteesOf(judgement).flatMap(({ heading, checked }) => {
    const rows = checked
      .filter(isShown)
      .map(({ name, evidence, result }) =>
        formatRow([name, evidence, result], [20, 22], { indent: 2 }),
      );
    return rows.length === 0 ? [] : [`${heading}:`, ...rows];
  });
}

export function labelledLine(label: string, text: string): string {
  return formatRow([label, text], [8], { indent: 2 });
}

type Check = readonly [name: string, what: string, ms: number | null];

function checks(judgement: Judgement): Check[] {
  const { figures, zxidCheck, search, logs, steps, took, manifest } = judgement;
  const lines: Check[] = [
    ...(manifest.servers.length > 0 || manifest.command !== ""
      ? [["system", manifest.system, null] as const]
      : []),
    ["model", `${MODEL}: ${MODEL_IN_WORDS}`, null],
    ["history", describeFigures(figures), took.read],
  ];

  if (zxidCheck !== null) {
    const source =
      logs === null ? "what clients saw" : `what clients saw and ${logs.length} server logs`;
    lines.push([
      "zxids",
      `of ${source}, in zxid order: ${zxidCheck.violations.length === 0 ? "valid" : "see below"}`,
      took.zxidCheck,
    ]);
  }

  if (search !== null) {
    const size = `${counted(search.partitions, "group")} of znodes`;
    const givenUp = search.result === "unknown" ? 0 : search.undecided.length;
    const rest = givenUp > 0 ? `; ${givenUp} more had too much contention for it` : "";
    lines.push([
      "search",
      `for a legal order of the values alone, in ${size}: ${search.result}${rest}`,
      took.search,
    ]);
  }

  if (steps !== null) lines.push(checkOfSteps(steps));
  return lines;
}

function checkOfSteps(check: StepCheck): Check {
  if (check.result === "failed") return ["steps", "could not be checked, see below", null];
  if (check.result !== "checked") return ["steps", `not checked: ${check.why}`, null];

  const { processes, wrong, tookMs } = check.checked;
  const whose = processes === 1 ? "1 server process" : `${processes} server processes`;
  return ["steps", `of ${whose}, replayed: ${wrong === null ? "valid" : "see below"}`, tookMs];
}

/** Where the proof has the guard that a step breaks, and where the server has taken that step. */
export function locateInCode({ step }: Violation): string[] {
  if (step === undefined) return [];

  const { guard, rule, stack, input } = step;
  return [
    ...(guard === null ? [] : [`${guard.action}: ${guard.about} See ${guard.place}.`]),
    ...(stack.length === 0 ? [] : [`The step's input is ${input}. The server did it here:`]),
    ...stack.slice(0, MAX_FRAMES).map((frame) => `  ${frame}`),
    ...describeDeciders(guard?.action ?? rule),
  ];
}

/** A violation in a few lines, without its title. */
export function describeBriefly(judgement: Judgement, violation: Violation): string[] {
  const { summary, ops, expected, actual } = violation;
  const alternatives = describeAlternatives(violation);

  return [
    summary,
    ...(alternatives === null ? [] : [alternatives]),
    ...(expected === undefined ? [] : [`expected ${expected}`]),
    ...(actual === undefined ? [] : [`found    ${actual}`]),
    ...ops.slice(0, 1).map((i) => describeOp(judgement.history.operations, i)),
    ...locateInHistory(judgement, violation),
    ...locateInCode(violation),
  ];
}

/** Says where the history has the impossible operation; nothing if there is no such operation. */
export function locateInHistory(
  { history: { operations } }: Judgement,
  { ops }: Violation,
): string[] {
  return ops.slice(0, 1).map((i) => {
    const lines = [operations.invokeLine[i]!, operations.completeLine[i]!]
      .filter((line) => line >= 0)
      .map((line) => line + 1);
    const place = `${lines.length > 1 ? "lines" : "line"} ${lines.join(" and ")}`;
    return `The operation is in ${place} of the history.`;
  });
}
