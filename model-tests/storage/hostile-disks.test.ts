import { describe, test } from "vitest";
import { testSeeds } from "../../harness/shard.ts";
import * as runs from "./hostile-disks.ts";

const FIRST_SEED = Number(process.env["TEST_SEED"] ?? 1);

/** Only about one run of `oldVolumes` in 30 has a learner that must refuse its leader. */
const seedCountOf = (name: string) => (name === "oldVolumes" ? 400 : 100);

describe.for(Object.entries(runs))("%s", ([name, run]) => {
  const seeds = testSeeds(Number(process.env["HOSTILE_SEEDS"] ?? seedCountOf(name)), FIRST_SEED);
  test.each(seeds)("repeat with TEST_SEED=%i HOSTILE_SEEDS=1", run);
});

test("a replaced leader that still serves has not lost the writes of its successor", () =>
  runs.damagedFiles(5550056));
