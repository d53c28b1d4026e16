import { mkdirSync, writeFileSync } from "node:fs";
import { totalmem } from "node:os";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { memoryLimitBytes } from "./memory-limit.ts";

const UNLIMITED = "9223372036854771712";

test.for([
  ["no cgroups", "", {}, totalmem()],
  ["no limit", "0::/a\n", { "a/memory.max": "max\n" }, totalmem()],
  ["a container's own limit", "0::/\n", { "memory.max": "700\n" }, 700],
  ["a parent's limit", "0::/a/b\n", { "a/b/memory.max": "max\n", "a/memory.max": "512\n" }, 512],
  ["memory.high", "0::/a\n", { "a/memory.max": "900\n", "a/memory.high": "600\n" }, 600],
  [
    "version 1 with a reservation",
    "4:cpu,memory:/docker/1\n0::/\n",
    { "memory/memory.limit_in_bytes": "2048\n", "memory/memory.soft_limit_in_bytes": "128\n" },
    2048,
  ],
  [
    "version 1 with a parent's limit",
    "4:memory:/a\n",
    {
      "memory/a/memory.limit_in_bytes": UNLIMITED,
      "memory/a/memory.stat": "cache 1\nhierarchical_memory_limit 300\n",
    },
    300,
  ],
] as const)("the limit with %s", ([, memberships, files, expected]) => {
  const root = temporaryDirectory();
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };

  write("proc/self/cgroup", memberships);
  for (const [file, text] of Object.entries(files)) write(`sys/fs/cgroup/${file}`, text);
  expect(memoryLimitBytes(root)).toBe(expected);
});
