/** Membership changes by a client's reconfig while the ensemble serves. */
import { expect, test } from "vitest";
import { configOf, ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { testSeeds } from "../../harness/shard.ts";
import type { ZooKeeper } from "../../src/client/zookeeper.ts";
import { hasListedRole } from "../simulator/roles.ts";
import { SHARED, writeInPipelines } from "./pipelines.ts";

const OPTIONS = {
  tickTimeMs: 200,
  initLimit: 20,
  syncLimit: 10,
  config: "reconfigEnabled=true\nskipACL=yes\n4lw.commands.whitelist=*",
};
const member = (id: number, role = "participant"): string =>
  `server.${id}=s${id}:2888:3888:${role};2181`;

async function startScenario(seed: number, servers = 5): Promise<ScenarioEnsemble> {
  const ensemble = new ScenarioEnsemble({ seed, servers, listed: 3, ...OPTIONS });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);
  return ensemble;
}

const clientOf = (ensemble: ScenarioEnsemble, id: number): ZooKeeper =>
  ensemble.client({ servers: `s${id}:2181`, timeoutMs: 4000 });
const votersOf = (ensemble: ScenarioEnsemble, id: number): readonly number[] =>
  ensemble.server(id).server?.member.membership.quorum.voters ?? [];

test("a server joins, the leader leaves, and after a restart all servers have the new configuration", async () => {
  const ensemble = await startScenario(1);
  const zk = clientOf(ensemble, 1);
  expect((await ensemble.get(zk.getConfig())).data?.toString()).toMatch(/\nversion=100000000$/);
  await ensemble.get(zk.create("/a", "1"));
  ensemble.server(4).start();
  await ensemble.until(() => ensemble.serving().length === 4, 10_000);

  const joined = await ensemble.get(zk.reconfig({ joining: [member(4)] }));
  expect(joined.data?.toString()).toContain(
    "server.4=s4:2888:3888:participant;0.0.0.0:2181\nversion=1",
  );
  await ensemble.run(500);
  for (const id of [1, 2, 3, 4]) {
    expect(votersOf(ensemble, id)).toEqual([1, 2, 3, 4]);
    expect(ensemble.server(id).server!.view.members()).toHaveLength(4);
  }

  expect(ensemble.leader()?.name).toBe("s3");
  await ensemble.get(zk.reconfig({ leaving: ["3"] }));
  await ensemble.until(
    () => ensemble.leader() !== undefined && ensemble.leader()?.name !== "s3",
    10_000,
  );
  await ensemble.until(() => ensemble.serving().length === 4, 10_000);
  await ensemble.get(clientOf(ensemble, 2).create("/b", "2"));

  for (const server of ensemble.servers) server.crash({ losesPower: true });
  for (const id of [1, 4]) ensemble.server(id).start();
  await ensemble.until(() => ensemble.serving().length === 2, 10_000);
  for (const id of [1, 4]) expect(votersOf(ensemble, id)).toEqual([1, 2, 4]);
  const late = clientOf(ensemble, 4);
  await ensemble.get(late.sync("/"));
  expect((await ensemble.get(late.getChildren("/"))).toSorted()).toEqual(["a", "b", "zookeeper"]);
  expect(ensemble.complaints()).toEqual([]);
});

test("joiners that list themselves as observers can be made voters as soon as they serve", async () => {
  const ensemble = new ScenarioEnsemble({
    seed: 2,
    servers: 2,
    observers: 2,
    listed: 2,
    ...OPTIONS,
    tickTimeMs: 2000,
  });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 2, 10_000);

  const zk = clientOf(ensemble, 1);
  await ensemble.get(zk.create("/a", "1"));

  for (const id of [3, 4]) ensemble.server(id).start();
  await ensemble.until(() => ensemble.serving().length === 4, 10_000);

  await ensemble.get(zk.reconfig({ joining: [member(3), member(4)] }));
  await ensemble.run(100);
  for (const id of [1, 2, 3, 4]) expect(votersOf(ensemble, id)).toEqual([1, 2, 3, 4]);
  expect(ensemble.complaints()).toEqual([]);
});

