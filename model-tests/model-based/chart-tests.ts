/** Turns the generated paths of a chart into tests of vitest. */
import { expect, test } from "vitest";
import { chartResult, listingErrors } from "./chart-result.ts";
import type { ChartUnderTest } from "./charts-under-test.ts";
import { type Covered, cover } from "./cover.ts";
import type { Setting } from "./setting.ts";

/** Declares a test for each setting of the chart, and one that no transition was left out. */
export function testChart({ machine, settings }: ChartUnderTest): void {
  // The last test needs the results of all settings, also if it is the only one that is run.
  const results = new Map<Setting, Covered>();
  const resultOf = async (setting: Setting): Promise<Covered> => {
    const covered = results.get(setting) ?? (await cover(machine, setting));
    results.set(setting, covered);
    return covered;
  };

  test.for(settings)("$name: the object follows its chart", async (setting) => {
    const { mismatches, pairs } = await resultOf(setting);

    if (mismatches.length > 0) expect.fail(mismatches[0]);
    expect(pairs.size).toBeGreaterThanOrEqual(setting.minPairs);
  });

  test("every transition is either taken or listed with a reason", async () => {
    const covered: Covered[] = [];
    for (const setting of settings) covered.push(await resultOf(setting));

    expect(listingErrors(machine.id, chartResult(covered))).toEqual([]);
  });
}
