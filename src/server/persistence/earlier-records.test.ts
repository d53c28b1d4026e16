import { expect, test } from "vitest";
import { StorageHarness } from "../../../harness/in-memory/storage-harness.ts";
import { type Lineage, lastUpTo } from "../../../spec/ensemble/lineage.ts";
import { ZERO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { EPOCH_ENDS_FILE, withEpochEnds } from "./earlier-records.ts";
import { run } from "./job.ts";

/** Commit 86513cce wrote it for the snapshot 0x200000036. Epoch 1 has ended at 0x100000003. */
const EPOCH_ENDS = Buffer.from(
  "0ce50062000000200000000200000036" +
    "00000000000000000000000100000001" +
    "00000001000000030000000200000001",
  "hex",
);

const LOST_TXN = 0x1_0000_0006 as Zxid;

test.for([
  ["its own snapshot", 0x2_0000_0036, 0x1_0000_0003],
  ["a later snapshot, after which the server was stopped at once", 0x2_0000_003e, 0x1_0000_0003],
  ["an earlier snapshot of that epoch", 0x2_0000_0010, 0x1_0000_0003],
  ["no snapshot of another epoch, which may be a restore", 0x3_0000_0000, LOST_TXN],
] as const)("the ends of epochs apply to %s", ([, zxid, lastOfFirstEpoch]) => {
  const server = StorageHarness.fresh();
  server.disk.put("snap", EPOCH_ENDS_FILE, EPOCH_ENDS);

  const snapshot = zxid as Zxid;
  let lineage: Lineage = {
    periods: [{ writer: "unknown", first: ZERO_ZXID, last: snapshot, id: "" }],
    lastChange: snapshot,
    lastTxnId: null,
  };
  run(
    withEpochEnds(server.storage.disk, lineage, snapshot),
    (refined) => {
      lineage = refined;
    },
    ({ failure }) => expect.unreachable(failure.message),
  );
  server.settle();

  expect(lastUpTo(lineage, LOST_TXN)).toBe(lastOfFirstEpoch);
});
