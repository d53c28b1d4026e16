/**
 * The rule that a sentence which calls something proved names its theorem. In Markdown the name is
 * a link to the theorem's file in spec/proof. In comments and strings, the name alone is enough.
 *
 * Whether the theorem says what the sentence says is left to the reader, who can now compare them.
 */
import { posix } from "node:path";
import { COMMENT, type Files } from "./text.ts";

/** "Prove" also has an everyday sense, so its active forms count only after one of these words. */
const PROVER = String.raw`\b(solver|Z3|proof|theorems?|lemmas?|we)\b`;
const ACTIVE_CLAIM = [
  String.raw`${PROVER}.*\bprove[sd]?\b`,
  String.raw`\bproof (shows|covers|says|guarantees|establishes)\b`,
  String.raw`\b(provably|formally verified)\b`,
].join("|");

const CLAIM_IN_PAGE = new RegExp(String.raw`\bprove[dn]\b|${ACTIVE_CLAIM}`, "i");

/** The code says of a login that it "has proved" an identity, so "proved" alone is no claim. */
const CLAIM_IN_CODE = new RegExp(
  String.raw`\b(is|are|was|were|be|been) (\w+ )?prove[dn]\b|\bprove[dn] (for|by)\b|${ACTIVE_CLAIM}`,
  "i",
);

/** Names, denials and questions, and the definition of the term in the list of guarantees. */
const NO_CLAIM = /\b(proved (protocol|actions)|(not|what is|whether it is) prove[dn])\b|`proved`/gi;
const DEFINITION = "- **Proved.**";

/** These are about proving as such, and about this rule. */
const LEFT_OUT = /^(spec\/proof\/|model-tests\/proof\/|scripts\/conventions\/proof-claims\.)/;

/** The form of a theorem's name. Other links into spec/proof show a file name or a phrase. */
const THEOREM = /^[A-Z]\w+$/;

const LINK = /\[([^\]]*)\]\(([^)]*)\)/g;
const STRING = /"(?:[^"\\]|\\.)*"|`[^`]*`/g;

/**
 * One line for each claim without a theorem, and for each wrong link to a theorem.
 *
 * @param theorems the names of the theorems that the solver is asked about
 */
export function unfoundedClaims(files: Files, theorems: readonly string[]): string[] {
  const places = new Map(theorems.map((name) => [name, placeOf(name, files)]));

  return [...files].flatMap(([file, text]) => {
    if (LEFT_OUT.test(file)) return [];
    if (file.endsWith(".md")) return problemsOfPage(file, text, places);
    return /\.tsx?$/.test(file) ? problemsOfCode(file, text, theorems) : [];
  });
}

/** The file that states a theorem. */
function placeOf(theorem: string, files: Files): string {
  const statement = new RegExp(`^ *${theorem}:`, "m");
  for (const [file, text] of files) {
    if (file.startsWith("spec/proof/") && statement.test(text)) return file;
  }
  throw new Error(`No file in spec/proof states the theorem ${theorem}.`);
}

function problemsOfPage(file: string, text: string, places: ReadonlyMap<string, string>): string[] {
  const problems: string[] = [];

  for (const [, name = "", target = ""] of text.matchAll(LINK)) {
    const place = places.get(name);
    if (place !== undefined) {
      const right = posix.relative(posix.dirname(file), place);
      if (target !== right) problems.push(`${file}: the link to ${name} must lead to ${right}`);
    } else if (target.includes("spec/proof/") && (THEOREM.test(name) || target.includes("#"))) {
      problems.push(`${file}: ${name} is not a theorem that the solver is asked about`);
    }
  }

  // An empty line, an item of a list and a cell of a table each end a sentence.
  const paragraphs = text.split(/\n\s*\n|\n(?=\s*(?:-|\d+\.) )|\|/);
  for (const sentence of paragraphs.flatMap(sentencesOf)) {
    const words = sentence.replace(LINK, "$1").replace(NO_CLAIM, "");
    if (sentence === DEFINITION || !CLAIM_IN_PAGE.test(words)) continue;

    const linksToTheorem = [...sentence.matchAll(LINK)].some(([, name]) => places.has(name!));
    if (!linksToTheorem) problems.push(`${file}: "${sentence}" links to no theorem`);
  }
  return problems;
}

function problemsOfCode(file: string, text: string, theorems: readonly string[]): string[] {
  if (!/prov|proof|formally/i.test(text)) return [];

  // A line of code without a comment or a string becomes empty, and so ends a paragraph.
  const prose = text.split("\n").map(proseOf).join("\n");
  const namesTheorem = (sentence: string) =>
    sentence.split(/\W+/).some((word) => theorems.includes(word));

  return prose
    .split(/\n\s*\n/)
    .flatMap(sentencesOf)
    .filter((sentence) => CLAIM_IN_CODE.test(sentence.replace(NO_CLAIM, "")))
    .filter((sentence) => !namesTheorem(sentence))
    .map((sentence) => `${file}: "${sentence}" names no theorem`);
}

/** The comment in a line of code, or else its strings, without their delimiters. */
function proseOf(line: string): string {
  const comment = COMMENT.exec(line)?.[0];
  if (comment !== undefined) return comment.replace(/\*\/\s*$/, "").replace(/^[\s/*]+/, "");

  return (line.match(STRING) ?? []).map((string) => string.slice(1, -1)).join(" ");
}

function sentencesOf(paragraph: string): string[] {
  const oneLine = paragraph.replace(/\s+/g, " ").trim();
  return oneLine.split(/(?<=[.?!][*)]*) /);
}
