import { setTimeout as wait } from "node:timers/promises";
import { execa } from "execa";
import { expect, onTestFinished, test, vi } from "vitest";
import { CpuAdjustedClock } from "./cpu-adjusted-clock.ts";

test("the clock runs while processes sleep, but not while they wait for a processor", async () => {
  // All run on one processor; the starved one has a lower priority than the one that keeps it busy.
  const start = (nice: string, script: string) => {
    const child = execa("taskset", ["-c", "0", "nice", "-n", nice, "sh", "-c", script], {
      reject: false,
    });
    onTestFinished(() => void child.kill("SIGKILL"));
    return child.pid!;
  };

  const sleeping = start("0", "exec sleep 60");
  const starved = start("8", "while :; do :; done");
  start("0", "while :; do :; done");

  await wait(300);

  const own = new CpuAdjustedClock(() => [sleeping]);
  const theirs = new CpuAdjustedClock(() => [starved]);

  // The first reading is the starting point of each clock.
  for (const time of [own, theirs]) time.nowMs();
  await wait(500);

  // The kernel adds a wait when it ends, which may take more than one interval if other processes
  // are busy too.
  await vi.waitFor(() => expect(own.nowMs()).toBeGreaterThan(2 * theirs.nowMs()), {
    interval: 1000,
    timeout: 20_000,
  });
});
