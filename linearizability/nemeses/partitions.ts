/**
 * Nemeses (kinds of injected faults) that partition the network, in many shapes. A partition is
 * either silent, and holds back bytes until it heals, or it resets connections and refuses new
 * ones.
 */

import {
  type Heal,
  type Machine,
  PEER_PORTS,
  type PeerPort,
} from "../../harness/processes/testbed.ts";
import { ids, type Nemesis, type NemesisContext, named } from "./nemesis.ts";
import { startAll } from "./processes.ts";

/** Directions in which all traffic is blocked. */
type Broken = readonly (readonly [from: Machine, to: Machine])[];

type Style = "silent" | "reset";

/** One partition. */
interface Plan {
  /** The affected servers and a description, for the history. */
  readonly targets: readonly Machine[];
  readonly detail: string;
  readonly broken: Broken;

  /** The ports between servers that are blocked. Default: both. */
  readonly ports?: readonly PeerPort[];

  /** Servers that clients cannot reach either. */
  readonly unreachable?: readonly Machine[];

  /** Default: by chance. */
  readonly style?: Style;

  /** Runs as soon as the partition has begun, before the time for which it is held. */
  readonly first?: () => Promise<unknown>;
}

/** Injects a partition, holds it for `holdMs`, and heals it. */
async function partition(context: NemesisContext, plan: Plan, holdMs: number): Promise<void> {
  const { cluster } = context;
  const { targets, detail, broken } = plan;
  const style: Style = plan.style ?? (context.random.chance(0.6) ? "silent" : "reset");
  const heals: Heal[] = [];

  // An ensemble that somebody else has started has no proxies between its servers. The user's
  // adapter isolates a server there, in its own style.
  const isByAdapter = cluster.isolate !== undefined && broken.length > 0;
  const effect = style === "silent" ? "bytes wait" : "connections are reset";

  await context.fault(ids(targets), isByAdapter ? detail : `${detail}, ${effect}`, {
    inject: () => {
      heals.push(...blockLinks(context, plan, style));
      if (style === "reset") resetRefused(context);
      if (!isByAdapter) return undefined;
      return cluster.isolate!(targets[0]!).then((rejoin) => heals.push(rejoin));
    },
    during: async () => {
      await plan.first?.();
      await context.hold(holdMs);
    },
    heal: () => {
      for (const heal of heals) heal();
    },
  });
}

/** Blocks the directions that the plan names. Returns the functions that unblock them. */
function blockLinks({ cluster: { network } }: NemesisContext, plan: Plan, style: Style): Heal[] {
  const { broken, ports = PEER_PORTS, unreachable = [] } = plan;
  const fault = style === "silent" ? { hold: true } : { refuse: true };
  const isBroken = (fromId: number, toId: number) =>
    broken.some(([from, to]) => from.id === fromId && to.id === toId);
  const heals: Heal[] = [];

  for (const { from, to, kind, forth, back } of network.peerLinks) {
    if (!ports.some((port) => port === kind)) continue;
    if (isBroken(from, to)) heals.push(forth.disturb(fault));
    if (isBroken(to, from)) heals.push(back.disturb(fault));
  }

  for (const { to, forth, back } of network.clientLinks) {
    if (unreachable.some(({ id }) => id === to)) {
      heals.push(forth.disturb(fault), back.disturb(fault));
    }
  }
  return heals;
}

/** Resets the open connections of all links that refuse new ones. */
function resetRefused(context: NemesisContext): void {
  const { network } = context.cluster;
  for (const link of [...network.peerLinks, ...network.clientLinks]) {
    if (link.forth.refuse || link.back.refuse) link.reset();
  }
}

/** Both directions between each server of one group and each of the other. */
function bothWays(some: readonly Machine[], others: readonly Machine[]): Broken {
  return some.flatMap((one) =>
    others.flatMap((other) => [[one, other] as const, [other, one] as const]),
  );
}

/** All servers except these. */
function without(context: NemesisContext, members: readonly Machine[]): Machine[] {
  return context.cluster.servers.filter((member) => !members.includes(member));
}

