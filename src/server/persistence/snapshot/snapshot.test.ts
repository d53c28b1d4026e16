import { gunzipSync, gzipSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import {
  createTxn,
  StorageHarness,
  setDataTxn,
  treeAfter,
} from "../../../../harness/in-memory/storage-harness.ts";
import type { Zxid } from "../../../../spec/vocabulary.ts";
import { TreeSnapshotter } from "../../tree/tree-snapshotter.ts";
import { ADLER_START, adler32 } from "../adler32.ts";
import { readTrailer, snapshotTrailer } from "./snapshot-format.ts";

const range = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);
const created = (from: number, to: number) => range(from, to).map((zxid) => createTxn(zxid).txn);

/** A server with 300 nodes and a processor so slow that a slice contains 64 of them. */
function slow(): StorageHarness {
  const server = StorageHarness.fresh();
  server.logDurably(1, 300);
  server.msPerClockRead = 3;
  return server;
}

const snapshotWrites = (server: StorageHarness) =>
  server.effects.filter(
    (effect) => effect.type === "disk.write" && /^snapshot-12[cd]/.test(effect.file),
  );

describe("a snapshot", () => {
  test("is written in slices, each after the disk has written the previous one", () => {
    const server = slow();
    server.storage.snapshots.request();
    expect(snapshotWrites(server)).toHaveLength(1);

    let steps = 0;
    while (server.last("SNAPSHOT_TAKEN") === undefined) {
      server.disk.step();
      steps++;
      const pending = snapshotWrites(server).length - steps;
      expect(pending).toBeLessThanOrEqual(1);
    }

    expect(snapshotWrites(server).length).toBeGreaterThan(4);
    expect(server.last("SNAPSHOT_TAKEN")?.zxid).toBe(300);
  });

  test("gets its name only when it is complete, synced and its log is durable", () => {
    const server = slow();
    let durableAtRename: number | undefined;
    server.disk.fault = (effect) => {
      if (effect.type === "disk.rename") durableAtRename = server.storage.log.durable;
      return null;
    };

    server.log(301, 301);
    server.storage.snapshots.request();
    server.log(302, 302);
    server.settle();

    expect(durableAtRename).toBe(302);
    expect(server.last("SNAPSHOT_TAKEN")?.zxid).toBe(301);
    expect(snapshotWrites(server).at(-1)).toMatchObject({ sync: true });
  });

  test("is fuzzy, and replay makes it consistent", () => {
    const server = slow();
    server.storage.snapshots.request();

    for (let zxid = 301; zxid <= 320; zxid++) {
      const { entry, txn } = setDataTxn(zxid, 1 + (zxid % 3) * 140);
      server.storage.log.append(txn.zxid, entry);
      server.database.apply(txn);
      server.storage.log.flush();
      server.disk.step();
    }

    server.settle();
    expect(server.last("SNAPSHOT_TAKEN")?.zxid).toBe(300);

    const again = server.restarted();
    expect(again.replayed).toEqual(range(301, 320));
    expect(again.treeState).toBe(server.treeState);
    expect(again.loggedCodes).not.toContain("DIGEST_MISMATCH");
  });

  test("stays due until it is taken", () => {
    const server = StorageHarness.fresh({ snapCount: 10 });
    server.logDurably(1, 7);
    expect(server.storage.snapshots.isDue).toBe(false);
    server.logDurably(8, 8);
    expect(server.storage.snapshots.isDue).toBe(true);
    server.storage.snapshots.request();
    expect(server.storage.snapshots.isDue).toBe(false);
    server.settle();
    expect(server.storage.snapshots.isDue).toBe(false);
  });

  test("of a large tree waits for a log of comparable size, unless snapCount is set", () => {
    const first = StorageHarness.fresh({ snapCount: null });
    first.logDurably(1, 24, 1_000_000);
    first.takeSnapshot();
    let zxid = 25;
    const write = (server: StorageHarness, count: number): boolean => {
      for (let left = count; left > 0; left--) {
        const { entry, txn } = setDataTxn(zxid++, 1, 0);
        server.storage.log.append(txn.zxid, entry);
        if (left % 10_000 === 1) server.logDurably(1, 0);
      }
      return server.storage.snapshots.isDue;
    };
    // The limits are 75,000 txns and three eighths of 24 MB; a record has 60 bytes.
    expect(write(first, 120_000)).toBe(false);

    // Scripts keep as many logs as snapshots, so no log begins without one.
    expect(first.logNames()).toHaveLength(2);

    // A learner that lacks a few txns gets them all the same, however long the log has become.
    const ends: string[] = [];
    const visitor = { entry: () => true, end: (end: string) => void ends.push(end) };
    first.storage.log.readLog(115_000 as Zxid, 120_000 as Zxid, visitor, 2 ** 20);
    first.settle();
    expect(ends).toEqual(["complete"]);

    expect(first.restarted({ snapCount: 100_000 }).storage.snapshots.isDue).toBe(true);
    const again = first.restarted({ snapCount: null });
    expect(again.storage.snapshots.isDue).toBe(false);
    expect(write(again, 40_000)).toBe(true);
  });

  test("of a few large nodes does not wait for more than a million txns", () => {
    const server = StorageHarness.fresh({ snapCount: null });
    // Only the size of the tree counts here.
    Object.defineProperty(server.database, "approximateDataSize", { value: 2 ** 32 });
    const { entry } = setDataTxn(1, 1, 0);
    let txns = 0;
    while (!server.storage.snapshots.isDue && txns < 1_000_000) {
      server.storage.log.append(++txns as Zxid, entry);
    }
    expect(txns).toBe(750_000);
  });

  describe("that is due", () => {
    function paused(): StorageHarness {
      const server = StorageHarness.fresh({ snapCount: 10 });
      server.database.sliceBytes = 1000;
      server.logDurably(1, 20, 1000);
      server.storage.snapshots.takeIfDue();
      server.settle();
      expect(server.pauses).toBe(1);
      expect(server.last("SNAPSHOT_TAKEN")).toBeUndefined();
      return server;
    }

    function resume(server: StorageHarness): void {
      server.resumeSnapshot();
      server.settle();
    }

    test("pauses after each slice", () => {
      const server = paused();
      for (let resumed = 0; resumed < server.pauses; resumed++) resume(server);
      expect(server.pauses).toBeGreaterThanOrEqual(19);
      expect(server.last("SNAPSHOT_TAKEN")?.zxid).toBe(20);
    });

    test("does not pause while the log grows quickly", () => {
      const server = paused();
      server.logDurably(21, 30, 1000);
      resume(server);
      expect(server.pauses).toBe(1);
      expect(server.last("SNAPSHOT_TAKEN")?.zxid).toBe(20);
    });

    test("gives way to one that somebody waits for, which has the txns since", () => {
      const server = paused();
      server.logDurably(21, 21);
      server.takeSnapshot();
      resume(server);
      const files = server.names("snap").filter((name) => !name.includes("Epoch"));
      expect(server.pauses).toBe(1);
      expect(files).toEqual(["snapshot.0", "snapshot.15"]);
    });

    test("gives way to one of the same txn", () => {
      const server = paused();
      server.takeSnapshot();
      resume(server);
      const again = server.restarted();
      expect(again.replayed).toEqual([]);
      expect(again.treeState).toEqual(server.treeState);
    });

    test.for(["close", "recover", "postpone"] as const)(
      "writes nothing if %s comes in a pause",
      (call) => {
        const server = paused();
        if (call === "postpone") {
          server.storage.snapshots.postpone();
        } else {
          server.storage[call]();
        }

        server.settle();

        const effects = server.effects.length;
        resume(server);
        const files = server.names("snap").filter((name) => !name.includes("Epoch"));
        expect(server.effects).toHaveLength(effects);
        expect(files).toEqual(["snapshot.0"]);
      },
    );
  });

  test("is also due after a certain number of bytes in the log", () => {
    const server = StorageHarness.fresh({ snapSizeLimitBytes: 4000 });
    server.logDurably(1, 1, 2900);
    expect(server.storage.snapshots.isDue).toBe(false);
    server.logDurably(2, 2, 100);
    expect(server.storage.snapshots.isDue).toBe(true);
  });

  test("is abandoned if the disk is full, and the server continues", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 5);

    server.disk.fault = (effect) =>
      effect.type === "disk.write" && effect.area === "snap"
        ? { code: "ENOSPC", torn: true }
        : null;
    server.takeSnapshot();
    server.disk.fault = null;

    expect(server.failure).toBeUndefined();
    expect(server.names("snap")).toEqual([
      "acceptedEpoch",
      "acceptedEpoch.copy",
      "currentEpoch",
      "snapshot.0",
    ]);

    server.logDurably(6, 7);
    server.takeSnapshot();
    expect(server.names("snap")).toContain("snapshot.7");
    expect(server.restarted().treeState).toBe(server.treeState);
  });

  test("is abandoned if the database is emptied meanwhile", () => {
    const server = slow();

    server.storage.snapshots.request();
    server.disk.step();
    server.database.clear();
    server.settle();

    expect(server.last("SNAPSHOT_TAKEN")).toBeUndefined();
    expect(server.names("snap")).toEqual([
      "acceptedEpoch",
      "acceptedEpoch.copy",
      "currentEpoch",
      "snapshot.0",
    ]);
  });
});

