import { expect, test } from "vitest";
import { fuzz } from "./fuzz-run.ts";

test.each([1, 2, 3])(
  "requests with hostile sizes, counts and orders do not affect other clients (npm run check -- fuzz --seed %i)",
  (seed) => {
    const { problem, answers, requests } = fuzz(seed, 60);
    expect(problem).toBeNull();
    expect(requests).toBeGreaterThan(150);
    expect(answers).toBeGreaterThan(30);
  },
);
