import { describe, expect, test } from "vitest";
import { createTxn, StorageHarness } from "../../../../harness/in-memory/storage-harness.ts";

const RECORD_BYTES = 13 + createTxn(1).entry.length;
/** Offset in log.1 of the record of a txn made by `createTxn`. */
const recordAt = (zxid: number) => 16 + (zxid - 1) * RECORD_BYTES;

describe("settings do not influence what counts as damage:", () => {
  const MIB = 2 ** 20;
  /** Three small txns, one of 20 MiB, and one more small one. */
  function withLongRecord(
    change: (log: Buffer, at: number) => Buffer = (log) => log,
  ): StorageHarness {
    const server = StorageHarness.fresh();
    server.logDurably(1, 3);
    server.logDurably(4, 4, 20 * MIB);
    const log = Buffer.from(server.disk.files("log").get("log.1")!);
    server.disk.put("log", "log.1", change(log, recordAt(4)));
    return server.restarted();
  }

  test("a record longer than any limit is read", () => {
    const server = withLongRecord();
    expect(server.lastZxid).toBe(4);
    expect(server.failure).toBeUndefined();
  });

  test("an incomplete long record at the end is removed, however long it is", () => {
    for (const left of [13, 25, 31, 100, 17 * MIB, 20 * MIB]) {
      const server = withLongRecord((log, at) => log.subarray(0, at + left));
      expect(server.lastZxid).toBe(3);
      expect(server.loggedCodes).toContain("TORN_RECORD");
    }
  });

  test("a damaged record prevents the start; the failure says how far the history is whole", () => {
    const server = withLongRecord((log, at) => {
      log[at + MIB]! ^= 1;
      return log;
    });
    expect(server.failure).toBe(`CORRUPT_RECORD log/log.1 ${recordAt(4)}`);
    expect(server.last("STORAGE_FAILED")?.wholeUpTo).toBe(3);
  });
});
