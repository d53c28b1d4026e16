/** An empty server must not help to elect a server that lacks writes (docs/design/lineage.md). */
import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { testSeeds } from "../../harness/shard.ts";
import { NO_EPOCH } from "../../spec/vocabulary.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { serving } from "./serving-ensemble.ts";

const SEEDS = testSeeds(4, Number(process.env["TEST_SEED"] ?? 1));

function stop(...servers: readonly SimServer[]): void {
  for (const server of servers) server.crash({ losesPower: false });
}

function wipe({ disk }: SimServer): void {
  for (const area of ["snap", "log"] as const) {
    for (const file of [...disk.files(area).keys()]) disk.remove(area, file);
  }
}

async function write(ensemble: ScenarioEnsemble, path: string): Promise<void> {
  const zk = ensemble.client();
  await ensemble.get(zk.create(path, null));
  await ensemble.get(zk.close());
}

async function expectAllToServe(ensemble: ScenarioEnsemble, path: string): Promise<void> {
  await ensemble.until(() => ensemble.serving().length === ensemble.servers.length, 30_000);

  for (const { name } of ensemble.servers) {
    const zk = ensemble.client({ servers: `${name}:2181` });
    expect(await ensemble.get(zk.exists(path)), name).not.toBeNull();
    await ensemble.get(zk.close());
  }
}

/** All servers are down. `behind` lacks the node /late, and those `emptied` have no files. */
async function afterOutage(seed: number, servers: number, config = "") {
  const { ensemble } = await serving(servers, { seed, config: `preAllocSize=64\n${config}` });
  const shuffled = ensemble.random.shuffled(ensemble.servers);
  const minority = (servers - 1) / 2;
  const behind = shuffled[0]!;
  const emptied = shuffled.slice(1, 1 + minority);
  const absent = shuffled.slice(1 + minority);

  stop(behind);
  await write(ensemble, "/late");
  stop(...emptied, ...absent);
  for (const server of emptied) wipe(server);
  return { ensemble, behind, emptied, absent };
}

const CASES = SEEDS.flatMap((seed) => [3, 5].map((servers) => ({ seed, servers })));

test.for(CASES)(
  "emptied servers wait for a server with all writes ($servers servers, seed $seed)",
  async ({ seed, servers }) => {
    const config = seed % 2 === 0 ? "zoetrope.suspectAfter=0" : "";
    const { ensemble, behind, emptied, absent } = await afterOutage(seed, servers, config);

    for (const server of ensemble.random.shuffled([behind, ...emptied])) {
      server.start();
      await ensemble.run(ensemble.random.pick([0, 5, 3000]));
    }
    expect(await ensemble.untilOrTimeout(() => ensemble.serving().length > 0, 40_000)).toBe(false);
    expect(ensemble.complaints().join()).toMatch(/force-new-ensemble.*EMPTY_SERVER/);

    for (const server of absent) server.start();
    await expectAllToServe(ensemble, "/late");
  },
);

test("an emptied leader joins the next one, and reports no error", async () => {
  const { ensemble, leader } = await serving(3);
  await write(ensemble, "/node");
  stop(leader);
  wipe(leader);

  leader.start();
  await expectAllToServe(ensemble, "/node");
  await ensemble.run(5000);
  expect(ensemble.complaints()).toEqual([]);
});

test("an emptied server shows read-only clients no empty tree", async () => {
  const { ensemble, behind, emptied } = await afterOutage(1, 3, "readonlymode.enabled=true");
  behind.start();
  emptied[0]!.start();
  await ensemble.run(10_000);

  expect(behind.server!.view.mode()).toBe("read-only");
  expect(emptied[0]!.server!.view.mode()).toBeNull();
});

test("a crash after the leader's tree is stored does not bring the vote back", async () => {
  const { ensemble, followers } = await serving(3);
  const emptied = followers[0]!;
  await write(ensemble, "/node");
  stop(emptied);
  wipe(emptied);

  emptied.start();
  const state = () => emptied.server?.member.peer.state ?? "";
  await ensemble.until(() => state().endsWith("persistingCurrentEpoch"), 5000);
  stop(...ensemble.servers);

  emptied.start();
  await ensemble.until(() => state() === "looking.voting", 5000);
  expect(emptied.server!.database.lastProcessedZxid).toBeGreaterThan(0);
  expect(emptied.server!.member.peer.context.currentEpoch).toBe(NO_EPOCH);
});

test("a restart does not give an emptied server its vote back, but `initialize` does", async () => {
  const { ensemble, behind, emptied } = await afterOutage(1, 3);
  const present = [behind, ...emptied];
  for (const server of present) server.start();
  await ensemble.run(500);

  stop(...present);
  wipe(behind);
  for (const server of present) server.start();
  await ensemble.run(10_000);
  expect(ensemble.serving()).toEqual([]);
  expect(JSON.stringify(ensemble.complaints())).toContain("`initialize`");

  stop(...emptied);
  emptied[0]!.disk.put("data", "initialize", Buffer.alloc(0));
  emptied[0]!.start();
  await ensemble.until(() => ensemble.serving().length === 2, 10_000);
});

test("one of two servers can be replaced, because the other has all writes", async () => {
  const { ensemble, followers } = await serving(2);
  await write(ensemble, "/node");
  stop(followers[0]!);
  wipe(followers[0]!);

  followers[0]!.start();
  await expectAllToServe(ensemble, "/node");
  expect(ensemble.complaints()).toEqual([]);
});

