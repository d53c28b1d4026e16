/**
 * The acts of the simulator. An act is what one step of a schedule (schedule.ts) does: something
 * that a client or an operator does, or a fault that needs more control than real processes allow.
 * A step can also run a nemesis (../nemeses), which works on processes too.
 *
 * Saved schedules refer to acts by name, so the names must not change.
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

/** What an act works with. simulate.ts builds one for each step. */
interface ActContext {
  readonly cluster: SimulatedCluster;
  readonly requests: RequestSource;
  readonly clients: readonly WireClient[];

  /** The client and the server that the step names. */
  readonly client: WireClient;
  readonly server: SimulatedMachine;

  /** How long a fault of this step lasts. */
  readonly holdMs: number;
  readonly random: Random;

  /** Waits, but ends early when the step's fault has to end. */
  sleep(ms: number): Promise<void>;
}

/** An act that takes time returns a promise. */
type Act = (context: ActContext) => unknown;

const FOUR_LETTER_WORDS = COMMANDS.flatMap(({ word }) => word ?? []);
const STEADY_REQUEST_COUNT = 12;

/** Sends `count` random requests, and rarely one more that lacks its last few bytes. */
function sendRequests({ requests, random }: ActContext, client: WireClient, count: number): void {
  client.send(Array.from({ length: count }, () => requests.next(random)).flat());
  if (requests.rarely) client.send(requests.next(random), random.int(1, 9));
}

/** These acts are not faults: the servers must handle them without loss or delay for others. */
export const ORDINARY_ACTS = {
  request: (context) => sendRequests(context, context.client, context.random.int(1, 3)),

  pipeline: (context) => sendRequests(context, context.client, context.random.int(4, 24)),

  "all request": (context) => {
    for (const client of context.clients) sendRequests(context, client, context.random.int(1, 3));
  },

  "steady requests": async (context) => {
    for (let sent = 0; sent < STEADY_REQUEST_COUNT; sent++) {
      sendRequests(context, context.client, 1);
      await context.sleep(context.holdMs / STEADY_REQUEST_COUNT);
    }
  },

  /** The client continues its session on a new connection. */
  move: (context) => {
    context.client.move({ closesAtOnce: context.random.chance(0.4) });
    sendRequests(context, context.client, context.random.int(0, 2));
  },

  "several moves": async (context) => {
    const { client, cluster, random, holdMs, sleep } = context;

    for (let left = random.int(2, 4); left > 0; left--) {
      client.move({ closesAtOnce: random.chance(0.4) });
      sendRequests(context, client, random.int(0, 2));

      // The next move may interrupt requests, so it does not matter if the wait times out.
      await (random.chance(0.7)
        ? cluster.untilOrTimeout(() => client.isIdle, holdMs / 4)
        : sleep(random.next() * 3));
    }
  },

  /** The client closes its session, with other requests right before and after. */
  close: (context) => {
    const { client, clients, random } = context;
    sendRequests(context, client, random.int(0, 4));
    client.send([{ type: OpCode.closeSession }]);
    sendRequests(context, random.pick(clients), random.int(0, 4));
  },

  "forget the session": ({ client }) => client.forgetSession(),

  silence: ({ client, cluster, holdMs, sleep }) => {
    client.silentUntilMs = cluster.time.nowMs() + holdMs;
    return sleep(holdMs);
  },

  /** Short-lived sessions are opened at the client's server. */
  guests: ({ client, random }) => {
    const count = random.int(1, 7);
    for (let guest = 0; guest < count; guest++) client.bringGuest();
  },

  impostor: ({ client }) => client.impersonate(),

  /** The opcode is either one that clients may not send by itself, or one that does not exist. */
  "unknown request": ({ client, random }) => {
    const types = [OpCode.check, OpCode.deleteContainer, OpCode.createSession, 55, 999];
    client.send([{ type: random.pick<number>(types) } as Request]);
  },

  "four-letter word": ({ cluster, server, random }) =>
    cluster.probe(server, "client", Buffer.from(random.pick(FOUR_LETTER_WORDS)), 20),

  snapshot: ({ server }) => server.process.input({ type: "SNAPSHOT_ORDERED" }),

  purge: ({ server }) => server.purge(),
} satisfies Record<string, Act>;

/** Waits for as long as the step's fault lasts, and then calls the functions that end the fault. */
async function holdThenLift({ sleep, holdMs }: ActContext, lifts: readonly Lift[]): Promise<void> {
  await sleep(holdMs);
  for (const lift of lifts) lift();
}

/**
 * Chooses among the links between the step's server and other servers: all of its quorum links or
 * about half of them, and sometimes its election links too.
 */
function chooseLinks({ cluster, server: { id }, random }: ActContext): Route[] {
  const share = random.pick([1, 1, 0.5]);
  const withElections = random.chance(0.3);
  return cluster.network.peerLinks.filter(
    ({ from, to, kind }) =>
      (from === id || to === id) && (kind === "quorum" || withElections) && random.chance(share),
  );
}

