/** What a restored tree says of itself, and of the history that it comes from. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { Txns } from "../../../harness/fixtures/tree-txns.ts";
import { directoryOn } from "../../../harness/in-memory/data-directories.ts";
import { makeZxid } from "../../../spec/vocabulary.ts";
import { FakeDisk, LOSES_UNSYNCED } from "../../testing/host/fake-disk.ts";
import { Database } from "../tree/database.ts";
import { lastChangeIn, originWithoutEpochFile } from "./history-end.ts";
import { run } from "./job.ts";
import { beginHistory } from "./new-history.ts";

function restore(database: Database, epoch = 1000): Promise<void> {
  const { disk } = directoryOn(new FakeDisk({ random: LOSES_UNSYNCED }));
  const environment = { monotonicMs: () => 0, wallMs: () => 0, random: () => 0 };
  const job = beginHistory({ disk, database, zxid: makeZxid(epoch, 0), environment });
  return new Promise((resolve, reject) => run(job, resolve, reject));
}

async function checksumOf({ data = "x", reader = "ann", limit = "count=1" }): Promise<number> {
  const database = new Database();
  const txns = new Txns();
  database.apply(txns.create("/a", data, { acl: [{ perms: 1, scheme: "sasl", id: reader }] }));
  database.apply(txns.create("/zookeeper/quota/a"));
  database.apply(txns.create("/zookeeper/quota/a/zookeeper_limits", limit));

  await restore(database);
  return database.tree.ctime(database.tree.get("/zookeeper/quota")!);
}

test("two restores of one tree have the same stamp", async () => {
  expect(await checksumOf({})).toBe(await checksumOf({}));
});

test.for([{ data: "y" }, { reader: "bob" }, { limit: "count=2" }])(
  "the restore of a tree with %o has another stamp",
  async (difference) => expect(await checksumOf(difference)).not.toBe(await checksumOf({})),
);

test("without epoch files, a tree counts as restored until a leader begins an epoch", async () => {
  const database = new Database();
  await restore(database, 1000);

  expect(originWithoutEpochFile(database.tree, makeZxid(1000, 4))).toBe("restored");
  expect(originWithoutEpochFile(database.tree, makeZxid(1001, 1))).toBe("ensemble");
});

/** A missing node is created, and an existing one is written or deleted. */
const change = fc.record({
  path: fc.constantFrom("/a", "/b", "/dir/a", "/dir/b", "/zookeeper/quota/a"),
  ephemeral: fc.boolean(),
  deletes: fc.boolean(),
});

test("a tree shows its last change after any number of restores", async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(change), async (changes) => {
      const database = new Database();
      const txns = new Txns();
      database.apply(txns.create("/dir"));

      for (const { path, ephemeral, deletes } of changes) {
        if (database.tree.get(path) === undefined) {
          database.apply(txns.create(path, "", { ephemeral }));
        } else {
          database.apply(deletes ? txns.delete(path) : txns.setData(path, "x", 1));
        }
      }
      const { zxid, timeMs } = lastChangeIn(database.tree).stamp!;

      for (const epoch of [1000, 2000]) {
        await restore(database, epoch);
        const expected = { stamp: { zxid, timeMs }, upTo: txns.zxid };
        expect(lastChangeIn(database.tree)).toMatchObject(expected);
      }
    }),
  );
});
