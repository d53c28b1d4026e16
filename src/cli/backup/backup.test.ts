import { describe, expect, test } from "vitest";
import {
  directoryOfRunningServer,
  directoryOn,
} from "../../../harness/in-memory/data-directories.ts";
import {
  createTxn,
  fingerprint,
  StorageHarness,
  treeAfter,
} from "../../../harness/in-memory/storage-harness.ts";
import { makeZxid, type Zxid } from "../../../spec/vocabulary.ts";
import { firstZxidAfter } from "../../server/persistence/new-history.ts";
import { FakeDisk } from "../../testing/host/fake-disk.ts";
import { Random } from "../../testing/random.ts";
import { Backup } from "./backup.ts";
import { writeNewDirectory } from "./restore.ts";

const range = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);
const treeOf = (...zxids: number[]) => treeAfter(zxids.map((zxid) => createTxn(zxid).txn));
const emptyDisk = () => new FakeDisk({ random: new Random(3) });
const CLOCK = { monotonicMs: () => 0, wallMs: () => 0, random: () => 0 };

function backupOf(server: StorageHarness, disk = emptyDisk()) {
  const told: unknown[] = [];
  const aside = emptyDisk();
  const backup = new Backup({
    source: directoryOfRunningServer(server.disk),
    target: directoryOn(disk),
    aside: () => directoryOn(aside),
    logger: ({ data }) => told.push(data?.["code"]),
  });
  const stateAt = async (zxid: number | null) =>
    fingerprint((await directoryOfRunningServer(disk).treeAt(zxid as Zxid)).database);
  return { disk, aside, told, pass: () => backup.pass(), stateAt };
}

describe("a backup", () => {
  test("follows its source and can restore the tree after every txn", async () => {
    const server = StorageHarness.fresh();
    const { pass, stateAt, told } = backupOf(server);
    expect(await pass()).toEqual({ txns: 0, snapshots: [], lastZxid: 0 });

    server.logDurably(1, 5);
    expect(await pass()).toEqual({ txns: 5, snapshots: [], lastZxid: 5 });

    server.logDurably(6, 7);
    server.takeSnapshot();
    server.logDurably(8, 9);
    expect(await pass()).toEqual({ txns: 4, snapshots: ["snapshot.7"], lastZxid: 9 });

    expect(await pass()).toEqual({ txns: 0, snapshots: [], lastZxid: 9 });

    for (const zxid of range(1, 9)) expect(await stateAt(zxid)).toBe(treeOf(...range(1, zxid)));
    expect(told).toEqual([]);
  });

  test("ends its logs with the zeros that other tools expect", async () => {
    const server = StorageHarness.fresh();
    const { pass, disk } = backupOf(server);

    for (const zxid of [1, 2]) {
      server.logDurably(zxid, zxid);
      await pass();
      expect(disk.files("log").get("log.1")!.subarray(-13).toString()).toBe("B".padEnd(13, "\0"));
    }
  });

  test("continues after a power failure at any moment", async () => {
    for (const seed of range(1, 25)) {
      const server = StorageHarness.fresh();
      server.logDurably(1, 4);

      const disk = new FakeDisk({ random: new Random(seed) });
      let left = seed;
      disk.fault = ({ type }) =>
        type !== "disk.write" || --left > 0 ? null : { code: "EIO", torn: true };

      for (const zxid of [5, 8]) {
        await backupOf(server, disk)
          .pass()
          .catch(() => {});
        server.logDurably(zxid, zxid + 2);
        server.takeSnapshot();
      }

      disk.crash();
      disk.fault = null;

      const again = backupOf(server, disk);
      await again.pass();
      expect(await again.stateAt(10)).toBe(treeOf(...range(1, 10)));
      expect(await again.stateAt(3)).toBe(treeOf(1, 2, 3));
    }
  });

  test("moves txns that the ensemble has discarded to a separate directory", async () => {
    const server = StorageHarness.fresh();
    server.storage.epochs.writeEpoch("acceptedEpoch", 2 as never);
    const { aside, pass, stateAt, told } = backupOf(server);
    server.logDurably(makeZxid(1, 1), makeZxid(1, 5));
    await pass();

    server.storage.truncate(makeZxid(1, 3));
    server.settle();

    // At this point it is not known that the last two txns are lost for good.
    expect((await pass()).txns).toBe(0);

    server.logDurably(makeZxid(2, 1), makeZxid(2, 2));
    expect(await pass()).toMatchObject({ txns: 2, lastZxid: makeZxid(2, 2) });
    expect(told).toEqual(["SOURCE_BEHIND", "COPY_CUT"]);

    expect(await directoryOfRunningServer(aside).lastZxid()).toBe(makeZxid(1, 5));
    expect(await stateAt(null)).toBe(server.treeState);
  });

  test("continues after a gap in the source's log, and reports which trees cannot be restored", async () => {
    const server = StorageHarness.fresh();
    const { pass, stateAt, told } = backupOf(server);
    server.logDurably(1, 3);
    await pass();

    // These txns came from a leader as a snapshot.
    for (const zxid of range(4, 8)) server.database.apply(createTxn(zxid).txn);
    server.storage.snapshots.storeReceivedTree();
    server.settle();
    server.logDurably(9, 10);

    expect(await pass()).toMatchObject({ txns: 2, lastZxid: 10 });
    expect(told).toEqual(["COPY_GAP"]);

    expect(await stateAt(10)).toBe(server.treeState);
    expect(await stateAt(3)).toBe(treeOf(1, 2, 3));
    expect(await stateAt(9)).toBe(treeOf(...range(1, 9)));
    await expect(stateAt(6)).rejects.toThrow(
      "There is no transaction 0x6 here; the last one before it is 0x3.",
    );
  });

  test("is not continued with the history of a different ensemble", async () => {
    const one = StorageHarness.fresh();
    const other = StorageHarness.fresh();
    one.logDurably(1, 5);
    const { disk, pass } = backupOf(one);
    await pass();
    for (const zxid of range(1, 6)) {
      const { entry } = createTxn(zxid);
      entry.writeUInt32BE(1, 24);
      other.storage.log.append(zxid as Zxid, entry);
    }
    other.storage.log.flush();
    other.settle();
    await expect(backupOf(other, disk).pass()).rejects.toThrow("transactions differ at 0x1.");

    // This one has only snapshot.0 in common with the copy, as every ensemble has.
    const later = StorageHarness.fresh();
    later.logDurably(makeZxid(1, 1), makeZxid(1, 3));
    const mistaken = backupOf(later, disk);
    await expect(mistaken.pass()).rejects.toThrow("transactions differ at 0x100000001.");
    expect(await mistaken.stateAt(null)).toBe(one.treeState);
  });
});

