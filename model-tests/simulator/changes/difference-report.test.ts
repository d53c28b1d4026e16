import { expect, test } from "vitest";
import { DifferenceReport } from "./difference-report.ts";

test("equal runs do not make up for a run that could not be compared", () => {
  const report = new DifferenceReport("HEAD", () => {});
  report.add({ seed: 1, replay: "" }, { differences: [], haveParted: false });
  expect(report.verdict).toContain("no difference");

  report.addBrokenOff();
  expect(report.verdict).toBe(
    "The failing run did not end, so it could not be compared with HEAD.",
  );
});
