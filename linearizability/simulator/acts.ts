/**
 * What a step of a schedule can do besides the nemeses: what clients do, and faults too exact for
 * real processes.
 */
import type { ServerId } from "../../spec/vocabulary.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { COMMANDS } from "../../src/server/admin/commands/index.ts";
import type { Random } from "../../src/testing/random.ts";
import { SUPER_LOGIN } from "../cluster/super-user.ts";
import type { Lift, Route } from "../cluster/testbed.ts";
import type { Request } from "./oracle/messages.ts";
import type { RequestSource } from "./requests.ts";
import type { SimulatedCluster } from "./simulated-cluster.ts";
import type { SimulatedMachine } from "./simulated-machine.ts";
import type { WireClient } from "./wire-client.ts";

interface Scene {
  readonly cluster: SimulatedCluster;
  readonly requests: RequestSource;
  readonly clients: readonly WireClient[];
  /** Those that the step names. */
  readonly client: WireClient;
  readonly server: SimulatedMachine;
  readonly holdMs: number;
  readonly random: Random;
  /** Ends early when the faults end. */
  sleep(ms: number): Promise<void>;
}

type Act = (scene: Scene) => unknown;

const WORDS = COMMANDS.flatMap(({ word }) => word ?? []);

function ask({ requests, random }: Scene, client: WireClient, count: number): void {
  client.send(Array.from({ length: count }, () => requests.next(random)).flat());
  if (requests.rarely) client.send(requests.next(random), random.int(1, 9));
}

/** Servers must bear these without any loss or delay for others. */
export const ORDINARY_ACTS = {
  request: (scene) => ask(scene, scene.client, scene.random.int(1, 3)),
  pipeline: (scene) => ask(scene, scene.client, scene.random.int(4, 24)),
  "all request": (scene) =>
    scene.clients.map((client) => ask(scene, client, scene.random.int(1, 3))),
  "steady requests": async (scene) => {
    for (let left = 12; left > 0; left--, await scene.sleep(scene.holdMs / 12)) {
      ask(scene, scene.client, 1);
    }
  },
  move: (scene) => {
    scene.client.move(scene.random.chance(0.4));
    ask(scene, scene.client, scene.random.int(0, 2));
  },
  "several moves": async (scene) => {
    const { client, cluster, random, holdMs, sleep } = scene;
    for (let left = random.int(2, 4); left > 0; left--) {
      client.move(random.chance(0.4));
      ask(scene, client, random.int(0, 2));
      // The next move may interrupt requests, so it does not matter if the wait times out.
      await (random.chance(0.7)
        ? cluster.untilOrTimeout(() => client.isIdle, holdMs / 4)
        : sleep(random.next() * 3));
    }
  },
  close: (scene) => {
    ask(scene, scene.client, scene.random.int(0, 4));
    scene.client.send([{ type: OpCode.closeSession }]);
    ask(scene, scene.random.pick(scene.clients), scene.random.int(0, 4));
  },
  "forget the session": ({ client }) => client.forgetSession(),
  silence: ({ client, cluster, holdMs, sleep }) => {
    client.silentUntilMs = cluster.time.nowMs() + holdMs;
    return sleep(holdMs);
  },
  guests: ({ client, random }) =>
    Array.from({ length: random.int(1, 7) }, () => client.bringGuest()),
  impostor: ({ client }) => client.impersonate(),
  "unknown request": ({ client, random }) =>
    client.send([
      {
        type: random.pick<number>([
          OpCode.check,
          OpCode.deleteContainer,
          OpCode.createSession,
          55,
          999,
        ]),
      } as Request,
    ]),
  "four-letter word": ({ cluster, server, random }) =>
    cluster.probe(server, "client", Buffer.from(random.pick(WORDS)), 20),
  snapshot: ({ server }) => server.process.input({ type: "SNAPSHOT_ORDERED" }),
  purge: ({ server }) => server.purge(),
} satisfies Record<string, Act>;

async function lasting({ sleep, holdMs }: Scene, lifts: readonly Lift[]): Promise<void> {
  await sleep(holdMs);
  for (const lift of lifts) lift();
}

/**
 * The routes over which a server learns or leads; sometimes only some of them, or those of its
 * elections too.
 */
function linksOf({ cluster, server: { id }, random }: Scene): Route[] {
  const share = random.pick([1, 1, 0.5]);
  const withElections = random.chance(0.3);
  return cluster.network.peerLinks.filter(
    ({ from, to, kind }) =>
      (from === id || to === id) && (kind === "quorum" || withElections) && random.chance(share),
  );
}

