/** The values of a `TreeCache`. What it does after lost connections is in recipes.test.ts. */
import { expect, test } from "vitest";
import { z } from "zod";
import { TestEnsemble } from "../../testing/index.ts";
import { InvalidValue } from "../index.ts";
import { TreeCache } from "./index.ts";

const Route = z.object({ port: z.number() });
const tree = { "/routes/web": '{"port":80}' };

test("a cache decodes its nodes in each format, and a parent without data fits any schema", async (t) => {
  const zk = (await TestEnsemble.for(t, { tree })).connect();
  const values = (cache: TreeCache<unknown>) =>
    ["/routes", "/routes/web"].map((path) => cache.get(path)!.value);

  expect(values(await TreeCache.of(zk, "/routes"))).toEqual(["", '{"port":80}']);
  expect(values(await TreeCache.of(zk, "/routes", { as: "bytes" }))).toEqual([
    Buffer.alloc(0),
    Buffer.from('{"port":80}'),
  ]);
  expect(values(await TreeCache.of(zk, "/routes", { as: "json" }))).toEqual([
    undefined,
    { port: 80 },
  ]);

  const typed = await TreeCache.of(zk, "/routes", { as: Route });
  expect(values(typed)).toEqual([undefined, { port: 80 }]);
});

test("with onInvalid, invalid data is reported once, and the cache goes on", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree });
  const zk = ensemble.connect();
  const invalid: (string | null)[] = [];
  const cache = await TreeCache.of(zk, "/routes", {
    as: Route.refine(async ({ port }) => port > 0),
    onInvalid: ({ path }) => invalid.push(path),
  });
  const changes = cache.changes();

  await zk.setData("/routes/web", '{"port":0}');
  expect((await changes.next()).value).toMatchObject({
    type: "changed",
    node: { data: Buffer.from('{"port":0}'), value: undefined },
  });

  // After a reconnect, the cache reads the invalid node again.
  await ensemble.drop(zk);
  await ensemble.fill({ "/routes/web/admin": '{"port":81}' });
  expect((await changes.next()).value).toMatchObject({ node: { value: { port: 81 } } });
  expect(invalid).toEqual(["/routes/web"]);
});

test("without onInvalid, invalid data ends the cache", async (t) => {
  const zk = (await TestEnsemble.for(t, { tree })).connect();
  const cache = await TreeCache.of(zk, "/routes", { as: Route });
  const changes = cache.changes();

  await zk.setData("/routes/web", "no JSON");

  await expect(changes.next()).rejects.toThrow(InvalidValue);
  expect(cache.lost.reason).toBeInstanceOf(InvalidValue);
  for (const read of [() => cache.get("/routes/web"), () => cache.size, () => cache.entries()]) {
    expect(read).toThrow(InvalidValue);
  }
  await expect(TreeCache.of(zk, "/routes", { as: Route })).rejects.toThrow(InvalidValue);
});