/** An ensemble whose first `from` servers have /node. The others are empty, and have never run. */
async function beforeGrowth(seed: number, from: number, to: number, settings = "") {
  const config = `preAllocSize=64\n${settings}`;
  const ensemble = new ScenarioEnsemble({ seed, servers: to, listed: from, config });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === from, 10_000);
  await write(ensemble, "/node");
  await ensemble.run(1000);

  const ids = ensemble.servers.map((_, index) => index + 1);
  for (const id of ids) ensemble.relist(id, ids);
  return { ensemble, old: ensemble.servers.slice(0, from), added: ensemble.servers.slice(from) };
}

const hasSeenHistory = ({ server }: SimServer) =>
  server!.member.election!.chart.context.hasSeenHistory;

/** With the last seed, three servers that grow to seven wait in discovery for the added ones. */
const GROWTHS = [...SEEDS, 402_872].flatMap((seed) => [
  { seed, from: 1, to: 3 },
  { seed, from: 3, to: 7 },
]);

test.for(GROWTHS)(
  "$from servers grow to $to, which need the new ones (seed $seed)",
  async ({ seed, from, to }) => {
    const { ensemble, old } = await beforeGrowth(seed, from, to);
    stop(...old);

    // The added servers alone are a quorum, so the old ones start first.
    for (const server of ensemble.servers) {
      server.start();
      await ensemble.run(ensemble.random.pick([0, 500]));
    }
    await expectAllToServe(ensemble, "/node");
  },
);

test.for(GROWTHS)(
  "$from servers wait for long, and then grow to $to at once (seed $seed)",
  async ({ seed, from, to }) => {
    const { ensemble, old, added } = await beforeGrowth(seed, from, to);
    stop(...old);
    for (const server of old) server.start();

    // By then, the old servers repeat their votes only rarely.
    await ensemble.run(10_000 + ensemble.random.next() * 2000);
    for (const server of added) server.start();
    await expectAllToServe(ensemble, "/node");
  },
);

test.for([1, 3])("added servers wait for %i old ones that they have heard of", async (from) => {
  const { ensemble, old, added } = await beforeGrowth(1, from, 2 * from + 1);
  stop(...old);
  old[0]!.start();

  // The old server stops before any of the added ones has its data.
  for (const server of added) server.start();
  await ensemble.until(() => added.every(hasSeenHistory), 1000);
  stop(old[0]!);

  expect(await ensemble.untilOrTimeout(() => ensemble.serving().length > 0, 40_000)).toBe(false);
  expect(added[0]!.server!.view.troubles().join()).toContain("Start the members that have data");

  for (const server of old) server.start();
  await expectAllToServe(ensemble, "/node");
  expect(added[0]!.server!.view.troubles()).toEqual([]);
});

test("added servers remember an old one that they have met while their disks were slow", async () => {
  const { ensemble, old, added } = await beforeGrowth(1, 1, 3);
  stop(...old);
  for (const server of ensemble.servers) server.start();
  for (const server of added) server.isDiskStalled = true;
  await ensemble.run(3000);

  stop(...old);
  for (const server of added) server.isDiskStalled = false;
  expect(await ensemble.untilOrTimeout(() => ensemble.serving().length > 0, 40_000)).toBe(false);

  old[0]!.start();
  await expectAllToServe(ensemble, "/node");
});

test("added servers wait while the old one loads its data", async () => {
  const { ensemble, old, added } = await beforeGrowth(1, 1, 3);
  stop(...old);
  old[0]!.start();
  old[0]!.isDiskStalled = true;
  for (const server of added) server.start();

  expect(await ensemble.untilOrTimeout(() => ensemble.serving().length > 0, 40_000)).toBe(false);
  expect(added[0]!.server!.view.troubles().join()).toContain("the vote of server 1, which may");

  old[0]!.isDiskStalled = false;
  await expectAllToServe(ensemble, "/node");
});

test.for([0, 30_000, 60_000, 75_000])(
  "new servers that start %i ms apart wait only a minute for a silent voter",
  async (apartMs) => {
    const ensemble = new ScenarioEnsemble({ seed: 1, servers: 3, config: "preAllocSize=64" });
    const [silent, late, early] = ensemble.servers as [SimServer, SimServer, SimServer];
    silent.start();
    silent.isDiskStalled = true;
    early.start();
    await ensemble.run(apartMs);

    late.start();
    expect(await ensemble.untilOrTimeout(() => ensemble.serving().length > 0, 55_000)).toBe(false);
    expect(await ensemble.untilOrTimeout(() => ensemble.serving().length === 2, 15_000)).toBe(true);
  },
);

test("added servers show read-only clients no empty tree once they have heard of data", async () => {
  const { ensemble, old, added } = await beforeGrowth(1, 3, 7, "readonlymode.enabled=true");
  stop(...old);
  old[0]!.start();
  added[0]!.start();
  await ensemble.run(10_000);

  expect(old[0]!.server!.view.mode()).toBe("read-only");
  expect(added[0]!.server!.view.mode()).toBeNull();
});

test("added servers elect nobody after their running ensemble has stopped", async () => {
  // The first leader of an ensemble was empty when it was elected, and its votes still say so.
  const { ensemble, old, added } = await beforeGrowth(1, 3, 7);
  for (const server of added) server.start();
  await ensemble.until(() => added.every(hasSeenHistory), 1000);
  stop(...old);
  expect(await ensemble.untilOrTimeout(() => ensemble.serving().length > 0, 40_000)).toBe(false);

  for (const server of old) server.start();
  await expectAllToServe(ensemble, "/node");
});
