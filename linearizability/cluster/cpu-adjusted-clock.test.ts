import { setTimeout as wait } from "node:timers/promises";
import { execa } from "execa";
import { expect, onTestFinished, test, vi } from "vitest";
import { GrantedTime } from "./cpu-adjusted-clock.ts";

test("the clock runs while processes sleep, but not while they wait for a processor", async () => {
  // Runs on one processor, with a lower priority than the processes that keep it busy.
  const busy = (nice: string) => {
    const child = execa("taskset", ["-c", "0", "nice", "-n", nice, process.execPath, "-e", "for (;;);"], {
      reject: false,
    });
    onTestFinished(() => void child.kill("SIGKILL"));
    return child.pid!;
  };
  const starved = busy("19");
  busy("0");
  await wait(300);
  const [own, theirs] = [new GrantedTime(() => [process.pid]), new GrantedTime(() => [starved])];
  for (const time of [own, theirs]) time.nowMs();
  await wait(500);
  // The kernel adds a wait when it ends, which may take more than one interval if other processes are busy too.
  await vi.waitFor(() => expect(own.nowMs()).toBeGreaterThan(2 * theirs.nowMs()), { interval: 500, timeout: 20_000 });
});
