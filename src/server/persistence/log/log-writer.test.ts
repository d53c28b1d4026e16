import { describe, expect, test } from "vitest";
import {
  createTxn,
  StorageHarness,
  treeAfter,
} from "../../../../harness/in-memory/storage-harness.ts";
import type { DiskEffect } from "../../../common/io/disk-io.ts";
import { RECORD_OVERHEAD_BYTES } from "./log-format.ts";
import { MAX_GROUP_BYTES } from "./log-writer.ts";

const writes = (server: StorageHarness) =>
  server.effects.filter(
    (effect): effect is Extract<DiskEffect, { type: "disk.write" }> =>
      effect.type === "disk.write" && effect.file.startsWith("log."),
  );
const appended = (server: StorageHarness) =>
  server.facts.filter((fact) => fact.type === "LOG_APPENDED").map((fact) => fact.upTo);

describe("group commit", () => {
  test("everything appended in a turn takes one write and one sync", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 100);
    expect(writes(server)).toHaveLength(1);
    expect(writes(server)[0]).toMatchObject({ file: "log.1", offset: 0, sync: true });
    expect(appended(server)).toEqual([100]);
  });

  test("txns that arrive during a write form the next group", () => {
    const server = StorageHarness.fresh();
    server.log(1, 1);
    server.storage.log.flush();

    for (let zxid = 2; zxid <= 9; zxid++) {
      server.log(zxid, zxid);
      server.storage.log.flush();
    }

    expect(writes(server)).toHaveLength(1);

    server.disk.step();
    expect(appended(server)).toEqual([1]);
    expect(writes(server)).toHaveLength(2);

    server.settle();
    expect(appended(server)).toEqual([1, 9]);
  });

  test("txns are written at `flush` and acknowledged after their sync", () => {
    const server = StorageHarness.fresh();
    server.log(1, 3);
    server.settle();
    expect(writes(server)).toHaveLength(0);
    server.storage.log.flush();
    expect(appended(server)).toEqual([]);
    server.settle();
    expect(appended(server)).toEqual([3]);
  });

  test("the size of a group is limited, and larger amounts are written in several groups", () => {
    const server = StorageHarness.fresh();
    const bytes = MAX_GROUP_BYTES.value / 4;
    server.logDurably(1, 10, bytes);
    const sizes = writes(server).map((write) =>
      write.bytes.reduce((size, part) => size + part.length, 0),
    );
    expect(sizes.length).toBeGreaterThan(2);
    for (const size of sizes) expect(size).toBeLessThanOrEqual(MAX_GROUP_BYTES.value + 16);
    expect(appended(server).at(-1)).toBe(10);
    expect(server.restarted().lastZxid).toBe(10);
  });

  test("forceSync=no acknowledges without a sync", () => {
    const server = StorageHarness.fresh({ forceSync: false });
    server.logDurably(1, 2);
    expect(writes(server)[0]?.sync).toBe(false);
    expect(appended(server)).toEqual([2]);
  });

  test("a slow disk is reported", () => {
    const server = StorageHarness.fresh({ fsyncWarningThresholdMs: 10 });
    server.msPerClockRead = 20;
    server.logDurably(1, 1);
    expect(server.loggedCodes).toContain("SLOW_FSYNC");
  });
});

describe("files", () => {
  const recordBytes = createTxn(1).entry.length + RECORD_OVERHEAD_BYTES;

  test("are extended with zeros ahead of the written data", () => {
    const server = StorageHarness.fresh({ preAllocSizeBytes: 10_000 });
    server.logDurably(1, 1);
    expect(server.disk.files("log").get("log.1")!.length).toBe(10_000 + 16 + recordBytes);
    server.logDurably(2, 60);
    expect(writes(server).filter((write) => write.size !== undefined)).toHaveLength(1);
    server.logDurably(61, 80);
    const growths = writes(server).filter((write) => write.size !== undefined);
    expect(growths).toHaveLength(2);
    expect(server.disk.files("log").get("log.1")!.length).toBe(growths[1]!.size);
    expect(server.restarted().lastZxid).toBe(80);
  });

  test("are not extended if this is disabled", () => {
    const server = StorageHarness.fresh({ preAllocSizeBytes: 0 });
    server.logDurably(1, 3);
    expect(server.disk.files("log").get("log.1")!.length).toBe(16 + 3 * recordBytes);
  });

  test("are named after their first zxid; a new one begins after every start and with every snapshot", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 2);
    server.takeSnapshot();
    server.logDurably(3, 4);
    const again = server.restarted();
    again.logDurably(5, 0x1f);
    again.takeSnapshot();
    again.takeSnapshot();
    again.logDurably(0x20, 0x20);
    expect(again.logNames()).toEqual(["log.1", "log.20", "log.3", "log.5"]);
  });

  test("keep only twelve zeros of their padding when the next one begins", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 2);
    server.takeSnapshot();
    expect(
      server.disk
        .files("log")
        .get("log.1")!
        .subarray(16 + 2 * recordBytes),
    ).toEqual(Buffer.alloc(12));
  });

  test("are closed only after their last group was written, if a snapshot begins meanwhile", () => {
    const server = StorageHarness.fresh();
    server.log(1, 2);
    server.storage.log.flush();
    server.log(3, 4);
    server.takeSnapshot();
    server.logDurably(5, 5);
    expect(server.logNames()).toEqual(["log.1", "log.3"]);
    expect(server.restarted().treeState).toBe(
      treeAfter([1, 2, 3, 4, 5].map((zxid) => createTxn(zxid).txn)),
    );
  });
});

