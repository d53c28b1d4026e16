/**
 * Runs before each test file. It gives every property the same seed, so that `npm test` tries the
 * same inputs each time. The nightly run sets TEST_SEED, and so searches new ones. It also lets
 * Node load `.tsx` files.
 */
import * as fc from "fast-check";
import { afterEach } from "vitest";
import "../harness/pages/jsx.ts";

const givenSeed = process.env["TEST_SEED"];

fc.configureGlobal({ seed: Number(givenSeed ?? 1) });

afterEach(({ task }) => {
  if (givenSeed === undefined || task.result?.state !== "fail") return;
  console.error(`To repeat it: TEST_SEED=${givenSeed} npx vitest run ${task.file.name}`);
});
