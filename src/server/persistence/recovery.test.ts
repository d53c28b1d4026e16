import { describe, expect, test } from "vitest";
import {
  createTxn,
  StorageHarness,
  treeAfter,
} from "../../../harness/in-memory/storage-harness.ts";
import { makeZxid, type Zxid } from "../../../spec/vocabulary.ts";
import type { DiskArea, DiskEffect } from "../../common/io/disk-io.ts";
import { FakeDisk, LOSES_UNSYNCED } from "../../testing/host/fake-disk.ts";
import { Random } from "../../testing/random.ts";
import { logHeader } from "./log/log-format.ts";

const txns = (...zxids: number[]) => zxids.map((zxid) => createTxn(zxid).txn);
const range = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);

/** A server with txns 1 to 5 in log.1, whose disk is then changed while it is stopped. */
function damaged(change: (log: Buffer, disk: FakeDisk) => void): StorageHarness {
  const server = StorageHarness.fresh();
  server.logDurably(1, 5);
  changeFile(server.disk, "log", "log.1", change);
  return server;
}

const broken = (change: (log: Buffer, disk: FakeDisk) => void) => damaged(change).restarted();

/** `change` changes the bytes it is given, or the disk. */
function changeFile(
  disk: FakeDisk,
  area: DiskArea,
  name: string,
  change: (bytes: Buffer, disk: FakeDisk) => void,
): void {
  const before = disk.files(area).get(name)!;
  const bytes = Buffer.from(before);
  change(bytes, disk);
  if (!bytes.equals(before)) disk.put(area, name, bytes);
}

const laneOf = (effect: DiskEffect) => ("file" in effect ? effect.file : null);

function flipBit(bytes: Buffer, at: number): void {
  bytes[at] = bytes[at]! ^ 1;
}

/** Offset in log.1 of the record of a txn made by `createTxn`. */
const recordAt = (zxid: number) => 16 + (zxid - 1) * RECORD_BYTES;
const RECORD_BYTES = 13 + createTxn(1).entry.length;

