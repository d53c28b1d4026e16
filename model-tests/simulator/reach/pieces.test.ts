import { transformSync } from "rolldown/utils";
import { expect, test } from "vitest";
import { piecesOf, withCounters } from "./pieces.ts";

const SOURCE = `
function classify(numbers: number[]): string[] {
  const names: string[] = [];
  for (const number of numbers) {
    if (number < 0) continue;
    if (number === 0) names.push("zero");
    else if (number > 9) throw new Error("too large");
    else names.push("small");
  }
  return names.map((name) => ({ name })).map(({ name }) => name);
}`;

test("counted code computes what it did before, and counts each branch by itself", () => {
  const pieces = piecesOf("a.ts", SOURCE);
  const counts = pieces.map(() => 0);
  const { code } = transformSync(
    "a.ts",
    withCounters(SOURCE, pieces, (index) => `counts[${index}]`),
  );

  const classify = new Function("counts", `${code}; return classify;`)(counts);
  expect(classify([-1, 0, 5, 6])).toEqual(["zero", "small", "small"]);

  const countAt = (text: string) =>
    counts[pieces.findIndex((it) => SOURCE.startsWith(text, it.start))];
  const texts = ["const names", "continue", "if (number === 0)", "throw", 'names.push("small")'];
  expect(texts.map(countAt)).toEqual([1, 1, 3, 0, 2]);
});

test("each piece has its own key, which stays when lines are added elsewhere", () => {
  const keysOf = (source: string) => piecesOf("a.ts", source).map(({ key }) => key);
  const keys = keysOf(SOURCE);

  expect(new Set(keys).size).toBe(keys.length);
  expect(keysOf(`// A comment.\nconst other = () => 1;\n${SOURCE}`).slice(1)).toEqual(keys);
});
