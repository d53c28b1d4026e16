/**
 * Writes the report of a checked run into a folder: an HTML page, a short text for terminals (the
 * narrative), the same results as JSON, and for each violation the smallest history that shows it.
 */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import type { Judgement } from "../checker/check-run.ts";
import { describeFigures } from "../checker/figures.ts";
import { describeVerdict } from "../checker/results.ts";
import { operationOf, summaryOf } from "../checker/summary.ts";
import { isRecordBroken } from "../checker/violation.ts";
import { type Explanation, explain } from "./explain.ts";

export const PAGE_FILE = "index.html";
export const JSON_FILE = "report.json";
export const NARRATIVE_FILE = "narrative.txt";

const MAX_DOUBTS_IN_NARRATIVE = 7;

/** Writes the report to `folder`, which is created if necessary. Returns the path of the page. */
export async function writeReport(judgement: Judgement, folder: string): Promise<string> {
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

  const page = join(folder, PAGE_FILE);
  const { pageOf } = await import("./page.tsx");
  writeFileSync(page, await pageOf(judgement, explanations, alone));
  writeFileSync(
    join(folder, JSON_FILE),
    `${JSON.stringify(dataOf(judgement, explanation), null, 2)}\n`,
  );

  const narrative = [...narrativeOf(judgement, explanation)];
  for (const [at, command] of alone.entries()) {
    if (at > 0) narrative.push("", ...explanations[at]!.narrative);
    if (command !== null) narrative.push(`Judge these operations alone: ${command}`);
  }
  writeFileSync(join(folder, NARRATIVE_FILE), `${narrative.join("\n")}\n`);

  return page;
}

/**
 * Writes the smallest history of a violation, and returns the command that judges it. Returns null
 * if no excerpt of the history proves the violation.
 */
function writeSmallest(explanation: Explanation, file: string): string | null {
  if (!explanation.minimal.proof) return null;

  const { lines } = explanation.minimal.proof;
  writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
  return `npm run check:linearizability -- --black-box ${relative(process.cwd(), file) || file}`;
}

function narrativeOf(judgement: Judgement, explanation: Explanation | null): readonly string[] {
  const { doubts, figures, manifest } = judgement;
  const broken = doubts.find(isRecordBroken);
  if (explanation !== null) {
    const first =
      broken === undefined
        ? []
        : [
            `No verdict, ${broken.reason}: ${broken.summary} The part that was recorded ` +
              "already shows this violation:",
          ];
    return [...first, ...explanation.narrative];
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
function dataOf(judgement: Judgement, explanation: Explanation | null): object {
  const { manifest, figures, took, history } = judgement;
  const name = (i: number) => operationOf(history, i);

  return {
    ...summaryOf(judgement),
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