describe("a start", () => {
  test("in an empty directory creates an empty tree and a first snapshot", () => {
    const server = StorageHarness.fresh();
    expect(server.facts).toEqual([
      { type: "RECOVERED", lastZxid: 0, currentEpoch: 0, acceptedEpoch: 0, truncatedTo: null },
    ]);
    expect(server.names("snap")).toEqual([
      "acceptedEpoch",
      "acceptedEpoch.copy",
      "currentEpoch",
      "snapshot.0",
    ]);
    expect(server.names("log")).toEqual(["lastCommitted"]);
  });

  test("restores everything that was logged", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 5);
    const again = server.restarted();
    expect(again.lastZxid).toBe(5);
    expect(again.replayed).toEqual([1, 2, 3, 4, 5]);
    expect(again.treeState).toBe(server.treeState);
    expect(again.treeState).toBe(treeAfter(txns(1, 2, 3, 4, 5)));
  });

  test("loads the newest snapshot and replays only later txns", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 5);
    server.takeSnapshot();
    server.logDurably(6, 8);
    expect(server.logNames()).toEqual(["log.1", "log.6"]);
    const again = server.restarted();
    expect(again.replayed).toEqual([6, 7, 8]);
    expect(again.treeState).toBe(server.treeState);
  });

  test("leaves twelve zeros of the padding, which other tools expect", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 3);
    expect(server.disk.files("log").get("log.1")!.length).toBeGreaterThan(512);
    const again = server.restarted();
    expect(again.disk.files("log").get("log.1")!.subarray(recordAt(4))).toEqual(Buffer.alloc(12));
    expect(again.loggedCodes).not.toContain("TORN_RECORD");
  });

  test("syncs a last record that fills its log exactly, because it will be acknowledged", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 5);
    const { disk } = server;
    const log = disk.files("log").get("log.1")!;

    // The process dies between the write of the fifth record and its sync.
    disk.kill();
    disk.put("log", "log.1", log.subarray(0, recordAt(5)));
    const bytes = [log.subarray(recordAt(5), recordAt(6))];
    const place = { area: "log", file: "log.1", offset: recordAt(5) } as const;
    disk.perform({ type: "disk.write", id: 0, ...place, bytes, sync: false });
    disk.step();
    expect(server.restarted().lastZxid).toBe(5);

    const afterPowerFailure = disk.clone(LOSES_UNSYNCED);
    afterPowerFailure.crash();
    expect(StorageHarness.started(afterPowerFailure).lastZxid).toBe(5);
  });

  test("in an unexpectedly empty directory makes a server that must not be elected", () => {
    const server = StorageHarness.fresh({ autoCreate: false });
    expect(server.lastZxid).toBe(-1);
    expect(server.names("snap")).toEqual(["acceptedEpoch", "acceptedEpoch.copy", "currentEpoch"]);
    expect(String(server.disk.files("snap").get("currentEpoch"))).toBe("-1");
  });

  test("trusts an empty directory with the file `initialize`, but only once", () => {
    const disk = new FakeDisk({ random: new Random(1) });
    disk.put("data", "initialize", Buffer.alloc(0));
    const server = StorageHarness.started(disk, { autoCreate: false });
    expect(server.lastZxid).toBe(0);
    expect(server.names("data")).toEqual([]);
    expect(server.names("snap")).toContain("snapshot.0");
  });

  test("accepts txns of successive leaders", () => {
    const server = StorageHarness.fresh();
    server.storage.epochs.writeEpoch("acceptedEpoch", 2 as never);
    server.settle();
    server.logDurably(makeZxid(1, 1), makeZxid(1, 3));
    server.logDurably(makeZxid(2, 1), makeZxid(2, 2));
    const again = server.restarted();
    expect(again.lastZxid).toBe(makeZxid(2, 2));
    expect(again.replayed).toHaveLength(5);
  });

  test("counts replayed txns towards the next snapshot, so that starts do not become slower", () => {
    const server = StorageHarness.fresh({ snapCount: 4 });
    server.logDurably(1, 5);
    const again = server.restarted({ snapCount: 4 });
    expect(again.storage.snapshots.isDue).toBe(true);
    again.takeSnapshot();
    expect(again.storage.snapshots.isDue).toBe(false);
  });
});

describe("an incomplete record at the end is removed and reported:", () => {
  for (const cut of [1, 7, 8, 11, 12, 13, 40, RECORD_BYTES - 1]) {
    test(`${cut} bytes of the last record, then padding`, () => {
      const server = broken((log) => log.fill(0, recordAt(5) + cut));
      expect(server.lastZxid).toBe(4);
      expect(server.treeState).toBe(treeAfter(txns(1, 2, 3, 4)));
      expect(server.disk.files("log").get("log.1")!.subarray(recordAt(5))).toEqual(
        Buffer.alloc(12),
      );
      // A cut within the leading zeros of the checksum cannot be distinguished from padding.
      if (cut > 4) {
        expect(server.logMessages).toContainEqual(
          expect.objectContaining({ data: torn(recordAt(5)) }),
        );
      }
    });

    test(`${cut} bytes of the last record, then the end of the file`, () => {
      const server = broken((log, disk) =>
        disk.put("log", "log.1", log.subarray(0, recordAt(5) + cut)),
      );
      expect(server.lastZxid).toBe(4);
      expect(server.disk.files("log").get("log.1")!.subarray(recordAt(5))).toEqual(
        Buffer.alloc(12),
      );
    });
  }

  test("the record remains if the file is read-only, and the server starts anyway", () => {
    const server = broken((log, disk) => {
      disk.put("log", "log.1", log.subarray(0, recordAt(5) + 20));
      disk.fault = (effect) =>
        effect.type !== "disk.read" && laneOf(effect) === "log.1" ? { code: "EACCES" } : null;
    });
    expect(server.lastZxid).toBe(4);
    expect(server.failure).toBeUndefined();
    expect(server.loggedCodes).toContain("LOG_NOT_WRITABLE");
    server.logDurably(5, 6);
    expect(server.restarted().replayed).toEqual([1, 2, 3, 4, 5, 6]);
  });

  test("the log continues in a new file", () => {
    const server = broken((log) => log.fill(0, recordAt(5) + 30));
    server.logDurably(5, 6, 9);
    const again = server.restarted();
    expect(again.logNames()).toEqual(["log.1", "log.5"]);
    expect(again.lastZxid).toBe(6);
  });

  test("a file whose only record is incomplete is removed", () => {
    const server = broken((log) => log.fill(0, recordAt(1) + 30));
    expect(server.lastZxid).toBe(0);
    expect(server.logNames()).toEqual([]);
  });

  const torn = (offset: number) =>
    expect.objectContaining({ code: "TORN_RECORD", file: "log/log.1", offset });
});

