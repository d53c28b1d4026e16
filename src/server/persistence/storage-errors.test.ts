/**
 * Whichever disk operation of a task fails, the task says so or is complete, and the next start has
 * all that it must.
 */
import { expect, test } from "vitest";
import {
  createTxn,
  StorageHarness,
  treeAfter,
} from "../../../harness/in-memory/storage-harness.ts";
import type { Epoch, Zxid } from "../../../spec/vocabulary.ts";

const LAST = 11;
const upTo = (last: number) => Array.from({ length: last }, (_, at) => at + 1);

interface Task {
  readonly name: string;
  begin(server: StorageHarness): void;
  /** The last txn afterwards. */
  readonly last: number;
  /** A task whose failure is only logged has none. */
  readonly fact?: "RECOVERED" | "SNAPSHOT_TAKEN" | "EPOCH_WRITTEN" | "LOG_APPENDED";
}

const TASKS: readonly Task[] = [
  { name: "a recovery", begin: ({ storage }) => storage.recover(), last: LAST, fact: "RECOVERED" },
  { name: "a snapshot", begin: ({ storage }) => storage.snapshots.request(), last: LAST },
  { name: "a purge", begin: ({ storage }) => storage.purge(), last: LAST },
  {
    name: "an epoch",
    begin: ({ storage }) => storage.epochs.writeEpoch("acceptedEpoch", 1 as Epoch),
    last: LAST,
    fact: "EPOCH_WRITTEN",
  },
  {
    name: "an append",
    begin: (server) => {
      server.log(LAST + 1, LAST + 9, 100);
      server.storage.log.flush();
    },
    last: LAST + 9,
    fact: "LOG_APPENDED",
  },
  ...upTo(LAST).flatMap((last): Task[] => [
    {
      name: `TRUNC to ${last}`,
      begin: ({ storage }) => storage.truncate(last as Zxid),
      last,
      fact: "RECOVERED",
    },
    {
      name: `SNAP at ${last}`,
      begin: ({ storage, database }) => {
        database.clear();
        for (const zxid of upTo(last)) database.apply(createTxn(zxid).txn);
        storage.snapshots.storeReceivedTree();
      },
      last,
      fact: "SNAPSHOT_TAKEN",
    },
  ]),
];

/** Snapshots at 0, 2, 4, 6 and 8; the last log has 9 to 11. */
function serverWithHistory(): StorageHarness {
  const server = StorageHarness.fresh();
  for (let from = 1; from < 9; from += 2) {
    server.logDurably(from, from + 1);
    server.takeSnapshot();
  }
  server.logDurably(9, LAST);
  server.facts.length = 0;
  return server;
}

test.each(TASKS)("$name", ({ begin, last, fact }) => {
  for (let failing = 0, operations = 1; failing <= operations; failing++) {
    const server = serverWithHistory();
    let asked = 0;
    server.disk.fault = () => (asked++ === failing ? { code: "EIO" } : null);
    begin(server);
    server.settle();
    operations = asked;
    server.disk.fault = null;

    const description = `operation ${failing} of ${operations} fails`;
    const isComplete = fact === undefined || server.last(fact) !== undefined;
    expect(isComplete, description).toBe(server.failure === undefined);
    if (failing >= operations) {
      expect(server.failure).toBeUndefined();
      expect(server.storage.isQuiet).toBe(true);
    }
    if (!isComplete) {
      const effects = server.effects.length;
      begin(server);
      expect(server.effects.length, `${description}, and nothing follows`).toBe(effects);
    }

    const again = server.restarted();
    expect(again.failure, description).toBeUndefined();
    if (isComplete) expect(again.lastZxid, description).toBe(last);
    expect(again.lastZxid, description).toBeGreaterThanOrEqual(Math.min(last, LAST));
    expect(again.treeState, description).toBe(
      treeAfter(upTo(again.lastZxid!).map((zxid) => createTxn(zxid, zxid > LAST ? 100 : 8).txn)),
    );
  }
});

test("a snapshot that is postponed leaves no file, and is due again with the next txn", () => {
  const server = serverWithHistory();
  const before = server.names("snap");
  server.storage.snapshots.request();
  server.storage.snapshots.postpone();
  server.logDurably(LAST + 1, LAST + 1);
  expect(server.names("snap")).toEqual(before);
  expect(server.storage.snapshots.isDue).toBe(true);
});
