/**
 * A server that lost its disk, with db.autocreate=false, until it has acknowledged a leader's
 * history.
 */
import { describe, expect, test } from "vitest";
import { createTxn, StorageHarness } from "../../../harness/in-memory/storage-harness.ts";
import { FakeDisk } from "../../testing/host/fake-disk.ts";
import { Random } from "../../testing/random.ts";

describe("a server that lost its history and received a leader's snapshot", () => {
  const SYNCED = 0x100000005;

  /** The snapshot of a synchronization is on disk, but NEWLEADER was not acknowledged. */
  function synchronized(): StorageHarness {
    const server = StorageHarness.fresh({ autoCreate: false });
    server.storage.epochs.writeEpoch("acceptedEpoch", 2 as never);
    server.database.apply(createTxn(SYNCED).txn);
    server.storage.snapshots.storeReceivedTree();
    server.settle();
    expect(server.last("SNAPSHOT_TAKEN")).toEqual({
      type: "SNAPSHOT_TAKEN",
      reason: "received",
      zxid: SYNCED,
    });
    return server;
  }

  const recoveredEpoch = (server: StorageHarness) => server.last("RECOVERED")?.currentEpoch;

  test("remembers that it has not acknowledged any history", () => {
    const again = synchronized().restarted({ autoCreate: false });
    expect(again.last("RECOVERED")).toEqual({
      type: "RECOVERED",
      truncatedTo: null,
      lastZxid: SYNCED,
      currentEpoch: -1,
      acceptedEpoch: 2,
    });
    expect(recoveredEpoch(again.restarted({ autoCreate: false }))).toBe(-1);
  });

  test("remembers this even if writing currentEpoch was interrupted", () => {
    const server = synchronized();
    server.disk.put("snap", "currentEpoch.tmp", Buffer.from("2"));
    const again = server.restarted({ autoCreate: false });
    expect(recoveredEpoch(again)).toBe(-1);
    expect(again.names("snap")).not.toContain("currentEpoch.tmp");
  });

  test("can vote again once currentEpoch is written", () => {
    const server = synchronized();
    server.storage.epochs.writeEpoch("currentEpoch", 2 as never);
    server.settle();
    expect(recoveredEpoch(server.restarted({ autoCreate: false }))).toBe(2);
  });

  test("has no epoch with db.autocreate either, although it is no longer empty", () => {
    expect(recoveredEpoch(synchronized().restarted({ autoCreate: true }))).toBe(0);
  });

  test("can vote with the file `initialize`, but has no epoch", () => {
    const marked = synchronized();
    marked.disk.put("data", "initialize", Buffer.alloc(0));
    expect(recoveredEpoch(marked.restarted({ autoCreate: false }))).toBe(0);
  });
});

test("continues in a directory that Apache ZooKeeper had found empty", () => {
  for (const autoCreate of [false, true]) {
    const disk = new FakeDisk({ random: new Random(1) });
    for (const file of ["acceptedEpoch", "currentEpoch"]) disk.put("snap", file, Buffer.from("-1"));
    const server = StorageHarness.started(disk, { autoCreate });
    expect(server.failure).toBeUndefined();
    const epoch = autoCreate ? 0 : -1;
    expect(server.last("RECOVERED")).toMatchObject({
      lastZxid: epoch,
      currentEpoch: epoch,
      acceptedEpoch: 0,
    });
  }
});

test("lastCommitted follows every commit at first, and a long burst with fewer writes", () => {
  const server = StorageHarness.fresh();
  const commit = (zxid: number): number => {
    server.storage.log.markCommitted(zxid as never);
    server.logDurably(zxid, zxid);
    server.storage.log.flush();
    server.settle();
    return Number.parseInt(String(server.disk.files("log").get("lastCommitted")), 16);
  };

  for (let zxid = 1; zxid <= 500; zxid++) expect(commit(zxid)).toBe(zxid);
  for (let zxid = 501; zxid < 600; zxid++) expect(commit(zxid)).toBeLessThan(505);

  server.storage.log.catchUpMark();
  expect(commit(600)).toBe(600);
  expect(commit(601)).toBe(600);

  server.msPerClockRead = 100;
  expect(commit(602)).toBe(602);
});

test("a server that keeps no log writes no file for a leader's tree", () => {
  const server = StorageHarness.fresh({ logsTxns: false });
  const files = server.names("snap");
  server.database.apply(createTxn(5).txn);

  server.storage.snapshots.storeReceivedTree();
  server.settle();

  expect(server.last("SNAPSHOT_TAKEN")).toMatchObject({ reason: "received", zxid: 5 });
  expect(server.names("snap")).toEqual(files);
});