const holdWires = (scene: Scene, isOutgoing: boolean): Lift[] =>
  linksOf(scene).map(({ from, forth, back }) =>
    ((from === scene.server.id) === isOutgoing ? forth : back).disturb({ hold: true }),
  );

export const EXACT_FAULTS = {
  "late output": (scene) => lasting(scene, holdWires(scene, true)),
  "late input": (scene) => lasting(scene, holdWires(scene, false)),
  "broken links": (scene) => linksOf(scene).map((link) => link.reset()),
  "links that only the others give up": (scene) => {
    const { cluster, server } = scene;
    for (const { id } of cluster.servers) {
      if (id !== server.id) cluster.network.abandon(`s${id}`, `s${server.id}`, scene.holdMs);
    }
    const own = cluster.network.peerLinks.filter(
      ({ from, to }) => from === server.id || to === server.id,
    );
    return lasting(
      scene,
      own.map(({ forth }) => forth.disturb({ refuse: true })),
    );
  },
  "late client": ({ cluster, client, holdMs, sleep, random }) => {
    for (const id of random.pick([[client.server], [client.server], cluster.ids])) {
      cluster.network.stall(client.host, `s${id}`, holdMs);
    }
    return sleep(holdMs);
  },
  "client does not read": ({ client, holdMs, sleep }) => {
    client.stopReading(holdMs);
    return sleep(holdMs);
  },
  "late disk": (scene) => lasting(scene, [scene.server.stallDisk()]),
  "late disks of the others": (scene) =>
    lasting(
      scene,
      scene.cluster.servers.flatMap((other) => (other === scene.server ? [] : [other.stallDisk()])),
    ),
  "txn that nobody gets": async (scene) => {
    const { server, sleep, cluster } = scene;
    const lifts = holdWires(scene, true);
    server.propose();
    await sleep(3 * cluster.diskMs);
    await server.kill();
    for (const link of cluster.network.peerLinks) if (link.to === server.id) link.reset();
    for (const lift of lifts) lift();
    await lasting(scene, [() => server.heldDown || server.start()]);
  },
  "outage, after which only a quorum starts": (scene) => {
    const { servers, quorum } = scene.cluster;
    const starts = scene.random
      .shuffled(servers)
      .map((server) => () => server.heldDown || server.start());
    for (const server of servers) server.cutPower();
    for (const start of starts.slice(0, quorum)) start();
    return lasting(scene, starts);
  },
  /** Zab is safe whomever an election chooses. */
  "wrong leader": async (scene) => {
    const { cluster, server, random, holdMs } = scene;
    const deposed = cluster.servers.find((it) => cluster.role(it) === "leading") ?? server;
    const favour = ({ id }: SimulatedMachine, forMs: number): Promise<void> => {
      const cut = random.pick([server.id, deposed.id, random.pick(cluster.ids), null]);
      for (const link of cluster.network.peerLinks) {
        if (link.kind === "quorum" && [link.from, link.to, null].includes(cut)) link.reset();
      }
      return lasting(
        { ...scene, holdMs: forMs },
        cluster.servers.map((it) => it.favour(id as ServerId)),
      );
    };
    if (random.chance(0.5)) return favour(server, Math.min(holdMs, 60));
    await favour(random.pick(cluster.servers), random.int(3, 14));
    await favour(deposed, Math.min(holdMs, 60));
  },
  transfer: ({ cluster, server, random }) => {
    const successor = (
      cluster.role(server) === "leading" ? random.pick(cluster.ids) : server.id
    ) as ServerId;
    for (const other of cluster.servers) {
      if (cluster.role(other) === "leading") {
        other.process.input({ type: "TRANSFER_ORDERED", successor });
      }
    }
  },
  "other roles": ({ cluster, client, server, random }) => {
    const { voters } = cluster.oracle.ledger;
    const changed = cluster.servers.filter((it) => it === server || random.chance(0.25));
    const lines = changed.map((it) =>
      cluster
        .memberLine(it)
        .replace(/participant|observer/, voters.includes(it.id) ? "observer" : "participant"),
    );
    client.send([
      ...(random.chance(0.9)
        ? [{ type: OpCode.auth, kind: 0, scheme: "digest", auth: Buffer.from(SUPER_LOGIN) }]
        : []),
      {
        type: OpCode.reconfig,
        joiningServers: lines.join(),
        leavingServers: null,
        newMembers: null,
        curConfigId: -1,
      },
    ]);
  },
} satisfies Record<string, Act>;

export const ACTS: Readonly<Record<string, Act>> = { ...ORDINARY_ACTS, ...EXACT_FAULTS };
