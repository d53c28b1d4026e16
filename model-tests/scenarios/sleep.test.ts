/** Servers sleep while nothing is wrong, and wake up in time when something is (decision 13). */
import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";

const SEEDS = [1, 2, 3, 4, 5, 6];
const PORTS = { quorum: 2888, election: 3888 };

const isAsleep = ({ server }: SimServer) => server!.member.suspicion.chart.hasTag("asleep");

/** Three or five servers with the usual settings, at a random moment of their sleep. */
async function sleeping(seed: number) {
  let turns = 0;
  const ensemble = new ScenarioEnsemble({
    seed,
    servers: seed % 3 === 0 ? 5 : 3,
    syncLimit: 5,
    config: "preAllocSize=64",
    observed: (_, { type }) => {
      if (type === "TURN_ENDED") turns++;
    },
  });

  // The ticks of the servers must not fall together.
  for (const server of ensemble.servers) {
    server.start();
    await ensemble.run(ensemble.random.next() * 700);
  }
  await ensemble.until(() => ensemble.servers.every(isAsleep), 10_000);
  await ensemble.run(1000 + ensemble.random.next() * 1000);

  const leader = ensemble.leader()!;
  const followers = ensemble.servers.filter((server) => server !== leader);
  const suspicions = () =>
    ensemble.servers.reduce((sum, { server }) => sum + server!.counters.leaderSuspicions, 0);
  const isReplaced = () => followers.some(({ server }) => server?.view.mode() === "leader");
  const clientAt = ({ name }: SimServer, timeoutMs = 30_000) =>
    ensemble.client({ servers: `${name}:2181`, timeoutMs });

  /** Both directions of all connections to this kind of port between the leader and others. */
  const leadersWires = (port: number) =>
    followers
      .flatMap(({ name }) => [
        ensemble.network.path(name, leader.name, port),
        ensemble.network.path(leader.name, name, port),
      ])
      .flatMap(({ forth, back }) => [forth, back]);

  const counts = { suspicions, turns: () => turns };
  return { ensemble, leader, followers, isReplaced, clientAt, leadersWires, ...counts };
}

test("idle servers take a few turns per second", async () => {
  const { ensemble, turns } = await sleeping(1);
  const before = turns();
  await ensemble.run(10_000);
  expect((turns() - before) / 10).toBeLessThan(20);
});

test("servers sleep on while writes are answered", async () => {
  const { ensemble, followers, clientAt } = await sleeping(1);
  const zk = clientAt(followers[0]!);
  for (let written = 0; written < 200; written++) {
    await ensemble.get(zk.setData("/", "x"));
    expect(ensemble.servers.every(isAsleep)).toBe(true);
  }
});

test.for([6000, 30_000])("idle owners with sessions of %i ms share their reports", async (ms) => {
  const { ensemble, leader, followers, clientAt } = await sleeping(1);
  for (let count = 0; count < 60; count++) {
    await ensemble.get(clientAt(followers[0]!, ms).create(`/${count}`, "", { ephemeral: true }));
    await ensemble.run(ms / 3 / 60);
  }

  // Each round of pings is one ping to each follower. There is one every half tick in any case.
  const link = leader.server!.member.leaderRole!.follower(followers[1]!.server!.config.serverId)!;
  const before = link.pingsSent;
  await ensemble.run(10_000);
  expect((link.pingsSent - before) / 10).toBeLessThan(ms === 6000 ? 4.5 : 2.5);
  expect(ensemble.complaints()).toEqual([]);
});

test.for(SEEDS)("a frozen leader is replaced in 3 s if nobody waits (seed %i)", async (seed) => {
  const { ensemble, leader, isReplaced } = await sleeping(seed);
  leader.pause();
  await ensemble.until(isReplaced, 3000);
});

test.for(SEEDS)("a write to a frozen leader is served in 1.1 s (seed %i)", async (seed) => {
  const { ensemble, leader, followers, clientAt } = await sleeping(seed);
  const zk = clientAt(followers[0]!);
  await ensemble.get(zk.connected());
  await ensemble.run(1500);

  leader.pause();
  const fromMs = ensemble.clock.nowMs;
  await ensemble.get(zk.setData("/", "x"));
  expect(ensemble.clock.nowMs - fromMs).toBeLessThan(1100);
});

test.for(SEEDS)("a new client has a frozen leader replaced in 1.1 s (seed %i)", async (seed) => {
  const { ensemble, leader, followers, clientAt, isReplaced } = await sleeping(seed);
  leader.pause();
  clientAt(followers[0]!);
  await ensemble.until(isReplaced, 1100);
});

