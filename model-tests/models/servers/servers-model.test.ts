import { expect, test } from "vitest";
import { crash } from "./faults.ts";
import { runSchedule } from "./run.ts";
import { ANY_FAULT } from "./servers-searches.ts";

test("a schedule determines its run, and the run can be read", () => {
  const [first, second] = [[], []].map((lines: string[]) => {
    runSchedule(ANY_FAULT, [[crash(3, 400), 4]], (line) =>
      lines.push(line.replace(/^.*? ms {2}/, "")),
    );
    return lines;
  });
  expect(first).toEqual(second);

  const steps = [
    "A asks #4 set /a",
    ">>> Crash s3, back after 400 ms",
    "s2 leads epoch 2",
    "s3 follows s2",
  ];
  expect(first?.filter((line) => steps.includes(line))).toEqual(steps);
});
