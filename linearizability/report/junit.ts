/**
 * Writes verdicts as JUnit XML, which most CI systems display: a suite for each history, and a case
 * for each guarantee. A case passes only if its guarantee was checked, and a suite has a failure or
 * an error exactly if the checker would not exit with 0.
 */
import { mkdirSync, statSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { type ComponentChild, h } from "preact";
import { renderToString } from "preact-render-to-string";
import { UsageError } from "../../src/cli/command-line.ts";
import { escapeLines } from "../../src/common/untrusted-text.ts";
import type { Result } from "../checker/check-history.ts";
import type { Judgement } from "../checker/check-run.ts";
import { summaryOf } from "../checker/verdict/summary.ts";

export interface TestCase {
  readonly name: string;

  /** The name of the XML element that says what went wrong, unless the case has passed. */
  readonly result: "passed" | "failure" | "error" | "skipped";
  readonly message: string;
  readonly details?: readonly string[];
}

export interface TestSuite {
  readonly name: string;
  readonly cases: readonly TestCase[];
}

const OF_VERDICT = { valid: "passed", violation: "failure", unknown: "error" } as const;

const OF_PROGRAM = {
  passed: "passed",
  failed: "failure",
  undecided: "error",
  "not checked": "skipped",
} as const;

/** The case that stands for a history as a whole. */
export function caseOfVerdict(
  verdict: Result,
  message: string,
  details?: readonly string[],
): TestCase {
  return { name: "verdict", result: OF_VERDICT[verdict], message, ...(details && { details }) };
}

/** A case for each guarantee, one for the verdict, and one for the run's program, if it had one. */
export function casesOf(judgement: Judgement): TestCase[] {
  const { verdict, sentence, guarantees, violations, doubts, program } = summaryOf(judgement);

  const cases = guarantees.flatMap(({ checked }, table) => {
    // The second table has what only Zoetrope promises.
    const counts =
      verdict === "violation" && (table === 0 || judgement.manifest.promises !== "zookeeper");

    return checked.map(({ name, status, result, evidence }): TestCase => {
      // A valid run nearly always leaves out a few operations, which the message then names.
      if (status === "holds" || (status === "partly checked" && verdict === "valid")) {
        return { name, result: "passed", message: `${result} (${evidence})` };
      }

      const details = violations.filter((it) => it.guarantee === name).map((it) => it.summary);
      const isBroken = counts && (status === "broken" || status === "possibly broken");
      return { name, result: isBroken ? "failure" : "skipped", message: result, details };
    });
  });

  const reasons = doubts.map(({ summary }) => summary);
  cases.push(caseOfVerdict(verdict, sentence, reasons));
  if (program === null) return cases;

  const { result, text, failure } = program;
  const details = failure?.output ?? [];
  return [...cases, { name: "program", result: OF_PROGRAM[result], message: text, details }];
}

/**
 * If the name after `--junit` is forgotten, the first history is taken for it.
 * @throws UsageError if writing the file would destroy something other than XML
 */
export function checkJUnitPath(file: string): void {
  const stats = statSync(file, { throwIfNoEntry: false });
  const hasContent = stats?.isDirectory() || (stats?.isFile() && stats.size > 0);
  if (!hasContent || (stats?.isFile() && file.endsWith(".xml"))) return;

  throw new UsageError(`--junit would replace ${file}. Name a new file, or one that ends in .xml.`);
}

/** Creates the file's folder if necessary. */
export function writeJUnit(file: string, suites: readonly TestSuite[]): void {
  const all = suites.flatMap(({ cases }) => cases);
  const root = h("testsuites", countsOf(all), suites.map(suiteElement));

  // The renderer escapes for HTML. XML also forbids controls, two noncharacters, and "]]>".
  const xml = escapeLines(renderToString(root))
    .replace(/[\uFFFE\uFFFF]/g, "\uFFFD")
    .replaceAll("]]>", "]]&gt;");

  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `<?xml version="1.0" encoding="UTF-8"?>\n${xml}\n`);
}

function suiteElement({ name: suite, cases }: TestSuite): ComponentChild {
  const elements = cases.map(({ name, result, message, details = [] }) => {
    const outcome =
      result === "passed"
        ? h("system-out", null, message)
        : h(result, { message }, [message, ...details].join("\n"));
    return h("testcase", { classname: suite, name }, outcome);
  });
  return h("testsuite", { name: suite, ...countsOf(cases) }, elements);
}

function countsOf(cases: readonly TestCase[]): Record<string, number> {
  const count = (wanted: TestCase["result"]) => cases.filter((it) => it.result === wanted).length;
  return {
    tests: cases.length,
    failures: count("failure"),
    errors: count("error"),
    skipped: count("skipped"),
  };
}
