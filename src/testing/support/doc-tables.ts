/** Generated parts of the documentation. */

/** As the formatter would write it. The first row is the head. */
export function markdownTable(rows: readonly (readonly string[])[]): string {
  const widths = rows[0]!.map((_, at) => Math.max(3, ...rows.map((cells) => cells[at]!.length)));
  const rule = widths.map((width) => "-".repeat(width));
  return rows
    .toSpliced(1, 0, rule)
    .map((cells) => `| ${cells.map((cell, at) => cell.padEnd(widths[at]!)).join(" | ")} |\n`)
    .join("");
}

/**
 * Replaces what stands between `<!-- generated … -->` and `<!-- end -->`.
 * @throws Error if the page lacks them
 */
export function withGenerated(page: string, text: string): string {
  const part = /(?<=<!-- generated[^>]*-->\n).*?(?=<!-- end -->)/s;
  if (!part.test(page)) throw new Error("The page has no generated part.");
  return page.replace(part, () => `\n${text}\n`);
}
