/** The schedules that once failed. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { Schedule } from "./schedule.ts";
import { simulate } from "./simulate.ts";

const REGRESSIONS = inCheckout("model-tests/simulator/regressions");

test.each(readdirSync(REGRESSIONS))("the schedule passes that showed the bug %s", async (name) => {
  expect((await simulate(readJsonFile(Schedule, join(REGRESSIONS, name)))).failures).toEqual([]);
});
