/** Servers that are restored from equal trees recognize each other by the id of the restore. */
import { expect, test } from "vitest";
import { Txns } from "../../../harness/fixtures/tree-txns.ts";
import { directoryOn } from "../../../harness/in-memory/data-directories.ts";
import { makeZxid } from "../../../spec/vocabulary.ts";
import { FakeDisk, LOSES_UNSYNCED } from "../../testing/host/fake-disk.ts";
import { Database } from "../tree/database.ts";
import { run } from "./job.ts";
import { beginHistory } from "./new-history.ts";

function restore(database: Database, epoch = 1000): Promise<void> {
  const { disk } = directoryOn(new FakeDisk({ random: LOSES_UNSYNCED }));
  const environment = { monotonicMs: () => 0, wallMs: () => 0, random: () => 0 };
  const job = beginHistory({ disk, database, zxid: makeZxid(epoch, 0), environment });
  return new Promise((resolve, reject) => run(job, resolve, reject));
}

async function checksumOf({ data = "x", reader = "ann", limit = "count=1" }): Promise<string> {
  const database = new Database();
  const txns = new Txns();
  database.apply(txns.create("/a", data, { acl: [{ perms: 1, scheme: "sasl", id: reader }] }));
  database.apply(txns.create("/zookeeper/quota/a"));
  database.apply(txns.create("/zookeeper/quota/a/zookeeper_limits", limit));

  await restore(database);
  return database.lineage.current.periods.at(-1)!.id;
}

test("two restores of one tree have the same id", async () => {
  expect(await checksumOf({})).toBe(await checksumOf({}));
});

test.for([{ data: "y" }, { reader: "bob" }, { limit: "count=2" }])(
  "the restore of a tree with %o has another id",
  async (difference) => expect(await checksumOf(difference)).not.toBe(await checksumOf({})),
);

test("the last change of a node is still known after several restores", async () => {
  const database = new Database();
  const change = new Txns().create("/a");
  database.apply(change);

  for (const epoch of [1000, 2000]) {
    await restore(database, epoch);
    expect(database.lineage.current.lastChange).toBe(change.zxid);
  }
});