describe("a last log without txns is removed:", () => {
  for (const [what, bytes] of [
    ["empty", Buffer.alloc(0)],
    ["half a header", logHeader().subarray(0, 6)],
    ["only a header", logHeader()],
    ["a header and padding", Buffer.concat([logHeader(), Buffer.alloc(500)])],
    ["only padding", Buffer.alloc(600)],
  ] as const) {
    test(what, () => {
      const server = broken((_log, disk) => disk.put("log", "log.6", bytes));
      expect(server.lastZxid).toBe(5);
      expect(server.logNames()).toEqual(["log.1"]);
    });
  }
});

describe("the start is refused without changing the disk if", () => {
  function refused(change: (log: Buffer, disk: FakeDisk) => void): string | undefined {
    const stopped = damaged(change);
    const before = contents(stopped.disk);
    const server = stopped.restarted();
    expect(contents(server.disk)).toBe(before);
    expect(server.facts).toHaveLength(1);
    return server.failure;
  }
  const contents = (disk: FakeDisk) =>
    JSON.stringify(
      (["log", "snap"] as const).map((area) =>
        [...disk.files(area)].map(([name, bytes]) => [name, bytes.toString("hex")]),
      ),
    );

  test("a record in the middle is damaged", () => {
    expect(refused((log) => flipBit(log, recordAt(3) + 30))).toBe(
      `CORRUPT_RECORD log/log.1 ${recordAt(3)}`,
    );
  });

  test("the last record is damaged although it was written completely", () => {
    expect(refused((log) => flipBit(log, recordAt(5) + 30))).toBe(
      `CORRUPT_RECORD log/log.1 ${recordAt(5)}`,
    );
  });

  test("a wrong length makes valid records look like part of an incomplete one", () => {
    expect(refused((log) => log.writeInt32BE(1_000_000, recordAt(2) + 8))).toBe(
      `CORRUPT_RECORD log/log.1 ${recordAt(2)}`,
    );
  });

  test("zeros replace some records before valid ones", () => {
    expect(refused((log) => log.fill(0, recordAt(2), recordAt(4)))).toBe(
      `CORRUPT_RECORD log/log.1 ${recordAt(2)}`,
    );
  });

  test("a sector of zeros precedes whole records in a log of Apache's", () => {
    const withHole = (log: Buffer) => [
      logHeader(),
      log.subarray(16, recordAt(3)),
      Buffer.alloc(1024),
      log.subarray(recordAt(4)),
    ];
    expect(refused((log, disk) => disk.put("log", "log.1", Buffer.concat(withHole(log))))).toBe(
      `CORRUPT_RECORD log/log.1 ${recordAt(3)}`,
    );
  });

  test.each([1, 3, 20])("%i MB of zeros precede committed records", (megabytes) => {
    expect(
      refused((log, disk) => {
        disk.put("log", "lastCommitted", Buffer.from("0000000000000003 0000000000000003\n"));
        const zeros = Buffer.alloc(megabytes * 2 ** 20);
        disk.put(
          "log",
          "log.1",
          Buffer.concat([log.subarray(0, recordAt(3)), zeros, log.subarray(recordAt(3))]),
        );
      }),
    ).toBe(`CORRUPT_RECORD log/log.1 ${recordAt(3)}`);
  });

  test("a file is not a log", () => {
    expect(refused((log) => log.write("LGZK", "latin1"))).toBe("BAD_LOG_HEADER log/log.1 0");
  });

  test("a log other than the last one is empty", () => {
    expect(
      refused((_log, disk) => {
        const later = StorageHarness.fresh();
        later.logDurably(1, 5);
        later.takeSnapshot();
        later.logDurably(6, 7);
        disk.put("log", "log.6", later.disk.files("log").get("log.6")!);
        disk.put("log", "log.1", Buffer.alloc(0));
      }),
    ).toBe("LOG_GAP log/log.6 16");
  });

  test("txns are missing inside an epoch", () => {
    expect(
      refused((log, disk) => {
        disk.put(
          "log",
          "log.1",
          Buffer.concat([log.subarray(0, recordAt(3)), log.subarray(recordAt(4), recordAt(6))]),
        );
      }),
    ).toBe(`LOG_GAP log/log.1 ${recordAt(3)}`);
  });

  test("the first txns of a later epoch are missing", () => {
    const server = StorageHarness.fresh({ epochFiles: false });
    server.logDurably(1, 2);
    server.logDurably(makeZxid(1, 2), makeZxid(1, 3));
    expect(server.restarted({ epochFiles: false }).failure).toMatch(/^LOG_GAP/);
  });

  /**
   * Txns 1 to 5, then a leader's tree at 9 with a damaged snapshot, then txns of a later leader.
   */
  function withLostSnapshot(logged: boolean): StorageHarness {
    const server = StorageHarness.fresh({ epochFiles: false });
    server.logDurably(1, 5);
    server.database.lastProcessedZxid = 9 as Zxid;
    server.storage.snapshots.storeReceivedTree();
    server.settle();
    if (logged) server.logDurably(makeZxid(1, 1), makeZxid(1, 3));
    changeFile(server.disk, "snap", "snapshot.9", (bytes) => flipBit(bytes, 100));
    return server.restarted({ epochFiles: false });
  }

  test("a leader's snapshot is damaged, and the log continues as if nothing were missing", () => {
    expect(withLostSnapshot(true).failure).toMatch(/^LOG_GAP/);
  });

  test("a leader's snapshot is damaged, and the log ends before it", () => {
    expect(withLostSnapshot(false).failure).toMatch(/^SNAPSHOT_LOST snap.snapshot.9/);
  });

  test("there are logs but no snapshot", () => {
    expect(refused((_log, disk) => disk.remove("snap", "snapshot.0"))).toBe(
      "LOG_WITHOUT_SNAPSHOT log/log.1 0",
    );
  });

  test("no snapshot is valid", () => {
    expect(refused((_log, disk) => disk.put("snap", "snapshot.0", Buffer.alloc(100)))).toBe(
      "NO_VALID_SNAPSHOT snap 0",
    );
  });

  test("an epoch file is invalid", () => {
    const both = refused((_log, disk) => {
      for (const file of ["acceptedEpoch", "acceptedEpoch.copy"]) {
        disk.put("snap", file, Buffer.from("x"));
      }
    });
    expect(both).toBe("BAD_EPOCH_FILE snap/acceptedEpoch 0");
    expect(refused((_log, disk) => disk.put("snap", "currentEpoch", Buffer.alloc(0)))).toBe(
      "BAD_EPOCH_FILE snap/currentEpoch 0",
    );
  });

  test.each([
    ["2000000000", true],
    ["x", false],
  ])("an epoch file reads %s, with advice if that is an impossible epoch", (text, isAdvised) => {
    const server = StorageHarness.fresh();
    server.disk.put("snap", "acceptedEpoch", Buffer.from(text));
    server.disk.remove("snap", "acceptedEpoch.copy");
    const { message } = server.restarted().last("STORAGE_FAILED")!;
    if (isAdvised) expect(message).toContain("higher than any that an ensemble can reach");
    else expect(message).not.toContain("higher than any that an ensemble can reach");
  });

  test("acceptedEpoch is older than currentEpoch", () => {
    expect(refused((_log, disk) => disk.put("snap", "currentEpoch", Buffer.from("3")))).toBe(
      "ACCEPTED_EPOCH_BEHIND snap/acceptedEpoch 0",
    );
  });

  test("snapshots and logs are in each other's directory", () => {
    const server = StorageHarness.fresh();
    server.disk.put("log", "snapshot.0", Buffer.alloc(0));
    expect(server.restarted({ separateLogDir: true }).failure).toBe(
      "MISPLACED_FILE log/snapshot.0 0",
    );
  });

  test("the disk fails", () => {
    const server = StorageHarness.fresh();
    server.disk.fault = (effect) => (effect.type === "disk.read" ? { code: "EIO" } : null);
    expect(server.restarted().failure).toMatch(/^EIO snap\/snapshot.0/);
  });
});

