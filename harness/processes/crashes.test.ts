import { expect, test } from "vitest";
import { Crashes } from "./crashes.ts";

test("a server keeps crashing only if it does not serve between its crashes", () => {
  const crashes = new Crashes();
  crashes.crashed(1, "exit code 1");
  crashes.crashed(1, "exit code 1");
  expect(crashes.keepsCrashing(1)).toBe(false);

  crashes.crashed(1, "exit code 1");
  expect(crashes.keepsCrashing(1)).toBe(true);
  expect(crashes.keepsCrashing(2)).toBe(false);

  crashes.served(1);
  expect(crashes.keepsCrashing(1)).toBe(false);
});

test("each server gets one sentence, with the error of the process that crashed first", () => {
  const crashes = new Crashes();
  crashes.logged(2, "2026-01-01T00:00:00.000Z ERROR of an earlier process");
  crashes.started(2);
  crashes.logged(3, "2026-01-01T00:00:00.000Z ERROR the server stops: LOG_GAP. Read the guide.");
  crashes.crashed(3, "exit code 1");
  crashes.crashed(2, "SIGSEGV");
  crashes.crashed(3, "exit code 1");

  expect(crashes.sentences).toEqual([
    "Server 3 exited unexpectedly (exit code 1), 2 times in all. " +
      'Before that, it logged "the server stops: LOG_GAP".',
    "Server 2 exited unexpectedly (SIGSEGV).",
  ]);
});
