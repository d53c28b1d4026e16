/**
 * Lasting faults that end a server's role as soon as it begins. The server must not respond with a
 * storm of elections, and its waiting must not delay an ordinary failover (spec/peer).
 */
import { expect, test } from "vitest";
import type { ScenarioOptions } from "../../harness/in-memory/scenario-ensemble.ts";
import { testSeeds } from "../../harness/shard.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import type { Stream, StreamEnd } from "../../src/testing/host/tcp.ts";
import { serving, untilReplaced } from "./serving-ensemble.ts";

const QUORUM_PORT = 2888;
const FAULT_MS = 10_000;

/** The first few elections come at once, and the others at most every 400 ms. */
const MAX_ELECTIONS = 8 + FAULT_MS / 400;

type Scene = Awaited<ReturnType<typeof serving>>;
type Heal = () => void;

interface Fault {
  readonly options?: Partial<ScenarioOptions>;

  /** Begins the fault, which hits `victim`: the observer if there is one, or else a follower. */
  begin(scene: Scene, victim: SimServer): Heal;
}

/** The victim's connections to the leader's quorum port lead to this address instead. */
function mislead({ ensemble, leader }: Scene, victim: SimServer, found: string): Heal {
  const { network } = ensemble;
  const connect = network.connect.bind(network);
  const isMisled = (address: string, { host }: StreamEnd) =>
    host === victim.name && address === `${leader.name}:${QUORUM_PORT}`;

  network.connect = (address, end) => connect(isMisled(address, end) ? found : address, end);
  network.reset(victim.name, leader.name);
  return () => {
    network.connect = connect;
  };
}

/** The leader's quorum address leads to a program that responds to the first packet like this. */
function stranger(respond: (stream: Stream) => void): Fault["begin"] {
  return (scene, victim) => {
    scene.ensemble.network.listen("stranger:1", "stranger", (_, stream) => ({
      host: "stranger",
      connected: () => {},
      data: () => respond(stream),
      closed: () => {},
    }));
    return mislead(scene, victim, "stranger:1");
  };
}

/** The victim's link to the leader breaks whenever the victim reaches a state like this one. */
function breaksIn(state: RegExp): Fault["begin"] {
  return ({ ensemble, leader }, victim) => {
    const { open } = ensemble.network.path(victim.name, leader.name, QUORUM_PORT);
    const breakLink = (): void => {
      for (const connection of [...open]) connection.reset();
    };
    const watcher = (chart: string, reached: string): void => {
      if (chart === "peer" && state.test(reached)) ensemble.clock.after(0, breakLink);
    };

    const { watchers } = victim.server!.trace;
    watchers.add(watcher);
    breakLink();
    return () => watchers.delete(watcher);
  };
}

/** The victim restarts with a promise that keeps it from joining this leader. */
function hasAccepted(epoch: number): Fault["begin"] {
  return (_, victim) => {
    const restartWith = (accepted: number): void => {
      victim.crash({ losesPower: false });
      for (const file of ["acceptedEpoch", "acceptedEpoch.copy"]) {
        victim.disk.put("snap", file, Buffer.from(String(accepted)));
      }
      victim.start();
    };

    restartWith(epoch);
    return () => restartWith(1);
  };
}

/** Another program takes the quorum ports of these servers, and then all servers restart. */
function takePorts({ ensemble }: Scene, servers: readonly SimServer[]): Heal {
  const addresses = servers.map(({ name }) => `${name}:${QUORUM_PORT}`);
  const { network } = ensemble;
  const listen = network.listen.bind(network);

  network.listen = (address, ...rest) => !addresses.includes(address) && listen(address, ...rest);
  for (const server of ensemble.servers) server.crash({ losesPower: false });
  ensemble.start();
  return () => {
    network.listen = listen;
  };
}

const closes = stranger((stream) => stream.destroy());
const withoutHeartbeats = { config: "zoetrope.suspectAfter=0" };