describe("after a leader's SNAP", () => {
  /** The tree that a leader sent: 40 nodes, up to `zxid`. */
  function receive(server: StorageHarness, zxid: number): void {
    server.database.clear();
    for (const txn of created(1, 40)) server.database.apply(txn);
    server.database.lastProcessedZxid = zxid as Zxid;
    server.storage.snapshots.storeReceivedTree();
  }

  test.for([
    ["none", "keeps up"],
    ["gzip", "keeps up"],
    ["snappy", "keeps up"],
    ["none", "stalls"],
  ] as const)(
    "a large tree is serialised again only if the disk stalls: %s, %s",
    ([compression, disk]) => {
      const leader = StorageHarness.fresh();
      const server = StorageHarness.fresh({ compression });
      const zxid = (disk === "stalls" ? 80 : 5) as Zxid;
      for (let at = 1; at <= zxid; at++) {
        leader.database.apply(createTxn(at as Zxid, 1_000_000, at).txn);
      }

      const source = new TreeSnapshotter(leader.database);
      const tree = server.storage.snapshots.receiveTree(zxid);
      const before = server.database.store.snapshotsStarted;
      while (!source.ended) {
        tree.push(
          Buffer.concat([
            source.next(1)!,
            Buffer.from(source.ended ? "what follows the tree" : ""),
          ]),
        );
        if (disk === "keeps up") server.settle();
      }
      expect(server.last("SNAPSHOT_TAKEN")).toBeUndefined();

      server.database.lastProcessedZxid = zxid;
      server.storage.snapshots.storeReceivedTree();
      server.settle();

      expect(server.database.store.snapshotsStarted - before).toBe(disk === "stalls" ? 1 : 0);
      expect(server.restarted().database.digest).toEqual(leader.database.digest);
    },
  );

  test("the server keeps its own history if it loses the leader while it stores another one", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 10);
    const ownTree = server.treeState;

    server.database.clear();
    server.database.lastProcessedZxid = 100 as Zxid;
    server.storage.snapshots.storeReceivedTree({ isOtherHistory: true });
    server.storage.recover();
    server.settle();

    expect(server.treeState).toEqual(ownTree);
  });

  test("gzip spends no time on the snapshot, for which the leader waits", () => {
    const server = StorageHarness.fresh({ compression: "gzip" });
    receive(server, 100);
    server.settle();
    const file = server.disk.files("snap").get("snapshot.64.gz")!;
    expect(file.includes(gunzipSync(file)), "the file holds the uncompressed bytes").toBe(true);
    expect(server.restarted().treeState).toEqual(server.treeState);
  });

  test("the snapshot is the history, and the log continues after a gap", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 10);
    receive(server, 100);
    server.settle();
    expect(server.last("SNAPSHOT_TAKEN")?.zxid).toBe(100);
    server.logDurably(101, 103);
    expect(server.logNames()).toEqual(["log.1", "log.65"]);
    const again = server.restarted();
    expect(again.replayed).toEqual([101, 102, 103]);
    expect(again.treeState).toBe(server.treeState);
  });

  test("txns that no leader committed are removed before the snapshot is complete", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 60);
    server.takeSnapshot();
    server.logDurably(61, 70);

    receive(server, 50);
    server.disk.fault = (effect) => {
      if (effect.type === "disk.rename") expect(server.logNames()).toEqual(["log.1"]);
      return null;
    };
    server.settle();

    expect(server.names("snap")).toEqual([
      "acceptedEpoch",
      "acceptedEpoch.copy",
      "currentEpoch",
      "snapshot.0",
      "snapshot.32",
    ]);

    server.logDurably(51, 52);
    const again = server.restarted();
    expect(again.replayed).toEqual([51, 52]);
    expect(again.treeState).toBe(server.treeState);
  });

  test("later appends wait for that, and nothing of the old history is acknowledged", () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 60);
    server.log(61, 65);
    server.storage.log.flush();
    server.log(66, 70);

    receive(server, 50);
    server.log(51, 53);
    server.storage.log.flush();
    server.settle();

    expect(server.facts.slice(2)).toEqual([
      { type: "LOG_APPENDED", upTo: 53 },
      { type: "SNAPSHOT_TAKEN", reason: "received", zxid: 50 },
    ]);

    const again = server.restarted();
    expect(again.lastZxid).toBe(53);
    expect(again.treeState).toBe(server.treeState);
  });

  test("a snapshot in progress is replaced", () => {
    const server = slow();
    server.storage.snapshots.request();
    server.disk.step();
    receive(server, 400);
    server.settle();
    expect(server.facts.filter((fact) => fact.type === "SNAPSHOT_TAKEN")).toEqual([
      { type: "SNAPSHOT_TAKEN", reason: "received", zxid: 400 },
    ]);
    expect(server.restarted().treeState).toBe(server.treeState);
  });

  test("a crash while later snapshots from other leaders are replaced leaves the newest or the new one", () => {
    const found = new Set<unknown>();
    for (let steps = 0, over = false; !over; steps++) {
      const server = StorageHarness.fresh();
      for (const zxid of [60, 70, 50]) {
        server.settle();
        receive(server, zxid);
      }
      for (let taken = 0; taken < steps && !over; taken++) over = !server.disk.step();
      found.add(server.restarted().lastZxid);
    }
    expect([...found]).toEqual([70, 50]);
  });

  test("a crash while the log is truncated leaves a history without gaps", () => {
    for (let steps = 0, over = false; !over; steps++) {
      const server = StorageHarness.fresh();
      for (const from of [1, 11, 21, 31]) {
        server.logDurably(from, from + 9);
        server.takeSnapshot();
      }
      receive(server, 5);
      for (let taken = 0; taken < steps && !over; taken++) over = !server.disk.step();
      const again = server.restarted();
      expect(again.failure, `after ${steps} steps`).toBeUndefined();
      const replaced = again.names("snap").includes("snapshot.5") && again.lastZxid === 5;
      expect(again.treeState).toBe(
        replaced ? server.treeState : treeAfter(created(1, again.lastZxid!)),
      );
    }
  });

  test("a failed write fails the storage, because the history is nowhere else", () => {
    const server = StorageHarness.fresh();
    receive(server, 100);
    // A sync alone succeeds on a full disk.
    server.disk.fault = (effect) =>
      effect.type === "disk.write" && effect.bytes.length > 0
        ? { code: "ENOSPC", torn: true }
        : null;
    server.settle();
    expect(server.failure).toMatch(/^ENOSPC snap\/snapshot-64.tmp/);
    expect(server.restarted().lastZxid).toBe(0);
  });
});

