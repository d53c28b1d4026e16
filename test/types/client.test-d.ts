/** The types that the client infers for its users. */
import * as S from "effect/Schema";
import { expectTypeOf, test } from "vitest";
import { z } from "zod";
import type { ZooKeeper } from "../../src/client/index.ts";
import { type Lease, TreeCache } from "../../src/client/recipes/index.ts";

declare const zk: ZooKeeper;
declare const lease: Lease;

const ofZod = z.object({ port: z.number() });
const ofEffect = S.toStandardSchemaV1(S.Struct({ port: S.Number }));

test("a value has the type of its schema", async () => {
  expectTypeOf((await zk.get("/a", { as: ofZod })).value.port).toBeNumber();
  expectTypeOf((await zk.get("/a", { as: ofEffect })).value.port).toBeNumber();

  // @ts-expect-error: the port is a number
  await zk.set("/a", { port: "x" }, { as: ofZod });
  // @ts-expect-error: the port is a number
  await zk.set("/a", { port: "x" }, { as: ofEffect });
});

test("so has a value in a cache", async () => {
  const cache = await TreeCache.of(zk, "/routes", { as: ofZod });
  expectTypeOf(cache.get("/routes/web")?.value).toEqualTypeOf<{ port: number } | undefined>();
});

test("the client of a lease has no request that cannot be fenced", () => {
  expectTypeOf(lease.zk).not.toHaveProperty("setAcl");
});
