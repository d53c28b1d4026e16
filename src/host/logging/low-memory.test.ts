import { expect, onTestFinished, test, vi } from "vitest";
import { exampleServer } from "../../../harness/in-memory/example-server-view.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import { warnOfLowMemory } from "./low-memory.ts";

const MIB = 2 ** 20;

test("scarce memory is logged at the next check, and then once per minute", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());

  const { view } = exampleServer("leader");
  const tree = { usedBytes: 80 * MIB, limitBytes: 100 * MIB };
  const resident = { usedBytes: 400 * MIB, limitBytes: 500 * MIB };
  const logMessages: LogMessage[] = [];
  const stop = warnOfLowMemory(
    { ...view, treeMemory: () => tree, host: { ...view.host, memory: () => resident } },
    (logMessage) => void logMessages.push(logMessage),
  );

  vi.advanceTimersByTime(60_000);
  expect(logMessages).toEqual([]);

  tree.usedBytes = 81 * MIB;
  vi.advanceTimersByTime(60_000);
  expect(logMessages.splice(0)).toMatchObject([
    { message: expect.stringMatching(/^the tree has used/), data: { usedMiB: 81, limitMiB: 100 } },
  ]);

  tree.usedBytes = 0;
  resident.usedBytes = 401 * MIB;
  vi.advanceTimersByTime(65_000);
  const ofProcess = { message: expect.stringMatching(/^this process is near/) };
  expect(logMessages.splice(0)).toMatchObject([ofProcess, ofProcess]);

  stop();
  vi.advanceTimersByTime(120_000);
  expect(logMessages).toEqual([]);
});
