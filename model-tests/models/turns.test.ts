import { expect, test } from "vitest";
import { searchesOf } from "./searches.ts";
import { LONGEST_SEARCHES, searchesInTurn } from "./turns.ts";

test("of sixteen shards, one makes each of the longest searches, and four make each other one", async () => {
  const searches = await searchesOf();
  const made = Array.from({ length: 16 }, (_, index) =>
    searchesInTurn(searches, { number: index + 1, count: 16 }),
  ).flat();

  expect(searches.map(({ name }) => name)).toEqual(expect.arrayContaining(LONGEST_SEARCHES));
  for (const { name } of searches) {
    const turns = made.filter((search) => search.name === name).length;
    expect(turns, name).toBe(LONGEST_SEARCHES.includes(name) ? 1 : 4);
  }
});
