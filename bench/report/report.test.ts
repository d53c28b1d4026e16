import { expect, test } from "vitest";
import { comparisonPage } from "../comparison/comparison-page.tsx";
import { P99_LATENCY, THROUGHPUT } from "../comparison/figures.ts";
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

test("the page of a comparison shows every figure, also one that could not be measured", () => {
  const slower = {
    name: "<b>reads",
    now: 3,
    before: 2,
    unit: "µs",
    change: 0.5,
    error: 0.02,
    verdict: "slower",
    passes: [{ change: 0.5, error: 0.02 }],
  } as const;

  const unknown = {
    ...slower,
    name: "writes",
    change: Number.NaN,
    error: Number.NaN,
    verdict: "undecided",
    passes: [],
  } as const;

  const speeds = [
    { ...slower, name: THROUGHPUT, unit: "/s", change: -0.5 },
    { ...unknown, name: P99_LATENCY },
  ] as const;

  const machine = { cpu: "a", cores: 2, kernel: "6", node: "v20" };
  const speed = {
    revision: "abcdef0123",
    machine,
    operationsPerSecond: 123_456,
    p50Micros: 700,
    p99Micros: 4500,
  };
  const later = { ...speed, committed: "2026-01-01T10:00:00.000Z", changes: [] };

  const recorded = [
    {
      ...speed,
      operationsPerSecond: 99_000,
      committed: "2025-12-31T10:00:00.000Z",
      changes: [slower],
      worse: { names: [slower.name], reason: "a good reason" },
    },
    { ...later, revision: "1234567890", p99Micros: Number.NaN },
  ];

  const drifts = [
    { ...slower, change: 1.25, best: "0123456789", since: "0123456789", isUnexplained: true },
  ];

  const html = comparisonPage(
    {
      date: "2026-01-02T03:04",
      machine,
      now: "a",
      before: "b",
      changes: [slower, unknown, ...speeds],
      drifts,
    },
    recorded,
  );

  for (const text of [
    "operations per second",
    "latency (ms)",
    "abcdef0",
    "2025-12-31",
    "99,000",
    "123,456",
    ">4.5<",
  ]) {
    expect(html).toContain(text);
  }
  expect(html).toMatch(/<header><h1[^>]*>Read-heavy throughput: SLOWER.*p99 latency: UNDECIDED/);
  expect(html).toContain(
    "REGRESSION: &lt;b>reads costs +50.0 % (95 % confidence interval +44.2 % to +56.0 %)",
  );

  for (const text of ["UNDECIDED", "+125.0 % (0123456)", "a good reason"]) {
    expect(html).toContain(text);
  }
  expect(html).not.toMatch(/NaN|undefined|Infinity|<b>reads/);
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
