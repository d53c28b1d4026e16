import * as fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { casesInTurn, parseShard, shardOf, testSeeds } from "./shard.ts";

const sizes = [fc.integer({ min: 1, max: 30 }), fc.integer({ min: 1, max: 8 })] as const;

test("every item is in some shard, and no shard is empty", async () => {
  const property = fc.property(...sizes, (length, count) => {
    const items = Array.from({ length }, (_, index) => index);
    const shards = Array.from({ length: count }, (_, at) =>
      shardOf(items, { number: at + 1, count }),
    );

    expect(new Set(shards.flat())).toEqual(new Set(items));
    expect(shards.flat()).toHaveLength(Math.max(length, count));
    expect(shards).not.toContainEqual([]);
  });
  await fc.assert(property);
});

test("a test gets all its seeds, unless TEST_SHARD names a shard", () => {
  onTestFinished(() => void vi.unstubAllEnvs());

  vi.stubEnv("TEST_SHARD", undefined);
  expect(testSeeds(4, 10)).toEqual([10, 11, 12, 13]);

  vi.stubEnv("TEST_SHARD", "2/3");
  expect(testSeeds(7)).toEqual([2, 5]);
});

test.for(["0/4", "5/4", "2", "1/0", "a/b", "1/2/3", ""])("'%s' is no shard", (text) => {
  expect(() => parseShard(text)).toThrow("It must be a shard such as 2/4");
});

test("of eight shards, two take each slow case, and the nightly run takes all", () => {
  const cases = ["a", "b", "c", "d", "e"];
  const taken = [1, 2, 3, 4, 5, 6, 7, 8].flatMap((number) =>
    casesInTurn(cases, { number, count: 8 }),
  );

  expect(taken.sort().join("")).toBe("aabbccddee");
  expect(casesInTurn(cases, { number: 1, count: 1 })).toEqual(cases);
});
