import { expect, test } from "vitest";
import { deleteBody, SESSION, Txns } from "../../../harness/fixtures/tree-txns.ts";
import { Database } from "./database.ts";

test("a listing of ephemeral nodes skips those that are deleted meanwhile, and ends when the tree is emptied", () => {
  const database = new Database({});
  const txns = new Txns();
  for (const path of ["/a", "/b", "/c", "/d"]) {
    database.apply(txns.create(path, "", { ephemeral: true }));
  }

  const nodes = database.owned.nodesOf(SESSION);
  expect(database.tree.path(nodes.next().value)).toBe("/d");

  for (const path of ["/d", "/c"]) database.apply(txns.of(deleteBody(path)));
  database.apply(txns.create("/other"));
  expect(database.tree.path(nodes.next().value)).toBe("/b");

  database.owned.reset();
  expect(nodes.next().done).toBe(true);
});
