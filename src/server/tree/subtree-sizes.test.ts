import { expect, test } from "vitest";
import { Txns } from "../../../harness/fixtures/tree-txns.ts";
import { Computed, printJson } from "../admin/json.ts";
import { Database } from "./database.ts";
import { isVisibleToAll, largestSubtrees, type SubtreeSearch } from "./subtree-sizes.ts";

/** /app/many has 3000 empty children, and /app/large has one child with 100,000 bytes. */
function filled() {
  const database = new Database();
  const txns = new Txns();
  const many = Array.from({ length: 3000 }, (_, i) => `/app/many/${i}`);
  for (const path of ["/app", "/app/large", "/app/many", ...many]) {
    database.apply(txns.create(path, ""));
  }
  database.apply(txns.create("/app/large/blob", "x".repeat(100_000)));
  return { database, txns, many };
}

function finish(search: SubtreeSearch) {
  for (;;) {
    const { done, value } = search.next();
    if (done) return value;
  }
}

test("subtrees are ranked by their bytes and by their nodes, down to the given depth", () => {
  const { byBytes, byNodes, total } = finish(largestSubtrees(filled().database, "/app", 1))!;

  expect(byBytes.map(({ path }) => path)).toEqual(["/app/large", "/app/many"]);
  expect(byNodes.map(({ path }) => path)).toEqual(["/app/many", "/app/large"]);
  expect(byBytes[0]).toEqual({ path: "/app/large", nodes: 2, bytes: 10 + 15 + 100_000 });
  expect(total.nodes).toBe(3004);
});

test("a subtree may be deleted during the search, and its handles reused", () => {
  const { database, txns, many } = filled();
  const search = largestSubtrees(database, "/app", 5);
  expect(search.next().done).toBe(false);

  for (const path of [...many, "/app/many"]) database.apply(txns.delete(path));
  for (const path of many) database.apply(txns.create(path.replace("/app/many/", "/other"), ""));

  const { byBytes, byNodes, total } = finish(search)!;
  expect(byBytes[0]?.path).toBe("/app/large");
  expect([...byBytes, ...byNodes].filter(({ path }) => !path.startsWith("/app/"))).toEqual([]);
  expect(total.nodes).toBeLessThan(1010);
});

test("the search gives up if the whole tree is replaced", () => {
  const { database } = filled();
  const search = largestSubtrees(database, "/", 3);
  search.next();

  database.store.reset();
  expect(finish(search)).toBeNull();
});

test("an answer that nobody reads to its end releases its cursor", () => {
  const { database } = filled();
  function* searching() {
    yield* largestSubtrees(database, "/", 3);
    return null;
  }
  const answer = printJson(new Computed(searching()));
  answer.next();
  expect(database.store.cursors).toHaveLength(1);

  answer.return(undefined);
  expect(database.store.cursors).toHaveLength(0);
});

test("nodes that an ACL hides are counted, but not named", () => {
  const { database, txns } = filled();
  database.apply(txns.setAcl("/app", [{ perms: 31, scheme: "digest", id: "a:b" }], 1));

  const { byNodes } = finish(largestSubtrees(database, "/", 5))!;
  expect(byNodes.filter(({ path }) => path.startsWith("/app"))).toMatchObject([
    { path: "/app", nodes: 3004 },
  ]);
  expect(isVisibleToAll(database.tree, "/app")).toBe(true);
  expect(isVisibleToAll(database.tree, "/app/large/blob")).toBe(false);
});
