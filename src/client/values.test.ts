import * as S from "effect/Schema";
import { expect, test } from "vitest";
import { z } from "zod";
import { TestEnsemble } from "../testing/index.ts";
import { BadVersion, connect, InvalidValue, NodeExists, NoNode, READ_ACL } from "./index.ts";
import { followNode, joinGroup } from "./recipes/index.ts";

const SCHEMAS = {
  zod: z.object({ port: z.number() }),
  effect: S.toStandardSchemaV1(S.Struct({ port: S.Number })),
};

test.for(["zod", "effect"] as const)(
  "values are checked by a schema of %s, in both directions",
  async (name, t) => {
    const zk = (await TestEnsemble.for(t)).connect();
    const as = SCHEMAS[name];

    await zk.set("/app/config", { port: 80 }, { as });
    const { value } = await zk.get("/app/config", { as });
    expect(value).toEqual({ port: 80 });

    await expect(zk.set("/app/config", { port: "x" }, { as })).rejects.toThrow(
      /^Invalid value for \/app\/config: port: /,
    );
    expect((await zk.get("/app/config")).value).toBe('{"port":80}');

    await zk.setData("/app/config", "{");
    await expect(zk.get("/app/config", { as })).rejects.toBeInstanceOf(InvalidValue);
    await expect(followNode(zk, "/app/config", { as }).next()).rejects.toBeInstanceOf(InvalidValue);

    const onInvalid = () => void zk.setData("/app/config", '{"port":81}');
    expect((await followNode(zk, "/app/config", { as, onInvalid }).next()).value.value).toEqual({
      port: 81,
    });
  },
);

test("a schema of effect that was not converted is named as the mistake", async (t) => {
  const zk = (await TestEnsemble.for(t)).connect();
  expect(() => zk.set("/a", 1 as never, { as: S.Number as never })).toThrow(
    "Schema.toStandardSchemaV1",
  );
});

test("concurrent updates are all applied, and `set` with a version is refused after one", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3 });
  const zk = ensemble.connect();
  const other = ensemble.connect();

  const updates = [zk, other, zk, other].map((it) =>
    it.update("/a/n", (n = 0) => n + 1, { as: z.number() }),
  );
  expect((await Promise.all(updates)).sort()).toEqual([1, 2, 3, 4]);

  await expect(zk.set("/a/n", "0", { version: 0 })).rejects.toBeInstanceOf(BadVersion);

  const never = () => new Promise<string>(() => {});
  await expect(zk.with({ timeoutMs: 10 }).update("/a/n", never)).rejects.toMatchObject({
    name: "OperationTimeout",
  });
});

test("JSON.stringify accepts the Stat of every reply", async (t) => {
  const zk = (await TestEnsemble.for(t)).connect();
  const replies = [
    await zk.create2("/e", "", { ephemeral: true }),
    ...(await Promise.all([
      zk.exists("/e"),
      zk.getData("/e"),
      zk.getAcl("/e"),
      zk.getChildren2("/e"),
    ])),
    await zk.transaction().setData("/e", "").commit(),
    await zk.multiRead([{ type: "getData", path: "/e" }]),
  ];

  for (const reply of replies) {
    expect(JSON.stringify(reply)).toContain(`"ephemeralOwner":"0x${zk.sessionId.toString(16)}"`);
  }
});

test("nodes are created with their parents, and deleted with their children", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/a/mine": "" } });
  const zk = ensemble.connect();
  await zk.setAcl("/a", READ_ACL);

  const paths = ["x", "y", "z/deep"].map((name) => `/a/mine/b/c/${name}`);
  expect(await Promise.all(paths.map((path) => zk.create(path, "", { parents: true })))).toEqual(
    paths,
  );
  await expect(zk.create(paths[0]!, "", { parents: true })).rejects.toBeInstanceOf(NodeExists);

  await Promise.all([
    zk.deleteAll("/a/mine/b"),
    zk.deleteAll("/a/mine/b"),
    zk.deleteAll("/missing"),
  ]);
  expect(await ensemble.tree()).toEqual({ "/a": null, "/a/mine": "" });

  await expect(zk.deleteAll("/")).rejects.toThrow("The root cannot be deleted");

  const lost = connect(`${ensemble.connectString}/nowhere`);
  await expect(lost.create("/a/b", "", { parents: true })).rejects.toBeInstanceOf(NoNode);
});

test("many updates of one client take a few requests each, and a limit in the wrong place is refused", async (t) => {
  let requests = 0;
  const zk = (await TestEnsemble.for(t)).connect({ observer: { requested: () => requests++ } });
  await Promise.all(Array.from({ length: 100 }, () => zk.update("/n", (text = "") => `${text}x`)));
  expect((await zk.get("/n")).value.length).toBe(100);
  expect(requests).toBeLessThan(500);
  expect(() => zk.get("/n", { timeoutMs: 1 } as object)).toThrow("zk.with({ timeoutMs })");
  expect(() => zk.with({ signal: new AbortController() as never }).delete("/n")).toThrow(
    "signal must be an AbortSignal",
  );
});

test("deleteAll ends, one way or the other, on a tree that a registration keeps alive", async (t) => {
  const zk = (await TestEnsemble.for(t)).connect();
  await joinGroup(zk, "/a/group", "member");
  await zk.deleteAll("/a").catch((error) => expect(error.name).toBe("NotEmpty"));
});

test.for(["zod", "effect"] as const)(
  "an update does not remove a key that its schema of %s does not know",
  async (name, t) => {
    const stored = '{"port":80,"host":"a"}';
    const zk = (await TestEnsemble.for(t, { tree: { "/config": stored } })).connect();

    const update = zk.update("/config", () => ({ port: 81 }), { as: SCHEMAS[name] });
    await expect(update).rejects.toThrow("would remove host");
    expect((await zk.get("/config")).value).toBe(stored);
  },
);

test("an update may remove a key that it has seen, but no unknown key inside a list", async (t) => {
  const zk = (await TestEnsemble.for(t)).connect();
  const as = z.object({ note: z.string().optional(), servers: z.array(SCHEMAS.zod) });
  const removeNote = () =>
    zk.update(
      "/config",
      (config) => {
        delete config!.note;
        return config!;
      },
      { as },
    );

  await zk.set("/config", '{"note":"a","servers":[{"port":1}]}');
  expect(await removeNote()).toEqual({ servers: [{ port: 1 }] });

  await zk.set("/config", '{"servers":[{"port":1,"host":"a"}]}');
  await expect(removeNote()).rejects.toThrow("would remove servers.0.host");
});

test("data that is not UTF-8 is neither returned nor updated as text", async (t) => {
  const zk = (await TestEnsemble.for(t)).connect();
  const latin1 = Buffer.from("café", "latin1");
  await zk.set("/name", latin1);

  await expect(zk.get("/name")).rejects.toBeInstanceOf(InvalidValue);
  await expect(zk.update("/name", (name) => `${name}!`)).rejects.toBeInstanceOf(InvalidValue);
  expect((await zk.get("/name", { as: "bytes" })).value).toEqual(latin1);
});
