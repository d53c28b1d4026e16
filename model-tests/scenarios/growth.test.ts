/**
 * An ensemble that grows and shrinks by restarts with another configuration, while clients write.
 */
import { expect, test } from "vitest";
import { directoryOn } from "../../harness/in-memory/data-directories.ts";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { forgetVoters } from "../../src/cli/backup/membership.ts";

const NEW = [1, 2, 3, 4, 5];
const QUICK = { tickTimeMs: 200, initLimit: 20, syncLimit: 10 };

const leaders = (ensemble: ScenarioEnsemble): string[] =>
  ensemble.servers
    .filter(({ server }) => server?.member.peer.matches("leading.broadcast"))
    .map(({ name }) => name);

/** Writes a node that the standalone server 1 acknowledges. */
async function written(ensemble: ScenarioEnsemble, path: string): Promise<void> {
  await ensemble.until(() => ensemble.serving().length === 1, 10_000);
  const zk = ensemble.client({ servers: "s1:2181" });
  await ensemble.get(zk.create(path, "1"));
  await ensemble.get(zk.close());
}

test("new servers and restarted old ones with the larger configuration join the present leader", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 5, listed: 3, ...QUICK });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);
  const leader = leaders(ensemble);
  expect(leader).toEqual(["s3"]);
  const zk = ensemble.client({ servers: "s2:2181", timeoutMs: 4000 });
  await ensemble.get(zk.create("/before", "1"));

  for (const id of [4, 5]) {
    ensemble.relist(id, NEW);
    ensemble.server(id).start();
  }
  await ensemble.until(() => ensemble.serving().length === 5, 5000);
  expect(leaders(ensemble)).toEqual(leader);

  ensemble.server(1).crash({ losesPower: false });
  ensemble.relist(1, NEW);
  ensemble.server(1).start();
  await ensemble.until(() => ensemble.serving().length === 5, 5000);
  expect(leaders(ensemble)).toEqual(leader);
  await ensemble.get(zk.create("/meanwhile", "2"));

  for (const id of [2, 3]) {
    ensemble.server(id).crash({ losesPower: false });
    ensemble.relist(id, NEW);
    ensemble.server(id).start();
    await ensemble.until(() => ensemble.serving().length === 5, 20_000);
    expect(leaders(ensemble).length).toBe(1);
  }

  const late = ensemble.client({ servers: "s4:2181", timeoutMs: 4000 });
  await ensemble.get(late.sync("/"));
  expect((await ensemble.get(late.getChildren("/"))).toSorted()).toEqual([
    "before",
    "meanwhile",
    "zookeeper",
  ]);

  expect(ensemble.complaints()).toEqual([]);
  const differences = ensemble.logMessages.filter(({ logMessage }) =>
    logMessage.message.includes("it lacks server.4; it lacks server.5"),
  );
  expect(differences.length).toBeGreaterThan(0);
});

test("a quorum of the new configuration cannot lead without a quorum of the old one, because it could lack acknowledged writes", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 5, servers: 5, listed: 3, ...QUICK });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  ensemble.server(1).crash({ losesPower: false });
  await ensemble.run(3000);
  const zk = ensemble.client({ servers: "s2:2181", timeoutMs: 4000 });
  await ensemble.get(zk.create("/without-1", "1"));

  for (const id of [2, 3]) ensemble.server(id).crash({ losesPower: false });
  for (const id of [1, 4, 5]) {
    ensemble.relist(id, NEW);
    ensemble.server(id).start();
  }
  await ensemble.run(20_000);
  expect(ensemble.serving()).toEqual([]);

  ensemble.server(2).start();
  await ensemble.until(() => ensemble.serving().length === 4, 20_000);
  const late = ensemble.client({ servers: "s5:2181" });
  await ensemble.get(late.sync("/"));
  await ensemble.get(late.getData("/without-1"));
});

test("a standalone server becomes part of an ensemble and keeps its acknowledged writes", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 2, servers: 3, listed: 1, ...QUICK });
  ensemble.start();
  await written(ensemble, "/alone");
  ensemble.server(1).crash({ losesPower: false });
  for (const id of [2, 1, 3]) {
    ensemble.relist(id, [1, 2, 3]);
    ensemble.server(id).start();
  }
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);
  expect(leaders(ensemble)).toEqual(["s1"]);
  await ensemble.get(ensemble.client({ servers: "s2:2181" }).getData("/alone"));
});

test("a standalone server does not replace its history by that of an ensemble founded without it", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 3, servers: 3, listed: 1, ...QUICK });
  ensemble.start();
  await written(ensemble, "/alone");

  ensemble.server(2).disk.put("data", "initialize", Buffer.alloc(0));
  for (const id of [2, 3]) {
    ensemble.relist(id, [1, 2, 3]);
    ensemble.server(id).start();
  }
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  const s1 = ensemble.server(1);
  s1.crash({ losesPower: false });
  ensemble.relist(1, [1, 2, 3]);
  s1.start();
  await ensemble.until(() => s1.exit !== null, 10_000);
  expect(s1.exit?.reason).toContain("It has acknowledged them as a standalone server");

  ensemble.relist(1, [1]);
  s1.start();
  await ensemble.until(() => s1.server?.view.mode() === "standalone", 10_000);
  await ensemble.get(ensemble.client({ servers: "s1:2181" }).getData("/alone"));
});

test("a former member of three does not start as a standalone server, because it may lack acknowledged writes", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 4, servers: 3, listed: 3, ...QUICK });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  for (const server of ensemble.servers) server.crash({ losesPower: false });
  const s1 = ensemble.server(1);
  ensemble.relist(1, [1]);
  s1.start();
  await ensemble.until(() => s1.exit !== null, 10_000);
  expect(s1.exit?.reason).toContain("an ensemble of the servers 1, 2, 3");

  for (const file of ["currentEpoch", "acceptedEpoch"]) s1.disk.remove("snap", file);
  s1.start();
  await ensemble.until(() => s1.server?.view.mode() === "standalone", 10_000);
});

test("a member that has gone on alone wins against the history that it continues", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 3, ...QUICK });
  const stopAll = () => {
    for (const server of ensemble.servers) server.crash({ losesPower: false });
  };
  const startAll = async () => {
    ensemble.start();
    await ensemble.until(() => ensemble.serving().length === 3, 10_000);
  };

  // The second epoch has no txn.
  await startAll();
  const first = ensemble.client();
  await ensemble.get(first.create("/together").then(() => first.close()));
  stopAll();
  await startAll();
  stopAll();

  await forgetVoters(directoryOn(ensemble.server(1).disk));
  ensemble.relist(1, [1]);
  ensemble.server(1).start();
  await written(ensemble, "/alone");
  stopAll();

  ensemble.relist(1, [1, 2, 3]);
  await startAll();
  expect(leaders(ensemble)).toEqual(["s1"]);
});
