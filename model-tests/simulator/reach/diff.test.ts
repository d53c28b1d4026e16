import { expect, test } from "vitest";
import { sourceOf } from "./counting-build.ts";
import { changedPieces, changedTransitions, sidesOf } from "./diff.ts";
import { TRANSITIONS } from "./transitions.ts";

const LINES = [
  "const LIMIT = 9;",
  "function check(number: number) {",
  "  // A comment.",
  "  if (number < 0) return 1;",
  "  if (number > LIMIT) {",
  "    return 2;",
  "  }",
  "  return 3;",
  "}",
];

/** The first lines of the changed pieces on both sides, if this line is replaced or removed. */
function changedBy(line: number, text: string | null): (number | undefined)[][] {
  const after = LINES.toSpliced(line - 1, 1, ...(text === null ? [] : [text]));
  const diff = `@@ -${line} +${text === null ? `${line - 1},0` : line} @@`;
  return sidesOf("a.ts", diff, LINES.join("\n"), after.join("\n")).map((side) =>
    changedPieces(side).map((piece) => piece.line),
  );
}

test("a changed condition concerns its own piece, and the branch to which it leads", () => {
  expect(changedBy(5, "  if (number >= LIMIT) {")).toEqual([
    [5, 6],
    [5, 6],
  ]);
});

test("a removed guard is found on the old side, and the code around it on the new one", () => {
  expect(changedBy(4, null)).toEqual([
    [4, 4],
    [4, 5],
  ]);
});

test("a changed constant concerns the pieces that use it", () => {
  expect(changedBy(1, "const LIMIT = 8;")).toEqual([[5], [5]]);
});

test("a changed comment concerns nothing", () => {
  expect(changedBy(3, "  // Another comment.")).toEqual([[], []]);
});

test("a line of a chart concerns the transition that it belongs to", () => {
  const file = "spec/peer/leading.states.ts";
  const source = sourceOf(file);
  const line = source.split("\n").findIndex((text) => text.includes("EPOCH_OVERTAKEN: {")) + 1;
  const ofPeer = TRANSITIONS.filter((transition) => transition.file === "chart peer");

  const found = changedTransitions({ file, source, lines: [line + 1] }, ofPeer);
  expect(found.map(({ name }) => name)).toEqual(["leading.broadcast EPOCH_OVERTAKEN#0"]);
});
