/**
 * Splits and trims text that users have written, at ASCII blanks only, as Java and Unix shells do.
 * JavaScript's `\s` and `trim()` also match spaces such as U+00A0 and U+3000, which can be a part
 * of a path, a value or a password.
 */

/** Space, tab, line feed, vertical tab, form feed and carriage return, for a character class. */
export const BLANKS = " \\t-\\r";

const WORD = new RegExp(`[^${BLANKS}]+`, "g");
const FIRST_TO_LAST_WORD = new RegExp(`[^${BLANKS}](.*[^${BLANKS}])?`, "s");

/** The parts of the text between blanks. None of them is empty. */
export function splitAtBlanks(text: string): string[] {
  return text.match(WORD) ?? [];
}

/** The text without the blanks at its start and its end. */
export function trimBlanks(text: string): string {
  return FIRST_TO_LAST_WORD.exec(text)?.[0] ?? "";
}
