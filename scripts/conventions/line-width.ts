/**
 * Code and comments are at most 100 columns wide. The formatter breaks code at that width, but it
 * leaves comments and strings as they are.
 */

const MAX_COLUMNS = 100;

/** The formatter keeps a single import on one line, however long its path is. */
const IMPORT = /^(import .*|export .*|\} )from "[^"]+";$/;

/** A test's title is searched for as one text, so it is not divided. */
const TEST_WITH_TITLE = /^\s*((test|it|describe)\b|[\]}]*\)\(["'`])/;
const TEST_BEFORE_TITLE = /^\s*((test|it|describe)\b.*|[\]}]*\))\($/;
const TITLE = /^\s*["'`].*["'`],$/;

const LONG_URL = /https?:\/\/\S{60}/;

/** Returns the numbers of the lines that are too wide. The first line is 1. */
export function wideLines(source: string): number[] {
  const lines = source.split("\n");

  return lines.flatMap((line, index) => {
    const isWide = [...line].length > MAX_COLUMNS;
    return isWide && !isIndivisible(line, lines[index - 1] ?? "") ? [index + 1] : [];
  });
}

function isIndivisible(line: string, previousLine: string): boolean {
  const isTestTitle =
    TEST_WITH_TITLE.test(line) || (TEST_BEFORE_TITLE.test(previousLine) && TITLE.test(line));
  return isTestTitle || IMPORT.test(line) || LONG_URL.test(line);
}
