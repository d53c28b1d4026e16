/** The absent and the empty voters must not be a quorum (spec/ensemble/witnesses.ts). */
import { expect, test } from "vitest";
import { directoryOn } from "../../harness/in-memory/data-directories.ts";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { testSeeds } from "../../harness/shard.ts";
import { forgetVoters } from "../../src/cli/backup/membership.ts";
import { writeNewDirectory } from "../../src/cli/backup/restore.ts";
import { firstZxidAfter } from "../../src/server/persistence/new-history.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { epochOf, serving } from "./serving-ensemble.ts";

const SEEDS = testSeeds(4, Number(process.env["TEST_SEED"] ?? 1));

function stop(...servers: readonly SimServer[]): void {
  for (const server of servers) server.crash({ losesPower: false });
}

function wipe({ disk }: SimServer): void {
  for (const area of ["snap", "log"] as const) {
    for (const file of [...disk.files(area).keys()]) disk.remove(area, file);
  }
}

function initialize({ disk }: SimServer): void {
  disk.put("data", "initialize", Buffer.alloc(0));
}

async function expectNobodyToServe(ensemble: ScenarioEnsemble): Promise<void> {
  expect(await ensemble.untilOrTimeout(() => ensemble.serving().length > 0, 40_000)).toBe(false);
}

const troublesOf = ({ server }: SimServer): string => server!.view.troubles().join();

/** Does what the message of a waiting server says. */
async function runPrintedCommand(server: SimServer): Promise<void> {
  expect(troublesOf(server)).toMatch(/: zoetrope force-new-ensemble zoo\.cfg$/);
  stop(server);
  await forgetVoters(directoryOn(server.disk), { hasOtherVoters: true });
  server.start();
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
    await expectNobodyToServe(ensemble);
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

test("an emptied server that crashes before it has stored its epoch is no witness", async () => {
  const { ensemble, behind, emptied, absent } = await afterOutage(1, 3);
  const copying = emptied[0]!;
  for (const server of [behind, ...absent]) server.start();
  await ensemble.until(() => ensemble.serving().length === 2, 10_000);

  copying.start();
  const state = () => copying.server?.member.peer.state ?? "";
  await ensemble.until(() => state().endsWith("persistingCurrentEpoch"), 5000);
  stop(...ensemble.servers);

  for (const server of [behind, copying]) server.start();
  await expectNobodyToServe(ensemble);
  expect(copying.server!.database.lastProcessedZxid).toBeGreaterThan(0);
  expect(troublesOf(behind)).toContain(`Empty: server ${copying.id}.`);
});

test("a wait uses up no epochs, and each waiting server names who is missing or empty", async () => {
  const { ensemble, behind, emptied, absent } = await afterOutage(1, 3);
  const present = [behind, ...emptied];
  for (const server of present) server.start();
  await ensemble.run(3000);

  const who = `Missing: server ${absent[0]!.id}. Empty: server ${emptied[0]!.id}.`;
  for (const server of present) expect(troublesOf(server)).toContain(who);

  await ensemble.run(100_000);
  expect(ensemble.complaints()).toHaveLength(present.length);
  absent[0]!.start();
  await expectAllToServe(ensemble, "/late");
  expect(epochOf(behind)).toBeLessThan(4);
});

test("a server that is still loading its data is not called empty", async () => {
  const { ensemble, behind, emptied, absent } = await afterOutage(1, 3);
  for (const server of [behind, ...emptied, ...absent]) server.start();
  absent[0]!.isDiskStalled = true;
  await ensemble.run(5000);

  const who = `Missing: server ${absent[0]!.id}. Empty: server ${emptied[0]!.id}.`;
  for (const server of [behind, ...emptied]) expect(troublesOf(server)).toContain(who);
});

test.for(["behind", "emptied"])(
  "force-new-ensemble on the %s server ends the wait",
  async (which) => {
    const { ensemble, behind, emptied } = await afterOutage(1, 3);
    for (const server of [behind, ...emptied]) server.start();
    await ensemble.run(3000);

    const forced = which === "behind" ? behind : emptied[0]!;
    stop(forced);
    await forgetVoters(directoryOn(forced.disk), { hasOtherVoters: true });
    forced.start();
    await ensemble.until(() => ensemble.serving().length === 2, 3000);

    // The command counts only once.
    stop(...ensemble.servers);
    wipe(emptied[0]!);
    for (const server of [behind, ...emptied]) server.start();
    await expectNobodyToServe(ensemble);
  },
);

test("a server that has missed a reconfig names the voters that its leader waits for", async () => {
  const config = "preAllocSize=64\nreconfigEnabled=true\nskipACL=yes";
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 5, listed: 3, config });
  for (const server of ensemble.servers) server.start();
  await ensemble.until(() => ensemble.serving().length === 5, 10_000);

  const behind = ensemble.server(3);
  stop(behind);
  const joining = [4, 5].map((id) => `server.${id}=s${id}:2888:3888;2181`);
  await ensemble.run(3000);
  await ensemble.get(ensemble.client().reconfig({ joining }));
  await ensemble.run(1000);
  stop(...ensemble.servers.filter((server) => server !== behind));
  wipe(ensemble.server(4));
  ensemble.relist(4, [1, 2, 3, 4, 5]);

  const present = [1, 3, 4].map((id) => ensemble.server(id));
  for (const server of present) server.start();
  await ensemble.run(5000);
  for (const server of present) {
    expect(troublesOf(server)).toContain("Missing: server 2, 5. Empty: server 4.");
  }

  await runPrintedCommand(behind);
  await ensemble.until(() => ensemble.serving().length === 3, 15_000);
});

