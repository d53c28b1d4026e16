import { getHeapStatistics } from "node:v8";
import { expect, test } from "vitest";
import { heapLimitBytes } from "./heap-limit.ts";

test.for([
  ["--max-old-space-size=64"],
  ["--max_old_space_size=64"],
  ['--no-warnings --max-old-space-size="64" --max-semi-space-size=32'],
  ["--max-old-space-size=32 --max-old-space-size=64"],
  ["--max-old-space-size=512", "--max-old-space-size=64"],
])("with %s, the young generation does not count", (options) => {
  expect(heapLimitBytes(options)).toBe(64 * 2 ** 20);
});

test.for(["", "--max-old-space-size=0", "--max-old-space-size-percentage=50"])(
  "with %j, the limit is the one that V8 reports",
  (option) => {
    expect(heapLimitBytes([option])).toBe(getHeapStatistics().heap_size_limit);
  },
);