describe("snapshots:", () => {
  function withTwo(change: (newest: Buffer, disk: FakeDisk) => void): StorageHarness {
    const server = StorageHarness.fresh();
    server.logDurably(1, 5);
    server.takeSnapshot();
    server.logDurably(6, 7);
    changeFile(server.disk, "snap", "snapshot.5", change);
    const again = server.restarted();
    expect(again.treeState).toBe(server.treeState);
    return again;
  }

  test("if the newest one is truncated, an older one and more of the log are used", () => {
    const server = withTwo((newest, disk) =>
      disk.put("snap", "snapshot.5", newest.subarray(0, 200)),
    );
    expect(server.loggedCodes).toContain("SNAPSHOT_SKIPPED");
    expect(server.replayed).toEqual(range(1, 7));
  });

  test("one with a wrong checksum is skipped", () => {
    const server = withTwo((newest) => flipBit(newest, 100));
    expect(server.loggedCodes).toContain("SNAPSHOT_SKIPPED");
    expect(server.replayed).toEqual(range(1, 7));
  });

  test("files of interrupted writes are removed", () => {
    const server = withTwo((newest, disk) => {
      disk.put("snap", "snapshot-7.tmp", newest.subarray(0, 100));
      disk.put("snap", "acceptedEpoch.tmp", Buffer.from("1"));
      disk.put("snap", "currentEpoch.tmp", Buffer.alloc(0));
    });
    expect(server.names("snap").filter((name) => name.endsWith(".tmp"))).toEqual([
      "currentEpoch.tmp",
    ]);
    server.storage.epochs.writeEpoch("currentEpoch", 10 as never);
    server.settle();
    expect(server.names("snap").filter((name) => name.endsWith(".tmp"))).toEqual([]);
  });

  test("logs without a snapshot are accepted if the operator allows it, and a snapshot is created", () => {
    // Apache ZooKeeper 3.8.0 ignores db.autocreate here too.
    for (const autoCreate of [true, false]) {
      const server = StorageHarness.fresh();
      server.logDurably(1, 5);
      server.disk.remove("snap", "snapshot.0");
      const again = server.restarted({ trustEmptySnapshot: true, autoCreate });
      expect(again.treeState).toBe(server.treeState);
      expect(again.names("snap")).toContain("snapshot.5");
    }
  });
});

