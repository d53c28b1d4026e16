/** Aligned text tables for the output of commands and tools. */

type Row = readonly string[];

interface Layout {
  /** Indexes of the columns that are aligned to the right. */
  readonly right?: readonly number[];
  /** Number of spaces before each row. */
  readonly indent?: number;
}

/** Returns one line per row. Each column is as wide as its longest cell. */
export function formatTable(rows: readonly Row[], layout: Layout = {}): string[] {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [column, cell] of row.entries()) {
      widths[column] = Math.max(widths[column] ?? 0, cell.length);
    }
  }

  return rows.map((row) => formatRow(row, widths, layout));
}

/**
 * Formats one row with given column widths, for a table that is printed while its later rows are
 * still unknown.
 */
export function formatRow(
  row: Row,
  widths: readonly number[],
  { right = [], indent = 0 }: Layout = {},
): string {
  const cells = row.map((cell, column) => {
    const width = widths[column] ?? 0;
    return right.includes(column) ? cell.padStart(width) : cell.padEnd(width);
  });
  return `${" ".repeat(indent)}${cells.join("  ")}`.trimEnd();
}
