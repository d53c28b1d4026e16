/**
 * What heartbeats cost and achieve with the default `zoetrope.suspectAfter`
 * (docs/design/failure-detection.md).
 */
import { describe, expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { epochOf, serving } from "./serving-ensemble.ts";

const SEEDS = [1, 2, 3, 4, 5, 6];
const PORTS = { quorum: 2888, election: 3888 };

/** Three or five servers with the usual settings, at a random moment between two beats. */
async function idle(seed: number) {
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
  await ensemble.until(() => ensemble.serving().length === ensemble.servers.length, 10_000);
  await ensemble.run(1000 + ensemble.random.next() * 1000);

  const leader = ensemble.leader()!;
  const followers = ensemble.servers.filter((server) => server !== leader);
  const suspicions = () =>
    ensemble.servers.reduce((sum, { server }) => sum + server!.counters.leaderSuspicions, 0);

  // The same server may win the next election, so only the epoch shows that there was one.
  const firstEpoch = epochOf(leader);
  const isReplaced = () => epochOf(ensemble.leader()) > firstEpoch;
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
  const { ensemble, turns } = await idle(1);
  const before = turns();
  await ensemble.run(10_000);
  expect((turns() - before) / 10).toBeLessThan(50);
});

test.for([6000, 30_000])("idle owners with sessions of %i ms share their reports", async (ms) => {
  const { ensemble, leader, followers, clientAt } = await idle(1);
  for (let count = 0; count < 60; count++) {
    await ensemble.get(clientAt(followers[0]!, ms).create(`/${count}`, "", { ephemeral: true }));
    await ensemble.run(ms / 3 / 60);
  }

  // Each round of pings is one ping to each follower. Beats and half ticks make 3.5 in any case.
  // Reports that are T/40 apart add about 7 or 2, and one for each client would add 30 or 6.
  const link = leader.server!.member.leaderRole!.follower(followers[1]!.server!.config.serverId)!;
  const before = link.pingsSent;
  await ensemble.run(10_000);
  expect((link.pingsSent - before) / 10).toBeLessThan(ms === 6000 ? 10.5 : 5.5);
  expect(ensemble.complaints()).toEqual([]);
});

test.for(SEEDS)("a frozen leader is replaced in 3 s (seed %i)", async (seed) => {
  const { ensemble, leader, isReplaced } = await idle(seed);
  leader.pause();
  await ensemble.until(isReplaced, 3000);
});

test.for(SEEDS)(
  "a killed leader is replaced without waiting for a beat (seed %i)",
  async (seed) => {
    const { ensemble, leader, isReplaced } = await idle(seed);
    leader.crash({ losesPower: false });
    await ensemble.until(isReplaced, 100);
  },
);

// The last heartbeat may be a beat old when the pause begins, so this is just below 2 s of silence.
test.for(SEEDS)("pauses of the leader for 1.59 s cost no election (seed %i)", async (seed) => {
  const { ensemble, leader, isReplaced } = await idle(seed);
  for (let pauses = 0; pauses < 30; pauses++) {
    leader.pause();
    await ensemble.run(1590);
    leader.resume();
    await ensemble.run(5000 + ensemble.random.next() * 400);
  }
  expect(isReplaced()).toBe(false);
});

test.for(SEEDS)("a sudden delay of 1.4 s costs no election (seed %i)", async (seed) => {
  const { ensemble, followers, clientAt, leadersWires, isReplaced } = await idle(seed);
  const zk = clientAt(followers[0]!);
  await ensemble.get(zk.connected());

  for (const wire of [...leadersWires(PORTS.quorum), ...leadersWires(PORTS.election)]) {
    wire.disturb({ delayMs: 1400 });
  }
  for (let written = 0; written < 3; written++) await ensemble.get(zk.setData("/", "x"));
  expect(isReplaced()).toBe(false);
});

test.for(SEEDS)("silent election connections cause no suspicion (seed %i)", async (seed) => {
  const { ensemble, leadersWires, suspicions } = await idle(seed);
  for (const wire of leadersWires(PORTS.election)) wire.disturb({ hold: true });
  await ensemble.run(10_000);
  expect(suspicions()).toBe(0);
});

