import { expect, test } from "vitest";
import type { Change, Verdict } from "../results.ts";
import { headlinesOf } from "./headlines.ts";
import { exitCodeOf } from "./report.ts";

/** A throughput that was 1,000/s, with an interval of `radius` to each side of its change. */
function throughput(name: string, verdict: Verdict, change: number, radius = 0.03): Change {
  return {
    name: `throughput, ${name}`,
    group: "Throughput",
    unit: "/s",
    now: 1000 * (1 + change),
    before: 1000,
    change,
    low: change - radius,
    high: change + radius,
    verdict,
    doubt: null,
    maxLoss: radius - change,
    ratios: [],
  };
}

const SAME = throughput("same", "not-worse", -0.01);
const FASTER = throughput("large values", "better", 0.14);
const LITTLE_SLOWER = throughput("little", "not-worse", -0.05);
const UNDECIDED = throughput("unclear", "undecided", -0.08, 0.045);
const SLOWER = throughput("reads only", "worse", -0.2);

test.for([
  [[SAME], "not slower, measured -1.0 % (same: 990/s)"],
  [[SAME, FASTER], "FASTER by 14 % (large values: 1,140/s)"],
  [[SAME, LITTLE_SLOWER], "within the tolerance, but probably 5 % slower (little: 950/s)"],
  [[FASTER, UNDECIDED], "UNDECIDED, at most 13 % slower, probably 8 % slower (unclear: 920/s)"],
  [[throughput("other", "worse", -0.12), SLOWER], "SLOWER by 20 % (reads only: 800/s)"],
] as const)("a headline has the amount, and the figure that it rests on: %#", ([figures, text]) => {
  expect(headlinesOf(figures).map(({ heading }) => heading)).toEqual([`Throughput: ${text}`]);
});

test("a gain does not hide another figure's probable loss", () => {
  expect(headlinesOf([FASTER, LITTLE_SLOWER])[0]!.details[0]).toBe(
    "Probably 5 % slower (little: 950/s).",
  );
});

test.for([
  [[SAME, UNDECIDED], false, 0],
  [[SAME, UNDECIDED], true, 3],
  [[SLOWER, UNDECIDED], true, 1],
  [[SAME, { ...UNDECIDED, group: "Costs" }], true, 0],
] as const)("an undecided speed fails only on request: %#", ([figures, failsUndecided, code]) => {
  expect(exitCodeOf(figures, { failsUndecided })).toBe(code);
});
