import { expect, test } from "vitest";
import { always, neverStep, sometimes } from "./model.ts";
import { plainModel } from "./plain-model.ts";
import { randomWalks } from "./random-walk.ts";

/** A random walk on a line that takes many steps to get far. */
function line(far: number) {
  return plainModel<number>({
    name: "line",
    initial: [0],
    actions: ["left", "right"],
    steps: (at) => [
      { action: "left", next: at - 1 },
      { action: "right", next: at + 1 },
    ],
    properties: {
      always: [always("near", (at) => Math.abs(at) < far)],
      neverStep: [neverStep("from 3 to 4", (before, after) => before === 3 && after === 4)],
      sometimes: [sometimes("at 2", (at) => at === 2)],
    },
  });
}

test("loops are removed from the counterexample of a random walk", () => {
  const report = randomWalks(line(3), { seed: 7, walks: 100, maxSteps: 1000 });
  expect(report.violation).toMatchObject({ property: "near", kind: "always" });
  expect(report.violation?.trace).toHaveLength(4);
});

test("a forbidden step ends its counterexample", () => {
  const report = randomWalks(line(1000), { seed: 7, walks: 100, maxSteps: 1000 });
  expect(report.violation).toMatchObject({ property: "from 3 to 4", kind: "neverStep" });
  expect(report.violation?.trace).toHaveLength(5);
});

test("the same seed gives the same search", () => {
  const once = randomWalks(line(6), { seed: 3, walks: 5, maxSteps: 50 });
  const again = randomWalks(line(6), { seed: 3, walks: 5, maxSteps: 50 });
  expect({ ...again, seconds: 0 }).toEqual({ ...once, seconds: 0 });
});
