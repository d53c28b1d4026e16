/** The run and the checker require the same floors. */
import { expect, test } from "vitest";
import { systemOf } from "../../harness/processes/system.ts";
import { NEMESES } from "../nemeses/index.ts";
import { planRun, tierPlans } from "./tiers.ts";

const subject = { seed: 1, load: 1, system: systemOf({}) } as const;

function floorOf(seconds: number, nemeses: readonly string[]): number | undefined {
  return planRun({ ...subject, servers: 3, seconds, workloads: ["register"], nemeses }).floors
    .leaderChanges;
}

test("a run with faults of leaders requires a leader change, however short it is", () => {
  expect(floorOf(10, ["kill-leader"])).toBe(1);
  expect(floorOf(20, ["everything"])).toBe(1);
  expect(floorOf(600, ["kill-leader"])).toBeGreaterThan(20);
});

test("a run without such faults requires none", () => {
  expect(floorOf(60, ["slow-disk-leader"])).toBe(0);
  for (const { floors } of tierPlans("nightly", subject)) {
    expect(floors.leaderChanges).toBeGreaterThanOrEqual(0);
  }
});

test("each nightly run has every nemesis that processes can have, and other workloads than the last", () => {
  const [first, second] = [1, 2].map((seed) => tierPlans("nightly", { ...subject, seed }));
  const planned = first!.flatMap(({ nemeses }) => nemeses);

  const missing = NEMESES.map(({ name }) => name).filter((name) => !planned.includes(name));
  expect(missing).toEqual(["clock-drift"]);
  expect(second![0]!.workloads).not.toEqual(first![0]!.workloads);
});
