import { expect, test } from "vitest";
import { INGREDIENTS } from "../generate.ts";
import { aimAt } from "./aim.ts";
import { type Entry, readRecord } from "./record.ts";
import { compareWithRecord } from "./survey.ts";

test("the record's aims name only what the generator knows", () => {
  const entries = [...readRecord().values()].flatMap((ofFile) => [...ofFile.values()]);
  const named = entries.flatMap(({ aim }) => aim);

  expect(named.length).toBeGreaterThan(1000);
  expect([...new Set(named)].filter((name) => !INGREDIENTS.includes(name))).toEqual([]);
});

test.for([
  ["src/server/server.ts", "never", []],
  ["src/server/server.ts", "rare", []],
  ["src/server/server.ts", "common", ["Newly unreached"]],
  ["src/server/server.ts", undefined, ["Not checked"]],
  ["src/server/new.ts", "never", ["Unreached without a reason"]],
  ["src/server/new.ts", undefined, ["Unreached without a reason"]],
] as const)("an unreached place in %s that is recorded as %s", ([file, frequency, expected]) => {
  const place = { file, key: "key", name: "name" };
  const entries = new Map<string, Entry>(frequency && [["key", { frequency, aim: [] }]]);

  const { objections, unknown } = compareWithRecord([place], new Map([[file, entries]]));
  expect([
    ...objections.map((sentence) => sentence.split(":")[0]),
    ...unknown.map(() => "Not checked"),
  ]).toEqual(expected);
});

test("an aim has the ingredients that a place needs, and no others", () => {
  // Each of 8 ingredients is in half of the runs. The first place needs two of them.
  const runs = Array.from({ length: 256 }, (_, bits) => {
    const ingredients = [0, 1, 2, 3, 4, 5, 6, 7].filter((bit) => bits & (1 << bit));
    const isReached = ingredients.includes(2) && ingredients.includes(5);
    return { ingredients, costMs: 100, counts: Uint32Array.of(Number(isReached), 1, 0) };
  });

  expect(aimAt(0, runs)).toEqual([INGREDIENTS[2], INGREDIENTS[5]]);
  expect(aimAt(1, runs)).toEqual([]);
  expect(aimAt(2, runs)).toEqual([]);
});
