import { expect, test } from "vitest";
import { FAMILIES, killersOf } from "./killers.ts";
import { MUTANTS } from "./searches.ts";

// Only checks the declarations; `npm run check:model-mutants` checks which mutants are really
// detected.
test("every invariant has a faulty variant that it must detect, or a reason why there is none", () => {
  expect(killersOf(FAMILIES, () => true).unaccounted).toEqual([]);
});

test("every mutant belongs to a family, whose invariants include its killer", () => {
  for (const mutant of MUTANTS) {
    const family = FAMILIES.find(({ mutants }) => mutants.includes(mutant));
    expect(family?.invariants, mutant.name).toContain(mutant.killer);
  }
});

test("an invariant is reported if its only mutant is not detected", () => {
  const [family] = FAMILIES.slice(-1);
  const { lines, unaccounted } = killersOf([family!], () => false);
  expect(unaccounted).toEqual(["sync: SyncSeesAcknowledgedWrites"]);
  expect(lines[0]).toContain("NO REASON GIVEN");
});