test.for([false, true])(
  "a candidate that has missed a reconfig is told to learn of it (with an empty server: %s)",
  async (hasEmpty) => {
    const config = "preAllocSize=64\nreconfigEnabled=true\nskipACL=yes";
    const ensemble = new ScenarioEnsemble({ seed: 1, servers: 5, listed: 3, config });
    for (const server of ensemble.servers) server.start();
    await ensemble.until(() => ensemble.serving().length === 5, 10_000);

    const behind = ensemble.server(1);
    stop(behind);
    const joining = [4, 5].map((id) => `server.${id}=s${id}:2888:3888;2181`);
    await ensemble.run(3000);
    await ensemble.get(ensemble.client().reconfig({ joining }));
    await write(ensemble, "/late");
    await ensemble.run(1000);
    stop(...ensemble.servers.slice(1));
    wipe(ensemble.server(2));
    ensemble.relist(2, [1, 2, 3, 4, 5]);

    const present = (hasEmpty ? [1, 2, 4, 5] : [1, 4, 5]).map((id) => ensemble.server(id));
    for (const server of present) server.start();
    await ensemble.run(5000);
    expect(troublesOf(behind)).toContain("Server 1 has missed a reconfig");
    expect(present.map(troublesOf).join()).not.toContain("force-new-ensemble");

    stop(behind);
    ensemble.relist(1, [1, 2, 3, 4, 5]);
    behind.start();
    await ensemble.until(() => ensemble.serving().length === present.length, 15_000);
    const zk = ensemble.client({ servers: `${behind.name}:2181` });
    expect(await ensemble.get(zk.exists("/late"))).not.toBeNull();
  },
);

test.for(SEEDS)(
  "a restored and an empty server do not replace the data of a third (seed %i)",
  async (seed) => {
    const { ensemble, behind, emptied, absent } = await afterOutage(seed, 3);
    const restored = absent[0]!;
    const backup = directoryOn(restored.disk);
    const { database } = await backup.treeAt(null);
    const zxid = firstZxidAfter(await backup.lastZxid());
    wipe(restored);
    await writeNewDirectory({
      database,
      subtree: "/",
      zxid,
      ensembleId: null,
      target: directoryOn(restored.disk),
      environment: { monotonicMs: () => 0, wallMs: () => 0, random: () => 0 },
    });

    for (const server of ensemble.random.shuffled(ensemble.servers)) {
      server.start();
      await ensemble.run(1000);
    }
    await expectNobodyToServe(ensemble);

    const empty = `Empty: server ${emptied[0]!.id}.`;
    const who = `${empty} Restored or formerly standalone: server ${restored.id}.`;
    for (const server of ensemble.servers) expect(troublesOf(server)).toContain(who);
    for (const server of [restored, ...emptied]) {
      expect(troublesOf(server)).toContain(`run force-new-ensemble on server ${behind.id},`);
    }

    expect(troublesOf(behind)).toMatch(/: zoetrope force-new-ensemble zoo\.cfg$/);
    stop(behind);
    await expectNobodyToServe(ensemble);
    await forgetVoters(directoryOn(behind.disk), { hasOtherVoters: true });
    behind.start();
    await ensemble.until(() => behind.server!.view.mode() === "leader", 60_000);
  },
);

