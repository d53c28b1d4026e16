/**
 * Nemeses (kinds of injected faults) about who is a member: the ensemble shrinks and grows by
 * restarts with other configurations, or strangers connect to the ports between servers.
 * operator.ts has the changes by reconfig.
 */

import { type Machine, PEER_PORTS } from "../../harness/processes/testbed.ts";
import { invalidMessage } from "../../harness/wire/invalid-messages.ts";
import { several } from "../workloads/workload-context.ts";
import { ids, type Nemesis, type NemesisContext, named } from "./nemesis.ts";
import { startAll } from "./processes.ts";

const UNKNOWN_PEERS = 6;

/**
 * Restarts servers one after the other, with only the ids `listed` in their configuration. Some are
 * killed instead of stopped, and some restart before the previous one serves again.
 */
async function restartWith(
  context: NemesisContext,
  members: readonly Machine[],
  listed: readonly number[],
): Promise<void> {
  for (const member of context.random.shuffled(members)) {
    member.heldDown = true;
    await (context.random.chance(0.5) ? member.kill() : member.stop());
    context.cluster.setMembers(member, listed);
    startAll([member]);
    if (context.random.chance(0.7)) await context.hold(context.random.int(500, 2500));
  }
}

const resize: Nemesis = {
  name: "resize",
  about:
    "the ensemble shrinks to a majority of its servers and grows again, " +
    "by restarts with a new configuration in random order",
  kind: "process",
  changesLeader: true,
  exclusive: true,
  lacks: ({ servers }) =>
    servers < 3 ? "an ensemble needs at least three servers to shrink" : null,
  injectFault: async (context, holdMs) => {
    const { cluster, random } = context;
    const shuffled = random.shuffled(cluster.servers);
    const staying = shuffled.slice(0, cluster.quorum);
    const leaving = shuffled.slice(cluster.quorum);

    await context.fault(cluster.ids, `the ensemble shrinks to ${named(staying)}, and grows again`, {
      inject: async () => {
        await restartWith(context, staying, ids(staying));
        for (const member of leaving) member.heldDown = true;
        await Promise.all(leaving.map((member) => member.stop()));
      },
      during: () => context.hold(holdMs / 2),
      heal: async () => {
        for (const member of leaving) context.cluster.setMembers(member);
        startAll(leaving);
        await restartWith(context, staying, cluster.ids);
      },
    });

    await cluster.serves(20_000).catch(() => {});
  },
};

const unknownPeers: Nemesis = {
  name: "unknown-peers",
  about:
    "foreign connections to the ports between servers: " +
    "random bytes, ids of running servers, impossible epochs and rounds",
  kind: "network",
  injectFault: async (context, holdMs) => {
    const { cluster, random } = context;
    const connectStranger = async (): Promise<void> => {
      const port = random.pick(PEER_PORTS);
      await cluster.probe(
        random.pick(cluster.servers),
        port,
        invalidMessage(port, cluster.ids, random),
        300,
      );
    };

    await context.fault(
      cluster.ids,
      `${UNKNOWN_PEERS} unknown peers at a time at the ports between servers`,
      {
        inject: () => {},
        during: () =>
          context.repeat(holdMs, () =>
            Promise.all([several(UNKNOWN_PEERS, connectStranger), context.hold(20)]),
          ),
        heal: () => {},
      },
    );
  },
};

export const MEMBERSHIP_NEMESES: readonly Nemesis[] = [resize, unknownPeers];