const FAULTS: Readonly<Record<string, Fault>> = {
  "the leader's address leads to a program that closes the connection": { begin: closes },
  "the leader's address leads to a program that sends something else": {
    begin: stranger((stream) => stream.write(Buffer.from("HTTP/1.1 400 Bad Request\r\n\r\n"))),
  },
  "the leader's address leads to a member that does not lead": {
    begin: (scene, victim) => mislead(scene, victim, `${scene.followers[1]!.name}:${QUORUM_PORT}`),
  },
  "the leader's address leads to its election port": {
    begin: (scene, victim) => mislead(scene, victim, `${scene.leader.name}:3888`),
  },
  "a follower's link breaks during each synchronization": { begin: breaksIn(/awaitingPlan/) },
  "a follower's link breaks whenever it has begun to serve": { begin: breaksIn(/broadcast/) },
  "a follower has accepted a later epoch than its leader's": {
    options: withoutHeartbeats,
    begin: hasAccepted(5),
  },
  "the leader rejects a follower for an implausible epoch": { begin: hasAccepted(2_000_000) },
  "an observer's connections are closed": { options: { observers: 1 }, begin: closes },
  "an observer's link breaks whenever it has begun to serve": {
    options: { observers: 1 },
    begin: breaksIn(/broadcast/),
  },
  "the elected leader cannot open its quorum port": {
    begin: (scene) => takePorts(scene, [scene.ensemble.server(3)]),
  },
  "no server can open its quorum port": {
    begin: (scene) => takePorts(scene, scene.ensemble.servers),
  },
};

const electionsOf = ({ server }: SimServer): number => server!.counters.elections;

test.for(Object.keys(FAULTS))("elections are rare while %s", async (name) => {
  const { options, begin } = FAULTS[name]!;

  for (const seed of testSeeds(3)) {
    const scene = await serving(3, { seed, ...options });
    const { ensemble, followers } = scene;
    const heal = begin(scene, ensemble.servers[3] ?? followers[0]!);

    await ensemble.run(FAULT_MS);
    const elections = Math.max(...ensemble.servers.map(electionsOf));
    expect(elections, `seed ${seed}`).toBeLessThanOrEqual(MAX_ELECTIONS);

    heal();
    await ensemble.until(() => ensemble.serving().length === ensemble.servers.length, 5000);
  }
});

test.for([
  { other: "refuses connections", respond: null },
  { other: "closes connections", respond: (stream: Stream) => stream.destroy() },
  { other: "never responds", respond: () => {} },
])("another server leads if the winner's quorum port is taken and $other", async ({ respond }) => {
  for (const seed of testSeeds(5)) {
    const scene = await serving(3, { seed });
    const { ensemble } = scene;
    const winner = ensemble.server(3);

    takePorts(scene, [winner]);
    if (respond !== null) {
      for (const id of [1, 2]) stranger(respond)({ ...scene, leader: winner }, ensemble.server(id));
    }

    await ensemble.until(() => ensemble.serving().length === 3, 10_000);
    expect(ensemble.leader()).not.toBe(winner);
  }
});

test("a server that backs off delays a failover that needs its vote only by that wait", async () => {
  for (const seed of testSeeds(5)) {
    const scene = await serving(3, { seed });
    closes(scene, scene.followers[0]!);
    await scene.ensemble.run(3000 + scene.ensemble.random.below(400));

    const replaced = untilReplaced(scene.ensemble);
    scene.leader.crash({ losesPower: false });
    expect(await replaced, `seed ${seed}`).toBeLessThan(400 + 250);
  }
});

test("no server backs off while one leader after the other crashes", async () => {
  const { ensemble } = await serving(5);
  const states = new Set<string>();

  for (let round = 0; round < 20; round++) {
    for (const { server } of ensemble.servers) {
      server!.trace.watchers.add((chart, state) => states.add(`${chart} ${state}`));
    }

    const leader = ensemble.leader()!;
    const replaced = untilReplaced(ensemble);
    leader.crash({ losesPower: false });
    await replaced;
    leader.start();
    await ensemble.run(1100);
  }

  expect(states).toContain("peer settling");
  expect(states).not.toContain("peer backingOff");
});
