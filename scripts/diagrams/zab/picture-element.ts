/** How pages show "Zab on one screen", which has one file for phones and one for wide screens. */

/** The screens that get zab.wide.svg. */
export const WIDE_SCREENS = "(min-width: 800px)";

/**
 * The HTML for a Markdown page. A program that knows no `<picture>` shows the narrow file, which is
 * legible everywhere.
 * @param folder the path from the page to docs/charts, with a slash at its end
 */
export function zabPicture(folder: string): string {
  return [
    "<picture>",
    `  <source media="${WIDE_SCREENS}" srcset="${folder}zab.wide.svg">`,
    `  <img src="${folder}zab.svg" alt="Zab: election, discovery, synchronization and broadcast">`,
    "</picture>",
  ].join("\n");
}
