/**
 * The operations of the simulator. An operation is what one step of a schedule (schedule.ts) does:
 * something that a client or an operator does, or a fault that needs more control than real
 * processes allow. A step can also run a nemesis (linearizability/nemeses), which works on
 * processes too.
 *
 * Saved schedules refer to operations by name, so the names must not change.
 */

import { SUPER_LOGIN } from "../../harness/processes/super-user.ts";
import type { Request } from "../../harness/wire/messages.ts";
import { noticedDamage } from "../../linearizability/nemeses/damage.ts";
import { INQUIRY_INTERVAL_MS } from "../../spec/ensemble/observed-server.machine.ts";
import { MAX_REPAIRS } from "../../spec/storage/storage.machine.ts";
import { counterOf, type ServerId, type Zxid } from "../../spec/vocabulary.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { ADMIN_COMMAND_NAMES, answerCommand } from "../../src/server/admin/admin-commands.ts";
import { COMMANDS } from "../../src/server/admin/commands/index.ts";
import { exposition } from "../../src/server/admin/exposition.ts";
import { healthOf } from "../../src/server/admin/health.ts";
import { exportedMetrics } from "../../src/server/admin/metrics.ts";
import { SESSION_ORDERS } from "../session-orders.ts";
import {
  chooseLinks,
  holdThenHeal,
  holdTraffic,
  type Operation,
  type OperationContext,
  orderTransfer,
  restart,
  sendFromAll,
  sendRequests,
  strangerAt,
  WITHIN_MS,
} from "./operation.ts";
import { RARE_FAULTS } from "./rare-faults.ts";
import type { SimulatedMachine } from "./simulated-machine.ts";
import { PORTS } from "./simulated-routes.ts";
import { visit } from "./visitor.ts";

const FOUR_LETTER_WORDS = COMMANDS.flatMap(({ word }) => word ?? []);
const STEADY_REQUEST_COUNT = 12;

/** A quorum packet: the type PING, a zxid, no data and no identities. */
const PING = Buffer.from(`00000005${"00".repeat(8)}${"ff".repeat(8)}`, "hex");

/** What reaches a client port by mistake, in hexadecimal. */
const NOISE = {
  "a handshake of TLS": "160301020001",
  "an interrupt of telnet": "fff4fffd06",
  "a request of HTTP": "474554202f20",
  "an unknown word": "61626364",
  "half a word": "7275",
  "half a ConnectRequest": "000000080000000000000000",
};

/** Lets random clients send one request after the other, faster than the servers answer. */
async function sendStream(
  context: OperationContext,
  draw: () => readonly Request[],
): Promise<void> {
  const { clients, cluster, random, sleep } = context;
  for (let left = random.int(8, 24); left > 0; left--) {
    random.pick(clients).send(draw());
    await sleep(random.next() * (1 + cluster.diskMs));
  }
}

/**
 * These operations are not faults: the servers must handle them without loss or delay for others.
 */
