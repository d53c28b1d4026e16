import { describe, expect, test } from "vitest";
import { StorageHarness } from "../../../harness/in-memory/storage-harness.ts";
import { type Epoch, makeZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { type LogFile, logsFrom, logsOf, type SnapshotFile, snapshotsOf } from "./file-names.ts";
import { planPurge } from "./purge.ts";
import type { LogReadingEnd } from "./storage-facts.ts";

const files = (...names: string[]) => names.map((name) => ({ name, size: 100 }));
const snapshots = (...zxids: string[]): SnapshotFile[] =>
  snapshotsOf(files(...zxids.map((zxid) => `snapshot.${zxid}`)));
const logs = (...zxids: string[]): LogFile[] =>
  logsOf(files(...zxids.map((zxid) => `log.${zxid}`)));

describe("file names", () => {
  test("are sorted by zxid, not as text", () => {
    expect(
      logsOf(files("log.100000001", "log.9", "log.10", "log.2")).map((log) => log.name),
    ).toEqual(["log.2", "log.9", "log.10", "log.100000001"]);
    expect(snapshots("9", "a", "10").map((file) => file.zxid)).toEqual([16, 10, 9]);
  });

  test("of other files are ignored", () => {
    const strange = files(
      "log",
      "log.",
      "log.x",
      "log.1.bak",
      "log.-1",
      "snapshot.ffffffffffffffff",
      "snapshot-5.tmp",
      "myid",
    );

    expect(logsOf(strange)).toEqual([]);
    expect(
      snapshotsOf([...strange, ...files("snapshot.1.zip", "snapshot.1.tmp", "snapshot.")]),
    ).toEqual([]);
  });

  test("show the compression", () => {
    expect(
      snapshotsOf(files("snapshot.3.gz", "snapshot.2.snappy", "snapshot.1")).map(
        (file) => file.compression,
      ),
    ).toEqual(["gzip", "snappy", "none"]);
  });

  test("determine the logs that can contain a zxid", () => {
    const all = logs("5", "a", "f");
    expect(logsFrom(all, 0xa as never).map((log) => log.name)).toEqual(["log.a", "log.f"]);
    expect(logsFrom(all, 0xe as never).map((log) => log.name)).toEqual(["log.a", "log.f"]);
    expect(logsFrom(all, 1 as never)).toEqual(all);
    expect(logsFrom([], 1 as never)).toEqual([]);
  });
});

describe("the plan of a purge", () => {
  test("keeps the newest snapshots and the log that continues after the oldest of them", () => {
    const all = snapshots("0", "5", "a", "f", "14");
    expect(planPurge(all, all.slice(0, 3), logs("1", "6", "b", "10", "15"), 3)).toEqual({
      snapshots: ["snapshot.5", "snapshot.0"],
      // log.6 may contain txns after 0xa, because the log continues while a snapshot is written.
      logs: ["log.1"],
    });
  });

  test("keeps everything if there are too few valid snapshots", () => {
    const all = snapshots("0", "5", "a");
    expect(planPurge(all, all.slice(0, 2), logs("1", "6"), 3)).toEqual({ snapshots: [], logs: [] });
    expect(planPurge(all, [], [], 3)).toEqual({ snapshots: [], logs: [] });
  });

  test("keeps later logs if none begins before the oldest kept snapshot", () => {
    const all = snapshots("64", "c8", "12c", "1");
    expect(planPurge(all, all.slice(0, 3), logs("65", "c9"), 3)).toEqual({
      snapshots: ["snapshot.1"],
      logs: [],
    });
  });
});

describe("a purge", () => {
  function aged(): StorageHarness {
    const server = StorageHarness.fresh();
    for (let round = 0; round < 6; round++) {
      server.logDurably(round * 10 + 1, round * 10 + 10);
      server.takeSnapshot();
    }
    server.logDurably(61, 63);
    return server;
  }

  test("removes files that no recovery needs", () => {
    const server = aged();

    server.storage.purge();
    server.settle();
    expect(server.names("snap").filter((name) => name.startsWith("snapshot"))).toEqual([
      "snapshot.28",
      "snapshot.32",
      "snapshot.3c",
    ]);
    expect(server.logNames()).toEqual(["log.1f", "log.29", "log.33", "log.3d"]);

    const again = server.restarted();
    expect(again.treeState).toBe(server.treeState);

    // This also holds if the two newest snapshots are lost.
    server.disk.remove("snap", "snapshot.3c");
    server.disk.remove("snap", "snapshot.32");
    expect(again.restarted().treeState).toBe(server.treeState);
  });

  test("counts only valid snapshots", () => {
    const server = aged();
    server.disk.put("snap", "snapshot.3c", Buffer.alloc(400));
    server.storage.purge();
    server.settle();
    expect(server.names("snap").filter((name) => name.startsWith("snapshot"))).toEqual([
      "snapshot.1e",
      "snapshot.28",
      "snapshot.32",
      "snapshot.3c",
    ]);
  });

  test("keeps an intact snapshot and its logs if the newest ones have a bad byte", () => {
    const server = aged();
    for (const name of ["snapshot.28", "snapshot.32", "snapshot.3c"]) {
      const bytes = Buffer.from(server.disk.files("snap").get(name)!);
      bytes[100]! ^= 1;
      server.disk.put("snap", name, bytes);
    }

    server.storage.purge();
    server.settle();
    expect(server.names("snap")).not.toContain("snapshot.14");
    expect(server.loggedCodes).toContain("BAD_SNAPSHOT");
    expect(server.restarted().treeState).toBe(server.treeState);
  });

  test("reports failures and loses nothing", () => {
    const server = aged();
    server.disk.fault = (effect) => (effect.type === "disk.remove" ? { code: "EACCES" } : null);
    server.storage.purge();
    server.settle();
    expect(server.failure).toBeUndefined();
    expect(server.loggedCodes).toContain("EACCES");
    server.disk.fault = null;
    server.storage.purge();
    server.settle();
    expect(server.logNames()).toHaveLength(4);
  });

  // Only the snapshot from a leader shows that txns are missing in the log before it.
  test("leaves no unmarked gap in the log if it is interrupted at any moment", () => {
    for (let steps = 0; ; steps++) {
      const server = StorageHarness.fresh();
      server.logDurably(1, 10);

      server.database.lastProcessedZxid = makeZxid(1, 9);
      server.storage.snapshots.storeReceivedTree();
      for (const kind of ["acceptedEpoch", "currentEpoch"] as const) {
        server.storage.epochs.writeEpoch(kind, 2 as Epoch);
      }
      server.settle();

      for (let round = 0; round < 3; round++) {
        server.logDurably(makeZxid(2, round * 10 + 1), makeZxid(2, round * 10 + 10));
        server.takeSnapshot();
      }

      server.storage.purge();
      let taken = 0;
      while (taken < steps && server.disk.step()) taken++;
      const again = server.restarted();
      expect(again.treeState).toBe(server.treeState);

      const zxids: number[] = [];
      let end: LogReadingEnd | null = null;
      const visitor = {
        entry: (zxid: number) => zxids.push(zxid) > 0,
        end: (outcome: LogReadingEnd) => {
          end = outcome;
        },
      };
      again.storage.log.readLog(5 as Zxid, makeZxid(2, 3), visitor, 0);
      again.settle();
      expect(
        zxids.filter((zxid) => zxid > 10),
        `after ${steps} steps`,
      ).toEqual([]);
      expect(end).toBeOneOf(["gap", "missing"]);

      if (taken < steps) break;
    }
  });

  test("is interrupted by a TRUNC and repeated afterwards", () => {
    const server = aged();
    server.storage.purge();
    server.storage.truncate(62 as never);
    server.settle();
    expect(server.lastZxid).toBe(62);
    expect(server.logNames()).toHaveLength(4);
    const at = (type: string, file: string) =>
      server.effects.findIndex(
        (effect) => effect.type === type && "file" in effect && effect.file === file,
      );
    expect(at("disk.remove", "log.1")).toBeGreaterThan(at("disk.truncate", "log.3d"));
  });

  // Otherwise a server that restarts more often than the interval would never purge.
  test("requested during the start is executed after it", () => {
    const { disk } = aged();
    const server = new StorageHarness(disk);
    server.storage.purge();
    server.storage.recover();
    server.storage.purge();
    server.settle();
    expect(server.lastZxid).toBe(63);
    expect(server.logNames()).toHaveLength(4);
  });
});
