import * as fc from "fast-check";
import { expect, test } from "vitest";
import { RadixTree } from "./radix-tree.ts";
import { TextMap } from "./text-map.ts";

const key = fc.string({ unit: fc.constantFrom("a", "b", "中"), maxLength: 5 });
const steps = fc.array(fc.record({ key, sets: fc.boolean(), probe: key }), {
  maxLength: 200,
  size: "max",
});

test.each([
  { name: "RadixTree", create: () => new RadixTree<number>(), prefix: "", numRuns: 100 },
  {
    name: "TextMap with keys around V8's limit",
    create: () => new TextMap<number>(),
    prefix: "x".repeat(16_381),
    numRuns: 5,
  },
])("a $name behaves like a Map", async ({ create, prefix, numRuns }) => {
  await fc.assert(
    fc.property(steps, (steps) => {
      const tested = create();
      const map = new Map<string, number>();

      for (const [at, { key, sets, probe }] of steps.entries()) {
        if (sets) {
          for (const each of [tested, map]) each.set(prefix + key, at);
        } else {
          expect(tested.delete(prefix + key)).toBe(map.delete(prefix + key));
        }

        expect(tested.get(prefix + probe)).toEqual(map.get(prefix + probe));
        expect(tested.size).toBe(map.size);

        if (tested instanceof RadixTree) {
          expect(tested.prefixesOf(probe)).toEqual(
            [...map.keys()].filter((key) => probe.startsWith(key)).sort(),
          );
        }
      }

      expect(new Map(tested.entries())).toEqual(map);
    }),
    { numRuns },
  );
});

test("long keys are told apart wherever they differ", () => {
  const length = 3 * 1024 + 1;
  const differingAt = (at: number) => `${"x".repeat(at)}y`.padEnd(length, "x");

  // Long keys are compared in blocks of 1,024 characters.
  const keys = [3072, 2049, 2048, 2047, 1025, 1024, 1023, 1, 0].map(differingAt);
  const tree = new RadixTree<number>();
  for (const [at, key] of keys.entries()) tree.set(key, at);

  expect(keys.map((key) => tree.get(key))).toEqual([...keys.keys()]);
  for (const key of keys) expect(tree.prefixesOf(`${key}/below`)).toEqual([key]);
  expect(tree.prefixesOf(differingAt(1500))).toEqual([]);
});
