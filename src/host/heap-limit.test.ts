import { getHeapStatistics } from "node:v8";
import { expect, test } from "vitest";
import { heapLimitBytes } from "./heap-limit.ts";
import { memoryLimitBytes } from "./memory-limit.ts";

const MIB = 2 ** 20;
const reportedBytes = getHeapStatistics().heap_size_limit;

test.for([
  "--max-old-space-size=64",
  "-max_old_space_size=+64",
  '--no-warnings --max-old-space-size="64" --max-semi-space-size=32',
  "--max-old-space-size=32 --max-old-space-size=64",
  "--max-old-space-size=512 --max-old-space-size=64",
])("with %s, the limit is 64 MiB", (options) => {
  expect(heapLimitBytes(options)).toBe(64 * MIB);
});

test.for([
  "--max-old-space-size-percentage=12.5",
  "--max-old-space-size-percentage 12.5",
  "--max-old-space-size-percentage=12.5 --max-old-space-size=64",
])("with %s, the limit is an eighth of the memory", (options) => {
  expect(heapLimitBytes(options)).toBe(memoryLimitBytes() / 8);
});

test.for([40, 64])("with semi-spaces of %i MiB, the young generation does not count", (mib) => {
  expect(heapLimitBytes(`--max-semi-space-size=${mib}`)).toBe(reportedBytes - 192 * MIB);
});

test.for(["", "--max-old-space-size=0"])("with %j, the limit is what V8 reports", (options) => {
  expect(heapLimitBytes(options)).toBe(reportedBytes);
});