const halves: Nemesis = {
  name: "partition-halves",
  about: "a minority and a majority cannot reach each other",
  kind: "network",
  lacks: ({ servers }) =>
    servers < 3 ? "it needs at least three servers, so that there is a minority" : null,
  injectFault: (context, holdMs) => {
    const minority = context.minority();
    const broken = bothWays(minority, without(context, minority));
    return partition(
      context,
      { targets: minority, detail: `${named(minority)} cut off from the rest`, broken },
      holdMs,
    );
  },
};

const isolatedLeader: Nemesis = {
  name: "partition-leader",
  about: "no server can reach the leader, and it can reach none; clients still can",
  kind: "network",
  changesLeader: true,
  injectFault: async (context, holdMs) => {
    const leader = await context.leader();
    const broken = bothWays([leader], without(context, [leader]));

    // If clients are blocked too, the leader is like a machine without a network; otherwise its
    // clients continue to rely on it.
    const unreachable = context.random.chance(0.3) ? [leader] : [];
    await partition(
      context,
      { targets: [leader], detail: `the leader ${leader.id} isolated`, broken, unreachable },
      holdMs,
    );
  },
};

const deafLeader: Nemesis = {
  name: "partition-deaf-leader",
  about: "the leader sends, but hears no other server",
  kind: "network",
  changesLeader: true,
  injectFault: async (context, holdMs) => {
    const leader = await context.leader();
    const broken = without(context, [leader]).map((other) => [other, leader] as const);
    await partition(
      context,
      {
        targets: [leader],
        detail: `the leader ${leader.id} hears nothing`,
        broken,
        style: "silent",
      },
      holdMs,
    );
  },
};

const hub: Nemesis = {
  name: "partition-hub",
  about: "only the links of one follower still work",
  kind: "network",
  injectFault: async (context, holdMs) => {
    const follower = await context.follower();
    const others = without(context, [follower]);
    const broken = bothWays(others, others).filter(([from, to]) => from !== to);
    await partition(
      context,
      { targets: others, detail: `only server ${follower.id} reaches the others`, broken },
      holdMs,
    );
  },
};

const deposedLeader: Nemesis = {
  name: "deposed-leader",
  about:
    "the leader is silently cut off, " +
    "and the others restart and replace it long before it can notice",
  kind: "network",
  changesLeader: true,
  lacks: ({ servers }) =>
    servers < 3
      ? "it needs enough servers that the others form a quorum without the affected one"
      : null,
  injectFault: async (context, holdMs) => {
    const { cluster, random, workloadContext } = context;
    const leader = await context.leader();
    const others = without(context, [leader]);

    const first = async (): Promise<void> => {
      const running = others.filter(({ healthy, heldDown }) => healthy && !heldDown);
      for (const member of running) member.heldDown = true;
      await Promise.all(running.map((member) => member.kill()));
      startAll(running);

      // The clients of both leaders act when the new one serves.
      const hasNewLeader = () => others.some((other) => cluster.role(other) === "leading");
      for (let waitedMs = 0; waitedMs < holdMs && !hasNewLeader(); waitedMs += 20) {
        await context.hold(20);
      }
      for (let round = 0; round < 3; round++) {
        workloadContext.stir(random, Number.POSITIVE_INFINITY);
        await context.hold(holdMs / 8);
      }
    };

    const detail = `the leader ${leader.id} isolated, the others restarted`;
    const plan = { targets: cluster.servers, detail, broken: bothWays([leader], others), first };
    await partition(context, { ...plan, style: "silent" }, holdMs / 2);
  },
};

/** By then, the sessions of the clients that have vanished have expired. */
const SETTLE_MS = 3200;

/** By then, the leader is cut off. */
const CUT_OFF_MS = 100;

/**
 * A leader with a write under way holds back every later sync and lease until that write is
 * committed. So only a leader without one shows whether it still asks a quorum.
 */