test.for(SEEDS)("a write at a deaf leader has it replaced in 2 s (seed %i)", async (seed) => {
  const { ensemble, leader, followers, clientAt, isReplaced } = await sleeping(seed);
  const zk = clientAt(leader);
  await ensemble.get(zk.connected());
  await ensemble.run(1500);

  for (const { name } of followers) ensemble.network.cut(name, leader.name);
  zk.setData("/", "x").catch(() => {});
  await ensemble.until(isReplaced, 2000);
});

test.for(SEEDS)("an idle owner with 4 s stays when the leader freezes (seed %i)", async (seed) => {
  const { ensemble, leader, followers, clientAt } = await sleeping(seed);
  const [home] = followers as [SimServer];
  await ensemble.get(clientAt(home, 4000).create("/lock", "", { ephemeral: true }));
  await ensemble.run(2000 + ensemble.random.next() * 1400);

  leader.pause();
  await ensemble.run(5000);
  expect(home.server!.counters.connectionsAccepted).toBe(1);
});

test.for(SEEDS)("a sudden delay of 400 ms costs no election (seed %i)", async (seed) => {
  const { ensemble, followers, clientAt, leadersWires, isReplaced } = await sleeping(seed);
  const zk = clientAt(followers[0]!);
  await ensemble.get(zk.connected());

  for (const wire of [...leadersWires(PORTS.quorum), ...leadersWires(PORTS.election)]) {
    wire.disturb({ delayMs: 400 });
  }
  for (let written = 0; written < 3; written++) await ensemble.get(zk.setData("/", "x"));
  expect(isReplaced()).toBe(false);
});

test.for(SEEDS)("silent election connections cause no suspicion (seed %i)", async (seed) => {
  const { ensemble, followers, leadersWires, suspicions } = await sleeping(seed);
  for (const wire of leadersWires(PORTS.election)) wire.disturb({ hold: true });

  // This wakes the followers, and the leader hears nothing of it.
  const [one, other] = followers as [SimServer, SimServer];
  ensemble.network.reset(one.name, other.name);
  await ensemble.run(5000);
  expect(suspicions()).toBe(0);
});

test.for(SEEDS)("a sleeping server answers a peer that is asked (seed %i)", async (seed) => {
  const { ensemble, leader, followers, clientAt, suspicions } = await sleeping(seed);
  const [one, other] = followers as [SimServer, SimServer];
  const zk = clientAt(one);
  await ensemble.get(zk.connected());

  ensemble.network.stall(one.name, leader.name, 900);
  void zk.setData("/", "x");

  // The leader does not hear the alarm. If it kept silent, `other` would be alarmed too.
  await ensemble.run(850);
  expect(other.server!.member.suspicion.chart.matches("pace.asked")).toBe(true);
  expect(suspicions()).toBe(0);
});

test.for(SEEDS)("servers stay awake on a network that has grown slow (seed %i)", async (seed) => {
  const { ensemble, followers, clientAt, leadersWires, suspicions } = await sleeping(seed);
  const wires = [...leadersWires(PORTS.quorum), ...leadersWires(PORTS.election)];
  for (let step = 0; step < 4; step++) {
    for (const wire of wires) wire.disturb({ delayMs: 150 });
    await ensemble.run(3000);
  }

  expect(ensemble.servers.some(isAsleep)).toBe(false);
  await ensemble.get(clientAt(followers[0]!).setData("/", "x"));
  expect(suspicions()).toBe(0);
});

test("servers stay awake while a member is down, and sleep again when it is back", async () => {
  const { ensemble, leader, followers } = await sleeping(1);
  const [down, up] = followers as [SimServer, SimServer];
  down.crash({ losesPower: false });
  await ensemble.run(5000);
  expect(isAsleep(leader)).toBe(false);
  expect(isAsleep(up)).toBe(false);

  down.start();
  await ensemble.until(() => ensemble.servers.every(isAsleep), 5000);
});

test("a sleeping server notices that its disk hangs", async () => {
  const { ensemble, leader, followers, clientAt } = await sleeping(1);
  const zk = clientAt(leader);
  await ensemble.get(zk.connected());

  const [stalled] = followers as [SimServer];
  stalled.isDiskStalled = true;
  await ensemble.get(zk.setData("/", "x"));
  await ensemble.until(() => stalled.server!.view.suspicion().isDiskStalled, 2900);
});

test("a sleeping server marks the last of many commits within a beat", async () => {
  const { ensemble, leader, clientAt } = await sleeping(1);
  const zk = clientAt(leader);
  for (let written = 0; written < 300; written++) await ensemble.get(zk.setData("/", "x"));

  await ensemble.run(150);
  for (const { server } of ensemble.servers) expect(server!.storage.log.isMarkBehind).toBe(false);
});
