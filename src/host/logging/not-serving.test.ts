import { expect, onTestFinished, test, vi } from "vitest";
import { exampleServer, memberConfig } from "../../../harness/in-memory/example-server-view.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import { warnWhileNotServing } from "./not-serving.ts";

test("a server that cannot serve logs the reason after two checks, then once per minute", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { view } = exampleServer(null, memberConfig);
  let mode: ReturnType<typeof view.mode> = "leader";
  const logMessages: LogMessage[] = [];
  const stop = warnWhileNotServing(
    { ...view, mode: () => mode, unreachable: () => memberConfig.servers.slice(1, 2) },
    (logMessage) => void logMessages.push(logMessage),
  );

  vi.advanceTimersByTime(60_000);
  expect(logMessages).toEqual([]);

  mode = null;
  vi.advanceTimersByTime(10_000);
  expect(logMessages).toEqual([]);
  vi.advanceTimersByTime(10_000);
  expect(logMessages).toMatchObject([
    {
      level: "warn",
      message: "this server is not serving clients",
      data: { why: expect.stringContaining("Not connected to: server 2") },
    },
  ]);

  vi.advanceTimersByTime(60_000);
  expect(logMessages).toHaveLength(2);

  mode = "follower";
  vi.advanceTimersByTime(120_000);
  expect(logMessages).toHaveLength(2);

  mode = null;
  stop();
  vi.advanceTimersByTime(120_000);
  expect(logMessages).toHaveLength(2);
});
