import { expect, test } from "vitest";
import { Op, Operations, Outcome } from "../../history/operations.ts";
import { ReplayCoverage } from "../../traces/chart-replay.ts";
import type { TraceCheck } from "./other-evidence.ts";
import { describeUnreached, reachOf } from "./reach.ts";

function tracesWith(coverage: ReplayCoverage): TraceCheck {
  return { result: "accepted", summary: "", violations: [], taken: coverage.taken, took: 0 };
}

test("only an answer counts for a request and for an error", () => {
  const operations = new Operations();
  const refused = operations.add(Op.create, { path: "/a", data: "", mode: "container" });
  operations.outcome[refused] = Outcome.fail;
  operations.err[refused] = "NOAUTH";
  operations.add(Op.delete, { path: "/a", version: -1 });

  const { missingRequests, missingErrors } = reachOf(operations, null);

  expect(missingRequests).toEqual(expect.arrayContaining(["delete", "create ephemeral"]));
  expect(missingRequests).not.toContain("create container");
  expect(missingErrors).toContain("NONODE");
  expect(missingErrors).not.toContain("NOAUTH");
});

test("a transition in a trace is taken, and its state is reached", () => {
  const coverage = new ReplayCoverage();
  coverage.inState("session", "alive", "TOUCHED");

  const { subjects } = reachOf(new Operations(), tracesWith(coverage));
  const { transitions, states } = subjects!
    .flatMap(({ charts }) => charts)
    .find(({ chart }) => chart.machine.id === "session")!;

  expect(transitions.filter(({ isTaken }) => isTaken)).toMatchObject([{ event: "TOUCHED" }]);
  expect(states.has("alive")).toBe(true);
  expect(states.has("closing")).toBe(false);
});

test("a run that has tried nothing is described in four rows", () => {
  const rows = describeUnreached(reachOf(new Operations(), tracesWith(new ReplayCoverage())));

  expect(rows.map(([label]) => label)).toEqual(["requests", "errors", "Zab", "sessions"]);
  expect(rows[2]![1]).toMatch(/^(\d+) of \1 transitions were not taken, and none on /);
});

test("without traces, nothing is claimed about the charts", () => {
  const rows = describeUnreached(reachOf(new Operations(), null));

  expect(rows.at(-1)).toEqual(["charts", expect.stringContaining("not known")]);
});
