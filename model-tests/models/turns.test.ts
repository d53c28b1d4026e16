import { expect, test } from "vitest";
import { searchesOf } from "./searches.ts";
import { LONGEST_SEARCHES, searchesInTurn } from "./turns.ts";

test("of eight shards, one makes each of the longest searches, and four make each other one", async () => {
  const searches = await searchesOf();
  const made = [1, 2, 3, 4, 5, 6, 7, 8].flatMap((number) =>
    searchesInTurn(searches, { number, count: 8 }),
  );

  expect(searches.map(({ name }) => name)).toEqual(expect.arrayContaining(LONGEST_SEARCHES));
  for (const { name } of searches) {
    const turns = made.filter((search) => search.name === name).length;
    expect(turns, name).toBe(LONGEST_SEARCHES.includes(name) ? 1 : 4);
  }
});
