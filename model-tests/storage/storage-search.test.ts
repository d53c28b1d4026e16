import { describe, test } from "vitest";
import { testSeeds } from "../../harness/shard.ts";
import { THRESHOLDS } from "../../src/common/threshold.ts";
import * as searches from "./storage-search.ts";

const FIRST_SEED = Number(process.env["TEST_SEED"] ?? 1);
const SEEDS = testSeeds(Number(process.env["STORAGE_SCRIPTS"] ?? 30), FIRST_SEED);

describe.for(Object.entries(searches))("%s", ([, search]) => {
  test.each(SEEDS)("repeat with TEST_SEED=%i STORAGE_SCRIPTS=1", (seed) => {
    // Small values let a leader's tree be copied while it arrives, and that copy fall behind.
    const threshold = THRESHOLDS.get("snapshot sync")!;
    threshold.value = [threshold.defaultValue, threshold.loweredValue, 50][seed % 3]!;
    try {
      search(seed);
    } finally {
      threshold.value = threshold.defaultValue;
    }
  });
});
