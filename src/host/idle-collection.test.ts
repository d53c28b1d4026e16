import { performance } from "node:perf_hooks";
import v8 from "node:v8";
import vm from "node:vm";
import { afterEach, expect, test, vi } from "vitest";
import { collectWhenIdle } from "./idle-collection.ts";

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test("an idle server collects once after its memory has grown, or after clients have released theirs", () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  const heap = v8.getHeapStatistics();
  const collect = vi.spyOn(vm, "measureMemory").mockRejectedValue(new Error("not available"));
  let clientBytes = 0;
  const collects = (usedMb: number, clientMb: number, utilization = 0): boolean => {
    clientBytes = clientMb * 1e6;
    vi.spyOn(v8, "getHeapStatistics").mockReturnValue({ ...heap, used_heap_size: 0, external_memory: usedMb * 1e6 });
    vi.spyOn(performance, "eventLoopUtilization").mockReturnValue({ idle: 0, active: 0, utilization });
    collect.mockClear();
    vi.advanceTimersByTime(2000);
    return collect.mock.calls.length > 0;
  };
  const end = collectWhenIdle(() => clientBytes);
  expect(collects(20, 0)).toBe(false);
  expect(collects(220, 200), "clients need it").toBe(false);
  expect(collects(220, 0, 0.5), "the server is busy").toBe(false);
  expect(collects(220, 0)).toBe(true);
  expect(collects(220, 0), "it was no garbage").toBe(false);
  expect(collects(20, 0)).toBe(false);
  expect(collects(100, 0)).toBe(true);
  end();
  expect(collects(900, 0)).toBe(false);
});
