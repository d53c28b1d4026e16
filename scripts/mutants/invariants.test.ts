import { expect, test } from "vitest";
import { searchNamed } from "../../model-tests/models/searches.ts";
import { mutantsOf } from "./catalog.ts";

// An invariant that no mutant breaks may be one that cannot fail. This test reads only what the
// mutants declare; `npm run check -- mutants searches` shows that they do break it.
test("each invariant of the searches is broken by a mutant", async () => {
  const mutants = mutantsOf("searches");
  const broken = new Set(mutants.map(({ breaks }) => breaks));

  const invariants = new Set<string>();
  for (const name of new Set(mutants.map(({ check }) => check!))) {
    const { load } = await searchNamed(name);
    const { always, neverStep, reachable } = (await load()).properties;
    for (const invariant of [...always, ...neverStep, ...reachable]) invariants.add(invariant.name);
  }

  expect([...invariants].filter((name) => !broken.has(name))).toEqual([]);
});
