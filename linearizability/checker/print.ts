/**
 * Formats the judgement of a run for the terminal: one line per check with counts and times, the
 * result for each guarantee, the violations with their operations, and the verdict.
 */

import { formatRow } from "../../src/cli/table.ts";
import type { Judgement } from "./check-run.ts";
import { counted, describeOp } from "./describe.ts";
import { describeFigures } from "./figures.ts";
import { describeAlternatives, isDocumented, MODEL, MODEL_IN_WORDS, titleOf } from "./promises.ts";
import { describeVerdict, guaranteesOf } from "./results.ts";
import { isRecordBroken, type Violation } from "./violation.ts";

const MAX_SHOWN_VIOLATIONS = 10;

/** Returns the lines to print. The last line is the verdict. */
export function linesOf(judgement: Judgement): string[] {
  const { violations, doubts, remarks } = judgement;
  const isFirstOfItsAnomaly = (violation: Violation): boolean =>
    violation === violations.find(({ anomaly }) => anomaly === violation.anomaly);
  const shown = violations.filter(isFirstOfItsAnomaly).slice(0, MAX_SHOWN_VIOLATIONS);
  const broken = doubts.filter(isRecordBroken);

  return [
    ...checks(judgement).map(([name, what, ms]) => {
      const took = ms === null ? "" : `  (${(ms / 1000).toFixed(1)} s)`;
      return labelledLine(name, `${what}${took}`);
    }),
    ...remarks.map((remark) => labelledLine("remark", remark)),
    ...guarantees(judgement),
    ...broken.map(({ reason, summary }) => `NO VERDICT, ${reason}: ${summary}`),
    ...(broken.length > 0 && violations.length > 0
      ? ["The part that was recorded already shows these violations:"]
      : []),
    ...shown.flatMap((violation) => describe(judgement, violation)),
    ...(violations.length > shown.length ? ["The report lists more violations."] : []),
    ...doubts
      .filter((doubt) => !isRecordBroken(doubt))
      .map(({ reason, summary }) => `In doubt, ${reason}: ${summary}`),
    `verdict: ${describeVerdict(judgement)}`,
  ];
}

function guarantees(judgement: Judgement): string[] {
  return guaranteesOf(judgement).flatMap(({ heading, checked }) => [
    `${heading}:`,
    ...checked.map(({ name, evidence, result }) =>
      formatRow([name, evidence, result], [20, 22], { indent: 2 }),
    ),
  ]);
}

export function labelledLine(label: string, text: string): string {
  return formatRow([label, text], [8], { indent: 2 });
}

type Check = readonly [name: string, what: string, ms: number | null];

function checks(judgement: Judgement): Check[] {
  const { figures, witness, search, logs, traces, took, manifest } = judgement;
  const lines: Check[] = [
    ...(manifest.servers.length > 0 || manifest.command !== ""
      ? [["system", manifest.system, null] as const]
      : []),
    ["model", `${MODEL}: ${MODEL_IN_WORDS}`, null],
    ["history", describeFigures(figures), took.read],
  ];

  if (witness !== null) {
    const source =
      logs === null ? "what clients saw" : `what clients saw and ${logs.length} server logs`;
    lines.push([
      "replay",
      `of ${source}, in zxid order: ${witness.violations.length === 0 ? "valid" : "see below"}`,
      took.witness,
    ]);
  }

  if (search !== null) {
    const size = `${counted(search.partitions, "group")} of znodes`;
    lines.push([
      "search",
      `for a legal order of the values alone, in ${size}: ${search.result}`,
      took.search,
    ]);
  }

  if (traces !== null) lines.push(["traces", `${traces.result}: ${traces.summary}`, traces.took]);
  return lines;
}

function describe({ history, manifest }: Judgement, violation: Violation): string[] {
  const { summary, ops, expected, actual } = violation;
  const { operations } = history;
  const at = (i: number): string => {
    const lines = [operations.invokeLine[i]!, operations.completeLine[i]!].filter(
      (line) => line >= 0,
    );
    return lines.map((line) => line + 1).join(", ");
  };

  const alternatives = describeAlternatives(violation);
  const isAllowed = manifest.promises === "zookeeper" && !isDocumented(violation);
  return [
    `${isAllowed ? "ALLOWED BY ZOOKEEPER" : "VIOLATION"} ${titleOf(violation)}`,
    `  ${summary}`,
    ...(alternatives === null ? [] : [`  ${alternatives}`]),
    ...(expected === undefined ? [] : [`  expected ${expected}`]),
    ...(actual === undefined ? [] : [`  found    ${actual}`]),
    ...ops.slice(0, 1).map((i) => `  history lines ${at(i)}: ${describeOp(operations, i)}`),
  ];
}