export const deposedIdleLeader: Nemesis = {
  ...deposedLeader,
  name: "deposed-idle-leader",
  about:
    "like deposed-leader, but the old leader has no write under way, and its clients only read",
  injectFault: async (context, holdMs) => {
    const { cluster, workloadContext } = context;
    const addresses = workloadContext.serverAddresses;

    try {
      await context.fault([], "all clients stop writing", {
        inject: () => {
          workloadContext.quietServers = addresses;
        },
        during: () => context.hold(SETTLE_MS),
        heal: () => {},
      });

      const leader = await context.leader();
      const resumeElsewhere = async (): Promise<void> => {
        await context.hold(CUT_OFF_MS);
        if (workloadContext.quietServers === null) return;
        workloadContext.quietServers = [addresses[cluster.ids.indexOf(leader.id)]!];
      };
      await Promise.all([deposedLeader.injectFault(context, holdMs), resumeElsewhere()]);
    } finally {
      workloadContext.quietServers = null;
    }
  },
};

const isolatedOne: Nemesis = {
  name: "partition-one",
  about: "a follower and the other servers cannot reach each other; clients still reach it",
  kind: "network",
  aimable: true,
  injectFault: async (context, holdMs) => {
    const server = await context.follower();
    const broken = bothWays([server], without(context, [server]));
    await partition(
      context,
      { targets: [server], detail: `server ${server.id} isolated`, broken },
      holdMs,
    );
  },
};

/** Less than the 2.5 s after which the servers give up a silent connection. */
const SURVIVABLE_MS = 1800;

/** Long enough for a client to send several more requests. */
const LAG_MS = 150;

/** Long enough for a follower to find its leader again, and to forward further requests. */
const BREAK_EVERY_MS = 250;
const BREAKS = 3;

/**
 * The first silence is short, so what the follower has forwarded reaches the leader late, when its
 * clients may have moved or expired. In the second one, a follower loses its leader while it has
 * requests under way.
 */
export const silentFollowers: Nemesis = {
  name: "silent-followers",
  about:
    "a follower is silently cut off but keeps its leader, one lags and has its link " +
    "broken, and one loses its leader",
  kind: "network",
  injectFault: async (context, holdMs) => {
    for (const forMs of [Math.min(SURVIVABLE_MS, holdMs), holdMs]) {
      const server = await context.follower();
      const broken = bothWays([server], without(context, [server]));
      const detail = `server ${server.id} isolated`;

      await partition(context, { targets: [server], detail, broken, style: "silent" }, forMs);
      if (forMs < holdMs) await letFollowerLag(context, holdMs / 2);
    }
  },
};

/**
 * Delays the packets between a follower and its leader. Many requests are then under way, and a
 * client moves to another server faster than its last write reaches the leader. Then the link
 * breaks a few times, while the other servers keep the leader in office.
 */
async function letFollowerLag(context: NemesisContext, forMs: number): Promise<void> {
  const { id } = await context.follower();
  const links = context.cluster.network.peerLinks.filter(
    ({ from, kind }) => from === id && kind === "quorum",
  );
  let heals: Heal[] = [];

  const heal = (): void => {
    for (const healWire of heals.splice(0)) healWire();
  };

  const detail = `server ${id} is ${LAG_MS} ms away from its leader, and then their link breaks`;
  await context.fault([id], detail, {
    inject: () => {
      const wires = links.flatMap(({ forth, back }) => [forth, back]);
      heals = wires.map((wire) => wire.disturb({ delayMs: LAG_MS }));
    },
    during: async () => {
      await context.hold(Math.max(0, forMs - BREAK_EVERY_MS * (BREAKS - 1)));
      for (let count = 0; count < BREAKS; count++) {
        for (const link of links) link.reset();
        heal();
        await context.hold(BREAK_EVERY_MS);
      }
    },
    heal,
  });
}

const random: Nemesis = {
  name: "partition-random",
  about: "each direction between two servers works or fails at random",
  kind: "network",
  injectFault: async (context, holdMs) => {
    const { servers } = context.cluster;
    const share = context.random.next() * 0.6;
    const broken = servers.flatMap((from) =>
      servers
        .filter((to) => to !== from && context.random.chance(share))
        .map((to) => [from, to] as const),
    );

    const detail = `no traffic ${broken.map(([from, to]) => `${from.id}→${to.id}`).join(" ")}`;
    if (broken.length > 0) await partition(context, { targets: servers, detail, broken }, holdMs);
  },
};

