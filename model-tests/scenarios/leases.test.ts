/**
 * A lock never has two holders: a client hears from a server only while its session cannot expire
 * (docs/sessions.md).
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { testSeeds } from "../../harness/shard.ts";
import type { SessionId } from "../../spec/vocabulary.ts";
import { ReadIndex } from "../../src/server/replication/leader/read-index.ts";
import { Leases } from "../../src/server/sessions/leases.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";

const SEEDS = Number(process.env["SESSION_SEEDS"] ?? 24);
const SEED = Number(process.env["TEST_SEED"] ?? 1);

interface Situation {
  readonly ensemble: ScenarioEnsemble;
  /** The server of the lock's holder. */
  readonly home: SimServer;
  readonly leader: SimServer;
}

interface Fault {
  readonly at: "leader" | "follower" | "observer";
  readonly inject: (situation: Situation) => void;
  /** Whether the holder must save its session at another server. */
  readonly saved: boolean;
}

/** `reset`: the servers that see their links break; for the others, packets vanish. */
function cutOff(
  ensemble: ScenarioEnsemble,
  inside: readonly SimServer[],
  reset: "all" | "outside" | "none",
): void {
  const outside = ensemble.servers.filter((server) => !inside.includes(server));
  for (const a of inside) {
    for (const b of outside) {
      if (reset === "all") ensemble.network.reset(a.name, b.name);
      ensemble.network.cut(a.name, b.name);
      ensemble.network.cut(b.name, a.name);
    }
  }
  if (reset !== "outside") return;

  for (const server of outside) {
    for (const [socket, peer] of server.peers) {
      if (inside.some(({ name }) => name === peer)) {
        server.input({ type: "SOCKET_CLOSED", socket, error: "reset" });
      }
    }
  }
}

/** The holder reaches only its own server. */
function confine({ ensemble, home }: Situation): void {
  for (const other of ensemble.servers) {
    if (other !== home) ensemble.network.cut("holder", other.name);
  }
}

const FAULTS: Readonly<Record<string, Fault>> = {
  "its follower's links are reset": {
    at: "follower",
    saved: true,
    inject: (s) => cutOff(s.ensemble, [s.home], "all"),
  },
  "its follower's packets vanish": {
    at: "follower",
    saved: true,
    inject: (s) => cutOff(s.ensemble, [s.home], "none"),
  },
  "its observer's packets vanish": {
    at: "observer",
    saved: true,
    inject: (s) => cutOff(s.ensemble, [s.home], "none"),
  },
  "its follower only receives": {
    at: "follower",
    saved: true,
    inject: ({ ensemble, home, leader }) => ensemble.network.cut(home.name, leader.name),
  },
  "its follower freezes": { at: "follower", saved: true, inject: ({ home }) => home.pause() },
  "its observer's master is cut off": {
    at: "observer",
    saved: true,
    inject: ({ ensemble, home }) =>
      cutOff(ensemble, [home, ensemble.server(home.server!.member.learnsFrom!)], "none"),
  },
  "its leader is deposed and does not know": {
    at: "leader",
    saved: true,
    inject: ({ ensemble, leader }) => cutOff(ensemble, [leader], "outside"),
  },
  "its follower and the leader are cut off together": {
    at: "follower",
    saved: true,
    inject: ({ ensemble, home, leader }) => cutOff(ensemble, [home, leader], "outside"),
  },
  "it is cut off with its follower": {
    at: "follower",
    saved: false,
    inject: (situation) => {
      confine(situation);
      cutOff(situation.ensemble, [situation.home], "none");
    },
  },
  "its own packets vanish while events reach it": {
    at: "follower",
    saved: false,
    inject: (situation) => {
      confine(situation);
      situation.ensemble.network.cut("holder", situation.home.name);
    },
  },
};

/**
 * Returns what went wrong. The seed decides the session's timeout, whether the holder is busy, and
 * all times.
 */
