import { expect, test } from "vitest";
import { ChartTrace, type ChartWatcher } from "./chart-trace.ts";

const CONTENT = { context: { epoch: 1 }, done: false };

function recorded(capacity: number, steps: number) {
  let now = 0;
  const trace = new ChartTrace(capacity, () => now++);
  for (let i = 0; i < steps; i++) {
    trace.record("peer", `s${i}`, { type: `E${i}` }, `s${i + 1}`, CONTENT);
  }
  return trace;
}

test("a trace contains the last steps, oldest first", () => {
  expect(recorded(3, 5).steps()).toEqual([
    { atMs: 2, chart: "peer", from: "s2", event: "E2", to: "s3" },
    { atMs: 3, chart: "peer", from: "s3", event: "E3", to: "s4" },
    { atMs: 4, chart: "peer", from: "s4", event: "E4", to: "s5" },
  ]);
});

test("a trace that is not full contains only the recorded steps", () => {
  const trace = recorded(8, 2);
  expect(trace.steps().map(({ event }) => event)).toEqual(["E0", "E1"]);
  expect(trace.written).toBe(2);
});

test("the sink receives each step with the complete event", () => {
  const seen: unknown[] = [];
  const trace = recorded(2, 0);
  trace.sink = (chart, from, event, to, atMs) => seen.push([chart, from, event, to, atMs]);
  trace.record("peer", "a", { type: "ACK", zxid: 7 } as { type: string }, "b", CONTENT);
  expect(seen).toEqual([["peer", "a", { type: "ACK", zxid: 7 }, "b", 0]]);
});

test("watchers see each step with the chart's content, until they leave", () => {
  const trace = recorded(2, 0);
  const seen: unknown[] = [];
  const watcher: ChartWatcher = (...step) => void seen.push(step);
  trace.watchers.add(watcher);
  trace.record("peer", "a", { type: "ACK" }, "b", CONTENT);
  trace.watchers.delete(watcher);
  trace.record("peer", "b", { type: "ACK" }, "c", CONTENT);
  expect(seen).toEqual([["peer", "b", CONTENT, { type: "ACK" }]]);
});
