/**
 * Nemeses (kinds of injected faults) for power failures: servers are killed, and the data that they
 * have written but not synced is lost with the page cache. After a plain kill -9 the kernel still
 * writes that data, so a server that acknowledges before it syncs would not be noticed.
 */
import type { Machine } from "../../harness/processes/testbed.ts";
import { ids, type Nemesis, type NemesisContext, named } from "./nemesis.ts";
import { startAll } from "./processes.ts";

async function powerFailure(
  context: NemesisContext,
  members: readonly Machine[],
  holdMs: number,
): Promise<void> {
  await context.fault(ids(members), `power failure at ${named(members)}`, {
    inject: async () => {
      for (const member of members) member.heldDown = true;
      const { disks } = context.cluster;
      const losses = await Promise.all(
        members.map((member) => disks.cutPower(member, context.random)),
      );

      for (const [index, { id }] of members.entries()) {
        if (losses[index] !== null) context.point([id], losses[index]!);
      }
    },
    during: () => context.hold(holdMs),
    heal: () => startAll(members),
  });
}

const lostWrites: Nemesis = {
  name: "lost-writes",
  about:
    "the leader or all servers lose power at the same time, and their unsynced writes are lost",
  kind: "process",
  changesLeader: true,
  needs: "power failures",
  injectFault: async (context, holdMs) => {
    if (context.random.chance(0.6)) {
      await powerFailure(context, context.cluster.servers, holdMs / 3);
    } else {
      await powerFailure(context, [await context.leader()], holdMs);
    }
  },
};

const powerOne: Nemesis = {
  name: "power-one",
  about: "one server loses power, and its unsynced writes",
  kind: "process",
  aimable: true,
  needs: "power failures",
  injectFault: async (context, holdMs) => powerFailure(context, [await context.victim()], holdMs),
};

export const POWER_NEMESES: readonly Nemesis[] = [lostWrites, powerOne];
