import { expect, test } from "vitest";
import { listsOwned } from "./lists.ts";

const owned = Array.from({ length: 100 }, (_, i) => `/${"x".repeat(95)}${i + 100}`);

test.each([
  ["all of them", owned, 2 ** 20, true],
  ["all but one, though it would have fit", owned.slice(1), 2 ** 20, false],
  ["as many as fit", owned.slice(0, 40), 5000, true],
  ["fewer than fit", owned.slice(0, 20), 5000, false],
  ["somebody else's", [...owned.slice(1), "/other"], 2 ** 20, false],
  ["one of them twice", [...owned, owned[0]!], 2 ** 20, false],
])("a closeSession that lists %s", (_, listed, juteMaxBuffer, right) => {
  expect(listsOwned(listed, owned, juteMaxBuffer)).toBe(right);
});