describe("a restored server", () => {
  const restored = async (from: FakeDisk, zxid: number, subtree = "/") => {
    const source = directoryOfRunningServer(from);
    const disk = emptyDisk();
    const { database } = await source.treeAt(zxid as Zxid);
    const first = firstZxidAfter(await source.lastZxid());

    await writeNewDirectory({
      database,
      subtree,
      zxid: first,
      target: directoryOn(disk),
      environment: CLOCK,
    });

    return StorageHarness.started(disk);
  };

  test("has the tree of that moment, in an epoch after all earlier ones", async () => {
    const server = StorageHarness.fresh();
    server.logDurably(makeZxid(4, 1), makeZxid(4, 6));
    const { disk, pass } = backupOf(server);
    await pass();

    const again = await restored(disk, makeZxid(4, 2));
    expect(again.last("RECOVERED")).toMatchObject({
      lastZxid: makeZxid(1004, 0),
      // It votes as a server that has never had a leader.
      currentEpoch: 0,
      acceptedEpoch: 1004,
    });
    expect(again.database.tree.childNames(again.database.tree.root).sort()).toEqual([
      "n400000001",
      "n400000002",
      "zookeeper",
    ]);
  });

  test("can be backed up to the same directory, which then contains both histories", async () => {
    const server = StorageHarness.fresh();
    server.logDurably(makeZxid(1, 1), makeZxid(1, 6));
    const { disk, pass } = backupOf(server);
    await pass();
    const again = await restored(disk, makeZxid(1, 2));
    again.storage.epochs.writeEpoch("acceptedEpoch", 1002 as never);
    again.logDurably(makeZxid(1002, 1), makeZxid(1002, 2));
    const continued = backupOf(again, disk);
    await continued.pass();
    expect(await continued.stateAt(null)).toBe(again.treeState);
    expect(await continued.stateAt(makeZxid(1, 6))).toBe(server.treeState);
  });

  test("can contain a single subtree", async () => {
    const server = StorageHarness.fresh();
    server.logDurably(1, 4);
    const { database } = await restored(server.disk, 3, "/n2");
    expect(database.tree.childNames(database.tree.root).sort()).toEqual(["n2", "zookeeper"]);
    await expect(restored(server.disk, 3, "/n4")).rejects.toThrow("The node /n4 did not exist");
  });
});
