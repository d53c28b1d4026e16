/** `restore --at` on the files of a server that was busy or away. */
import { expect, test } from "vitest";
import type { Zxid } from "../../spec/vocabulary.ts";
import { lookInto } from "../../src/testing/support/data-directories.ts";
import { World } from "./scenario-ensemble.ts";

const disk = { minDelayMs: 1, maxDelayMs: 1 };
const READ_ONLY = [{ perms: 1, scheme: "world", id: "anyone" }];

test.each([
  ["delete", true],
  ["delete", false],
  ["setACL", false],
])("a snapshot that shows a later %s is passed over (digests: %s)", async (accident, digests) => {
  const world = new World({
    seed: 1,
    servers: 3,
    tickTimeMs: 200,
    config: `digest.enabled=${digests}`,
    disk,
  });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  const server = world.server(3);
  const { database } = server.server!;
  const zk = world.client({ servers: "s3:2181" });
  const paths = Array.from({ length: 600 }, (_, at) => `/n${at}`);
  await world.get(paths.reduce((all, path) => all.create(path, "old"), zk.transaction()).commit());
  await world.run(100);
  const before = database.lastProcessedZxid;
  // The snapshot takes a millisecond for each node.
  database.sliceBytes = 1;
  server.input({ type: "SNAPSHOT_ORDERED" });
  await world.run(20);
  if (accident === "setACL") {
    await world.get(Promise.all(paths.map((path) => zk.setAcl(path, READ_ONLY))));
  } else {
    await world.get(paths.reduce((all, path) => all.delete(path), zk.transaction()).commit());
  }
  await world.run(2000);

  const directory = lookInto(server.disk);
  const { tree } = (await directory.treeAt(before)).database;
  expect(
    paths.filter((path) => tree.get(path) === undefined || tree.aversion(tree.get(path)!) > 0),
  ).toEqual([]);
  expect(await directory.treeAt(null)).toMatchObject({
    snapshot: `snapshot.${before.toString(16)}`,
    remarks: [],
  });
});

test("before a snapshot from a later leader, the last txns are doubtful, and the moments in the gap unknown", async () => {
  const timeouts = { tickTimeMs: 50, syncLimit: 4, initLimit: 40 };
  const world = new World({ seed: 1, servers: 3, ...timeouts, config: "commitLogCount=1", disk });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  const { member, storage } = world.server(3).server!;
  const early = world.client({ servers: "s3:2181", timeoutMs: 1000 });
  await world.get(early.create("/a"));
  for (const other of ["s1", "s2"]) {
    world.network.cut("s3", other);
    world.network.cut(other, "s3");
  }
  early.create("/never-committed").catch(() => {});
  expect(
    await world.until(
      () => member.peer.matches("looking") && world.leader()?.name === "s2",
      10_000,
    ),
  ).toBe(true);
  const uncommitted = storage.durable;
  const zk = world.client({ servers: "s2:2181", timeoutMs: 1000 });
  for (let count = 0; count < 20; count++) await world.get(zk.setData("/a", "missed"));
  const missed = await world.get(zk.setData("/a", "missed"));
  Object.defineProperty(world.server(2).server!.replica, "mostLogBytes", { value: 1 });
  world.network.heal();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  const logged = await world.get(zk.setData("/a", "logged"));
  await world.get(zk.setData("/a", "last"));
  await world.run(100);

  const codesAt = async (id: number, zxid: number) =>
    (await lookInto(world.server(id).disk).treeAt(zxid as Zxid)).remarks.map(
      ({ data }) => data?.["code"],
    );
  expect(await codesAt(3, uncommitted)).toEqual(["MAYBE_UNCOMMITTED"]);
  expect(await codesAt(3, Number(logged.mzxid))).toEqual([]);
  expect(await codesAt(2, uncommitted - 1)).toEqual([]);
  await expect(lookInto(world.server(3).disk).lastZxidBy(Number(missed.mtime))).rejects.toThrow(
    "have a gap",
  );
  expect(await lookInto(world.server(2).disk).lastZxidBy(Number(missed.mtime))).toBe(
    Number(missed.mzxid),
  );
});
