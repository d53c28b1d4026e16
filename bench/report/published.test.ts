import { expect, test } from "vitest";
import { APACHE, APACHE_TUNED, type BenchResult, type Measurement, OURS } from "../results.ts";
import { scenariosOf } from "../scenarios.ts";
import { eventMeasurement, loadMeasurement } from "../test-measurements.ts";
import { publishedTables, shippedNodeVersion } from "./published.ts";

const SYSTEMS = [OURS, APACHE, APACHE_TUNED];

const FIGURES = [
  "1,000 znodes, just started",
  "1,000 znodes, in use",
  "1,000,000 znodes, in use",
  "CPU per second",
].map((name) => ({ name, value: 1, unit: "" as const }));

function measurementsOf(system: string): Measurement[] {
  return scenariosOf("standard").flatMap(({ kind, name: scenario }): Measurement[] => {
    if (kind === "event") return [eventMeasurement(scenario, system, FIGURES)];

    const warmUp = { scenario, system, seconds: 9, rates: [10, 20, 20], isComplete: true };
    return [{ kind: "warm-up", ...warmUp }, loadMeasurement(scenario, system)];
  });
}

/** A complete run in which all systems are equal. */
const published: BenchResult = {
  date: "2026-01-02T03:04",
  machine: { cpu: "a", cores: 2, kernel: "6", node: `v${shippedNodeVersion()}.1.0` },
  systems: [{ name: OURS, title: "Zoetrope abc123, Node" }],
  measurements: SYSTEMS.flatMap(measurementsOf),
};

/** That run, with other costs in one scenario: one for each of `SYSTEMS` in each round. */
function withCosts(scenario: string, costs: readonly number[]): BenchResult {
  const measurements = [
    ...published.measurements.filter((it) => it.scenario !== scenario),
    ...costs.map((cost, at) => loadMeasurement(scenario, SYSTEMS[at % 3]!, cost)),
  ];
  return { ...published, measurements };
}

function rowOfReadme(result: BenchResult, what: string): string | undefined {
  const lines = publishedTables(result)["README.md"].split("\n");
  return lines.find((line) => line.startsWith(`| ${what}`));
}

test("the page of evidence shows how the rates rose", () => {
  expect(publishedTables(published)["docs/evidence/benchmarks.md"]).toMatch(
    /apache-tuned +\| 9 s +\| 10\/s +\| 20\/s +\| 20\/s +\| 5,000\/s/,
  );
});

test.for([
  [[1, 9, 3], "3.0 × better"],
  [[1, 2, 3], "2.0 × better"],
  [[1, 9, 1.1], "about equal"],
  [[1.02, 9, 1], "about equal"],
  [[1.1, 9, 1], "1.1 × worse"],
  [[2, 9, 1], "2.0 × worse"],
] as const)("the ratio is to the better Apache: costs of %j are %s", ([costs, text]) => {
  expect(rowOfReadme(withCosts("3-60x50-r90", costs), "90 % reads, pipelined")).toContain(text);
});

test("no lead is claimed if Apache has won a round", () => {
  const won = [1, 9, 2];
  const lost = [3, 9, 2];
  const result = withCosts("3-60x50-r90", [won, lost, won].flat());
  expect(rowOfReadme(result, "90 % reads, pipelined")).toContain("about equal");
});

test.for(["read latency, p50", "read latency, p99", "write latency, p50", "write latency, p99"])(
  "the README has the %s",
  (row) => {
    expect(rowOfReadme(published, row)).toContain("about equal");
  },
);

test("the README gets the worst row, even if that is no headline", () => {
  const result = withCosts("3-60x50-r50", [40, 1, 2]);
  expect(rowOfReadme(result, "50 % reads")).toContain("40.0 × worse");
});

test.for<[string, Partial<BenchResult>]>([
  ["has not measured", withCosts("3-churn", [1, 1])],
  ["the image has Node", { machine: { ...published.machine, node: "v18.1.0" } }],
  ["not those of a commit", { systems: [{ name: OURS, title: "Zoetrope abc123+, Node" }] }],
  [
    "not yet warm",
    { measurements: published.measurements.map((it) => ({ ...it, isComplete: false })) },
  ],
])("a run is refused with the words: %s", ([reason, change]) => {
  expect(() => publishedTables({ ...published, ...change })).toThrow(reason);
});