/** Holds back the bytes that the step's server sends to other servers, or receives from them. */
function holdTraffic(context: ActContext, direction: "outgoing" | "incoming"): Lift[] {
  return chooseLinks(context).map(({ from, forth, back }) => {
    const isOpenedByServer = from === context.server.id;
    const wires = isOpenedByServer
      ? { outgoing: forth, incoming: back }
      : { outgoing: back, incoming: forth };
    return wires[direction].disturb({ hold: true });
  });
}

/** Starts a server, unless a nemesis keeps it down. */
function restart(server: SimulatedMachine): void {
  if (!server.heldDown) server.start();
}

/** Faults that need the exact control of time, links and disks that only the simulator has. */
export const EXACT_FAULTS = {
  "late output": (context) => holdThenLift(context, holdTraffic(context, "outgoing")),

  "late input": (context) => holdThenLift(context, holdTraffic(context, "incoming")),

  "broken links": (context) => {
    for (const link of chooseLinks(context)) link.reset();
  },

  /** The other servers see their connections to this server end before the server does. */
  "links that only the others give up": (context) => {
    const { cluster, server, holdMs } = context;
    for (const { id } of cluster.servers) {
      if (id !== server.id) cluster.network.abandon(`s${id}`, `s${server.id}`, holdMs);
    }

    const lifts = cluster.network.peerLinks
      .filter(({ from, to }) => from === server.id || to === server.id)
      .map(({ forth }) => forth.disturb({ refuse: true }));
    return holdThenLift(context, lifts);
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

  "late disk": (context) => holdThenLift(context, [context.server.stallDisk()]),

  "late disks of the others": (context) => {
    const others = context.cluster.servers.filter((other) => other !== context.server);
    const lifts = others.map((other) => other.stallDisk());
    return holdThenLift(context, lifts);
  },

  /** A leader logs a txn and crashes while the proposal is still held back on its links. */
  "txn that nobody gets": async (context) => {
    const { server, sleep, cluster } = context;
    const lifts = holdTraffic(context, "outgoing");
    server.propose();
    await sleep(3 * cluster.diskMs);

    // The links are reset first, so that the proposal does not arrive when they are released.
    await server.kill();
    for (const link of cluster.network.peerLinks) if (link.to === server.id) link.reset();
    for (const lift of lifts) lift();

    await holdThenLift(context, [() => restart(server)]);
  },

  /** Any quorum must have all that is committed, even after a power failure of all servers. */
  "outage, after which only a quorum starts": (context) => {
    const { servers, quorum } = context.cluster;
    const starts = context.random.shuffled(servers).map((server) => () => restart(server));

    for (const server of servers) server.cutPower();
    for (const start of starts.slice(0, quorum)) start();
    return holdThenLift(context, starts);
  },

  /** Overrides the result of elections. Zab must be safe whichever server an election chooses. */
  "wrong leader": async (context) => {
    const { cluster, server, random, holdMs } = context;
    const deposed = cluster.servers.find((other) => cluster.role(other) === "leading") ?? server;

    const favour = ({ id }: SimulatedMachine, forMs: number): Promise<void> => {
      // Servers must lose their leader to elect another. With null, all quorum links are reset.
      const cutOffId = random.pick([server.id, deposed.id, random.pick(cluster.ids), null]);
      for (const link of cluster.network.peerLinks) {
        if (link.kind === "quorum" && [link.from, link.to, null].includes(cutOffId)) link.reset();
      }

      const lifts = cluster.servers.map((voter) => voter.favour(id as ServerId));
      return holdThenLift({ ...context, holdMs: forMs }, lifts);
    };

    if (random.chance(0.5)) return favour(server, Math.min(holdMs, 60));

    // Another server is favoured for a few milliseconds, and then the old leader again.
    await favour(random.pick(cluster.servers), random.int(3, 14));
    await favour(deposed, Math.min(holdMs, 60));
  },

  /** An operator orders a leadership transfer. */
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

  /** A reconfig turns some voters into observers, and some observers into voters. */
  "other roles": ({ cluster, client, server, random }) => {
    const { voters } = cluster.oracle.ledger;
    const changed = cluster.servers.filter((other) => other === server || random.chance(0.25));
    const lines = changed.map((member) => {
      const newRole = voters.includes(member.id) ? "observer" : "participant";
      return cluster.memberLine(member).replace(/participant|observer/, newRole);
    });

    const login = { type: OpCode.auth, kind: 0, scheme: "digest", auth: Buffer.from(SUPER_LOGIN) };
    const reconfig = {
      type: OpCode.reconfig,
      joiningServers: lines.join(),
      leavingServers: null,
      newMembers: null,
      curConfigId: -1,
    };
    client.send(random.chance(0.9) ? [login, reconfig] : [reconfig]);
  },
} satisfies Record<string, Act>;

/** All acts by name. */
export const ACTS: Readonly<Record<string, Act>> = { ...ORDINARY_ACTS, ...EXACT_FAULTS };