const bridge: Nemesis = {
  name: "partition-bridge",
  about: "two halves that only one server in the middle can reach",
  kind: "network",
  injectFault: (context, holdMs) => {
    const [middle, ...rest] = context.random.shuffled(context.cluster.servers) as [
      Machine,
      ...Machine[],
    ];
    const half = Math.ceil(rest.length / 2);
    const broken = bothWays(rest.slice(0, half), rest.slice(half));

    return partition(
      context,
      { targets: [middle], detail: `only server ${middle.id} reaches both halves`, broken },
      holdMs,
    );
  },
};

const ring: Nemesis = {
  name: "partition-ring",
  about: "each server can reach a majority, but each a different one",
  kind: "network",
  lacks: ({ servers }) => (servers < 5 ? "it needs at least five servers" : null),
  injectFault: (context, holdMs) => {
    const order = context.random.shuffled(context.cluster.servers);
    const count = order.length;

    // Each server reaches only its two neighbours in the ring.
    const apart = (a: number, b: number) =>
      Math.min((a - b + count) % count, (b - a + count) % count) > 1;

    const broken = order.flatMap((from, a) =>
      order.filter((_, b) => apart(a, b)).map((to) => [from, to] as const),
    );
    return partition(
      context,
      { targets: order, detail: `a ring of ${ids(order).join(", ")}`, broken },
      holdMs,
    );
  },
};

const oneWay: Nemesis = {
  name: "partition-one-way",
  about: "one server can only receive, or only send",
  kind: "network",
  aimable: true,
  injectFault: async (context, holdMs) => {
    const server = await context.victim(0.6);
    const others = without(context, [server]);
    const isMute = context.random.chance(0.5);
    const broken = others.map((other) =>
      isMute ? ([server, other] as const) : ([other, server] as const),
    );

    const detail = isMute ? `nobody hears server ${server.id}` : `server ${server.id} hears nobody`;
    await partition(context, { targets: [server], detail, broken }, holdMs);
  },
};

const clientsOnly: Nemesis = {
  name: "partition-clients",
  about: "clients cannot reach some of the servers, which reach each other",
  kind: "network",
  injectFault: async (context, holdMs) => {
    const leader = await context.leader();
    const unreachable = context.random.chance(0.5) ? [leader] : context.minority();
    if (unreachable.length === 0) return;
    const detail = `clients do not reach ${named(unreachable)}`;
    await partition(context, { targets: unreachable, detail, broken: [], unreachable }, holdMs);
  },
};

const quorumPorts: Nemesis = {
  name: "partition-quorum-ports",
  about: "the quorum ports are unreachable, but the election ports are not",
  kind: "network",
  changesLeader: true,
  injectFault: async (context, holdMs) => {
    const leader = await context.leader();
    const broken = bothWays([leader], without(context, [leader]));
    const detail = `quorum ports of the leader ${leader.id} cut, election ports not`;
    await partition(context, { targets: [leader], detail, broken, ports: ["quorum"] }, holdMs);
  },
};

const electionPorts: Nemesis = {
  name: "partition-election-ports",
  about: "one follower's election connections are cut, and its quorum port is not",
  kind: "network",
  injectFault: async (context, holdMs) => {
    const server = await context.follower();
    const broken = bothWays([server], without(context, [server]));
    const detail = `election ports of server ${server.id} cut, quorum ports not`;
    await partition(context, { targets: [server], detail, broken, ports: ["election"] }, holdMs);
  },
};

export const PARTITION_NEMESES: readonly Nemesis[] = [
  halves,
  isolatedLeader,
  deposedLeader,
  deafLeader,
  hub,
  isolatedOne,
  random,
  bridge,
  ring,
  oneWay,
  clientsOnly,
  quorumPorts,
  electionPorts,
];