test("an observer that is removed and added again becomes a voter, as Kubernetes operators do it", async () => {
  const ensemble = await startScenario(3, 4);
  const zk = clientOf(ensemble, 1);
  ensemble.server(4).start();
  await ensemble.get(zk.reconfig({ joining: [member(4, "observer")] }));
  await ensemble.run(2000);
  const { peer } = ensemble.server(4).server!.member;
  expect(peer.state).toMatch(/^observing\./);

  await ensemble.get(zk.reconfig({ leaving: ["4"] }));
  await ensemble.run(1000);
  // The server has no vote, but still follows.
  expect(peer.state).toBe("following.broadcast");

  const { sinceMs } = ensemble.server(4).server!.view.peerChart();
  await ensemble.run(1000);
  expect(ensemble.server(4).server!.view.peerChart().sinceMs).toBe(sinceMs);

  await ensemble.get(zk.reconfig({ joining: [member(4)] }));
  await ensemble.run(1000);
  for (const id of [1, 2, 3, 4]) expect(votersOf(ensemble, id)).toEqual([1, 2, 3, 4]);
});

test("invalid changes, and changes without an up-to-date quorum, are refused with ZooKeeper's errors", async () => {
  const ensemble = await startScenario(2);
  const zk = clientOf(ensemble, 2);
  const refusal = (options: Parameters<ZooKeeper["reconfig"]>[0]): Promise<string> =>
    ensemble.get(
      zk.reconfig(options).then(
        () => "accepted",
        (error: Error) => error.name,
      ),
    );

  expect(await refusal({ joining: [member(4), member(5)] })).toBe("accepted");
  expect(await refusal({ members: [member(4), member(5)] })).toBe("NewConfigNoQuorum");
  expect(await refusal({ leaving: ["1", "2", "4", "5"] })).toBe("BadArguments");
  expect(await refusal({ joining: ["server.6=s6:2888:3888"] })).toBe("BadArguments");
  expect(await refusal({ leaving: ["5"], fromVersion: 1 })).toBe("BadVersion");

  // The client gets no reason, but the leader's log has it.
  const logged = ensemble.logMessages
    .filter(({ logMessage }) => logMessage.message === "a reconfig was rejected")
    .map(({ logMessage }) => logMessage.data?.["reason"]);
  expect(logged).toEqual([
    "too few servers of the new configuration follow this leader and are caught up",
    "only one voter would be left, which needs standaloneEnabled=false on all servers",
    "server.6=s6:2888:3888 has no client port: it must end with ;PORT",
    expect.stringMatching(/; the current version is 1[0-9a-f]{8}$/),
  ]);
});

test("a configuration with which a server would not start is refused", async () => {
  const ensemble = await startScenario(2);
  const zk = clientOf(ensemble, 2);

  for (const [lines, reason] of [
    ["server.4=s4:2888:3888|t4:2888:3888;2181", "multiAddress.enabled"],
    ["server.4=s4:2888:2888;2181", "two different ports"],
    ["server.4=s4:2888:3888;3888", "another port than server.4"],
    ["server.4=s\\t4:2888:3888;2181", "backslash"],
    [member(257), "multiple of 256"],
    ["group.1=1:2", "every participant must be in one"],
    ["group.1=1:2:3,group.2=3", "each server to be in only one group"],
    ["group.1=1:2:3:4", "there is no server.4"],
  ] as const) {
    const asked = zk.reconfig({ members: [member(1), member(2), member(3), lines] });
    expect(await ensemble.get(asked.catch((error: Error) => error.name)), lines).toBe(
      "BadArguments",
    );
    expect(ensemble.logMessages.at(-1)?.logMessage.data?.["reason"]).toContain(reason);
  }
});

