import { describe, expect, test } from "vitest";
import { charts } from "../../spec/charts.ts";
import { testChart } from "./chart-tests.ts";
import { CHARTS_UNDER_TEST } from "./charts-under-test.ts";
import { SLOW_CHARTS } from "./slow-charts.ts";
import { UNTAKEN } from "./untaken.ts";

test("every chart is under test, and untaken.ts names no others", () => {
  const ids = charts.map(({ machine }) => machine.id);

  expect(CHARTS_UNDER_TEST.map(({ machine }) => machine.id).sort()).toEqual(ids.sort());
  expect(ids).toEqual(expect.arrayContaining(Object.keys(UNTAKEN)));
});

const quickCharts = CHARTS_UNDER_TEST.filter(({ machine }) => !SLOW_CHARTS.includes(machine.id));
describe.for(quickCharts)("$machine.id", testChart);