test.for(SEEDS)("an idle owner keeps 4 s through a frozen leader (seed %i)", async (seed) => {
  const { ensemble, leader, followers } = await idle(seed);
  const zk = ensemble.client({ servers: `${followers[0]!.name}:2181`, timeoutMs: 4000 });
  await ensemble.get(zk.create("/lock", "", { ephemeral: true }));
  await ensemble.run(2000 + ensemble.random.next() * 1400);

  leader.pause();
  await ensemble.run(25_000);
  expect(await ensemble.get(zk.exists("/lock"))).not.toBeNull();
});

test.for(SEEDS)("idle owners with 4 s notice no pause of 1 s (seed %i)", async (seed) => {
  const { ensemble, leader, followers, clientAt } = await idle(seed);
  const [home] = followers as [SimServer];
  await ensemble.get(clientAt(home, 4000).create("/lock", "", { ephemeral: true }));

  for (let pauses = 0; pauses < 10; pauses++) {
    await ensemble.run(2000 + ensemble.random.next() * 1400);
    leader.pause();
    await ensemble.run(1000);
    leader.resume();
  }
  expect(home.server!.counters.connectionsAccepted).toBe(1);
});

test.for(SEEDS)("idle readers stay while a quorum stalls for 8 s (seed %i)", async (seed) => {
  const { ensemble, leader, followers, clientAt } = await idle(seed);
  const [home, ...others] = followers as [SimServer, ...SimServer[]];
  const timeoutsMs = [4000, 10_000, 10_000, 10_000, 12_000];
  for (const timeoutMs of timeoutsMs) {
    await ensemble.get(clientAt(home, timeoutMs).connected());
    await ensemble.run(700);
  }

  for (const server of [leader, ...others]) server.pause();
  await ensemble.run(8000);
  expect(home.server!.service.connectionCount).toBe(timeoutsMs.length);
});

test.for(SEEDS)("a cut-off follower lets its readers go at syncLimit (seed %i)", async (seed) => {
  const { ensemble, followers, clientAt } = await idle(seed);
  const [home] = followers as [SimServer];
  await ensemble.get(clientAt(home, 11_000).connected());

  for (const { name } of ensemble.servers) ensemble.network.cut(name, home.name);
  await ensemble.run(9500);
  expect(home.server!.service.hasSessions).toBe(true);
  await ensemble.until(() => !home.server!.service.hasSessions, 600);
});

test.for([1, 2, 4, 5])("the floor outlasts the only pre-voter (seed %i)", async (seed) => {
  const { ensemble, leader, followers, clientAt } = await idle(seed);
  const [restarted, preVoter] = followers as [SimServer, SimServer];
  await ensemble.get(clientAt(leader, 4000).connected());

  const restart = async (server: SimServer) => {
    server.crash({ losesPower: false });
    server.start();
    await ensemble.until(() => followers.every((it) => ensemble.serving().includes(it)), 5000);
  };

  for (const { name } of followers) {
    ensemble.network.cut(name, leader.name);
    ensemble.network.cut(leader.name, name);
  }
  await restart(restarted);
  await restart(preVoter);

  // The reader has no reason to move as long as the old leader answers it.
  await ensemble.until(() => !leader.server!.service.hasSessions, 11_000);
  await ensemble.run(2000);
  expect(followers.map(({ server }) => server!.database.sessions.size)).toEqual([1, 1]);
});

// Its observers may be Apache's, which answer the holder of a lock for as long as it leads.
test.for(SEEDS)(
  "a leader that wakes up cut off gets no second syncLimit (seed %i)",
  async (seed) => {
    const { ensemble, leader, followers, clientAt } = await idle(seed);
    for (const home of followers) await ensemble.get(clientAt(home, 4000).connected());

    // The followers' reports of their clients wait in the sockets of the frozen leader.
    leader.pause();
    await ensemble.run(1500);
    for (const { name } of followers) {
      ensemble.network.cut(name, leader.name);
      ensemble.network.cut(leader.name, name);
    }

    await ensemble.run(7500);
    leader.resume();
    await ensemble.until(() => leader.server!.view.mode() === null, 3500);
  },
);

