/** `restore --at` on the files of a server that was busy or away. */
import { expect, test } from "vitest";
import { directoryOfRunningServer } from "../../harness/in-memory/data-directories.ts";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import type { Zxid } from "../../spec/vocabulary.ts";

const disk = { minDelayMs: 1, maxDelayMs: 1 };
const READ_ONLY = [{ perms: 1, scheme: "world", id: "anyone" }];

test.each([
  ["delete", true],
  ["delete", false],
  ["setACL", false],
])("a snapshot that shows a later %s is passed over (digests: %s)", async (accident, digests) => {
  const ensemble = new ScenarioEnsemble({
    seed: 1,
    servers: 3,
    tickTimeMs: 200,
    config: `digest.enabled=${digests}`,
    disk,
  });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  const server = ensemble.server(3);
  const { database } = server.server!;

  const zk = ensemble.client({ servers: "s3:2181" });
  const paths = Array.from({ length: 600 }, (_, at) => `/n${at}`);
  await ensemble.get(
    paths.reduce((all, path) => all.create(path, "old"), zk.transaction()).commit(),
  );
  await ensemble.run(100);
  const before = database.lastProcessedZxid;

  // The snapshot takes a millisecond for each node.
  database.sliceBytes = 1;
  server.input({ type: "SNAPSHOT_ORDERED" });
  await ensemble.run(20);

  if (accident === "setACL") {
    await ensemble.get(Promise.all(paths.map((path) => zk.setAcl(path, READ_ONLY))));
  } else {
    await ensemble.get(paths.reduce((all, path) => all.delete(path), zk.transaction()).commit());
  }
  await ensemble.run(2000);

  const directory = directoryOfRunningServer(server.disk);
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
  const ensemble = new ScenarioEnsemble({
    seed: 1,
    servers: 3,
    ...timeouts,
    config: "commitLogCount=1",
    disk,
  });

  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  const { member, storage } = ensemble.server(3).server!;
  const early = ensemble.client({ servers: "s3:2181", timeoutMs: 1000 });
  await ensemble.get(early.create("/a"));

  for (const other of ["s1", "s2"]) {
    ensemble.network.cut("s3", other);
    ensemble.network.cut(other, "s3");
  }
  early.create("/never-committed").catch(() => {});
  await ensemble.until(
    () => member.peer.matches("looking") && ensemble.leader()?.name === "s2",
    10_000,
  );
  const uncommitted = storage.log.durable;

  const zk = ensemble.client({ servers: "s2:2181", timeoutMs: 1000 });
  for (let count = 0; count < 20; count++) await ensemble.get(zk.setData("/a", "missed"));
  const missed = await ensemble.get(zk.setData("/a", "missed"));

  // With this limit, the leader sends server 3 a snapshot instead of txns from its log.
  Object.defineProperty(ensemble.server(2).server!.replica, "maxLogBytes", { value: 1 });
  ensemble.network.heal();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  const logged = await ensemble.get(zk.setData("/a", "logged"));
  await ensemble.get(zk.setData("/a", "last"));
  await ensemble.run(100);

  const codesAt = async (id: number, zxid: number) =>
    (await directoryOfRunningServer(ensemble.server(id).disk).treeAt(zxid as Zxid)).remarks.map(
      ({ data }) => data?.["code"],
    );
  await expect(codesAt(3, uncommitted)).rejects.toThrow("not a part of the ensemble's history");
  expect(await codesAt(3, uncommitted - 1)).toEqual([]);
  expect(await codesAt(3, Number(logged.mzxid))).toEqual([]);
  expect(await codesAt(2, uncommitted - 1)).toEqual([]);
  await expect(
    directoryOfRunningServer(ensemble.server(3).disk).lastZxidBy(Number(missed.mtime)),
  ).rejects.toThrow("have a gap");
  expect(
    await directoryOfRunningServer(ensemble.server(2).disk).lastZxidBy(Number(missed.mtime)),
  ).toBe(Number(missed.mzxid));
});
