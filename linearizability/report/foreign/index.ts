/**
 * Writes the report on a violation in a history of another tool, such as Jepsen: an HTML page, a
 * short text (the narrative), JSON, and the smallest history that shows the violation.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { commandOf } from "../../../harness/tools.ts";
import type { BrokenKey, Foreign, ForeignVerdict } from "../../checker/foreign/check-foreign.ts";
import { describeForeign } from "../../checker/foreign/describe.ts";
import { printEdn } from "../../checker/foreign/edn.ts";
import type { ForeignOperation, Value } from "../../checker/foreign/events.ts";
import { NARRATIVE_FILE, PAGE_FILE } from "../index.ts";
import { type ForeignReportData, writeReportFile } from "../report-format.ts";
import { explainForeign, type ForeignExplanation } from "./explain-foreign.ts";
import "../../../harness/pages/jsx.ts";

export interface ForeignReport {
  /** The path of the HTML page. */
  readonly page: string;

  /** The explanation as lines for the terminal. */
  readonly narrative: readonly string[];
}

/** Writes the report to `FILE.report/`. */
export async function writeForeignReport(
  file: string,
  kind: Foreign,
  verdict: ForeignVerdict & { readonly broken: BrokenKey },
): Promise<ForeignReport> {
  const folder = `${file}.report`;
  mkdirSync(folder, { recursive: true });
  const explanation = explainForeign(verdict.broken, kind.model, basename(file));

  const smallest = join(folder, `smallest.${kind.format}`);
  writeFileSync(smallest, `${eventsOf(explanation.smallest, kind.format).join("\n")}\n`);
  const options = ["--model", kind.model, "--format", kind.format];
  const command = commandOf("check:linearizability", ...options, relative(process.cwd(), smallest));
  const narrative = [...explanation.narrative, `Check these operations alone: ${command}`];

  const page = join(folder, PAGE_FILE);
  const { foreignPage } = await import("./foreign-page.tsx");
  writeFileSync(
    page,
    await foreignPage(basename(file), kind, verdict, { ...explanation, narrative }, command),
  );

  writeReportFile(folder, dataOf(file, kind, verdict, { ...explanation, narrative }));
  writeFileSync(join(folder, NARRATIVE_FILE), `${narrative.join("\n")}\n`);
  return { page, narrative };
}

/** The contents of `report.json`. */
function dataOf(
  file: string,
  kind: Foreign,
  { verdict, operations, partitions, broken }: ForeignVerdict & { readonly broken: BrokenKey },
  { smallest, order, culprit, why, expected, actual, narrative }: ForeignExplanation,
): ForeignReportData {
  const name = (one: ForeignOperation) => ({
    lines: [one.line, one.endLine] as const,
    is: describeForeign(one),
  });
  const placed = order.map((i) => ({ ...name(smallest[i]!), fits: true }));

  return {
    verdict,
    file,
    ...kind,
    operations,
    keys: partitions,
    explanation: {
      key: broken.key,
      why,
      expected,
      actual,
      narrative,
      smallest: smallest.map(name),
      order: [...placed, { ...name(smallest[culprit]!), fits: false }],
    },
  };
}

/** Writes operations in the format of the input, one line per event. */
function eventsOf(operations: readonly ForeignOperation[], format: Foreign["format"]): string[] {
  const events: { readonly at: number; readonly line: string }[] = [];
  for (const { process, f, key, argument, answer, outcome, call, end } of operations) {
    const line = (type: string, value: Value): string =>
      format === "jepsen"
        ? `${process} :${type} :${f} ${printEdn(value)}`
        : `{:process ${process}, :type :${type}, ` +
          `:f :${f},${key && ` :key ${key},`} :value ${printEdn(value)}}`;
    events.push({ at: call, line: line("invoke", argument) });
    if (end !== Number.POSITIVE_INFINITY) events.push({ at: end, line: line(outcome, answer) });
  }
  return events.sort((a, b) => a.at - b.at).map(({ line }) => line);
}
