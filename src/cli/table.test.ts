import { expect, test } from "vitest";
import { formatRow, formatTable } from "./table.ts";

test("columns are as wide as their longest cell, and no line ends in spaces", () => {
  const rows = [["reads", "1,000", "ok"], ["writes", "20", "slower"], ["idle"]];
  expect(formatTable(rows, { right: [1], indent: 1 })).toEqual([
    " reads   1,000  ok",
    " writes     20  slower",
    " idle",
  ]);
});

test("a cell that is longer than its given width is not cut", () => {
  expect(formatRow(["too long", "a", "b"], [3, 3])).toBe("too long  a    b");
});
