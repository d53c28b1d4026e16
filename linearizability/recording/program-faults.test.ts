import { expect, test } from "vitest";
import { ProgramFaults } from "./program-faults.ts";

test("each kind of write loses one answer, even if it is repeated only after the fault", () => {
  const faults = new ProgramFaults();
  const loses = (path: string) =>
    faults.losesAnswerTo({ op: "create", args: { path, data: null, mode: "ephemeral" } });
  expect(loses("/members/1")).toBe(false);

  const heal = faults.loseAnswers();
  expect(["/jobs/1", "/jobs/2"].map(loses)).toEqual([true, false]);

  heal();
  expect(["/members/2", "/members/2"].map(loses)).toEqual([true, false]);
  expect(["/jobs/3", "/done"].map(loses)).toEqual([false, false]);
});