describe("formats", () => {
  const digest = { zxid: 5 as Zxid, digest: { version: 2, hi: 1, lo: 2 } };
  const sum = adler32(ADLER_START, Buffer.from("body"), 0, 4);

  test("a file can end after any checksum", () => {
    expect(readTrailer(snapshotTrailer(sum, null), sum)).toEqual({ valid: true, digest: null });
    expect(readTrailer(snapshotTrailer(sum, digest), sum)).toEqual({ valid: true, digest });
  });

  test("the last zxid of later versions is accepted, with the digest section and without it", () => {
    for (const section of [digest, null]) {
      const before = snapshotTrailer(sum, section);
      const zxid = Buffer.alloc(8, 1);
      const covered = Buffer.concat([before, zxid]);
      const seal = snapshotTrailer(adler32(sum, covered, 0, covered.length), null);
      expect(readTrailer(Buffer.concat([covered, seal]), sum)).toEqual({
        valid: true,
        digest: section,
      });
      seal[7] = seal[7]! ^ 1;
      expect(readTrailer(Buffer.concat([covered, seal]), sum).valid).toBe(false);
    }
  });

  test("a digest for zxid 0 is ignored", () => {
    const trailer = snapshotTrailer(sum, { zxid: 0 as Zxid, digest: { version: 2, hi: 0, lo: 0 } });
    expect(readTrailer(trailer, sum)).toEqual({ valid: true, digest: null });
  });

  test.for([
    ["gzip", "snapshot.12c.gz"],
    ["snappy", "snapshot.12c.snappy"],
  ] as const)("a snapshot is written with %s, in slices", ([compression, name]) => {
    const servers = ([compression, "none"] as const).map((compression) => {
      const server = StorageHarness.fresh({ compression });
      server.logDurably(1, 300, 2000);
      server.msPerClockRead = 3;
      server.takeSnapshot();
      return server;
    });

    const small = servers[0]!.disk.files("snap").get(name)!;
    const plain = servers[1]!.disk.files("snap").get("snapshot.12c")!;
    expect(small.length).toBeLessThan(plain.length / 4);
    if (compression === "gzip") expect(gunzipSync(small).equals(plain)).toBe(true);

    const again = servers[0]!.restarted();
    expect(again.replayed).toEqual([]);
    expect(again.treeState).toEqual(servers[1]!.treeState);
  });

  test("a slice compresses only a part of large nodes with Snappy, which runs on the event loop", () => {
    const server = StorageHarness.fresh({ compression: "snappy" });
    server.logDurably(1, 5, 1_000_000);
    server.msPerClockRead = 3;
    const before = server.treeState;
    server.storage.snapshots.request();
    for (let steps = 0; steps < 30; steps++) server.disk.step();
    expect(server.last("SNAPSHOT_TAKEN")).toBeUndefined();
    server.settle();
    const again = server.restarted();
    expect(again.replayed).toEqual([]);
    expect(again.treeState).toEqual(before);
  });

  for (const [suffix, compress] of [
    ["gz", (bytes: Buffer) => gzipSync(bytes)],
    ["snappy", snappyOf],
  ] as const) {
    test(`a snapshot compressed as ${suffix} can be read`, () => {
      const server = StorageHarness.fresh();
      server.logDurably(1, 100);
      server.takeSnapshot();
      const plain = server.disk.files("snap").get("snapshot.64")!;
      server.disk.remove("snap", "snapshot.64");
      server.disk.put("snap", `snapshot.64.${suffix}`, compress(plain));
      const again = server.restarted();
      expect(again.replayed).toEqual([]);
      expect(again.treeState).toBe(treeAfter(created(1, 100)));
    });

    test(`a truncated or damaged ${suffix} file is skipped`, () => {
      const server = StorageHarness.fresh();
      server.logDurably(1, 100);
      server.takeSnapshot();

      const whole = compress(server.disk.files("snap").get("snapshot.64")!);
      server.disk.remove("snap", "snapshot.64");

      for (let length = 0; length < whole.length; length += 97) {
        const disk = server.disk.clone();
        disk.put("snap", `snapshot.64.${suffix}`, whole.subarray(0, length));
        expect(StorageHarness.started(disk).treeState).toBe(server.treeState);
        const garbled = Buffer.from(whole);
        garbled[length] = garbled[length]! ^ 0x20;
        disk.put("snap", `snapshot.64.${suffix}`, garbled);
        expect(StorageHarness.started(disk).treeState).toBe(server.treeState);
      }
    });
  }
});

