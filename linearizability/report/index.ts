/** The report of a run: an HTML page, a story for terminals, JSON, and the smallest history that shows a violation. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import type { Judgement } from "../checker/check-run.ts";
import { describeOp } from "../checker/describe.ts";
import { isRecordBroken } from "../checker/violation.ts";
import { type Explanation, explain } from "./explain.ts";
import { historyLines } from "./history-lines.ts";

export const PAGE_FILE = "index.html";
export const JSON_FILE = "report.json";
export const STORY_FILE = "story.txt";
/** The smallest history of a violation that is visible to clients. */
const SMALLEST_FILE = "smallest.jsonl";

/** Writes the report to `folder`, which is created if necessary. Returns the path of the page. */
export async function writeReport(judgement: Judgement, folder: string): Promise<string> {
  const explanation = explain(judgement);
  mkdirSync(folder, { recursive: true });
  const page = join(folder, PAGE_FILE);
  const alone = writeSmallest(explanation, join(folder, SMALLEST_FILE));
  const { pageOf } = await import("./page.tsx");
  writeFileSync(page, await pageOf(judgement, explanation, alone));
  writeFileSync(join(folder, JSON_FILE), `${JSON.stringify(dataOf(judgement, explanation), null, 2)}\n`);
  const story = [...storyOf(judgement, explanation)];
  if (alone !== null) story.push(`Judge these operations alone: ${alone}`);
  writeFileSync(join(folder, STORY_FILE), `${story.join("\n")}\n`);
  return page;
}

/** Returns the command that judges it separately; null if there is no such history. */
function writeSmallest(explanation: Explanation | null, file: string): string | null {
  rmSync(file, { force: true });
  if (explanation?.minimal.shown !== true) return null;
  const lines = historyLines(explanation.minimal.history);
  writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
  return `npm run check:linearizability -- --black-box ${relative(process.cwd(), file) || file}`;
}

function storyOf(
  { verdict, doubts, figures, manifest }: Judgement,
  explanation: Explanation | null,
): readonly string[] {
  const broken = doubts.find(isRecordBroken);
  if (explanation !== null) {
    const first =
      broken === undefined ? [] : [`No verdict, ${broken.reason}: ${broken.summary} What is there already shows:`];
    return [...first, ...explanation.story];
  }
  const { operations, ok, failed, unknown, faults, leaderChanges } = figures;
  return [
    `${manifest.name}: ${verdict}.`,
    `${operations} operations: ${ok} answered, ${failed} refused, ${unknown} unknown; ${faults} faults, ${leaderChanges} leader changes.`,
    ...doubts.slice(0, 7).map(({ reason, summary }) => `Doubt, ${reason}: ${summary}`),
  ];
}

/** Operations are identified by their ids in the history. */
function dataOf(judgement: Judgement, explanation: Explanation | null): object {
  const { verdict, manifest, figures, violations, doubts, remarks, took, history } = judgement;
  const { operations } = history;
  const name = (i: number): object => ({
    id: operations.id[i],
    lines: [operations.invokeLine[i]! + 1, operations.completeLine[i]! + 1],
    is: describeOp(operations, i),
  });
  return {
    verdict,
    run: manifest,
    figures,
    tookMs: took,
    violations: violations.map((violation) => ({ ...violation, ops: violation.ops.map(name) })),
    doubts,
    remarks,
    explanation:
      explanation === null
        ? null
        : {
            property: explanation.violation.property,
            anomaly: explanation.violation.anomaly,
            why: explanation.why,
            story: explanation.story,
            refusedAlone: explanation.minimal.shown,
            smallest: explanation.minimal.ops.map(name),
            order: explanation.order.map(({ op, zxid, fits }) => ({ ...name(op), zxid, fits })),
          },
  };
}
