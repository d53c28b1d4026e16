/**
 * The excerpts in the README: some lines of a chart, a theorem, and a violation. They are taken
 * from the sources and from a recorded run, so the README shows only what exists.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inCheckout } from "../../harness/checkout.ts";
import { titleOf } from "../../linearizability/checker/findings/promises.ts";
import { assert } from "../../src/common/assert.ts";
import { checkRecordedRun } from "../site/demos.ts";

export const README = inCheckout("README.md");

/** GitHub and the site show this many columns of a code block without scrolling. */
const MAX_COLUMNS = 88;

/** Prefixes of a passage's first and last lines, without indentation. */
type Passage = readonly [first: string, last: string];

/** Returns the README with the current text between the markers of each excerpt. */
export async function withExcerpts(readme: string): Promise<string> {
  const excerpts = { chart: chart(), theorem: theorem(), violation: await violation() };

  let result = readme;
  for (const [name, text] of Object.entries(excerpts)) {
    const place = new RegExp(`(?<=<!-- excerpt: ${name} -->\n).*?(?=<!-- end of excerpt -->)`, "s");
    if (!place.test(result)) throw new Error(`The README has no markers for the excerpt ${name}.`);
    result = result.replace(place, () => `\n${text}\n\n`);
  }
  return result;
}

function chart(): string {
  const state = quote("spec/peer/leading.states.ts", [
    ["broadcast: {", '"It orders writes'],
    ["on: {", "on: {"],
    ["ACK: hot(", "}),"],
  ]);
  const guard = quote("spec/peer/setup.ts", [["quorumHasLogged:", "isQuorum("]]);
  return codeBlock("ts", [...state, "", ...guard]);
}

function theorem(): string {
  const passage: Passage = ["/** Agreement and total order", "Agreement:"];
  return codeBlock("ts", quote("spec/proof/zab.proof.ts", [passage]));
}

/** The first lines of what the checker prints, up to the operation that is impossible. */
async function violation(): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "zoetrope-readme-"));
  const remove = () => rmSync(folder, { recursive: true });
  const { judgement, report } = await checkRecordedRun("violation", folder).finally(remove);

  const narrative = report.narrative ?? [];
  const last = narrative.findIndex((line) => line.includes("←"));
  assert(last >= 0, "The report of the recorded run marks an operation with an arrow.");

  const title = `VIOLATION ${titleOf(judgement.violations[0]!)}`;
  const lines = [title, ...narrative.slice(0, last + 1).map((line) => `  ${line}`)];
  return codeBlock("text", lines.flatMap(wrapped));
}

/**
 * Passages of a source file, in source order, below a comment with its path.
 * @throws Error if the file no longer has one of them
 */
function quote(file: string, passages: readonly Passage[]): string[] {
  const lines = readFileSync(inCheckout(file), "utf8").split("\n");
  let position = 0;
  const advanceTo = (beginning: string): number => {
    position = lines.findIndex((line, at) => at >= position && line.trim().startsWith(beginning));
    if (position >= 0) return position;
    throw new Error(`${file} has no line ${beginning}. Change ${import.meta.filename} to match.`);
  };

  const quoted = passages.flatMap(([first, last]) => {
    const start = advanceTo(first);
    return lines.slice(start, advanceTo(last) + 1);
  });

  const indentation = quoted[0]!.search(/\S/);
  const remark = passages.length > 1 ? " (shortened)" : "";
  return [`// ${file}${remark}`, ...quoted.map((line) => line.slice(indentation))];
}

/** Breaks a long line at a space outside of parentheses. The rest is indented more deeply. */
function wrapped(line: string): string[] {
  if (line.length <= MAX_COLUMNS) return [line];

  const fitting = line.slice(0, MAX_COLUMNS + 1).replace(/\([^)]*$/, "");
  const end = fitting.lastIndexOf(" ");
  if (fitting.slice(0, end).trim() === "") return [line];

  return [line.slice(0, end).trimEnd(), ...wrapped(`      ${line.slice(end + 1)}`)];
}

function codeBlock(language: string, lines: readonly string[]): string {
  return [`\`\`\`${language}`, ...lines, "```"].join("\n");
}
