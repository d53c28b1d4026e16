/** Made-up profiles and waits. `npm run check -- slowdowns` tries real ones. */
import type { Profiler } from "node:inspector";
import { expect, test } from "vitest";
import type { Waits } from "../probe/waits.ts";
import { causeOf } from "./cause.ts";
import { comparisonPage } from "./comparison-page.tsx";
import type { Inspected } from "./inspection.ts";

/** Names that begin with a capital letter are native code. */
function placeOf(functionName: string, lineNumber = 0) {
  const url = /^[a-z]/.test(functionName) ? "file:///nowhere/build/a.js" : "";
  return { functionName, url, lineNumber, columnNumber: 0, scriptId: "1" };
}

/** @param samples by call stack, such as "caller callee"; each is 1 µs per request */
function inspected(samples: Record<string, number>, waits: Partial<Waits> = {}, line = 0) {
  const nodes = new Map<string, Profiler.ProfileNode>();
  const nodeOf = (stack: readonly string[]): Profiler.ProfileNode => {
    if (!nodes.has(stack.join())) {
      const caller = stack.length === 0 ? null : nodeOf(stack.slice(0, -1));
      const callFrame = placeOf(stack.at(-1) ?? "(root)", line);
      nodes.set(stack.join(), { id: nodes.size, callFrame, children: [] });
      caller?.children?.push(nodes.size - 1);
    }
    return nodes.get(stack.join())!;
  };
  for (const [stack, count] of Object.entries(samples)) nodeOf(stack.split(" ")).hitCount = count;

  // The long interval is a freeze.
  const timeDeltas = [500, 500, 100_000];
  const profile = { nodes: [...nodes.values()], startTime: 0, endTime: 0, timeDeltas };
  return {
    profiled: { profiles: [profile], requests: 500 },
    waits: [{ timers: [], fileOperations: 100, fileMicros: 200, ...waits }],
    requests: 1000,
    commitMicros: 500,
  } satisfies Inspected;
}

const USUAL = { "step read": 1000, "step write": 1000, "(idle)": 5000 };
const before = inspected(USUAL);
const cpu = (change: number) => ({ before: 2000, change, low: change - 0.01 });

test("a native call counts for our function that makes it, whose line may have moved", () => {
  const now = inspected({ ...USUAL, "step read Stringify": 400, "step write": 1050 }, {}, 41);
  const { functions, findings, flames } = causeOf("reads", cpu(0.2), { now, before });

  expect(functions).toEqual([
    { label: "read (a.js:42)", now: 1400, before: 1000, caller: "step (a.js:42)" },
  ]);
  expect(findings).toEqual(["The CPU time per request grew (+20.0 %)."]);
  expect(flames).toMatchObject({ value: 2450, delta: 450 });
});

test("a function that is called more often is shown with the caller that does so", () => {
  const now = inspected({ ...USUAL, "step guilty read": 500 });
  const { functions } = causeOf("reads", cpu(0.25), { now, before });
  expect(functions).toMatchObject([{ label: "read (a.js:1)", caller: "guilty (a.js:1)" }]);
});

test("time that only moves between a function and its caller, by inlining, is no growth", () => {
  const apart = inspected({ ...USUAL, "step read": 400, "step read lookUp": 600 });

  expect(causeOf("reads", cpu(0), { now: apart, before }).functions).toEqual([]);
  expect(causeOf("reads", cpu(0), { now: before, before: apart }).functions).toEqual([]);
});

test("the same samples for fewer requests are more time per request", () => {
  const now = { ...before, profiled: { ...before.profiled, requests: 250 } };
  expect(causeOf("reads", null, { now, before }).findings[0]).toContain("grew (+100.0 %)");
});

test.for([
  ["cannot tell why", before],
  ["may block the event loop", inspected({ ...USUAL, "step write Fsync": 1000 })],
  ["late (a.js:1) set 40", inspected(USUAL, { timers: [{ place: placeOf("late"), count: 40 }] })],
  ["per 1,000 requests: 200, before 100", inspected(USUAL, { fileOperations: 200 })],
  ["for a quorum: 900 µs", { ...before, commitMicros: 900 }],
] as const)("without more CPU time, the servers are waiting: %s", ([text, now]) => {
  expect(causeOf("round trip", cpu(0), { now, before }).findings).toEqual([
    expect.stringContaining("so the servers are probably waiting"),
    expect.stringContaining(text),
  ]);
});

test("the page has the cause, and the script that draws its flame graph", async () => {
  const now = inspected({ ...USUAL, "step guilty": 500 });
  const cause = causeOf("reads", cpu(0.25), { now, before });
  const machine = { cpu: "a", cores: 2, kernel: "6", node: "v20" };
  const comparison = { date: "2026-01-02T03:04", machine, now: "", before: "", changes: [], cause };

  const html = await comparisonPage(comparison, []);
  expect(html).toContain("<td>guilty (a.js:1)</td>");
  expect(html).toContain(".d3-flame-graph rect{");
  expect(html).toContain("== d3-flame-graph ");
});

test("CPU time that the profiles lack is blamed on other threads", () => {
  expect(causeOf("reads", cpu(0.2), { now: before, before }).findings[1]).toContain("threads");
});