test("a client that may not change the configuration cannot fill the leader's log with refusals", async () => {
  const ensemble = new ScenarioEnsemble({
    seed: 2,
    servers: 3,
    ...OPTIONS,
    config: "reconfigEnabled=true",
  });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  const refused = clientOf(ensemble, 2).reconfig({ leaving: ["1", "2"] });
  expect(await ensemble.get(refused.catch((error: Error) => error.name))).toBe("BadArguments");
  expect(
    ensemble.logMessages.filter(({ logMessage }) => logMessage.message.includes("rejected")),
  ).toEqual([]);
});

test("a leader whose change was not committed still needs a quorum of the old configuration", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 4, servers: 5, ...OPTIONS });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 5, 10_000);
  const last = ensemble.server(5);
  expect(ensemble.leader()).toBe(last);

  const zk = clientOf(ensemble, 5);
  await ensemble.get(zk.create("/a"));

  const { member } = last.server!;
  const { broadcast } = member.primary!;
  const before = broadcast.lastProposed;
  zk.reconfig({ leaving: ["1", "2", "3"] }).catch(() => {});
  await ensemble.until(() => broadcast.lastProposed > before, 1000);

  for (const id of [1, 2, 3, 4]) ensemble.server(id).crash({ losesPower: false });
  await ensemble.until(() => !member.peer.matches("leading"), 10_000);

  for (const id of [3, 4]) ensemble.server(id).start();
  await ensemble.until(() => member.peer.matches("leading"), 10_000);
  ensemble.server(3).crash({ losesPower: false });
  expect(member.membership.text).not.toContain("server.3");
  expect(await ensemble.untilOrTimeout(() => ensemble.leader() !== undefined, 5000)).toBe(false);

  ensemble.server(1).start();
  await ensemble.until(() => ensemble.leader() === last, 20_000);
});

test("if the leader dies before a change is committed, the next leader either completes or discards it", async () => {
  for (const seed of testSeeds(6, 10)) {
    const ensemble = await startScenario(seed, 4);
    ensemble.server(4).start();
    await ensemble.until(() => ensemble.serving().length === 4, 10_000);

    const zk = clientOf(ensemble, 1);
    const asked = zk.reconfig({ joining: [member(4)], leaving: ["2"] }).catch(() => null);
    await ensemble.run(0.3 * (seed - 9));
    ensemble.server(3).crash({ losesPower: false });
    await ensemble.get(asked);
    await ensemble.until(() => ensemble.leader() !== undefined, 20_000);

    ensemble.server(3).start();
    await ensemble.until(() => ensemble.serving().length === 4, 20_000);
    await ensemble.run(1000);

    const configurations = [1, 2, 3, 4].map(
      (id) => ensemble.server(id).server?.database.configText,
    );
    expect(new Set(configurations).size, `seed ${seed}: ${configurations.join(" | ")}`).toBe(1);
    await ensemble.get(clientOf(ensemble, 4).create("/after", "1"));
  }
});

test("a server that hears of a change from a leader that never served does not lead by the new configuration alone", async () => {
  const ensemble = new ScenarioEnsemble({
    seed: 5,
    servers: 4,
    listed: 3,
    ...OPTIONS,
    config: `${OPTIONS.config}\nstandaloneEnabled=false`,
  });
  ensemble.start();
  const s1 = ensemble.server(1);
  const s3 = ensemble.server(3);
  const s4 = ensemble.server(4);
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);
  s4.start();
  await ensemble.until(() => ensemble.serving().length === 4, 10_000);
  expect(ensemble.leader()).toBe(s3);

  const zk = clientOf(ensemble, 3);
  await ensemble.get(zk.create("/a"));

  // The change is only in the log of its leader.
  for (const other of ["s1", "s2", "s4"]) ensemble.network.cut("s3", other);
  zk.reconfig({ members: [member(4)] }).catch(() => {});
  await ensemble.run(100);
  for (const server of [s1, s3]) server.crash({ losesPower: false });
  ensemble.network.heal();

  // It is elected again, but dies when only server 4 has its history.
  s3.start();
  await ensemble.until(() => s3.server!.member.peer.matches("leading.synchronization"), 10_000);
  ensemble.network.cut("s3", "s2");
  await ensemble.until(
    () => s4.server!.member.peer.matches("following.synchronization.awaitingUpToDate"),
    5000,
  );
  s3.crash({ losesPower: false });

  // Servers 1 and 2 are a quorum of the old configuration, and have never heard of the change.
  s1.start();
  await ensemble.until(() => ensemble.leader() !== undefined, 10_000);
  await ensemble.run(5000);
  const leading = ensemble.servers.filter(({ server }) =>
    server?.member.peer.matches("leading.broadcast"),
  );
  expect(leading.map(({ name }) => name)).toEqual(["s2"]);
});

