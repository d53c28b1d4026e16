import { describe, test } from "vitest";
import { testSeeds } from "../../harness/shard.ts";
import * as runs from "./hostile-disks.ts";

const FIRST_SEED = Number(process.env["TEST_SEED"] ?? 1);
const SEEDS = testSeeds(Number(process.env["HOSTILE_SEEDS"] ?? 100), FIRST_SEED);

describe.for(Object.entries(runs))("%s", ([, run]) => {
  test.each(SEEDS)("repeat with TEST_SEED=%i HOSTILE_SEEDS=1", run);
});

test("a replaced leader that still serves has not lost the writes of its successor", () =>
  runs.damagedFiles(5550056));
