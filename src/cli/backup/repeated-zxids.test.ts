/**
 * Apache ZooKeeper 3.9 logs a write that it cannot decode as an error with the zxid of the txn
 * before it. These tests put such records at every place of a short history, also at the beginning
 * of a log and right after a snapshot, and give the files to each of their readers.
 */
import { describe, expect, test } from "vitest";
import { directoryOn } from "../../../harness/in-memory/data-directories.ts";
import {
  createTxn,
  fingerprint,
  StorageHarness,
  type TestTxn,
  testTxn,
  treeAfter,
} from "../../../harness/in-memory/storage-harness.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { logHeader, writeRecord } from "../../server/persistence/log/log-format.ts";
import { FakeDisk, LOSES_UNSYNCED } from "../../testing/host/fake-disk.ts";
import { Backup } from "./backup.ts";

const STANDALONE = { epochFiles: false };
const TXNS = [1, 2, 3, 4].map((zxid) => createTxn(zxid));
const WHOLE_TREE = treeAfter(TXNS.map(({ txn }) => txn));

const emptyDisk = () => new FakeDisk({ random: LOSES_UNSYNCED });
const errorAt = (zxid: number) =>
  testTxn(zxid, { type: OpCode.error, err: ErrorCode.MARSHALLINGERROR });

/** A disk with these logs in Apache's form, and with one snapshot, of the first txns. */
function diskWith(logs: readonly (readonly TestTxn[])[], snapshotAt: number): FakeDisk {
  const writer = StorageHarness.fresh(STANDALONE);
  writer.logDurably(1, snapshotAt);
  writer.takeSnapshot();

  const disk = emptyDisk();
  const snapshot = `snapshot.${snapshotAt}`;
  disk.put("snap", snapshot, writer.disk.files("snap").get(snapshot)!);

  for (const txns of logs) {
    const log = new JuteWriter();
    log.raw(logHeader());
    for (const { entry } of txns) writeRecord(log, entry);
    disk.put("log", `log.${txns[0]!.zxid}`, log.take());
  }
  return disk;
}

const CASES = [2, 3, 4].flatMap((repeated) =>
  [1, 2, 3, 4].flatMap((snapshotAt) =>
    [false, true].map((beginsLog) => ({ repeated, snapshotAt, beginsLog })),
  ),
);

describe.for(CASES)("zxid $repeated repeats, snapshot.$snapshotAt, new log: $beginsLog", (it) => {
  const before = TXNS.slice(0, it.repeated);
  const after = [errorAt(it.repeated), errorAt(it.repeated), ...TXNS.slice(it.repeated)];
  const disk = () =>
    diskWith(it.beginsLog ? [before, after] : [[...before, ...after]], it.snapshotAt);

  test("a server starts with every txn, and can go on", () => {
    const server = StorageHarness.started(disk(), STANDALONE);
    expect(server.failure).toBeUndefined();
    expect(server.treeState).toBe(WHOLE_TREE);

    server.logDurably(5, 5);
    expect(server.restarted(STANDALONE).treeState).toBe(server.treeState);
  });

  test("a backup has every txn, also after a second pass", async () => {
    const source = directoryOn(disk());
    const target = directoryOn(emptyDisk());
    for (let passes = 0; passes < 2; passes++) {
      const aside = () => directoryOn(emptyDisk());
      await new Backup({ source, target, aside, logger: () => {} }).pass();
    }

    expect(fingerprint((await target.treeAt(null)).database)).toBe(WHOLE_TREE);
  });

  test("a restore has every txn", async () => {
    const { database } = await directoryOn(disk()).treeAt(null);
    expect(fingerprint(database)).toBe(WHOLE_TREE);
  });
});

test("any other txn with a repeated zxid is damage", () => {
  const disk = diskWith([[...TXNS, createTxn(4)]], 1);
  expect(StorageHarness.started(disk, STANDALONE).failure).toContain("LOG_GAP");
});

test("such an error with a zxid of its own is a txn, also at the beginning of a log", () => {
  const disk = diskWith([TXNS, [errorAt(5), createTxn(6)]], 4);
  expect(StorageHarness.started(disk, STANDALONE).replayed).toEqual([5, 6]);
});
