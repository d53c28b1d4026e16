/** Helpers for the tests that generate tables of the documentation from the code. */

/** A dash line under a table's head is at least this long. */
const MIN_COLUMN_WIDTH = 3;

/** A Markdown table with aligned columns, as the formatter writes it. The first row is the head. */
export function markdownTable(rows: readonly (readonly string[])[]): string {
  const widths = rows[0]!.map((_, column) =>
    Math.max(MIN_COLUMN_WIDTH, ...rows.map((cells) => cells[column]!.length)),
  );
  const rule = widths.map((width) => "-".repeat(width));

  const lineOf = (cells: readonly string[]): string =>
    `| ${cells.map((cell, column) => cell.padEnd(widths[column]!)).join(" | ")} |\n`;
  return rows.toSpliced(1, 0, rule).map(lineOf).join("");
}

/**
 * Returns the page with `text` between the markers `<!-- generated … -->` and `<!-- end -->`.
 *
 * @throws Error if the page lacks the markers
 */
export function withGenerated(page: string, text: string): string {
  const part = /(?<=<!-- generated[^>]*-->\n).*?(?=<!-- end -->)/s;
  if (!part.test(page))
    throw new Error(
      "The page has no part between <!-- generated … --> and <!-- end --> for the generated text.",
    );
  return page.replace(part, () => `\n${text}\n`);
}
