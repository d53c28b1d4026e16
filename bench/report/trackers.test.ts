import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { loadMeasurement } from "../test-measurements.ts";
import { mediansOf, writeForTrackers } from "./trackers.ts";

test("each tracker gets the figures in its own format and units, without those that are unknown", () => {
  const files = writeForTrackers(join(temporaryDirectory(), "bench"), [
    { name: "reads", unit: "/s", value: 5000 },
    { name: "p99", unit: "µs", value: 300 },
    { name: "start", unit: "ms", value: 2 },
    { name: "unknown", unit: "µs", value: Number.NaN },
  ]);
  const [bigger, smaller, bencher] = files.map((file) => JSON.parse(readFileSync(file, "utf8")));

  expect(bigger).toEqual([{ name: "reads", unit: "/s", value: 5000 }]);
  expect(smaller).toEqual([
    { name: "p99", unit: "µs", value: 300 },
    { name: "start", unit: "ms", value: 2 },
  ]);
  expect(bencher).toEqual({
    reads: [{ measures: { throughput: { value: 5000 } } }],
    p99: [{ measures: { latency: { value: 300_000 } } }],
    start: [{ measures: { latency: { value: 2_000_000 } } }],
  });
});

test("the rounds of a load become one figure", () => {
  const rounds = [1, 2, 10].map((cost) => loadMeasurement("3-60x50-r90", "ensemble", cost));

  expect(mediansOf(rounds).slice(0, 2)).toEqual([
    { name: "ensemble, 3-60x50-r90: ops/s", unit: "/s", value: 2500 },
    { name: "ensemble, 3-60x50-r90: read p50", unit: "µs", value: 200 },
  ]);
});
