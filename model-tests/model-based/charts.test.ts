import { describe, expect, test } from "vitest";
import { charts } from "../../spec/charts.ts";
import { chartResult, listingErrors } from "./chart-result.ts";
import { CHARTS_UNDER_TEST } from "./charts-under-test.ts";
import { type Covered, cover } from "./cover.ts";
import type { Setting } from "./setting.ts";
import { UNTAKEN } from "./untaken.ts";

/** The longest chart takes a minute of CPU time, but the machine may be busy. */
const PATIENCE = { timeout: 400_000 };

test("every chart is under test, and untaken.ts names no others", () => {
  const ids = charts.map(({ machine }) => machine.id);

  expect(CHARTS_UNDER_TEST.map(({ machine }) => machine.id).sort()).toEqual(ids.sort());
  expect(ids).toEqual(expect.arrayContaining(Object.keys(UNTAKEN)));
});

describe.for(CHARTS_UNDER_TEST)("$machine.id", ({ machine, settings }) => {
  // The last test needs the results of all settings, also if it is the only one that is run.
  const results = new Map<Setting, Covered>();
  const resultOf = async (setting: Setting): Promise<Covered> => {
    const covered = results.get(setting) ?? (await cover(machine, setting));
    results.set(setting, covered);
    return covered;
  };

  test.for(settings)("$name: the object follows its chart", PATIENCE, async (setting) => {
    const { mismatches, pairs } = await resultOf(setting);

    if (mismatches.length > 0) expect.fail(mismatches[0]);
    expect(pairs.size).toBeGreaterThanOrEqual(setting.minPairs);
  });

  test("every transition is either taken or listed with a reason", PATIENCE, async () => {
    const covered: Covered[] = [];
    for (const setting of settings) covered.push(await resultOf(setting));

    expect(listingErrors(machine.id, chartResult(covered))).toEqual([]);
  });
});
