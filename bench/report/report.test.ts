import { expect, test } from "vitest";
import { SCENARIOS, selectScenarios } from "../scenarios.ts";
import { eventMeasurement, loadMeasurement } from "../test-measurements.ts";
import { goalsOf } from "./goals.ts";
import { resultPage } from "./page.tsx";
import { publishedTables, shippedNodeVersion } from "./published.ts";
import { resultTables } from "./table.ts";

const scenarios = selectScenarios("standard", []);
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
  const at = lines.indexOf("1 server, 50 × 50, reads");
  expect(lines[at + 1]).toMatch(/^ {2}zoetrope +5,000 .* 3 ms +0\.02 +40 %$/);
  expect(lines[at + 3]).toMatch(/^ {2}ratio +9\.00 × +0\.11 ×/);
  expect(text).toContain("zoetrope 100.0 ms  zookeeper 250.0 ms  0.40 ×");
});

test("goals are met, missed or not measured", () => {
  const goals = new Map(
    goalsOf(measurements, "zoetrope", "zookeeper").map((goal) => [goal.what, goal.met]),
  );
  expect(goals.get("reads, pipelined, 1 server")).toBe(true);
  expect(goals.get("kill -9 of the leader to the next write")).toBe(true);
  expect(goals.get("memory per idle session")).toBe(null);

  const slow = [
    loadMeasurement("1-50x50-r100", "zoetrope", 1),
    loadMeasurement("1-50x50-r100", "zookeeper", 7),
  ];
  expect(goalsOf(slow, "zoetrope", "zookeeper")[0]).toMatchObject({
    met: false,
    measured: "7.00 × (7.00–7.00)",
  });
});

test.for([
  ["3-60x50-r0", "writes, pipelined, 3 servers", 2, 1.8],
  ["3-at1000-r90", "100 writes and 900 reads a second: CPU per request", 1.2, 1.1],
] as const)("%s may be worse than recorded only by the noise", ([scenario, what, near, far]) => {
  const isMet = (lead: number) => {
    const runs = [
      loadMeasurement(scenario, "zoetrope", 1),
      loadMeasurement(scenario, "zookeeper", lead),
    ];
    return goalsOf(runs, "zoetrope", "zookeeper").find((goal) => goal.what === what)?.met;
  };

  expect(isMet(near)).toBe(true);
  expect(isMet(far)).toBe(false);
});

test("the page contains its plots, and no number is missing", () => {
  const systems = ["zoetrope", "zookeeper"].map((name) => ({
    name,
    title: `${name} </script><b>`,
  }));
  const machine = { cpu: "a & b", cores: 2, kernel: "6", node: "v20" };
  const goals = goalsOf(measurements, "zoetrope", "zookeeper");
  const html = resultPage({
    date: "2026-01-02T03:04",
    machine,
    systems,
    scenarios,
    measurements,
    goals,
  });

  for (const title of [
    "Throughput by share of reads",
    "Latency percentiles",
    "Through a failover",
    "CPU per operation",
  ]) {
    expect(html).toContain(title);
  }
  expect(html).not.toMatch(/NaN|undefined|Infinity/);
  expect(html).toContain("a &amp; b");
  expect(html).not.toContain("</script>");

  expect(html.match(/<svg/g)?.length).toBe(8);
});

test("scenario names are unique, and a full name selects only that scenario", () => {
  const names = SCENARIOS.map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
  expect(selectScenarios("standard", ["1-50x1-r100"]).map(({ name }) => name)).toEqual([
    "1-50x1-r100",
  ]);
  expect(selectScenarios("standard", ["open"]).map(({ name }) => name)).toEqual([
    "1-open-r90",
    "3-open-r90",
  ]);
});

test("the README gets the weakest rows, and only from a complete run on the image's Node", () => {
  const run = {
    date: "2026-01-02T03:04",
    machine: { cpu: "a", cores: 2, kernel: "6", node: `v${shippedNodeVersion()}.1.0` },
    systems: [],
  };
  const slow = [
    loadMeasurement("3-at1000-r90", "zoetrope", 4),
    loadMeasurement("3-at1000-r90", "zookeeper", 1),
  ];
  const goals = goalsOf([...measurements, ...slow], "zoetrope", "zookeeper");
  expect(() => publishedTables(run, goals)).toThrow("has not measured");

  const measured = goals.filter(({ met }) => met !== null);
  const onOldNode = { ...run, machine: { ...run.machine, node: "v18.1.0" } };
  expect(() => publishedTables(onOldNode, measured)).toThrow("but the image has Node");

  const tables = publishedTables(run, measured);
  expect(tables["README.md"]).toMatch(
    /2026-01-02.*9\.00 × better.*900 reads a second[^\n]*4\.00 × worse/s,
  );
});