test("with db.autocreate=false, the empty servers name the command until a quorum votes", async () => {
  const config = "preAllocSize=64\ndb.autocreate=false";
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 5, config });
  for (const server of ensemble.servers) initialize(server);
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 5, 10_000);
  await write(ensemble, "/node");
  await ensemble.run(1000);
  stop(...ensemble.servers);
  for (const server of ensemble.servers.slice(1)) wipe(server);

  ensemble.start();
  await ensemble.run(5000);
  expect(troublesOf(ensemble.server(1))).toMatch(
    /Empty: server 2, 3, 4, 5\..* run force-new-ensemble on server 2, 3, 4, 5,/,
  );

  await runPrintedCommand(ensemble.server(2));
  await ensemble.run(5000);
  expect(troublesOf(ensemble.server(2))).toContain("on server 3, 4, 5,");

  await runPrintedCommand(ensemble.server(3));
  await expectAllToServe(ensemble, "/node");
});

test.for([1, 2])("`initialize` on server %i lets two of three new servers begin", async (id) => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 3, config: "preAllocSize=64" });
  const present = ensemble.servers.slice(0, 2);
  for (const server of present) server.start();
  await expectNobodyToServe(ensemble);
  expect(ensemble.complaints()).toEqual([]);

  const declared = ensemble.server(id);
  stop(declared);
  initialize(declared);
  declared.start();
  await ensemble.until(() => ensemble.serving().length === 2, 3000);
  expect([...declared.disk.files("data").keys()]).toEqual([]);
});

test("`initialize` at every start does not let an emptied server stand in for an absent one", async () => {
  const { ensemble, behind, emptied } = await afterOutage(1, 3);
  for (const server of [behind, ...emptied]) {
    initialize(server);
    server.start();
  }

  await expectNobodyToServe(ensemble);
  const warned = ensemble.logMessages.filter(
    ({ logMessage }) => logMessage.data?.["code"] === "NOT_NEW",
  );
  expect(warned.map(({ server }) => server)).toEqual([behind.id]);
});

test("with `initialize`, two empty servers take the data of the third", async () => {
  const { ensemble, followers } = await serving(3);
  await write(ensemble, "/node");
  stop(...ensemble.servers);
  for (const server of followers) {
    wipe(server);
    initialize(server);
  }

  // The server with the data starts first. Otherwise the two would be the new ensemble.
  for (const server of ensemble.servers) {
    if (!followers.includes(server)) server.start();
  }
  await ensemble.run(1000);
  for (const server of followers) server.start();
  await expectAllToServe(ensemble, "/node");
});

test("empty servers whose files say that they have no vote begin a new ensemble", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 3, config: "preAllocSize=64" });
  for (const { disk } of ensemble.servers) disk.put("snap", "currentEpoch", Buffer.from("-1"));

  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 3000);
});

