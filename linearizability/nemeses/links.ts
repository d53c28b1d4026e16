/**
 * Nemeses (kinds of injected faults) that degrade the links between servers, and those of clients:
 * links become slow, uneven or silent, or break in the middle of a message. partitions.ts has the
 * faults that separate servers completely.
 */

import type { Heal, Route } from "../../harness/processes/testbed.ts";
import type { Disturbance } from "../../src/testing/host/wire.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";
import { startAll } from "./processes.ts";

/** A fault on both directions of some links. */
interface Plan {
  /** The ids of the affected servers, and a description, for the history. */
  readonly targets: readonly number[];
  readonly detail: string;

  readonly links: readonly Route[];
  readonly disturbance: Disturbance;

  /** Whether existing connections are reset when the fault begins. */
  readonly reset?: boolean;
}

async function disturb(
  context: NemesisContext,
  { targets, detail, links, disturbance, reset }: Plan,
  holdMs: number,
): Promise<void> {
  let heals: Heal[] = [];

  await context.fault(targets, detail, {
    inject: () => {
      heals = links.flatMap((link) => [
        link.forth.disturb(disturbance),
        link.back.disturb(disturbance),
      ]);
      if (reset === true) for (const link of links) link.reset();
    },
    during: () => context.hold(holdMs),
    heal: () => {
      for (const heal of heals) heal();
    },
  });
}

/** Chooses the links of one server or of all, with or without those of clients. */
function chooseLinks(context: NemesisContext): {
  readonly links: readonly Route[];
  readonly targets: readonly number[];
  readonly where: string;
} {
  const { network, servers: members, ids } = context.cluster;
  const clients = context.random.chance(0.5) ? network.clientLinks : [];

  if (context.random.chance(0.4)) {
    return { links: [...network.peerLinks, ...clients], targets: ids, where: "everywhere" };
  }

  const { id } = context.random.pick(members);
  const links = [...network.peerLinks, ...clients].filter(
    (link) => link.from === id || link.to === id,
  );
  return { links, targets: [id], where: `at server ${id}` };
}

const slow: Nemesis = {
  name: "slow-links",
  about: "links with latency and low bandwidth",
  kind: "network",
  injectFault: (context, holdMs) => {
    const { links, targets, where } = chooseLinks(context);
    const delayMs = context.random.int(20, 120);
    const bytesPerSecond = context.random.chance(0.5) ? context.random.int(60_000, 300_000) : 0;
    const bandwidth = bytesPerSecond > 0 ? `, ${bytesPerSecond} B/s` : "";
    const detail = `${delayMs} ms late${bandwidth} ${where}`;

    return disturb(
      context,
      { targets, detail, links, disturbance: { delayMs, bytesPerSecond } },
      holdMs,
    );
  },
};

const jitter: Nemesis = {
  name: "jitter",
  about: "each segment has a different latency",
  kind: "network",
  injectFault: (context, holdMs) => {
    const { links, targets, where } = chooseLinks(context);
    const jitterMs = context.random.int(50, 400);
    const detail = `up to ${jitterMs} ms late ${where}`;
    return disturb(context, { targets, detail, links, disturbance: { jitterMs } }, holdMs);
  },
};

const halfOpen: Nemesis = {
  name: "half-open",
  about: "connections are accepted but never served",
  kind: "network",
  injectFault: (context, holdMs) => {
    const { links, targets, where } = chooseLinks(context);
    const plan = {
      targets,
      detail: `half-open connections ${where}`,
      links,
      disturbance: { halfOpen: true },
      reset: true,
    };
    return disturb(context, plan, holdMs);
  },
};

const resetMidFrame: Nemesis = {
  name: "reset-mid-frame",
  about: "each connection is reset once, in the middle of a frame",
  kind: "network",
  injectFault: async (context) => {
    for (let round = 0; round < 3 && !context.over; round++) {
      const { links, targets, where } = chooseLinks(context);
      // Most frames have 20 to 150 bytes, so few cuts are exactly between two frames.
      const disturbance = { cutAfterBytes: () => context.random.int(1, 3000) };
      await disturb(
        context,
        { targets, detail: `resets in mid-frame ${where}`, links, disturbance },
        600,
      );
      await context.hold(context.random.int(500, 1500));
    }
  },
};

const tornFrames: Nemesis = {
  name: "torn-frames",
  about: "no connection carries more than a few hundred bytes before it breaks",
  kind: "network",
  injectFault: (context, holdMs) => {
    const { network, servers: members } = context.cluster;
    const { id } = context.random.pick(members);
    const links = [...network.peerLinks, ...network.clientLinks].filter(
      (link) => link.from === id || link.to === id,
    );

    const disturbance = { cutAfterBytes: () => context.random.int(1, 600) };
    return disturb(
      context,
      { targets: [id], detail: `torn frames at server ${id}`, links, disturbance },
      holdMs,
    );
  },
};

const byteByByte: Nemesis = {
  name: "byte-by-byte",
  about: "frames arrive one byte at a time",
  kind: "network",
  injectFault: (context, holdMs) => {
    const { links, targets, where } = chooseLinks(context);
    return disturb(
      context,
      { targets, detail: `one byte at a time ${where}`, links, disturbance: { sliceBytes: 1 } },
      holdMs,
    );
  },
};

const resetOne: Nemesis = {
  name: "reset-one",
  about: "some of the connections of one server are reset",
  kind: "network",
  aimable: true,
  injectFault: async (context) => {
    const { id } = await context.victim();
    const { peerLinks, clientLinks } = context.cluster.network;
    const own = [...peerLinks, ...clientLinks].filter(({ from, to }) => from === id || to === id);
    const chosen = own.filter(({ connections }) => connections > 0 && context.random.chance(0.6));
    for (const link of chosen) link.reset();

    context.point([id], `${chosen.length} links of server ${id} reset`);
  },
};

const forgottenLinks: Nemesis = {
  name: "forgotten-links",
  about: "a firewall forgets the election connections, and then the leader is killed",
  kind: "network",
  changesLeader: true,
  lacks: ({ servers }) =>
    servers < 3
      ? "it needs enough servers that the others form a quorum without the affected one"
      : null,
  injectFault: async (context, holdMs) => {
    const leader = await context.leader();
    const links = context.cluster.network.peerLinks.filter(({ kind }) => kind === "election");
    let heals: readonly Heal[] = [];

    await context.fault(
      [leader.id],
      `election connections forgotten, and server ${leader.id} killed`,
      {
        inject: () => {
          heals = links.map((link) => link.forget());
          leader.heldDown = true;
          return leader.kill();
        },
        during: () => context.hold(holdMs),
        heal: () => {
          for (const heal of heals) heal();
          startAll([leader]);
        },
      },
    );
  },
};

export const LINK_NEMESES: readonly Nemesis[] = [
  forgottenLinks,
  resetOne,
  slow,
  jitter,
  halfOpen,
  resetMidFrame,
  tornFrames,
  byteByByte,
];
