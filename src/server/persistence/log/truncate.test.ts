import { describe, expect, test } from "vitest";
import {
  createTxn,
  StorageHarness,
  treeAfter,
} from "../../../../harness/in-memory/storage-harness.ts";
import type { Zxid } from "../../../../spec/vocabulary.ts";

const txns = (...zxids: number[]) => zxids.map((zxid) => createTxn(zxid).txn);
const range = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);

describe("TRUNC", () => {
  /** Snapshots at 0, 4 and 8; logs from 1, 5 and 9 to 11. */
  function server(): StorageHarness {
    const harness = StorageHarness.fresh();
    harness.logDurably(1, 4);
    harness.takeSnapshot();
    harness.logDurably(5, 8);
    harness.takeSnapshot();
    harness.logDurably(9, 11);
    return harness;
  }

  for (const [zxid, logs, snapshots] of [
    [10, ["log.1", "log.5", "log.9"], ["snapshot.0", "snapshot.4", "snapshot.8"]],
    [8, ["log.1", "log.5"], ["snapshot.0", "snapshot.4", "snapshot.8"]],
    [6, ["log.1", "log.5"], ["snapshot.0", "snapshot.4"]],
    [3, ["log.1"], ["snapshot.0"]],
    [0, [], ["snapshot.0"]],
  ] as const) {
    test(`to ${zxid} removes all later txns on disk and in memory`, () => {
      const harness = server();

      harness.storage.truncate(zxid as never);
      harness.settle();

      const kept = treeAfter(txns(...range(1, zxid)));
      expect(harness.lastZxid).toBe(zxid);
      expect(harness.treeState).toBe(kept);
      expect(harness.logNames()).toEqual(logs);
      expect(harness.names("snap").filter((name) => name.startsWith("snap"))).toEqual(snapshots);

      const again = harness.restarted();
      expect(again.treeState).toBe(kept);

      // Another history replaces the truncated txns.
      again.logDurably(zxid + 1, zxid + 2, 3);
      expect(again.restarted().lastZxid).toBe(zxid + 2);
    });
  }

  test("interrupted at any moment leaves a history without gaps", () => {
    for (let steps = 0, over = false; !over; steps++) {
      const harness = server();
      harness.storage.truncate(3 as never);
      for (let taken = 0; taken < steps && !over; taken++) over = !harness.disk.step();

      const again = harness.restarted();
      expect(again.failure, `after ${steps} steps`).toBeUndefined();
      const kept = range(1, again.lastZxid!);
      expect(again.treeState).toBe(treeAfter(txns(...kept)));

      // The txns must be in the log too, not only in a snapshot, because learners are synchronized
      // from it.
      const logged: number[] = [];
      const visitor = { entry: (zxid: number) => logged.push(zxid) > 0, end: () => {} };
      again.storage.log.readLog(1 as Zxid, again.lastZxid as Zxid, visitor);
      again.settle();
      expect(logged, `after ${steps} steps`).toEqual(kept);

      // Another history can follow at once.
      again.logDurably(again.lastZxid! + 1, again.lastZxid! + 2);
      expect(again.restarted().treeState).toBe(again.treeState);
    }
  });

  test("waits for pending writes", () => {
    const harness = server();
    harness.log(12, 14);
    harness.storage.log.flush();
    harness.log(15, 16);
    harness.storage.truncate(13 as never);
    harness.settle();
    expect(harness.lastZxid).toBe(13);
    expect(harness.treeState).toBe(treeAfter(txns(...range(1, 13))));
    expect(harness.restarted().lastZxid).toBe(13);
  });

  test("abandons a snapshot in progress", () => {
    const harness = server();
    harness.log(12, 14);
    harness.storage.snapshots.request();

    harness.storage.truncate(11 as never);
    harness.settle();
    expect(harness.lastZxid).toBe(11);
    expect(harness.names("snap").filter((name) => name.startsWith("snap"))).toEqual([
      "snapshot.0",
      "snapshot.4",
      "snapshot.8",
    ]);
    expect(harness.last("SNAPSHOT_TAKEN")?.zxid).toBe(8);
  });

  test("to a zxid after the end of the log reports the true end", () => {
    const harness = server();
    harness.storage.truncate(20 as never);
    harness.settle();
    expect(harness.lastZxid).toBe(11);
    expect(harness.loggedCodes).toContain("TRUNC_BEYOND_LOG");
  });

  test("fails without changing anything if there is no snapshot to start from", () => {
    const harness = server();
    harness.disk.remove("snap", "snapshot.0");
    harness.storage.truncate(3 as never);
    harness.settle();
    expect(harness.failure).toBe("NO_VALID_SNAPSHOT snap 0");
    expect(harness.logNames()).toEqual(["log.1", "log.5", "log.9"]);
    expect(harness.names("snap")).toContain("snapshot.8");
  });

  test("that the disk refuses is a failure, never ignored", () => {
    const harness = server();
    harness.disk.fault = (effect) => (effect.type === "disk.truncate" ? { code: "ENOSPC" } : null);
    harness.storage.truncate(10 as never);
    harness.settle();
    expect(harness.failure).toMatch(/^ENOSPC log\/log.9/);
    expect(harness.last("RECOVERED")?.lastZxid).toBe(0);
  });

  test("does not use a snapshot that contains parts of removed txns", () => {
    const harness = StorageHarness.fresh();
    harness.logDurably(1, 200);

    harness.msPerClockRead = 3;
    harness.storage.snapshots.request();
    // The first slice is being written; later slices will show a newer tree.
    harness.logDurably(201, 205);
    expect(harness.names("snap")).toContain("snapshot.c8");

    harness.storage.truncate(203 as never);
    harness.settle();
    expect(harness.treeState).toBe(treeAfter(txns(...range(1, 203))));
    expect(harness.names("snap")).not.toContain("snapshot.c8");
    expect(harness.restarted().treeState).toBe(harness.treeState);
  });
});
