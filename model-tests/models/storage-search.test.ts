import { describe, test } from "vitest";
import * as searches from "./storage-search.ts";

const FIRST_SEED = Number(process.env["TEST_SEED"] ?? 1);
const SEEDS = Array.from({ length: Number(process.env["STORAGE_SCRIPTS"] ?? 30) }, (_, i) => FIRST_SEED + i);

describe.for(Object.entries(searches))("%s", ([, search]) => {
  test.each(SEEDS)("repeat with TEST_SEED=%i STORAGE_SCRIPTS=1", search);
});
