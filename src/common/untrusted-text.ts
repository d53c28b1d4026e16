/**
 * Characters that a terminal or a log viewer interprets instead of showing them: control
 * characters, line and paragraph separators, and those that change the writing direction.
 */
const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

/**
 * Replaces each of them by its escape sequence, such as `\u001b`, as in JSON. For all text that
 * clients or other servers provide.
 */
export function escapeControls(text: string): string {
  return text.replace(
    CONTROLS,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** The same for text of several lines: line feeds and tabs are kept. */
export function escapeLines(text: string): string {
  return text.replace(/[^\n\t]+/g, escapeControls);
}

/**
 * The first `maxLength` characters of a longer text, followed by its length. For logs, if a client
 * chooses the text.
 */
export function shorten(text: string, maxLength: number): string {
  return text.length <= maxLength
    ? text
    : `${text.slice(0, maxLength)}… (${text.length} characters)`;
}
