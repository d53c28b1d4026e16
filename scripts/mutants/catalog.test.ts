import { expect, test } from "vitest";
import { GROUPS, mutantsOf, mutatedSource } from "./catalog.ts";
import { compiled } from "./checkout-copy.ts";

test.for(GROUPS.flatMap(mutantsOf))("the mutant fits the source: $name", (mutant) => {
  expect(() => compiled(mutant.file, mutatedSource(mutant))).not.toThrow();
});
