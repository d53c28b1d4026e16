import { afterAll, describe, expect, test } from "vitest";
import { CHARTS_UNDER_TEST } from "./charts-under-test.ts";
import { cover, type Repetitions } from "./cover.ts";

const LEAST_PATHS = 2000;
const LEAST_PAIRS_IF_SINGLE = 10;
/** `npm run tool -- paths` repeats pairs more often, and tries all of them in similar settings too. */
const REPETITIONS: Repetitions = { afterTaken: 1, beforeTaken: 3 };
/** The tests take at most twelve seconds of CPU time, but the machine may be busy. */
const PATIENCE_MS = 240_000;

let paths = 0;

describe.for(CHARTS_UNDER_TEST)("$machine.id: a real object follows its chart on every path", (chart) => {
  test.for(chart.settings)("$name", { timeout: PATIENCE_MS }, (setting) => {
    const { similar = false, leastPairs } = setting;
    const covered = cover(chart, [setting], { repetitions: REPETITIONS, single: similar });
    paths += covered.paths;
    expect(covered.mismatches.slice(0, 3)).toEqual([]);
    expect(covered.pairs.size).toBeGreaterThanOrEqual(similar ? LEAST_PAIRS_IF_SINGLE : leastPairs);
  });
});

// Not a separate test, because it would fail if only one of the tests above is selected.
afterAll(() => {
  process.stdout.write(
    `${paths} generated paths replayed${paths < LEAST_PATHS ? `; fewer than ${LEAST_PATHS}` : ""}\n`,
  );
});
