import { expect, test } from "vitest";
import { createTxn } from "../../../../harness/in-memory/storage-harness.ts";
import { makeZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { classifyTail, RECORD_HEAD_BYTES, RECORD_LENGTH_AT } from "./log-format.ts";

/** The beginning of a record that claims to have 20 MiB. */
function beginningOfLongRecord(zxid: Zxid): Buffer {
  const head = Buffer.alloc(RECORD_HEAD_BYTES);
  head.writeInt32BE(20 * 2 ** 20, RECORD_LENGTH_AT);
  return Buffer.concat([head, createTxn(zxid).entry]);
}

test.each([
  ["the next txn", makeZxid(2, 6), "torn"],
  ["the first txn of a later epoch", makeZxid(4, 1), "torn"],
  ["the last txn of a snapshot that is ahead of the log", makeZxid(2, 5), "torn"],
  ["an earlier txn of such a snapshot", makeZxid(1, 9), "torn"],
  ["a txn after a gap", makeZxid(2, 7), "corrupt"],
  ["the second txn of a later epoch", makeZxid(3, 2), "corrupt"],
  ["no txn", makeZxid(0, 0), "corrupt"],
])("an unusually long, incomplete record with the zxid of %s", (_, zxid, verdict) => {
  expect(classifyTail(beginningOfLongRecord(zxid), makeZxid(2, 5))).toBe(verdict);
});
