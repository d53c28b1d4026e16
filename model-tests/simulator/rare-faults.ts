/**
 * Faults that lead the charts to events which the other operations cause too rarely, or never. The
 * oracle's ordinary rules check what the servers make of them.
 */
import {
  holdThenHeal,
  holdTraffic,
  type Operation,
  type OperationContext,
  orderTransfer,
  restart,
  sendFromAll,
  strangerAt,
  WITHIN_MS,
} from "./operation.ts";
import { filesOn, type SimulatedMachine } from "./simulated-machine.ts";
import { PORTS } from "./simulated-routes.ts";

/** A server looks for silent connections once a second. */
const SWEEP_MS = 1000;

/** These use up an epoch, if its threshold is lowered. */
const MAX_PROPOSALS = 30;

function leaderOf({ cluster }: OperationContext): SimulatedMachine | undefined {
  return cluster.servers.find((server) => server.healthy && cluster.role(server) === "leading");
}

export const RARE_FAULTS = {
  /** Another program takes the quorum ports of some servers, and then the leader restarts. */
  "taken port": async (context) => {
    const { cluster, random } = context;
    const leader = leaderOf(context);
    await leader?.kill();

    const victims = cluster.servers.filter(() => random.chance(0.7));
    const strangers = victims.map(({ id }) =>
      strangerAt(cluster, `s${id}:${PORTS.quorum}`, random),
    );
    if (leader !== undefined) restart(leader);

    await holdThenHeal(
      context,
      strangers.map(({ leave }) => leave),
    );
  },

  /** A server returns with its promise for an epoch that nobody has established. */
  "promise of a later epoch": async ({ cluster, server, random }) => {
    const epoch = server.process.server?.member.peer.context.acceptedEpoch ?? 0;
    if (cluster.role(server) !== "following" || server.isDamaged) return;

    await server.kill();
    filesOn(server.process.disk).write("acceptedEpoch", Buffer.from(`${epoch + random.int(1, 3)}`));
    cluster.oracle.refinement.acceptFiles(server.id);
    restart(server);
  },

  /**
   * Only the former leader has the last txn, and only one voter reaches it. That voter reaches a
   * quorum, but cannot lead it.
   */
  "newest history behind a chain": async (context) => {
    const { cluster, random } = context;
    const leader = leaderOf(context);
    if (leader === undefined) return;

    const [middle, end] = random.shuffled(cluster.voters.filter((voter) => voter !== leader));
    const { peerLinks } = cluster.network;
    const lost = peerLinks.filter(({ from, to, kind }) => {
      const isInChain = [leader.id, end?.id].some(
        (id) => (from === id && to === middle?.id) || (to === id && from === middle?.id),
      );
      return !isInChain || kind === "quorum";
    });

    const held = holdTraffic({ ...context, server: leader }, "outgoing", lost);
    leader.propose();
    await cluster.time.sleep(3 * cluster.diskMs);

    const heals = lost.map(({ forth }) => forth.disturb({ refuse: true }));
    for (const link of lost) link.reset();
    for (const release of held) release();
    await holdThenHeal({ ...context, holdMs: random.int(500, 4000) }, heals);
  },

  /** A transfer or a stop is under way when a server loses its links. */
  "links break during a transfer": async (context) => {
    const { cluster, random } = context;
    const leader = leaderOf(context);
    if (leader === undefined) return;

    sendFromAll(context);
    const successor = orderTransfer(context);
    const stopped = random.chance(0.5) ? leader.stop() : null;

    const state = random.pick([
      "running.transfer.paused",
      "running.transfer.paused.awaitingVote",
    ] as const);
    const isThere = () => leader.process.server?.transfer.chart.matches(state) ?? true;
    await cluster.untilOrTimeout(isThere, 20, 0.05);

    // This is a second fault, so the stop need not answer every request.
    cluster.oracle.disturbed();
    const { id } = random.pick([leader, successor]);
    const links = cluster.network.peerLinks.filter(({ from, to }) => from === id || to === id);
    const heals = links.map(({ forth }) => forth.disturb({ refuse: true }));
    for (const link of random.shuffled(links)) link.reset();
    await holdThenHeal(context, heals);

    await stopped;
    restart(leader);
  },

  /** A leader hears no follower, and is told to transfer its leadership until it has lost it. */
  "transfers without a quorum": async (context) => {
    const { cluster } = context;
    const leader = leaderOf(context);
    if (leader === undefined) return;

    const links = cluster.network.peerLinks.filter(({ from, to }) =>
      [from, to].includes(leader.id),
    );
    const heals = holdTraffic({ ...context, server: leader }, "incoming", links);
    const hasLostOrOrder = (): boolean => {
      if (cluster.role(leader) !== "leading") return true;
      orderTransfer(context);
      return false;
    };

    await cluster.untilOrTimeout(hasLostOrOrder, WITHIN_MS / 2, 20);
    for (const heal of heals) heal();
  },

  /** A transfer is ordered when the leader has no zxid left for it. */
  "transfer at the end of an epoch": (context) => {
    const leader = leaderOf(context);
    if (leader === undefined) return;

    const isExhausted = () => leader.process.server?.member.primary?.broadcast.exhausted ?? true;
    for (let left = MAX_PROPOSALS; left > 0 && !isExhausted(); left--) leader.propose();
    orderTransfer(context);
  },

  /** One connection seems to need more than all of `zoetrope.clientMemory`. */
  "greedy client": (context) => {
    sendFromAll(context);
    context.server.callInTurn(({ service }) => {
      const connections = [...service.connections()];
      if (connections.length === 0) return;

      const { memory } = service;
      const { usedBy } = memory;
      const greedy = context.random.pick(connections);
      memory.usedBy = (connection) => (connection === greedy ? 2 ** 40 : 0);
      memory.enforceLimit();
      memory.usedBy = usedBy;
    });
  },

  /** A connection is opened, and never says anything. */
  "mute connection": async ({ cluster, server }) => {
    const { config, verdict } = cluster.oracle;
    const limitMs = 1.1 * (config.sessionlessTimeoutMs + 2 * SWEEP_MS);
    if (limitMs > 2 * WITHIN_MS || !server.healthy) return;

    let isClosed = false;
    cluster.network.connect(`s${server.id}:${PORTS.client}`, {
      host: "unknown",
      connected: () => {},
      data: () => {},
      closed: () => {
        isClosed = true;
      },
    });

    await cluster.untilOrTimeout(() => isClosed, limitMs, 50);
    verdict.require("MuteConnectionEnds", isClosed, () => `s${server.id} keeps one`);
  },
} satisfies Record<string, Operation>;