test("a corrupt server keeps its files while the leader has only an empty follower", async () => {
  const { ensemble, behind, emptied, absent } = await afterOutage(1, 3);
  const { disk } = absent[0]!;
  const [name, bytes] = [...disk.files("log")].find(([file]) => file.startsWith("log."))!;
  disk.put("log", name, Buffer.from(bytes).fill(0xff, 40, 41));

  for (const server of [behind, ...emptied, ...absent]) server.start();
  await expectNobodyToServe(ensemble);
  expect(absent[0]!.server!.view.damage()).not.toBeNull();
  expect([...disk.files("log").keys()]).toContain(name);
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

    for (const server of ensemble.random.shuffled(ensemble.servers)) {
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

test.for([
  { from: 1, to: 5 },
  { from: 3, to: 7 },
])(
  "$from old servers take over from added ones at once, while one of $to is absent",
  async ({ from, to }) => {
    const { ensemble, old, added } = await beforeGrowth(1, from, to);
    stop(...old);
    for (const server of added) server.start();
    stop(from === 1 ? added[0]! : old[0]!);
    await ensemble.run(3000);
    expect(ensemble.serving()).toEqual([]);

    for (const server of from === 1 ? old : old.slice(1)) server.start();
    await ensemble.until(() => ensemble.serving().length === to - 1, 3000);
  },
);

test.for([1, 3])("added servers wait for %i old ones, however long those load", async (from) => {
  const { ensemble, old, added } = await beforeGrowth(1, from, 2 * from + 1);
  stop(...old);
  for (const server of ensemble.servers) server.start();
  for (const server of old) server.isDiskStalled = true;

  await expectNobodyToServe(ensemble);
  await expectNobodyToServe(ensemble);
  expect(
    ensemble.logMessages.some(({ logMessage }) => logMessage.data?.["code"] === "EMPTY_SERVER"),
  ).toBe(true);

  for (const server of old) server.isDiskStalled = false;
  await expectAllToServe(ensemble, "/node");
  expect(added[0]!.server!.view.troubles()).toEqual([]);
});

test("a server that waits for its earlier voters names the command, and the others name it", async () => {
  const { ensemble, old, added } = await beforeGrowth(1, 3, 5);
  const last = old[2]!;
  stop(...old);
  for (const server of [last, ...added]) server.start();
  await ensemble.run(10_000);

  expect(troublesOf(last)).toMatch(/Missing: server 1, 2\..*force-new-ensemble/);
  for (const server of added) {
    expect(troublesOf(server)).toMatch(/Missing: server 1, 2\..* on server 3, as the log there/);
  }

  // No network is broken, so the first advice is to start servers.
  expect(ensemble.complaints().join()).toMatch(
    /server 3 has newer transactions[^{]* Start them[^{]*\{"code":"HISTORY_ELSEWHERE"/,
  );

  stop(last);
  await forgetVoters(directoryOn(last.disk));
  last.start();
  await ensemble.until(() => ensemble.serving().length === 3, 5000);
});

const FIRST_LEADERS = [
  { start: "new servers", from: 0, to: 3 },
  { start: "a standalone server that grows", from: 1, to: 3 },
  { start: "three servers that grow", from: 3, to: 7 },
];

test.for(FIRST_LEADERS)(
  "the first leader of $start may crash after storing its epoch",
  async ({ from, to }) => {
    const ensemble =
      from === 0
        ? new ScenarioEnsemble({ seed: 1, servers: to, config: "preAllocSize=64" })
        : (await beforeGrowth(1, from, to)).ensemble;
    stop(...ensemble.servers);
    for (const server of ensemble.servers) server.start();

    // The followers store nothing from here on.
    const leads = ({ server }: SimServer) => server!.member.peer.matches("leading.synchronization");
    await ensemble.until(() => ensemble.servers.some(leads), 5000);
    const leader = ensemble.servers.find(leads)!;
    for (const server of ensemble.servers) server.isDiskStalled = server !== leader;
    await ensemble.run(100);
    const { currentEpoch, newEpoch } = leader.server!.member.peer.context;
    expect(currentEpoch).toBe(newEpoch);

    for (const server of ensemble.servers) {
      server.crash({ losesPower: true });
      server.isDiskStalled = false;
    }
    for (const server of ensemble.servers) server.start();
    await expectAllToServe(ensemble, from === 0 ? "/" : "/node");
  },
);

test("added servers show read-only clients no empty tree", async () => {
  const { ensemble, old, added } = await beforeGrowth(1, 3, 7, "readonlymode.enabled=true");
  stop(...old);
  old[0]!.start();
  added[0]!.start();
  await ensemble.run(10_000);

  expect(old[0]!.server!.view.mode()).toBe("read-only");
  expect(added[0]!.server!.view.mode()).toBeNull();
});