describe("epoch files:", () => {
  const epochs = (server: StorageHarness) =>
    ["currentEpoch", "acceptedEpoch"].map((name) =>
      server.disk.files("snap").get(name)?.toString(),
    );

  test("a former standalone server derives them from its last txn", () => {
    const server = StorageHarness.fresh({ epochFiles: false });
    expect(server.names("snap")).toEqual(["snapshot.0"]);
    server.logDurably(makeZxid(4, 1), makeZxid(4, 2));
    const peer = server.restarted();
    expect(peer.last("RECOVERED")).toMatchObject({ currentEpoch: 4, acceptedEpoch: 4 });
    expect(epochs(peer)).toEqual(["4", "4"]);
  });

  /** Epoch 2 was accepted and its txns were synced; then the power failed. */
  function between(files: {
    currentEpoch: string;
    acceptedEpoch: string;
    tmp?: string;
  }): StorageHarness {
    const server = StorageHarness.fresh();
    server.logDurably(makeZxid(2, 1), makeZxid(2, 2));
    server.disk.put("snap", "currentEpoch", Buffer.from(files.currentEpoch));
    server.disk.put("snap", "acceptedEpoch", Buffer.from(files.acceptedEpoch));
    if (files.tmp !== undefined) {
      server.disk.put("snap", "currentEpoch.tmp", Buffer.from(files.tmp));
    }
    return server.restarted();
  }

  test("a currentEpoch that is behind the log after a crash is corrected, because the epoch had been accepted", () => {
    const server = between({ currentEpoch: "1", acceptedEpoch: "2" });
    expect(server.last("RECOVERED")).toMatchObject({ currentEpoch: 2, acceptedEpoch: 2 });
    expect(epochs(server)).toEqual(["2", "2"]);
  });

  test("currentEpoch catches up with the log only, and not with a later promise", () => {
    expect(between({ currentEpoch: "1", acceptedEpoch: "3" }).last("RECOVERED")).toMatchObject({
      currentEpoch: 2,
      acceptedEpoch: 3,
    });
  });

  test("the same applies to a crash while currentEpoch was renamed", () => {
    const server = between({ currentEpoch: "1", acceptedEpoch: "3", tmp: "3" });
    expect(server.last("RECOVERED")).toMatchObject({ currentEpoch: 3, acceptedEpoch: 3 });
    expect(server.names("snap")).not.toContain("currentEpoch.tmp");
  });

  test("a log that is ahead of both epochs is refused", () => {
    expect(between({ currentEpoch: "1", acceptedEpoch: "1" }).failure).toBe(
      "EPOCH_BEHIND_LOG snap/currentEpoch 0",
    );
  });

  test("a line end after the number is accepted", () => {
    expect(
      between({ currentEpoch: "2\n", acceptedEpoch: "7\r\n" }).last("RECOVERED"),
    ).toMatchObject({
      currentEpoch: 2,
      acceptedEpoch: 7,
    });
  });

  test("one that cannot be written prevents the start and is named", () => {
    for (const fails of ["disk.remove", "disk.write", "disk.rename"]) {
      const server = StorageHarness.fresh({ epochFiles: false });
      server.logDurably(makeZxid(4, 1), makeZxid(4, 3));
      server.disk.kill();
      server.disk.fault = (effect) => {
        let file = "file" in effect ? effect.file : "";
        if (effect.type === "disk.rename") file = effect.from;

        return effect.type === fails && file === "currentEpoch.tmp" ? { code: "EIO" } : null;
      };
      const again = StorageHarness.started(server.disk);
      expect(again.facts).toHaveLength(1);
      expect(again.failure).toBe("EIO snap/currentEpoch.tmp 0");
      expect(again.last("STORAGE_FAILED")?.message).toContain("snap/currentEpoch.tmp");
    }
  });
});

test("a snapshot of several megabytes is loaded without the log", () => {
  const server = StorageHarness.fresh();
  server.logDurably(1, 4, 600_000);
  server.takeSnapshot();
  server.disk.remove("snap", "snapshot.0");
  expect(server.restarted().treeState).toBe(server.treeState);
});
