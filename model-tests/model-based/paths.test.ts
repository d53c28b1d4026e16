import { describe, expect, test } from "vitest";
import { CHARTS_UNDER_TEST } from "./charts-under-test.ts";
import { cover } from "./cover.ts";

/** The longest setting takes twenty seconds of CPU time, but the machine may be busy. */
const PATIENCE_MS = 240_000;

describe.for(CHARTS_UNDER_TEST)(
  "$machine.id: a real object follows its chart on every path",
  (chart) => {
    test.for(chart.settings)("$name", { timeout: PATIENCE_MS }, (setting) => {
      const covered = cover(chart, [setting]);
      expect(covered.mismatches.slice(0, 3)).toEqual([]);
      expect(covered.pairs.size).toBeGreaterThanOrEqual(setting.minPairs);
    });
  },
);
