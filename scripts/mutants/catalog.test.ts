import { expect, test } from "vitest";
import { GROUPS, mutantsOf } from "./catalog.ts";
import { validateMutant } from "./mutant-checkout.ts";

const MUTANTS = GROUPS.flatMap(mutantsOf);

test.for(MUTANTS)("the mutant fits the source: $name", (mutant) => {
  expect(() => validateMutant(mutant)).not.toThrow();
});

test("no two mutants have the same name", () => {
  const names = MUTANTS.map(({ name }) => name);
  expect(names.filter((name, at) => names.indexOf(name) !== at)).toEqual([]);
});