async function holdLock({ at, inject, saved }: Fault, seed: number): Promise<string[]> {
  const timeoutMs = [6000, 4000, 18_000, 10_000, 10_000][seed % 5]!;
  let session = -1n as SessionId;
  let answeredMs = 0;

  const ensemble: ScenarioEnsemble = new ScenarioEnsemble({
    seed,
    servers: 5,
    observers: 1,
    syncLimit: 15,
    config: "preAllocSize=64\nobserverMasterPort=2191",
    observed: ({ server }, _, effects) => {
      for (const { sessionId, socket } of server?.service.connections() ?? []) {
        if (
          sessionId === session &&
          effects.some((it) => it.type === "socket.write" && it.socket === socket)
        ) {
          answeredMs = ensemble.clock.nowMs;
        }
      }
    },
  });

  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 6, 10_000);

  const leader = ensemble.leader()!;
  const home = ensemble.servers.find(({ server }) => server?.view.mode() === at)!;
  // The leader is tried next, since it may be on the wrong side too.
  const servers = [...new Set([home, leader, ...ensemble.servers])]
    .map(({ name }) => `${name}:2181`)
    .join(",");
  const holder = ensemble.client({ name: "holder", servers, timeoutMs });
  await ensemble.get(holder.create("/lock", "", { ephemeral: true }));
  await ensemble.get(holder.addWatch("/", () => {}));
  session = holder.sessionId as SessionId;

  const writer = ensemble.client({ servers: `${leader.name}:2181`, timeoutMs: 40_000 });
  const work = (): void => {
    if (!saved) writer.setData("/", "").catch(() => {});
    if (seed % 2 === 0) holder.exists("/lock").catch(() => {});
    ensemble.clock.after(timeoutMs / 30, work);
  };
  work();
  await ensemble.run(timeoutMs * (1 + ensemble.random.next()));

  inject({ ensemble, home, leader });
  const isFree = () =>
    ensemble.serving().some(({ server }) => !server?.database.sessions.has(session));
  if (!(await ensemble.untilOrTimeout(isFree, 3 * timeoutMs))) {
    return saved ? ensemble.complaints() : ["the session never expired"];
  }

  return [
    ...(saved ? ["the session expired"] : []),
    ...(holder.state === "connected" ? ["the lock has two holders"] : []),
    ...(ensemble.clock.nowMs - answeredMs < (2 * timeoutMs) / 3
      ? ["the holder got an answer too late"]
      : []),
  ];
}

test.for(Object.entries(FAULTS))(
  "the holder of a lock is told in time if %s",
  async ([, fault]) => {
    for (const seed of testSeeds(SEEDS, SEED)) {
      expect({ seed, wrong: await holdLock(fault, seed) }).toEqual({ seed, wrong: [] });
    }
  },
);

test.for([
  [
    "an old lease neither holds output back nor ends the connection",
    "its own packets vanish while events reach it",
    () => {
      vi.spyOn(Leases.prototype, "holdsOutput").mockReturnValue(false);
      vi.spyOn(Leases.prototype, "inspect").mockReturnValue();
    },
  ],
  [
    "a leader confirms without a quorum",
    "its follower and the leader are cut off together",
    () => vi.spyOn(ReadIndex.prototype, "confirm").mockImplementation((_, complete) => complete()),
  ],
] as const)("two holders are noticed if %s", async ([, fault, plant]) => {
  plant();
  onTestFinished(() => void vi.restoreAllMocks());

  const twoHolders = "the lock has two holders";
  const wrong: string[] = [];
  for (let seed = 1; seed <= SEEDS && !wrong.includes(twoHolders); seed++) {
    wrong.push(...(await holdLock(FAULTS[fault]!, seed)));
  }
  expect(wrong).toContain(twoHolders);
});

test("a leader that is cut off for 2.5 s disconnects no holder with a timeout of 10 s", async () => {
  for (const seed of testSeeds(SEEDS, SEED)) {
    // With the default of 2 s, such a cut sometimes leads to an election.
    const config = "zoetrope.suspectAfter=3000";
    const ensemble = new ScenarioEnsemble({ seed, servers: 3, syncLimit: 5, config });
    ensemble.start();
    await ensemble.until(() => ensemble.serving().length === 3, 10_000);

    // The holders are spread over the servers, and over the time between two pings.
    const states: string[] = [];
    for (let at = 0; at < 20; at++) {
      const servers = `${ensemble.servers[at % 3]!.name}:2181`;
      const holder = ensemble.client({ servers, timeoutMs: 10_000 });
      await ensemble.get(holder.create(`/lock${at}`, "", { ephemeral: true }));
      holder.onState((state) => states.push(state));
      await ensemble.run(10_000 / 3 / 20);
    }
    await ensemble.run(10_000 * (1 + ensemble.random.next()));

    const leader = ensemble.leader()!;
    for (const { name } of ensemble.servers) {
      ensemble.network.stall(leader.name, name, 2500);
      ensemble.network.stall(name, leader.name, 2500);
    }
    await ensemble.run(15_000);
    expect({ seed, states }).toEqual({ seed, states: [] });
  }
});

test("a standalone server does not count the time in which it stood still against sessions", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 1, config: "tickTime=2000" });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 1, 10_000);

  const server = ensemble.server(1);
  const zk = ensemble.client({ name: "holder", timeoutMs: 10_000 });
  await ensemble.get(zk.create("/lock", "", { ephemeral: true }));

  // The client gives up its connection meanwhile, and needs some time to come back.
  ensemble.network.cut("holder", server.name);
  server.pause();
  await ensemble.run(12_000);
  server.resume();
  await ensemble.run(3000);
  expect(server.server?.database.sessions.size).toBe(1);

  await ensemble.run(12_000);
  expect(server.server?.database.sessions.size).toBe(0);
});