/**
 * A stream in xerial's format: header, then blocks of literals and, for runs, overlapping copies.
 */
function snappyOf(plain: Buffer): Buffer {
  const blocks: Buffer[] = [Buffer.from("82534e4150505900" + "00000001" + "00000001", "hex")];
  for (let at = 0; at < plain.length; at += 1000) {
    const block = snappyBlock(plain.subarray(at, at + 1000));
    const length = Buffer.alloc(4);
    length.writeUInt32BE(block.length);
    blocks.push(length, block);
  }
  return Buffer.concat(blocks);
}

function snappyBlock(plain: Buffer): Buffer {
  const out: number[] = [(plain.length & 0x7f) | 0x80, plain.length >> 7];

  for (let at = 0; at < plain.length;) {
    let run = 1;
    while (run < 11 && plain[at + run] === plain[at]) run++;

    if (at > 0 && run >= 4 && plain[at - 1] === plain[at]) {
      out.push(((run - 4) << 2) | 1, 1);
      at += run;
    } else if (at === 0) {
      const literal = Math.min(70, plain.length);
      out.push(60 << 2, literal - 1, ...plain.subarray(0, literal));
      at += literal;
    } else {
      out.push(0, plain[at]!);
      at += 1;
    }
  }

  return Buffer.from(out);
}
