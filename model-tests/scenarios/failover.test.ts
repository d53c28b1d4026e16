/** The leader dies, and clients of the other servers do not notice. */
import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import type { Server } from "../../src/server/server.ts";
import type { Upstream, WriteRequest } from "../../src/server/sessions/upstream.ts";
import { SHARED, writeInPipelines } from "./pipelines.ts";

interface Outcome {
  readonly violations: readonly string[];
  /** Connections that clients of surviving servers lost. */
  readonly lost: number;
  /** Bursts of writes that were answered after the leader's death. */
  readonly answered: number;
  /** Connections of learners that the next leader refused. */
  readonly refused: number;
}

const CLIENTS_PER_SERVER = 2;

/**
 * Kills the leader `afterMs` after clients, all connected to other servers, have begun to write.
 */
async function killLeader(
  seed: number,
  afterMs: number,
  spoil: (server: Server) => void = () => {},
): Promise<Outcome> {
  const ensemble = new ScenarioEnsemble({ seed, servers: 3, config: "preAllocSize=64" });
  ensemble.start();
  for (const { server } of ensemble.servers) spoil(server as Server);
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  const violations: string[] = [];
  const leader = ensemble.leader()!;
  await ensemble.get(ensemble.client({ servers: `${leader.name}:2181` }).create(SHARED, ""));

  let lost = 0;
  let answered = 0;
  let dead = false;
  let working = true;
  const observer = {
    stateChanged: (state: string) => {
      if (state === "disconnected" && working) lost++;
    },
  };

  const work: Promise<void>[] = [];
  for (const { name } of ensemble.servers.filter((server) => server !== leader)) {
    for (let i = 0; i < CLIENTS_PER_SERVER; i++) {
      const zk = ensemble.client({ servers: `${name}:2181`, observer });
      const options = { ensemble, zk, path: `/${name}-${i}`, pauseMs: 3, working: () => working };
      work.push(
        writeInPipelines({
          ...options,
          wrong: (violation) => violations.push(violation),
          answered: () => {
            if (dead) answered++;
          },
        }),
      );
    }
  }

  await ensemble.run(afterMs);
  const diedMs = leader.server!.trace.steps().at(-1)!.atMs;
  leader.crash({ losesPower: false });
  dead = true;
  await ensemble.run(300);
  working = false;
  await ensemble.run(100);

  for (const complaint of ensemble.complaints()) violations.push(complaint);
  const steps = ensemble.servers.flatMap(({ server }) => server?.trace.steps() ?? []);
  const refused = steps.filter(
    ({ event, atMs }) => event === "LEADER_CONNECT_FAILED" && atMs > diedMs,
  ).length;
  return { violations, lost, answered, refused };
}

test("clients of surviving servers keep their connection, and every write happens once and in order", async () => {
  for (let seed = 1; seed <= 6; seed++) {
    const { violations, lost, answered, refused } = await killLeader(seed, 30 + seed * 0.7);
    expect({ seed, violations, lost, refused }).toEqual({
      seed,
      violations: [],
      lost: 0,
      refused: 0,
    });
    expect(answered).toBeGreaterThan(20);
  }
});

test("a leader whose zxid counter is used up is followed by the next epoch, and no client of any server notices", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 5, servers: 3, config: "preAllocSize=64" });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  const violations: string[] = [];
  await ensemble.get(ensemble.client().create(SHARED, ""));
  let lost = 0;
  let answered = 0;
  let working = true;
  const observer = {
    stateChanged: (state: string) => {
      if (state === "disconnected") lost++;
    },
  };

  for (const { name } of ensemble.servers) {
    const zk = ensemble.client({ servers: `${name}:2181`, observer });
    void writeInPipelines({
      ensemble,
      zk,
      path: `/${name}`,
      pauseMs: 3,
      working: () => working,
      wrong: (violation) => void violations.push(violation),
      answered: () => void answered++,
    });
  }

  for (let epoch = 2; epoch < 4; epoch++) {
    await ensemble.run(40);
    const before = answered;
    // Simulates that the zxid counter is exhausted.
    Object.defineProperty(ensemble.leader()!.server!.member.leaderRole!.broadcast, "exhausted", {
      value: true,
    });
    await ensemble.run(200);
    expect(ensemble.leader()?.server?.member.peer.context.newEpoch).toBe(epoch);
    expect(answered).toBeGreaterThan(before + 20);
  }

  working = false;
  await ensemble.run(100);
  expect({ violations, lost, complaints: ensemble.complaints() }).toEqual({
    violations: [],
    lost: 0,
    complaints: [],
  });
});

/**
 * A planted fault: `pass` receives the requests that are submitted to a new leader while its epoch
 * begins.
 */
function spoiledResubmission(
  pass: (requests: WriteRequest[], submit: (request: WriteRequest) => void) => void,
) {
  return ({ service }: Server): void => {
    const open = service.open.bind(service);
    service.open = (upstream: Upstream, epoch?: number) => {
      const again: WriteRequest[] = [];
      let opening = true;
      const submit = upstream.submit.bind(upstream);
      upstream.submit = (request) => void (opening ? again.push(request) : submit(request));
      open(upstream, epoch);
      opening = false;
      pass(again, submit);
    };
  };
}

test.each([
  [
    "what is unanswered is submitted twice",
    spoiledResubmission((requests, submit) => {
      for (const request of requests) submit(request);
      for (const request of requests) submit(request);
    }),
  ],
  [
    "the order is turned",
    spoiledResubmission((requests, submit) => {
      for (const request of requests.toReversed()) submit(request);
    }),
  ],
  [
    "a txn answers whoever waits for its cxid",
    ({ service }: Server) => {
      const committed = service.committed.bind(service);
      service.committed = (txn, result) => {
        const waiting = [...service.connections()].find(
          ({ queue }) => queue.head?.xid === txn.cxid,
        );
        committed(waiting === undefined ? txn : { ...txn, sessionId: waiting.sessionId }, result);
      };
    },
  ],
  [
    "what the new epoch's history has is not looked for",
    ({ service, member }: Server) => {
      const committed = service.committed.bind(service);
      service.committed = (txn, result) => {
        if (
          member.peer.matches("leading.broadcast") ||
          member.peer.matches("following.broadcast")
        ) {
          committed(txn, result);
        }
      };
    },
  ],
] as const)("it is noticed if %s", async (_, spoil) => {
  let noticed = false;
  for (let seed = 1; seed <= 20 && !noticed; seed++) {
    noticed = (await killLeader(seed, 30 + seed * 0.7, spoil)).violations.length > 0;
  }
  expect(noticed).toBe(true);
});
