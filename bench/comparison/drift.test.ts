import { expect, test } from "vitest";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { BASELINE } from "../paths.ts";
import { Baseline, type Recorded } from "../results.ts";
import { driftsOf, worseFigures } from "./drift.ts";
import { THROUGHPUT } from "./figures.ts";

const { recorded } = readJsonFile(Baseline, BASELINE);
const by = (change: number) => [{ name: "write", change, error: 0.01 }];
const history = (...steps: number[]): Recorded =>
  steps.map((change, at) => ({ ...recorded[0]!, revision: `r${at}`, changes: by(change) }));

test("small steps add up from the best commit on", () => {
  const drift = { best: "r1", change: expect.closeTo(1.04 ** 3 - 1), isUnexplained: true };
  expect(driftsOf(by(0.04), history(0, -0.3, 0.04, 0.04))).toMatchObject([drift]);
  expect(worseFigures(by(0.04), history(0, 0.04, -0.04))).toEqual([]);
  expect(worseFigures(by(0), history(0, ...Array(20).fill(0.005)))).toEqual(["write"]);
});

test("a reason covers the cost up to its commit, which stays in view", () => {
  const [first, second, third] = history(0, 0.5, 0.04);
  const accepted = [
    first!,
    { ...second!, worse: { names: ["write"], reason: "checksums" } },
    third!,
  ];
  expect(driftsOf(by(0), accepted)).toMatchObject([{ best: "r0", isUnexplained: false }]);
  expect(worseFigures(by(0.04), accepted)).toEqual(["write"]);
});

test("a drift is to be measured against a commit after the last reason", () => {
  const [first, second, ...later] = history(0, 0.5, 0.04, 0.04);
  const accepted = [first!, { ...second!, worse: { names: ["write"], reason: "TLS" } }, ...later];
  expect(driftsOf(by(0.04), accepted)).toMatchObject([{ best: "r0", since: "r1" }]);
});

test("throughput drifts when it falls", () => {
  const afterThreeSteps = (change: number) => {
    const changes = [{ name: THROUGHPUT, change, error: 0.01 }];
    const commits = history(0, 0, 0).map((commit) => ({ ...commit, changes }));
    return worseFigures(changes, commits);
  };
  expect(afterThreeSteps(-0.04)).toEqual([THROUGHPUT]);
  expect(afterThreeSteps(0.04)).toEqual([]);
});

test("each recorded commit that is worse has a reason, unless that was not confirmed", () => {
  for (const [at, { changes, worse, unconfirmed = [] }] of recorded.entries()) {
    expect([...(worse?.names ?? []), ...unconfirmed]).toEqual(
      expect.arrayContaining(worseFigures(changes, recorded.slice(0, at))),
    );
  }
});
