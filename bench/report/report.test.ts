import { expect, test } from "vitest";
import { SCENARIOS, scenariosOf, selectScenarios } from "../scenarios.ts";
import { eventMeasurement, loadMeasurement } from "../test-measurements.ts";
import { resultPage } from "./page.tsx";
import { rankedTable, resultTables } from "./table.ts";

const scenarios = scenariosOf("standard");
const loads = scenarios.filter(({ kind }) => kind === "load").map(({ name }) => name);
const measurements = [
  ...loads.flatMap((name) => [
    loadMeasurement(name, "zoetrope", 1),
    loadMeasurement(name, "zookeeper", 9),
  ]),
  ...["zoetrope", "zookeeper"].map((system, i) => ({
    ...eventMeasurement("failover", system, [
      { name: "next acknowledged write", value: 100 + 150 * i, unit: "ms" },
    ]),
    timeline: { bucketMs: 20, fromMs: -1000, counts: new Array<number>(250).fill(7) },
  })),
];

test("a table has one line per system and the ratio to the other system", () => {
  const text = resultTables(scenarios, ["zoetrope", "zookeeper"], measurements);
  const lines = text.split("\n");
  const at = lines.indexOf("3 servers, 60 × 50, reads");
  expect(lines[at + 1]).toMatch(/^ {2}zoetrope +5,000 .* 3 ms +0\.02 +40 %$/);
  expect(lines[at + 3]).toMatch(/^ {2}ratio to the best other +9\.00 × +0\.11 ×/);
  expect(text).toContain("zoetrope 100.0 ms  zookeeper 250.0 ms  0.40 ×");
});

test("the ratio is to the best of the other systems", () => {
  const systems = ["zoetrope", "slow", "fast"];
  const runs = [1, 8, 2].map((cost, at) => loadMeasurement("3-churn", systems[at]!, cost));
  expect(resultTables(scenarios, systems, runs)).toMatch(/best other +2\.00 × +0\.50 ×/);
});

test("the floor has its own ratio, and is no rival", () => {
  const systems = ["zoetrope", "zookeeper", "floor"];
  const runs = [2, 8, 1].map((cost, at) => loadMeasurement("3-60x50-r90", systems[at]!, cost));
  const withoutFloor = systems.slice(0, 2).map((system) => loadMeasurement("3-churn", system, 1));

  const text = resultTables(scenarios, systems, [...runs, ...withoutFloor]);
  expect(text).toMatch(/best other +4\.00 ×.*\n +floor .*\n +ratio to the floor +0\.50 ×/);
  expect(text).toContain("connect, create, close");
  expect(rankedTable(scenarios, systems, runs)).toMatch(/4\.00 × +50 %$/);
});

test("the ranking of loads and events begins with the smallest lead", () => {
  const rows = rankedTable(scenarios, ["zoetrope", "zookeeper"], measurements).split("\n").slice(1);

  expect(rows[0]).toMatch(/next acknowledged write +100\.0 ms +250\.0 ms +2\.50 ×$/);
  expect(rows.slice(1).map((row) => row.slice(-6))).toEqual(loads.map(() => "9.00 ×"));
});

test("the page contains its plots, and no number is missing", () => {
  const systems = ["zoetrope", "zookeeper"].map((name) => ({
    name,
    title: `${name} </script><b>`,
  }));
  const machine = { cpu: "a & b", cores: 2, kernel: "6", node: "v20" };
  const html = resultPage({
    date: "2026-01-02T03:04",
    machine,
    systems,
    scenarios,
    measurements,
  });

  for (const title of [
    "Throughput by share of reads",
    "Latency percentiles",
    "During a failover",
    "CPU per operation",
  ]) {
    expect(html).toContain(title);
  }
  expect(html).not.toMatch(/NaN|undefined|Infinity/);
  expect(html).toContain("a &amp; b");
  expect(html).not.toContain("</script>");

  expect(html.match(/<svg/g)?.length).toBe(12);
});

test("scenario names are unique, and a full name selects only that scenario", () => {
  const names = SCENARIOS.map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
  expect(namesOf("idle")).toEqual(["idle"]);
  expect(namesOf("60x1")).toEqual(["3-60x1-r90", "1-60x1-r100"]);
});

test("a fixed rate is never measured on cold servers", () => {
  expect(namesOf("at5000")).toEqual(["3-60x1-r90", "3-at5000-r90"]);
});

test("a misspelt scenario is refused, also beside a right one", () => {
  expect(() => namesOf("memory", "strom")).toThrow("No scenario has strom in its name");
});

function namesOf(...only: string[]): string[] {
  return selectScenarios(only).map(({ name }) => name);
}