test.for(SEEDS)(
  "neither does a leader that freezes before its first tick (seed %i)",
  async (seed) => {
    const { ensemble, leader: first, followers, isReplaced, clientAt } = await idle(seed);
    for (const home of followers) await ensemble.get(clientAt(home, 4000).connected());

    first.crash({ losesPower: false });
    await ensemble.until(
      () => isReplaced() && ensemble.serving().length === followers.length,
      5000,
    );
    const leader = ensemble.leader()!;

    leader.pause();
    await ensemble.run(1500);
    for (const { name } of followers.filter((server) => server !== leader)) {
      ensemble.network.cut(name, leader.name);
      ensemble.network.cut(leader.name, name);
    }

    await ensemble.run(7500);
    leader.resume();
    await ensemble.until(() => leader.server!.view.mode() === null, 3500);
  },
);

describe("the lock of a holder with a session of 4 s, which has died,", () => {
  /** How long after the fault the lock is freed. */
  async function untilFreed(
    fault: (leader: SimServer, ensemble: ScenarioEnsemble) => void,
  ): Promise<number> {
    const { ensemble, leader, followers, clientAt } = await idle(1);
    const servers = `${leader.name}:2181`;
    const holder = ensemble.client({ name: "holder", servers, timeoutMs: 4000 });
    await ensemble.get(holder.create("/lock", "", { ephemeral: true }));

    const sinceMs = ensemble.clock.nowMs;
    ensemble.network.cut("holder", leader.name);
    fault(leader, ensemble);

    const waiter = clientAt(followers[0]!).with({ retry: true });
    while ((await ensemble.get(waiter.exists("/lock"))) !== null) await ensemble.run(100);
    return ensemble.clock.nowMs - sinceMs;
  }

  // A leader rounds a deadline up to a tick, and looks at it every half tick.
  const ROUNDING_MS = 3100;

  test("is freed after its timeout if the leader was killed", async () => {
    const tookMs = await untilFreed((leader) => leader.crash({ losesPower: false }));
    expect(tookMs).toBeLessThan(4000 + ROUNDING_MS);
  });

  test("is freed no later if the frozen leader comes back meanwhile", async () => {
    const tookMs = await untilFreed((leader, ensemble) => {
      leader.pause();
      ensemble.clock.after(9000, () => leader.resume());
    });
    expect(tookMs).toBeLessThan(3000 + 10_000 + 4000 + ROUNDING_MS);
  });

  test("is freed after its timeout if only a follower has suspected the leader", async () => {
    const tookMs = await untilFreed((leader, ensemble) => {
      const other = ensemble.servers.findLast((server) => server !== leader)!;
      ensemble.network.stall(leader.name, other.name, 3000);
      ensemble.clock.after(3000, () => ensemble.network.reset(leader.name, other.name));
    });
    expect(tookMs).toBeLessThan(4000 + ROUNDING_MS);
  });

  test("is freed after the failover, syncLimit and its timeout if the leader froze", async () => {
    const tookMs = await untilFreed((leader) => leader.pause());
    expect(tookMs).toBeGreaterThan(10_000 + 4000);
    expect(tookMs).toBeLessThan(3000 + 10_000 + 4000 + ROUNDING_MS);
  });
});

test.for(SEEDS)("servers that have just started suspect nobody (seed %i)", async (seed) => {
  const { ensemble } = await serving(5, { seed });
  await ensemble.run(2000);
  for (const { server } of ensemble.servers) expect(server!.counters.leaderSuspicions).toBe(0);
});

test("a follower notices that its disk hangs", async () => {
  const { ensemble, leader, followers, clientAt } = await idle(1);
  const zk = clientAt(leader);
  await ensemble.get(zk.connected());

  const [stalled] = followers as [SimServer];
  stalled.isDiskStalled = true;
  await ensemble.get(zk.setData("/", "x"));
  await ensemble.until(() => stalled.server!.view.suspicion().isDiskStalled, 2900);
});

test("a server marks the last of many commits on its disk within a beat", async () => {
  const { ensemble, leader, clientAt } = await idle(1);
  const zk = clientAt(leader);
  for (let written = 0; written < 300; written++) await ensemble.get(zk.setData("/", "x"));
  const { lastProcessedZxid } = leader.server!.database;

  await ensemble.run(450);
  for (const server of ensemble.servers) server.crash({ losesPower: false });
  leader.start();
  await ensemble.run(100);
  expect(leader.server!.storage.log.committed).toBe(lastProcessedZxid);
});
