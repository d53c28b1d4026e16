import { expect, test } from "vitest";
import { Txns } from "../../../harness/fixtures/tree-txns.ts";
import { makeZxid } from "../../../spec/vocabulary.ts";
import { Database } from "../tree/database.ts";
import { stampRestore } from "./history-end.ts";

function checksumOf({ data = "x", reader = "ann", limit = "count=1" }): number {
  const database = new Database();
  const txns = new Txns();
  database.apply(txns.create("/a", data, { acl: [{ perms: 1, scheme: "sasl", id: reader }] }));
  database.apply(txns.create("/zookeeper/quota/a"));
  database.apply(txns.create("/zookeeper/quota/a/zookeeper_limits", limit));

  stampRestore(database, makeZxid(1000, 0));
  return database.tree.ctime(database.tree.get("/zookeeper/quota")!);
}

test("two restores of one tree have the same stamp", () => {
  expect(checksumOf({})).toBe(checksumOf({}));
});

test.for([{ data: "y" }, { reader: "bob" }, { limit: "count=2" }])(
  "the restore of a tree with %o has another stamp",
  (difference) => expect(checksumOf(difference)).not.toBe(checksumOf({})),
);
