/**
 * Writes the report of a checked run into a folder: an HTML page, a short text for terminals (the
 * narrative), the same results as JSON, and for each violation the smallest history that shows it.
 */
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { commandOf } from "../../harness/tools.ts";
import type { Judgement } from "../checker/check-run.ts";
import { titleOf } from "../checker/findings/promises.ts";
import { isRecordBroken, type Violation } from "../checker/findings/violation.ts";
import { describeFigures } from "../checker/run/figures.ts";
import { describeFolds, foldViolations } from "../checker/verdict/folding.ts";
import { describeBriefly, locateInHistory } from "../checker/verdict/print.ts";
import { describeVerdict } from "../checker/verdict/results.ts";
import { operationOf, summaryOf } from "../checker/verdict/summary.ts";
import { type Explanation, explain } from "./explain.ts";
import { type ChartsOf, replayLinkOf, writeReplay } from "./replay-page.ts";
import { prepareReplay } from "./replay-subjects.ts";
import { JSON_FILE, type RunReport, writeReportFile } from "./report-format.ts";
import "../../harness/pages/jsx.ts";

export const PAGE_FILE = "index.html";
export const NARRATIVE_FILE = "narrative.txt";

const MAX_DOUBTS_IN_NARRATIVE = 7;

export interface Report {
  /** The path of the page. */
  readonly page: string;

  /** The text below the title of the first violation; null if there is none. */
  readonly narrative: readonly string[] | null;
}

/** Removes an earlier verdict, which would otherwise outlive a check that writes no report. */
export function withdrawReport(folder: string): void {
  for (const name of [PAGE_FILE, JSON_FILE, NARRATIVE_FILE]) {
    if (existsSync(join(folder, name))) rmSync(join(folder, name));
  }
}

/**
 * Writes the report to `folder`, which is created if necessary.
 */
export async function writeReport(judgement: Judgement, folder: string): Promise<Report> {
  const explanations = explain(judgement);
  const [explanation = null] = explanations;
  mkdirSync(folder, { recursive: true });

  // An earlier report may have had more violations.
  for (const name of readdirSync(folder)) {
    if (/^smallest.*\.jsonl$/.test(name)) rmSync(join(folder, name));
  }
  const alone = explanations.map((explained, at) => {
    const suffix = at > 0 ? `-${at + 1}` : "";
    return writeSmallest(explained, join(folder, `smallest${suffix}.jsonl`));
  });

  const violations = explanations.map(({ violation }) => violation);
  const replayable = await prepareReplay(judgement, violations, folder);

  const replay = await writeReplay(folder);
  const chartsOf: ChartsOf = (violation) =>
    replay.isWritten ? replayLinkOf(judgement, violation) : null;

  const page = join(folder, PAGE_FILE);
  const { pageOf } = await import("./page.tsx");
  writeFileSync(page, await pageOf(judgement, explanations, alone, chartsOf, replayable));
  writeReportFile(folder, dataOf(judgement, explanation, chartsOf));

  const narratives = new Map(
    explanations.map((explained, at) => {
      const link = chartsOf(explained.violation);
      const charts =
        link === null
          ? replay.problem
          : `The servers' charts at that moment: ${pathToFileURL(folder).href}/${link}`;
      const text = textOf(judgement, explained, charts, alone[at]!);
      if (replayable !== null) text.push(`Replay it step by step: ${replayable.commandOf(at)}`);
      return [explained.group.first, text];
    }),
  );
  writeFileSync(join(folder, NARRATIVE_FILE), `${narrativeOf(judgement, narratives).join("\n")}\n`);

  return { page, narrative: explanation && narratives.get(explanation.violation)! };
}

/** An explanation without its title, followed by where to look next. */
function textOf(
  judgement: Judgement,
  { narrative, violation, group }: Explanation,
  charts: string | null,
  alone: string | null,
): string[] {
  const { command } = judgement.manifest;
  const isFirst = group.first === judgement.violations[0];

  return [
    ...narrative.slice(1),
    ...locateInHistory(judgement, violation),
    ...(charts === null ? [] : [charts]),
    ...(isFirst && command !== "" ? [`Repeat the schedule: ${command}`] : []),
    ...(alone === null ? [] : [`Check these operations alone: ${alone}`]),
  ];
}

/**
 * Writes the smallest history of a violation, and returns the command that judges it. Returns null
 * if no excerpt of the history proves the violation.
 */
function writeSmallest(explanation: Explanation, file: string): string | null {
  if (!explanation.minimal.proof) return null;

  const { lines } = explanation.minimal.proof;
  writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
  return commandOf("check:linearizability", "--black-box", relative(process.cwd(), file));
}

/** The lines of `narrative.txt`. */
function narrativeOf(
  judgement: Judgement,
  narratives: ReadonlyMap<Violation, readonly string[]>,
): readonly string[] {
  const { doubts, figures, manifest, violations } = judgement;
  const broken = doubts.find(isRecordBroken);
  if (violations.length > 0) {
    const first =
      broken === undefined
        ? []
        : [
            `No verdict, ${broken.reason}: ${broken.summary} The part that was recorded ` +
              "already shows this violation:",
          ];
    const sections = foldViolations(judgement).flatMap((group, at) => [
      ...(at > 0 ? [""] : []),
      `${titleOf(group.first)}.`,
      ...(narratives.get(group.first) ?? describeBriefly(judgement, group.first)),
      ...describeFolds(judgement, group),
    ]);
    return [...first, ...sections];
  }

  return [
    `${manifest.name}: ${describeVerdict(judgement)}`,
    `${describeFigures(figures)}.`,
    ...doubts
      .slice(0, MAX_DOUBTS_IN_NARRATIVE)
      .map(({ reason, summary }) => `Doubt, ${reason}: ${summary}`),
  ];
}

/** The contents of `report.json`. */
function dataOf(
  judgement: Judgement,
  explanation: Explanation | null,
  chartsOf: ChartsOf,
): RunReport {
  const { manifest, figures, took, history } = judgement;
  const name = (i: number) => operationOf(history, i);

  return {
    ...summaryOf(judgement),
    ...(explanation !== null && { groups: groupsOf(judgement, chartsOf) }),
    run: manifest,
    figures,
    tookMs: took,
    explanation: explanation && {
      property: explanation.violation.property,
      anomaly: explanation.violation.anomaly,
      narrative: explanation.narrative,
      refusedAlone: explanation.minimal.proof !== null,
      smallest: explanation.minimal.ops.map(name),
      order: explanation.order.map(({ op, zxid, fits }) => ({ ...name(op), zxid, fits })),
    },
  };
}

/** The groups of violations. A violation is named by its index in the list of all violations. */
function groupsOf(judgement: Judgement, chartsOf: ChartsOf): NonNullable<RunReport["groups"]> {
  const indexOf = (violation: Violation) => judgement.violations.indexOf(violation);
  return foldViolations(judgement).map(({ first, alike, consequences, probableConsequences }) => ({
    first: indexOf(first),
    alike: alike.map(indexOf),
    consequences: consequences.map(indexOf),
    probableConsequences: probableConsequences.map(indexOf),
    charts: chartsOf(first),
  }));
}
