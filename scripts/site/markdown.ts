/**
 * Turns Markdown that is written for GitHub into the input of VitePress. VitePress compiles a page
 * as a Vue template, so a placeholder in angle brackets would be an element that is never closed.
 */

/** The elements that a page may use. Any other `<` is text. */
const ELEMENTS = "a|b|br|details|iframe|img|kbd|picture|small|source|sub|summary|sup";

/** What needs a change, and what only looks like it because it is code or is escaped. */
const TOKEN = new RegExp(
  [
    /^[ >]*(?<fence>`{3,}|~{3,})[^`\n]*\n[\s\S]*?^[ >]*\k<fence>/.source,
    /\\./.source,
    /(?<ticks>`+)(?:[^\n]|\n(?!\n))+?(?<!`)\k<ticks>(?!`)/.source,
    /(?<comment><!--[\s\S]*?-->)/.source,
    `(?<bracket><)(?!/?(?:${ELEMENTS})(?: [a-z]+=| ?/?>)|https?://)`,
    /\]\((?<target>[^)\s]+)/.source,
    /(?<=<(?:img|source) [^>]*\bsrc(?:set)?=")(?<picture>[^"]+)/.source,
  ].join("|"),
  "gm",
);

/** @param linkFor gives the address in the site for the target of a link or a picture */
export function forVitePress(markdown: string, linkFor: (target: string) => string): string {
  return markdown.replace(TOKEN, (token, ...rest) => {
    const { comment, bracket, target, picture } = rest.at(-1);
    if (comment !== undefined) return "";
    if (bracket !== undefined) return "&lt;";
    if (picture !== undefined) return linkFor(picture);
    return target === undefined ? token : `](${linkFor(target)}`;
  });
}
