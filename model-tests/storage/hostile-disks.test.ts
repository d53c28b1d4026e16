import { describe, test } from "vitest";
import * as runs from "./hostile-disks.ts";

const FIRST_SEED = Number(process.env["TEST_SEED"] ?? 1);
const SEEDS = Array.from(
  { length: Number(process.env["HOSTILE_SEEDS"] ?? 100) },
  (_, i) => FIRST_SEED + i,
);

describe.for(Object.entries(runs))("%s", ([, run]) => {
  test.each(SEEDS)("repeat with TEST_SEED=%i HOSTILE_SEEDS=1", run);
});