export const ORDINARY_OPERATIONS = {
  request: (context) => sendRequests(context, context.client, context.random.int(1, 3)),

  pipeline: (context) => sendRequests(context, context.client, context.random.int(4, 24)),

  "all request": sendFromAll,

  /** Syncs at several servers are under way together, with commits between their answers. */
  "syncs between writes": (context) => {
    const { random, requests } = context;
    const sync = { type: OpCode.sync, path: "/" };
    return sendStream(context, () => (random.chance(0.5) ? [sync] : requests.next(random)));
  },

  /** Every other client moves to an observer, and the rest to the server that it learns from. */
  "moves to an observer and its master": ({ cluster, clients, random }) => {
    const observer = random
      .shuffled(cluster.servers)
      .find((it) => cluster.role(it) === "observing");
    if (observer === undefined) return;

    const places = [observer.id, observer.process.server!.member.learnsFrom ?? observer.id];
    for (const [index, client] of clients.entries()) {
      const server = places[index % 2]!;
      if (client.server !== server) client.move({ closesAtOnce: true, server });
    }
  },

  /** The client renews its session, asks for the shortest timeout elsewhere, and falls silent. */
  "shorter timeout": async ({ client, cluster, holdMs, sleep }) => {
    for (const timeoutMs of [1e6, 1]) {
      client.move({ closesAtOnce: true, timeoutMs });
      await cluster.untilOrTimeout(() => client.isIdle, holdMs / 4);
    }

    client.silentUntilMs = cluster.time.nowMs() + holdMs;
    await sleep(holdMs);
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

  /** The opcode is one that clients may not send, one that needs a setting, or an unknown one. */
  "unknown request": ({ client, random }) => {
    const types = [OpCode.check, OpCode.deleteContainer, OpCode.createSession, 55, 501, 999];
    client.send([{ type: random.pick<number>(types), path: "/", version: -1 } as Request]);
  },

  "four-letter word": ({ cluster, server, random }) =>
    cluster.probe(server, "client", Buffer.from(random.pick(FOUR_LETTER_WORDS)), 20),

  noise: ({ cluster, server, random }) =>
    cluster.probe(server, "client", Buffer.from(random.pick(Object.values(NOISE)), "hex"), 20),

  /** Asks what the AdminServer offers: some commands, the metrics, and the probes. */
  "admin requests": ({ cluster, server: { id, healthy, process }, random }) => {
    const { server } = process;
    if (server === null || !healthy) return;

    // An answer that is no JSON throws an error, which fails the run.
    for (const name of random.shuffled(ADMIN_COMMAND_NAMES).slice(0, 8)) {
      JSON.parse([...answerCommand(server, name, () => undefined)].join(""));
    }
    Array.from(exposition(exportedMetrics(server.view)));

    const { ready } = healthOf(server.view);
    const serves = server.view.mode() !== null;
    cluster.oracle.verdict.require(
      "MonitoringFollowsModel",
      ready.ok ? serves : !cluster.isQuiet || !cluster.oracle.isCalm,
      () => `s${id} is ${ready.ok ? "" : "not "}ready, ${ready.why}`,
    );
  },

  snapshot: ({ server }) => server.process.input({ type: "SNAPSHOT_ORDERED" }),

  purge: ({ server }) => server.purge(),
} satisfies Record<string, Operation>;

/** The lines of all members, in which the step's server and some others have changed roles. */
function changeRoles({ cluster, server, random }: OperationContext): {
  all: string[];
  changed: string[];
} {
  const { voters } = cluster.oracle.ledger;
  const members = cluster.servers.map((member) => {
    const isChanged = member === server || random.chance(0.25);
    const role = voters.includes(member.id) === isChanged ? "observer" : "participant";
    return { isChanged, line: cluster.memberLine(member).replace(/participant|observer/, role) };
  });

  return {
    all: members.map(({ line }) => line),
    changed: members.filter(({ isChanged }) => isChanged).map(({ line }) => line),
  };
}

/** Sends a reconfig with these fields, mostly after the login that it needs. */
function sendReconfig({ client, random }: OperationContext, fields: object): void {
  const login = { type: OpCode.auth, kind: 0, scheme: "digest", auth: Buffer.from(SUPER_LOGIN) };
  const reconfig = {
    type: OpCode.reconfig,
    joiningServers: null,
    leavingServers: null,
    newMembers: null,
    curConfigId: -1,
    ...fields,
  };
  client.send(random.chance(0.9) ? [login, reconfig] : [reconfig]);
}

/**
 * Lets a client write until the condition holds, and returns whether that has happened in time. An
 * error txn would not do, because it carries no digest.
 */
function writeUntil(
  { cluster, clients }: OperationContext,
  condition: () => boolean,
): Promise<boolean> {
  const write = { type: OpCode.setData, path: "/", data: null, version: -1 };
  const holdsOrWrite = (): boolean => {
    if (condition()) return true;
    clients.find(({ isIdle }) => isIdle)?.send([write]);
    return false;
  };
  return cluster.untilOrTimeout(holdsOrWrite, WITHIN_MS, 25);
}

/** Waits until all servers serve and have applied a new digest. Returns whether they have. */
async function commitEverywhere(context: OperationContext): Promise<boolean> {
  const { cluster } = context;
  if (!(await cluster.untilOrTimeout(() => cluster.isWhole, WITHIN_MS))) return false;

  // The latest proposal may be one of a deposed leader, with a lower zxid than the committed txns.
  const { ledger } = cluster.oracle;
  const before = Math.max(ledger.latest.zxid, ledger.committed.zxid);
  return writeUntil(context, () => {
    const { zxid, txn } = ledger.committed;
    return zxid > before && txn?.type === OpCode.setData && cluster.isCaughtUp && cluster.isWhole;
  });
}

/** Faults that need the exact control of time, links and disks that only the simulator has. */
export const EXACT_FAULTS = {
  ...RARE_FAULTS,

  visitor: visit,

  "late output": (context) => holdThenHeal(context, holdTraffic(context, "outgoing")),

  "late input": (context) => holdThenHeal(context, holdTraffic(context, "incoming")),

  /**
   * All clients move to the server, which then loses the other servers in one direction or in both.
   * No connection ends, so it goes on answering its readers.
   */
  "cut off with its clients": async (context) => {
    const { cluster, clients, random, holdMs } = context;
    const leader = cluster.servers.find((candidate) => cluster.role(candidate) === "leading");
    const server = (random.chance(0.4) ? leader : undefined) ?? context.server;

    // A new session owns no ephemeral node, and so needs no lease.
    for (const client of clients) {
      if (random.chance(0.5)) {
        client.forgetSession({ server: server.id });
      } else {
        client.move({ closesAtOnce: true, server: server.id });
      }
    }
    await cluster.untilOrTimeout(() => clients.every(({ isIdle }) => isIdle), holdMs / 10);

    const lost = random.pick(["both", "both", "incoming", "incoming", "outgoing"] as const);
    const directions = lost === "both" ? (["incoming", "outgoing"] as const) : [lost];
    const links = cluster.network.peerLinks.filter(({ from, to }) =>
      [from, to].includes(server.id),
    );
    await holdThenHeal(
      context,
      directions.flatMap((direction) => holdTraffic({ ...context, server }, direction, links)),
    );
  },

  "broken links": (context) => {
    for (const link of chooseLinks(context)) link.reset();
  },

  /** The other servers see their connections to this server end before the server does. */
  "links that only the others give up": (context) => {
    const { cluster, server, holdMs } = context;
    for (const { id } of cluster.servers) {
      if (id !== server.id) cluster.network.abandon(`s${id}`, `s${server.id}`, holdMs);
    }

    const heals = cluster.network.peerLinks
      .filter(({ from, to }) => from === server.id || to === server.id)
      .map(({ forth }) => forth.disturb({ refuse: true }));
    return holdThenHeal(context, heals);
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

  "late disk": (context) => holdThenHeal(context, [context.server.stallDisk()]),

  "late disks of the others": (context) => {
    const others = context.cluster.servers.filter((other) => other !== context.server);
    const heals = others.map((other) => other.stallDisk());
    return holdThenHeal(context, heals);
  },

  /** The client moves while its writes wait for the disks, and goes on with the same nodes. */
  "move between writes": async (context) => {
    const { cluster, client, requests, random, sleep } = context;
    const writes = () => Array.from({ length: random.int(1, 2) }, () => requests.write(random));
    await cluster.untilOrTimeout(() => client.isIdle, 20, 0.5);

    const heals = cluster.servers.map((server) => server.stallDisk());
    client.send(writes());
    await sleep(2);

    client.move({ closesAtOnce: random.chance(0.5) });
    client.send(writes());
    await sleep(random.next() * 8);
    for (const heal of heals) heal();
  },

  /** A leader logs a txn and crashes while the proposal is still held back on its links. */
  "txn that nobody gets": async (context) => {
    const { server, sleep, cluster } = context;
    const heals = holdTraffic(context, "outgoing");
    server.propose();
    await sleep(3 * cluster.diskMs);

    // The links are reset first, so that the proposal does not arrive when they are released.
    await server.kill();
    for (const link of cluster.network.peerLinks) if (link.to === server.id) link.reset();
    for (const heal of heals) heal();

    await holdThenHeal(context, [() => restart(server)]);
  },

  /** Any quorum must have all that is committed, even after a power failure of all servers. */
  "outage, after which only a quorum starts": (context) => {
    const { servers, quorum } = context.cluster;
    const starts = context.random.shuffled(servers).map((server) => () => restart(server));

    for (const server of servers) server.cutPower();
    for (const start of starts.slice(0, quorum)) start();
    return holdThenHeal(context, starts);
  },

  /** The power of all servers fails just when a txn is committed. That txn must survive. */
  "outage right after a commit": async (context) => {
    const { cluster, random } = context;
    const { ledger } = cluster.oracle;
    const heals = cluster.servers.map((server) => server.slowDisk(random.int(1, 4)));

    const before = ledger.committed;
    sendFromAll(context);
    await cluster.untilOrTimeout(() => ledger.committed !== before, 40, 0.1);

    for (const server of cluster.servers) server.cutPower();
    for (const heal of heals) heal();
    for (const server of cluster.servers) restart(server);
  },

  /**
   * A learner loses its link while writes that it has forwarded are still on their way. It tries to
   * join again, and its client to go on there, before these writes arrive or are committed.
   */
  "link breaks behind writes": async (context) => {
    const { cluster, client, random, holdMs, sleep } = context;
    const inRole = (role: string) =>
      random.shuffled(cluster.servers).find((it) => cluster.role(it) === role);
    const leader = inRole("leading");
    const learner = (random.chance(0.8) && inRole("observing")) || inRole("following");
    if (leader === undefined || learner === undefined) return;

    // With local sessions, a new session is local, and so has no txn that records its moves.
    client.servers = [learner.id];
    if (random.chance(0.5)) client.forgetSession();
    if (client.server !== learner.id) client.move({ closesAtOnce: true });
    await cluster.untilOrTimeout(() => client.isIdle, holdMs, 0.5);

    // The writes wait in the link from an observer's master to the leader, or for the disks.
    const quorumLinksFrom = (id: number) =>
      cluster.network.peerLinks.filter(({ from, kind }) => from === id && kind === "quorum");
    const master = learner.process.server?.member.learnsFrom ?? leader.id;
    const heals =
      master === leader.id
        ? cluster.servers.filter((it) => it !== learner).map((other) => other.stallDisk())
        : quorumLinksFrom(master).map(({ forth }) => forth.disturb({ hold: true }));
    sendRequests(context, client, random.int(1, 4));
    await sleep(3);

    for (const link of quorumLinksFrom(learner.id)) link.reset();
    await sleep(3);
    await cluster.untilOrTimeout(() => client.isIdle, 150);
    sendRequests(context, client, random.int(1, 3));
    await sleep(5);

    for (const heal of heals) heal();
    client.servers = cluster.ids;
  },

  /** Syncs from several servers wait behind one link, with commits between their answers. */
  "syncs behind a late link": async (context) => {
    const { cluster, clients, random, sleep } = context;
    ORDINARY_OPERATIONS["moves to an observer and its master"](context);
    await cluster.untilOrTimeout(() => clients.every(({ isIdle }) => isIdle), 30, 0.5);

    const server = cluster.servers[clients.at(1 % clients.length)!.server - 1]!;
    const heals = holdTraffic({ ...context, server }, "incoming");
    for (const client of random.shuffled([...clients, ...clients])) {
      client.send([{ type: OpCode.sync, path: "/" }]);
      await sleep(2);
      for (const other of cluster.servers) other.propose();
      await sleep(2 + 2 * cluster.diskMs);
    }
    for (const heal of heals) heal();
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

      const heals = cluster.servers.map((voter) => voter.favour(id as ServerId));
      return holdThenHeal({ ...context, holdMs: forMs }, heals);
    };

    if (random.chance(0.5)) return favour(server, Math.min(holdMs, 60));

    // Another server is favoured for a few milliseconds, and then the old leader again.
    await favour(random.pick(cluster.servers), random.int(3, 14));
    await favour(deposed, Math.min(holdMs, 60));
  },

  /** An operator orders a leadership transfer. */
  transfer: orderTransfer,

  /** A transfer is ordered while clients write, and the successor does not play its part. */
  "failed transfer": async (context) => {
    const { cluster, random, sleep } = context;
    sendFromAll(context);
    await sleep(random.next() * 2);

    const server = orderTransfer(context);
    const fault = random.pick(["incoming", "outgoing", "disk"] as const);
    const heals =
      fault === "disk" ? [server.stallDisk()] : holdTraffic({ ...context, server }, fault);
    await sleep(random.next() * 5);
    sendFromAll(context);

    const isOver = () =>
      cluster.servers.every(({ process }) => !process.server?.transfer.isUnderWay);
    if (random.chance(0.7)) await cluster.untilOrTimeout(isOver, WITHIN_MS);
    if (random.chance(0.3)) for (const link of chooseLinks({ ...context, server })) link.reset();
    await holdThenHeal({ ...context, holdMs: random.next() * 10 }, heals);
  },

  /** A reconfig turns some voters into observers, and some observers into voters. */
  "other roles": (context) =>
    sendReconfig(context, { joiningServers: changeRoles(context).changed.join() }),

  /** Like "other roles", in the other forms of a reconfig, valid or not, with writes behind it. */
  "new members": (context) => {
    const { cluster, random, server } = context;
    const { all, changed } = changeRoles(context);

    // Before the first reconfig, the version is the start of some epoch.
    const { ledger } = cluster.oracle;
    const { zxid } = ledger.committed;
    const version = ledger.lastReconfigUpTo(zxid)?.zxid ?? zxid - counterOf(zxid as Zxid);

    const invalid = [
      { newMembers: all.join(), curConfigId: version - 1 },
      { newMembers: all.join(), curConfigId: version + 1 },
      { newMembers: `${all.join()},server.9` },
      {
        joiningServers: random.pick([
          "server.9",
          "server.x=s9:1:2;3",
          "server.9=s9",
          "server.9=s9:1:2",
        ]),
      },
      { leavingServers: "first" },
    ];
    const valid = [
      { newMembers: all.join(), curConfigId: random.pick([-1, version]) },
      { leavingServers: `${server.id}`, joiningServers: changed.join() },
    ];

    sendReconfig(context, random.pick<object>(random.chance(0.3) ? invalid : valid));
    sendRequests(context, context.client, random.int(0, 3));
    if (random.chance(0.5)) sendFromAll(context);
  },

  /**
   * The acknowledgements of a reconfig are held back. Then the leader crashes, or its links break,
   * or the acknowledgements arrive from one follower after the other.
   */
  "interrupted reconfig": async (context) => {
    const { cluster, random, sleep } = context;
    const { ledger } = cluster.oracle;
    const isProposed = () => ledger.latest.txn?.type === OpCode.reconfig;

    sendReconfig(context, { joiningServers: changeRoles(context).changed.join() });
    if (!(await cluster.untilOrTimeout(isProposed, 20, 0.1))) return;

    const leader = cluster.servers[ledger.latest.leader - 1]!;
    const links = cluster.network.peerLinks.filter(
      ({ to, kind }) => to === leader.id && kind === "quorum",
    );
    const heals = links.map(({ forth }) => forth.disturb({ hold: true }));

    // Some followers get only the reconfig, and the others also the txns behind it.
    await sleep(random.next() * 2);
    const late = links.filter(() => random.chance(0.5));
    const outputHeals = late.map(({ back }) => back.disturb({ hold: true }));
    for (let left = random.int(0, 2); left > 0; left--) leader.propose();
    await sleep(random.next() * 4);

    const ending = random.pick(["crash", "broken links", "delay"]);
    if (ending === "crash") await leader.kill();
    if (ending !== "delay") for (const link of links) link.reset();
    for (const heal of random.shuffled(heals)) {
      heal();
      if (ending === "delay") await sleep(2);
    }
    for (const heal of outputHeals) heal();
    await holdThenHeal(context, [() => restart(leader)]);
  },

  /** A server misses some writes, and joins its leader while more are outstanding. */
  "restart between writes": async (context) => {
    const { server, random, requests, cluster } = context;
    const write = () => sendStream(context, () => requests.next(random));

    await server.kill();
    await write();
    restart(server);

    const isJoining = () =>
      /^(follow|observ)ing/.test(server.process.server?.member.peer.state ?? "");
    await cluster.untilOrTimeout(isJoining, 300, 0.5);

    // With late disks, proposals are outstanding while the server gets and stores the history.
    const late = cluster.servers.filter(() => random.chance(0.5));
    const heals = late.map((other) => other.slowDisk(random.int(1, 6)));
    await write();
    for (const heal of heals) heal();
  },

  /** All servers but one are down until it is read-only. Then the clients go there. */
  "read-only minority": async (context) => {
    const { cluster, clients, server, random, sleep } = context;
    const others = cluster.servers.filter((other) => other !== server);
    for (const other of others) await other.kill();

    const isReadOnly = () => server.process.server?.view.mode() === "read-only";
    if (cluster.oracle.config.readOnlyModeEnabled) {
      await cluster.untilOrTimeout(isReadOnly, WITHIN_MS / 2, 50);
    }

    for (let round = 0; round < 3; round++) {
      for (const client of clients) {
        if (random.chance(0.2)) client.forgetSession({ server: server.id });
        if (random.chance(0.6)) client.move({ closesAtOnce: true, server: server.id });
      }
      sendFromAll(context);
      await sleep(10);
    }
    for (const other of others) restart(other);
  },

  /** An observer reaches no follower, learns from the leader, and later finds a follower again. */
  "observer without followers": async (context) => {
    const { cluster, random } = context;
    const { network, oracle } = cluster;
    const { observerMasterPort } = oracle.config;
    const observer = random
      .shuffled(cluster.servers)
      .find((it) => cluster.role(it) === "observing");
    if (observer === undefined || observerMasterPort === null) return;

    const learnsFrom = (role: string) => {
      const id = observer.process.server?.member.learnsFrom;
      const master = cluster.servers.find((other) => other.id === id);
      return cluster.role(observer) === "observing" && master && cluster.role(master) === role;
    };

    const addresses = cluster.ids.map((id) => `s${observer.id} s${id}:${observerMasterPort}`);
    for (const address of addresses) network.detours.set(address, "nobody:1");
    for (const link of chooseLinks({ ...context, server: observer })) link.reset();
    await context.sleep(10);
    await cluster.untilOrTimeout(() => Boolean(learnsFrom("leading")), WITHIN_MS / 2, 20);
    for (const address of addresses) network.detours.delete(address);

    // Something else than a follower may listen at the port that the observer asks.
    if (random.chance(0.4)) {
      // An observer that has lost its leader rightly complains of a master that sends this.
      const reply = () => (cluster.role(observer) === "observing" ? PING : Buffer.alloc(0));
      const stranger = strangerAt(cluster, `stranger:${observerMasterPort}`, random, reply);
      for (const address of addresses) network.detours.set(address, stranger.address);
      await cluster.time.sleep(INQUIRY_INTERVAL_MS + 100);
      for (const address of addresses) network.detours.delete(address);
      stranger.leave();
    }

    // A client writes there just when the observer begins to ask the followers.
    const watchers = observer.process.server?.trace.watchers;
    const watcher = (chart: string, state: string): void => {
      if (chart === "observed" && state.includes("asking"))
        sendRequests(context, context.client, 3);
    };
    watchers?.add(watcher);
    await cluster.untilOrTimeout(() => !learnsFrom("leading"), INQUIRY_INTERVAL_MS - 300, 100);
    context.client.move({ closesAtOnce: true, server: observer.id });
    await cluster.untilOrTimeout(() => !learnsFrom("leading"), 600, 50);
    watchers?.delete(watcher);
  },

  /**
   * A file is damaged under a running server, where only the scrubber can find it. Damage can stay
   * unnoticed for long, so it always hits the same server.
   */
  "silent damage": ({ cluster, random }) => {
    const server = cluster.servers[0]!;

    // A server that has never had a leader looks emptied, and rightly waits for a damaged one.
    const allHaveData = cluster.servers.every(
      ({ files }) =>
        files.names().includes("currentEpoch") && Number(files.read("currentEpoch")) > 0,
    );
    if (allHaveData && server.healthy && cluster.oracle.files.get(server.id)!.isAtRest) {
      noticedDamage(server.files, random, true);
    }
  },

  /** The leader carries out one of `SESSION_ORDERS` at the end of its next turn. */
  "order for a session": ({ cluster, random }) => {
    const order = random.pick(Object.values(SESSION_ORDERS));

    for (const { process } of cluster.servers) {
      const authority = process.server?.member.primary?.authority;
      if (authority === undefined) continue;

      const { expireDue } = authority;
      authority.expireDue = () => {
        authority.expireDue = expireDue;
        const sessions = [...authority.tracker.sessions.values()];
        if (sessions.length > 0) {
          const { id: sessionId, timeoutMs } = random.pick(sessions);
          order({ authority, session: { sessionId, timeoutMs } });
        }
        authority.expireDue();
      };
    }
  },

  /** An operator tells a server to disconnect some of its clients. */
  shed: ({ server, random }) =>
    server.process.input({ type: "SHED_ORDERED", percentage: random.pick([50, 100]) }),

  /** A disk completes nothing for so long that its server must report it. */
  "hung disk": async (context) => {
    const { cluster, server } = context;
    if (!(await cluster.untilOrTimeout(() => cluster.isWhole, WITHIN_MS))) return;

    // A stall that follows another one at once is the same to the server, which reports it once.
    const { logMessages, server: process } = server.process;
    const lastIndexOf = (code: string) =>
      logMessages.findLastIndex(({ data }) => data?.["code"] === code);
    const hasRecovered = () => lastIndexOf("DISK_STALLED") <= lastIndexOf("DISK_ANSWERED");
    if (!hasRecovered()) await cluster.untilOrTimeout(hasRecovered, WITHIN_MS, 50);

    const earlier = logMessages.length;
    const isReported = () =>
      logMessages.slice(earlier).some(({ data }) => data?.["code"] === "DISK_STALLED");

    const heal = server.stallDisk();
    for (const other of cluster.servers) other.propose();
    const waits = () => process!.storage.health.awaitedWrite !== null;
    if (await cluster.untilOrTimeout(waits, 100)) {
      const holds = await cluster.untilOrTimeout(isReported, WITHIN_MS, 50);
      cluster.oracle.verdict.require("HungDiskIsReported", holds, () => `s${server.id} does not`);
    }
    await holdThenHeal(context, [heal]);
  },

  /**
   * A node changes in the memory of one server. The others can prove that only if they have had the
   * same tree before, and have applied a txn since.
   */
  "wrong tree": async (context) => {
    const { cluster, server } = context;
    if (!(await commitEverywhere(context))) return;

    // A process that has been repaired this often rightly ends at the next wrong tree.
    if (server.process.server!.counters.repairs >= MAX_REPAIRS) return;

    const repairs = () => cluster.servers.map(({ process }) => process.server!.counters.repairs);
    const expected = repairs().map((count, index) => count + Number(index + 1 === server.id));

    server.spoilTree();

    const isReplaced = () => !cluster.oracle.hasWrongTree(server.id) && cluster.isWhole;
    const holds = await writeUntil(context, isReplaced);
    cluster.oracle.verdict.require(
      "WrongTreeIsReplaced",
      holds && repairs().join() === expected.join(),
      () => `after a change at s${server.id}, the numbers of repairs are ${repairs().join(", ")}`,
    );
  },

  /** Addresses lead from a server to another ensemble, and from that ensemble to the server. */
  "second ensemble": async (context) => {
    const { cluster, server, random } = context;
    const { network, oracle } = cluster;
    const secondEnsemble = context.secondEnsemble!;

    // A server that has no id on its disk yet cannot tell the ensembles apart.
    const identity = () => server.process.server?.member.identity;
    const haveIds = () => secondEnsemble.hasId && Boolean(identity()?.id && identity()?.isDurable);
    if (!(await cluster.untilOrTimeout(haveIds, context.holdMs))) return;

    const ports = random.pick([[PORTS.quorum, PORTS.election], [PORTS.quorum], [PORTS.election]]);
    const detours = cluster.ids
      .flatMap((other) =>
        ports.flatMap((port) => [
          [`s${server.id} s${other}:${port}`, `f${other}:${port}`] as const,
          [`f${other} f${server.id}:${port}`, `s${server.id}:${port}`] as const,
        ]),
      )
      .filter(() => random.chance(0.8));

    // Connections that have gone astray outlast the wrong addresses.
    oracle.tolerance.record(server.id, "wrong address", Number.POSITIVE_INFINITY);
    for (const [from, to] of detours) network.detours.set(from, to);
    secondEnsemble.restart(random);
    for (const { id } of cluster.servers) network.reset(`s${server.id}`, `s${id}`);

    await context.sleep(context.holdMs + random.pick([0, 300]));
    for (const [from] of detours) network.detours.delete(from);
    for (const id of cluster.ids) network.reset(`s${server.id}`, `f${id}`);
  },
} satisfies Record<string, Operation>;

/**
 * These operations require something of the servers that holds only while there is no other fault.
 */
export const EXCLUSIVE_OPERATIONS: readonly string[] = [
  "hung disk",
  "wrong tree",
  "mute connection",
  "visitor",
];

/** The operations that send a reconfig from a client of the simulator. */
export const RECONFIGS: readonly string[] = ["other roles", "new members", "interrupted reconfig"];

export const hasReconfigs = (operations: readonly string[]): boolean =>
  operations.some((operation) => RECONFIGS.includes(operation));

/** All operations by name. */
export const OPERATIONS: Readonly<Record<string, Operation>> = {
  ...ORDINARY_OPERATIONS,
  ...EXACT_FAULTS,
};
