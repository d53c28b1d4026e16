import { expect, test } from "vitest";
import type { DiskEffect } from "../../common/io/disk-io.ts";
import { DiskClient } from "./disk-client.ts";

test("a write that found the disk full is retried one attempt at a time, however long an attempt takes", () => {
  const attempts: DiskEffect[] = [];
  const outcomes: unknown[] = [];
  let nowMs = 0;
  const disk = new DiskClient(() => attempts, {
    logger: () => {},
    environment: { monotonicMs: () => nowMs },
  });

  const waitTenSeconds = (): void => {
    for (const endMs = nowMs + 10_000; nowMs < endMs; nowMs += 100) disk.retry();
  };

  disk.write("log", "log.1", 0, [Buffer.from("txn")], { sync: true, retryOnFullDisk: true }, (it) =>
    outcomes.push(it),
  );
  const { id } = attempts[0]!;

  for (const [failures, code] of ["ENOSPC", "EDQUOT", "ENOSPC"].entries()) {
    disk.input({ type: "DISK_FAILED", id, code, message: "full" });
    waitTenSeconds();
    expect(attempts).toHaveLength(failures + 2);
    expect(disk.isFull).toBe(true);
    expect(outcomes).toEqual([]);
  }

  disk.input({ type: "DISK_DONE", id });
  waitTenSeconds();
  expect(attempts).toHaveLength(4);
  expect(disk.isFull).toBe(false);
  expect(outcomes).toEqual([null]);
});