test("a leader that removes itself is replaced without a lost connection or write", async () => {
  for (let seed = 1; seed <= 2; seed++) {
    const ensemble = new ScenarioEnsemble({ seed, servers: 3, ...OPTIONS });
    ensemble.start();
    await ensemble.until(() => ensemble.serving().length === 3, 10_000);
    await ensemble.get(clientOf(ensemble, 1).create(SHARED, ""));

    const violations: string[] = [];
    let working = true;
    let lost = 0;
    let answered = 0;

    for (const id of [1, 2, 3]) {
      void writeInPipelines({
        ensemble,
        zk: ensemble.client({
          servers: `s${id}:2181`,
          timeoutMs: 4000,
          observer: {
            stateChanged: (state) => void (state === "disconnected" && working && lost++),
          },
        }),
        path: `/a${id}`,
        pauseMs: 5,
        working: () => working,
        wrong: (violation) => void violations.push(violation),
        answered: () => void answered++,
      });
    }
    await ensemble.run(50);

    await ensemble.get(clientOf(ensemble, 1).reconfig({ leaving: ["3"] }));
    await ensemble.until(() => ensemble.leader()?.name === "s2", 500);
    const before = answered;
    await ensemble.run(100);
    expect(answered).toBeGreaterThan(before + 20);

    working = false;
    await ensemble.run(100);
    violations.push(...ensemble.complaints());
    expect({ seed, violations, lost }).toEqual({ seed, violations: [], lost: 0 });
  }
});

test("if a leader removes itself and the last server crashes just then, that one leads again", async () => {
  for (const seed of testSeeds(6)) {
    const ensemble = new ScenarioEnsemble({
      seed,
      servers: 2,
      ...OPTIONS,
      config: `${OPTIONS.config}\nstandaloneEnabled=false`,
    });
    ensemble.start();
    await ensemble.until(() => ensemble.serving().length === 2, 10_000);
    const last = ensemble.server(1);
    const leader = ensemble.server(2);
    expect(ensemble.leader()).toBe(leader);

    const zk = clientOf(ensemble, 2);
    await ensemble.get(zk.create("/a"));

    const removed = zk.reconfig({ leaving: ["2"] }).catch(() => null);
    const writing = (async () => {
      for (let i = 0; i < 50; i++) await zk.setData("/a", String(i)).catch(() => null);
    })();
    await ensemble.get(removed);
    await ensemble.run(seed * 4);

    last.crash({ losesPower: false });
    last.start();
    await ensemble.until(() => ensemble.leader() === last, 10_000);
    await ensemble.get(writing);
    expect(ensemble.complaints()).toEqual([]);
  }
});

/** Each step takes a millisecond, so that a test can crash a server after each one. */
const IN_STEPS = {
  ...OPTIONS,
  config: `${OPTIONS.config}\nstandaloneEnabled=false`,
  network: { minDelayMs: 1, maxDelayMs: 1 },
  disk: { minDelayMs: 1, maxDelayMs: 1 },
};