describe("a disk that fails", () => {
  for (const code of ["EROFS", "EIO"]) {
    test(`with ${code} acknowledges nothing more and reports the location`, () => {
      const server = StorageHarness.fresh();
      server.logDurably(1, 3);
      const end = writes(server)[0]!.bytes.reduce((size, part) => size + part.length, 0);

      server.disk.fault = (effect) => (effect.type === "disk.write" ? { code, torn: true } : null);
      server.log(4, 5);
      server.storage.log.flush();
      server.log(6, 6);
      server.storage.log.flush();
      server.settle();

      server.disk.fault = null;
      server.log(7, 7);
      server.storage.log.flush();
      server.storage.snapshots.request();
      server.storage.epochs.writeEpoch("currentEpoch", 1 as never);
      server.storage.recover();
      server.settle();

      expect(server.facts.slice(1)).toEqual([
        { type: "LOG_APPENDED", upTo: 3 },
        {
          type: "STORAGE_FAILED",
          code,
          file: "log/log.1",
          offset: end,
          message: expect.stringContaining(code),
        },
      ]);
      expect(writes(server)).toHaveLength(2);

      // There is no gap: any part of the failed group that is in the file directly follows the
      // acknowledged txns.
      const again = server.restarted();
      expect(again.lastZxid).toBeGreaterThanOrEqual(3);
      expect(again.lastZxid).toBeLessThanOrEqual(5);
    });
  }

  test("because it is full is waited for: nothing is acknowledged before there is space, and nothing is lost", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 3);

    server.disk.fault = (effect) =>
      effect.type === "disk.write" ? { code: "ENOSPC", torn: true } : null;
    server.storage.epochs.writeEpoch("acceptedEpoch", 4 as never);
    for (const zxid of [4, 5]) {
      server.logDurably(zxid, zxid);
      server.msPerClockRead = 1000;
    }
    expect(server.storage.health.diskIsFull).toBe(true);
    expect(server.facts.slice(1)).toEqual([{ type: "LOG_APPENDED", upTo: 3 }]);

    server.disk.fault = null;
    for (let i = 0; i < 3; i++) {
      server.storage.log.flush();
      server.settle();
    }
    expect(server.storage.health.diskIsFull).toBe(false);
    expect(server.last("LOG_APPENDED")).toMatchObject({ upTo: 5 });
    expect(server.last("EPOCH_WRITTEN")).toMatchObject({ epoch: 4 });

    const told = server.logMessages.map(({ level, message }) => `${level} ${message}`);
    expect(told.filter((line) => / (space|full)/.test(line))).toEqual([
      "error The disk is full: writes wait for free space, and reads continue.",
      "info Disk space is available again, so writes resume.",
    ]);
    expect(server.restarted().treeState).toBe(
      treeAfter([1, 2, 3, 4, 5].map((zxid) => createTxn(zxid).txn)),
    );
  });

  test("while writing an epoch fails the storage, because the promise is not on the disk", () => {
    for (const [epoch, fails, file] of [
      [4, "disk.write", "acceptedEpoch"],
      [4, "disk.write", "acceptedEpoch.copy"],
      [10, "disk.rename", "acceptedEpoch.tmp"],
      [10, "disk.rename", "acceptedEpoch.copy.tmp"],
    ] as const) {
      const server = StorageHarness.fresh();
      server.disk.fault = (effect) =>
        effect.type === fails && Object.values(effect).includes(file) ? { code: "EIO" } : null;
      server.storage.epochs.writeEpoch("acceptedEpoch", epoch as never);
      server.settle();
      expect(server.failure).toBe(`EIO snap/${file} 0`);
      expect(server.last("EPOCH_WRITTEN")).toBeUndefined();
    }
  });
});

test("a closed storage has written everything and reports nothing more", () => {
  const server = StorageHarness.fresh();
  server.log(1, 2);
  server.storage.log.flush();
  server.log(3, 3);
  server.storage.close();
  server.settle();
  server.log(4, 4);
  server.storage.log.flush();
  server.settle();
  expect(server.restarted().lastZxid).toBe(3);
});
