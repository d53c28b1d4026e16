import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { ChartCoverage } from "../../../harness/chart-coverage.ts";
import { UNTAKEN } from "../../../model-tests/model-based/untaken.ts";
import { charts } from "../../../spec/charts.ts";
import { COVERAGE_FILE, type CoverageData } from "../coverage.ts";
import { UNCOVERED_TRANSITIONS } from "./measure.ts";

const REMEDY = "coverage.json is stale: " + "run `npm run diagrams -- --coverage` and commit both";
const data = JSON.parse(readFileSync(COVERAGE_FILE, "utf8")) as CoverageData;

test.each(charts)("all transitions in the coverage data exist in $machine.id", ({ machine }) => {
  const transitions = [...new ChartCoverage(machine).taken.keys()].sort();
  expect(Object.keys(data.charts[machine.id] ?? {}).sort(), REMEDY).toEqual(transitions);
});

test.each(charts)("the model-based tests take what the data says in $machine.id", ({ machine }) => {
  const transitions = Object.entries(data.charts[machine.id] ?? {});
  const untaken = transitions.filter(([, sources]) => !sources.includes("path"));

  expect(untaken.map(([key]) => key).sort(), REMEDY).toEqual(
    Object.keys(UNTAKEN[machine.id] ?? {}).sort(),
  );
});

test("exactly the uncovered transitions have a reason", () => {
  const never: Record<string, string[]> = {};
  for (const [chart, transitions] of Object.entries(data.charts)) {
    const keys = Object.keys(transitions).filter((key) => transitions[key]?.length === 0);
    if (keys.length > 0) never[chart] = keys;
  }
  expect(
    Object.fromEntries(
      Object.entries(UNCOVERED_TRANSITIONS).map(([chart, why]) => [chart, Object.keys(why)]),
    ),
  ).toEqual(never);
  expect(data.unfired, REMEDY).toEqual(UNCOVERED_TRANSITIONS);
});