test.each([1, 2])(
  "two voters serve again if both crash while server %i becomes an observer",
  async (demoted) => {
    for (let ms = 0.5; ms < 10; ms++) {
      const ensemble = new ScenarioEnsemble({ seed: 1, servers: 2, ...IN_STEPS });
      ensemble.start();
      await ensemble.until(() => ensemble.serving().length === 2, 10_000);
      const zk = clientOf(ensemble, 2);
      await ensemble.get(zk.create("/a"));
      zk.reconfig({ joining: [member(demoted, "observer")] }).catch(() => null);
      await ensemble.run(ms);
      for (const server of ensemble.servers) server.crash({ losesPower: true });
      ensemble.start();
      const serves = () =>
        ensemble.serving().length === 2 &&
        ensemble.servers.every(({ server }) => hasListedRole(server!));
      await ensemble.until(serves, 30_000, `after ${ms} ms`);
      expect(ensemble.complaints()).toEqual([]);
    }
  },
);

test("an observer that has missed its promotion votes for a leader that needs it", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 2, observers: 1, ...IN_STEPS });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  ensemble.server(3).crash({ losesPower: true });
  await ensemble.get(clientOf(ensemble, 2).reconfig({ joining: [member(3)] }));
  await ensemble.run(100);

  ensemble.server(2).crash({ losesPower: true });
  ensemble.server(3).start();
  await ensemble.until(
    () => ensemble.leader()?.id === 1 && ensemble.serving().length === 2,
    30_000,
  );
  expect(votersOf(ensemble, 3)).toEqual([1, 2, 3]);
  expect(ensemble.complaints()).toEqual([]);
});

test("a server that only its own file lists as an observer follows, without a new election each time", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 3, ...OPTIONS, config: "" });
  ensemble.server(3).configure(configOf(3, [1, 2, 3], { servers: 2, ...OPTIONS }));
  ensemble.start();
  await ensemble.run(3000);
  const { member, counters } = ensemble.server(3).server!;
  expect(member.peer.state).toBe("following.broadcast");
  expect(counters.elections).toBeLessThan(3);
});

test("a voter that has missed a reconfig votes for the joiner that the others prefer", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 4, listed: 3, ...IN_STEPS });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  ensemble.server(4).start();
  await ensemble.until(() => ensemble.serving().length === 4, 10_000);

  const zk = clientOf(ensemble, 3);
  await ensemble.get(zk.create("/a"));
  await ensemble.run(100);

  ensemble.network.cut("s3", "s2");
  zk.reconfig({ joining: [member(4)] }).catch(() => {});
  // Servers 1 and 4 log the change, and hear no commit. Server 2 does not even know the address of
  // server 4.
  await ensemble.run(2.5);

  ensemble.server(3).crash({ losesPower: true });
  await ensemble.until(
    () => ensemble.leader()?.name === "s4" && ensemble.serving().length === 3,
    10_000,
  );
  expect(votersOf(ensemble, 2)).toEqual([1, 2, 3, 4]);
  expect(ensemble.complaints()).toEqual([]);
});

test("a learner needs no quorum of the old configuration after a reconfig that came during its synchronization", async () => {
  for (let ms = 0; ms < 8; ms += 1.5) {
    const ensemble = new ScenarioEnsemble({
      seed: 1,
      servers: 5,
      ...IN_STEPS,
      config: `${IN_STEPS.config}\ncommitLogCount=1`,
    });
    ensemble.start();
    await ensemble.until(() => ensemble.serving().length === 5, 10_000);

    const zk = clientOf(ensemble, 5);
    ensemble.server(1).crash({ losesPower: true });
    for (const path of ["/a", "/b", "/c"]) await ensemble.get(zk.create(path));

    // With this limit, the leader sends server 1 a snapshot instead of txns from its log.
    Object.defineProperty(ensemble.server(5).server!.replica, "maxLogBytes", { value: 1 });
    ensemble.server(1).start();
    await ensemble.until(() => ensemble.server(1).server!.member.peer.matches("following"), 10_000);
    await ensemble.run(ms);

    await ensemble.get(zk.reconfig({ leaving: ["2"] }));
    await ensemble.run(100);
    expect(ensemble.server(1).server!.member.quorum, `after ${ms} ms`).toEqual({
      voters: [1, 3, 4, 5],
    });
  }
});
