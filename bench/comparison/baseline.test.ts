import { expect, test } from "vitest";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { BASELINE } from "../paths.ts";
import { Baseline, type Change, type RecordedCommit } from "../results.ts";
import { unexplained, withCommit } from "./baseline.ts";
import { FIGURES } from "./figures.ts";

/** A throughput that is lower than the reference's, with an interval of 3 points to each side. */
function slower(change: number): Change {
  const values = { now: 1 + change, before: 1, change, low: change - 0.03, high: change + 0.03 };
  const judged = { verdict: "worse", doubt: null, maxLoss: null, ratios: [] } as const;
  return { name: "reads", group: "Throughput", unit: "/s", ...values, ...judged };
}

function commit(revision: string, day: number, change: number, reason?: string): RecordedCommit {
  const machine = { cpu: "a", cores: 2, kernel: "6", node: "v20" };
  const committed = `2026-01-0${day}T00:00:00.000Z`;
  return { revision, committed, machine, changes: [slower(change)], ...(reason && { reason }) };
}

test("a figure that is worse than the reference's needs a reason", () => {
  expect(unexplained([slower(-0.1)], [])).toHaveLength(1);
});

test("so does an undecided figure whose whole interval is worse", () => {
  expect(unexplained([{ ...slower(-0.075), verdict: "undecided" }], [])).toHaveLength(1);
});

test("a reason also covers later commits that are no worse", () => {
  expect(unexplained([slower(-0.11)], [commit("a", 1, -0.1, "leases")])).toEqual([]);
});

test("small steps after an accepted commit add up, and need a new reason", () => {
  const earlier = [commit("a", 1, -0.1, "leases"), commit("b", 2, -0.12)];
  expect(unexplained([slower(-0.14)], earlier)).toHaveLength(1);
});

test("an older commit takes its place by date, and replaces its earlier measurement", () => {
  const recorded = [commit("a", 1, -0.1), commit("b", 2, -0.1)];
  const again = commit("a", 1, -0.2);
  expect(withCommit(recorded, again)).toEqual([again, recorded[1]]);
});

test("each recorded commit that is worse than the reference is covered by a reason", () => {
  const { recorded } = readJsonFile(Baseline, BASELINE);

  for (const [at, { revision, changes, reason }] of recorded.entries()) {
    if (reason !== undefined) continue;

    const complete = changes.map((change) => {
      const unit = FIGURES.find(({ name }) => name === change.name)?.unit ?? "";
      return { ...slower(0), ...change, unit };
    });
    expect(unexplained(complete, recorded.slice(0, at)), revision).toEqual([]);
  }
});
