/**
 * Makes text from clients or other servers safe to print. Without this, a znode's name could forge
 * a line of the log, send commands to the operator's terminal, or reverse a sentence on a page.
 */

/**
 * Characters that a terminal or a browser interprets instead of showing them: control characters,
 * line and paragraph separators, and format characters, which are invisible or change the writing
 * direction. The two joiners stay, because Persian words and emoji contain them.
 */
const CONTROLS = /[[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]--\p{Join_Control}]/gv;

/**
 * Replaces each control character by its escape sequence, such as `\u001b`, as in JSON. Use it for
 * all text that clients or other servers provide.
 */
export function escapeControls(text: string): string {
  // JSON writes a character above U+FFFF as two escapes.
  return text.replace(CONTROLS, (character) =>
    character.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`),
  );
}

/** Like `escapeControls`, for text of several lines: line feeds and tabs are kept. */
export function escapeLines(text: string): string {
  return text.replace(/[^\n\t]+/g, escapeControls);
}

/**
 * Cuts a text after `maxLength` characters, and appends its full length. Use it before logging a
 * text whose length a client chooses.
 */
export function shorten(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text;

  return `${text.slice(0, maxLength)}… (${text.length} characters)`;
}

/** Joins words to a line, quoted so that a POSIX shell splits it into the same words. */
export function quoted(...words: readonly string[]): string {
  return words
    .map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
    .join(" ");
}
