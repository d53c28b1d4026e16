/** Calls that only JavaScript can make. */
import { expect, test } from "vitest";
import { TestEnsemble } from "../testing/index.ts";
import * as recipes from "./recipes/index.ts";

type Calls = readonly (readonly [method: string, args: readonly unknown[], named: string])[];

const OPERATIONS: Calls = [
  ...[{ version: 7 }, null, "7", 0.5, Number.NaN, 2 ** 32, 7n].flatMap(
    (version): Calls => [
      ["delete", ["/a", version], "version"],
      ["setData", ["/a", "x", version], "version"],
      ["set", ["/a", "x", { version }], "version"],
      ["check", ["/a", version], "version"],
      ["multi", [[{ type: "delete", path: "/a", version }]], "version"],
    ],
  ),
  ["delete", [["/a"]], "path"],
  ["deleteAll", [], "path"],
  ["getData", ["/a", true], "watcher"],
  ["getChildren", ["/a", { watch: () => {} }], "watcher"],
  ["addWatch", ["/a", { recursive: true }], "watcher"],
  ["removeWatches", ["/a", () => {}], "type"],
  ["create", ["/b", "", 1], "options"],
  ["create", ["/b", "", []], "options"],
  ["create", ["/b", "", { ephemral: true }], "ephemral"],
  ["create", ["/b", "", { ephemeral: "false" }], "ephemeral"],
  ["create", ["/b", "", { acl: [{ perms: "r", scheme: "world", id: "anyone" }] }], "acl"],
  ["set", ["/a", "x", 7], "options"],
  ["get", ["/a", "json"], "options"],
  ["update", ["/a", "x"], "change"],
  ["update", ["/a", () => "x", { version: 7 }], "version"],
  ["multi", [[{ type: "remove", path: "/a" }]], "type"],
  ["multi", [[{ type: "create", path: "/b", ephemeral: true }]], "ephemeral"],
  ["multiRead", [[{ type: "delete", path: "/a" }]], "type"],
  ["with", [{ timeout: 5 }], "timeout"],
];

const RECIPES: Calls = [
  ["acquireLock", ["/b", 5000], "options"],
  ["acquireLock", ["/b", AbortSignal.abort()], "options"],
  ["acquireLock", [], "path"],
  ["acquireLocks", ["/b"], "paths"],
  ["withLock", ["/b", { timeoutMs: 5 }, () => {}], "work"],
  ["lead", ["/b", "", { selector: true }], "selector"],
  ["enqueue", ["/b", "", { timeout: 5 }], "timeout"],
];

test("a wrong argument is a TypeError that names it, and has no effect", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/a": "0" } });
  const zk = ensemble.connect();
  const lease = await recipes.acquireLock(zk, "/lock");
  const before = await ensemble.tree();
  const naming = (name: string) =>
    expect.objectContaining({ name: "TypeError", message: expect.stringContaining(name) });

  for (const client of [zk, lease.zk]) {
    for (const [method, args, named] of OPERATIONS) {
      expect(() => Reflect.get(client, method).apply(client, args), method).toThrow(naming(named));
    }
  }

  for (const [recipe, args, named] of RECIPES) {
    await expect(Reflect.get(recipes, recipe)(zk, ...args), recipe).rejects.toThrow(naming(named));
  }
  await expect(recipes.acquireLock(lease.zk as never, "/b")).rejects.toThrow(
    naming("the zk of a lease"),
  );

  await zk.sync("/");
  expect(await ensemble.tree()).toEqual(before);
});
