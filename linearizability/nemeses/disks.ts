/**
 * Nemeses (kinds of injected faults) for disks that are slow, stalled, failing or full. On real
 * processes they need strace or a small file system (../cluster/disk); the simulator can always do
 * them.
 */

import type { Heal, Machine } from "../../harness/processes/testbed.ts";
import { ids, type Nemesis, type NemesisContext, named } from "./nemesis.ts";
import { startAll } from "./processes.ts";

/** Delays every write and sync of these servers by `delayMs`, for the time `holdMs`. */
async function slowSyncs(
  context: NemesisContext,
  members: readonly Machine[],
  holdMs: number,
  delayMs = context.random.int(100, 400),
): Promise<void> {
  const heals: Heal[] = [];
  await context.fault(
    ids(members),
    `every write to the disk of ${named(members)} takes ${delayMs} ms more`,
    {
      inject: async () => {
        for (const member of members) {
          if (member.healthy) heals.push(await context.cluster.disks.slow(member, delayMs));
        }
      },
      during: () => context.hold(holdMs),
      heal: () => Promise.all(heals.map((heal) => heal())),
    },
  );
}

/**
 * Stalls a disk for `forMs`. The disk is slow for a while afterwards, so that the work that has
 * piled up is still in progress when new work comes.
 */
async function stall(context: NemesisContext, member: Machine, forMs: number): Promise<void> {
  await slowSyncs(context, [member], forMs, Math.round(forMs));
  if (!context.over) {
    await slowSyncs(context, [member], forMs / 4, Math.ceil(Math.min(forMs / 10, 400)));
  }
}

const slowFollower: Nemesis = {
  name: "slow-disk-follower",
  about: "a follower's disk is slow",
  kind: "process",
  needs: "failing syncs",
  injectFault: async (context, holdMs) => slowSyncs(context, [await context.follower()], holdMs),
};

const slowLeader: Nemesis = {
  name: "slow-disk-leader",
  about: "the leader's disk is slow",
  kind: "process",
  needs: "failing syncs",
  injectFault: async (context, holdMs) => slowSyncs(context, [await context.leader()], holdMs),
};

const slowMajority: Nemesis = {
  name: "slow-disk-majority",
  about: "more than half of the disks are slow, and so is every write",
  kind: "process",
  needs: "failing syncs",
  injectFault: (context, holdMs) => {
    const members = context.random
      .shuffled(context.cluster.voters)
      .slice(0, context.cluster.quorum);
    return slowSyncs(context, members, holdMs);
  },
};

const stalled: Nemesis = {
  name: "stalled-disk",
  about: "one server's disk completes nothing for as long as the fault lasts",
  kind: "process",
  aimable: true,
  needs: "failing syncs",
  injectFault: async (context, holdMs) => stall(context, await context.victim(), holdMs),
};

const stalledLeader: Nemesis = {
  name: "stalled-disk-leader",
  about: "the leader's disk completes nothing for as long as the fault lasts",
  kind: "process",
  needs: "failing syncs",
  injectFault: async (context, holdMs) => stall(context, await context.leader(), holdMs),
};

const failingSync: Nemesis = {
  name: "fsync-error",
  about:
    "writes and syncs fail on one server, which must not acknowledge the affected transactions",
  kind: "process",
  aimable: true,
  needs: "failing syncs",
  injectFault: async (context, holdMs) => {
    const member = await context.victim();
    if (!member.healthy) return;

    let heal: Heal = () => {};
    await context.fault([member.id], `the disk of server ${member.id} fails with EIO`, {
      inject: async () => {
        member.mayExitBecause = "its disk fails";
        member.heldDown = true;
        heal = await context.cluster.disks.fail(member);
      },
      during: () => context.hold(holdMs),
      heal: async () => {
        await heal();
        member.mayExitBecause = null;
        startAll([member]);
      },
    });
  },
};

const fullDisk: Nemesis = {
  name: "full-disk",
  about: "one server's disk is full, and sometimes stalls when there is room again",
  kind: "process",
  aimable: true,
  needs: "a small disk",
  injectFault: async (context, holdMs) => {
    const { disks } = context.cluster;
    const victim = await context.victim();
    const member = disks.small.includes(victim) ? victim : context.random.pick(disks.small);

    let heal: Heal = () => {};
    await context.fault([member.id], `the disk of server ${member.id} is full`, {
      inject: () => {
        member.mayExitBecause = "its disk is full";
        heal = disks.fill(member);
      },
      during: () => context.hold(holdMs),
      heal: () => {
        heal();
        member.mayExitBecause = null;
        startAll([member]);
      },
    });

    if (!context.over && context.random.chance(0.5)) await stall(context, member, 2500);
  },
};

export const DISK_NEMESES: readonly Nemesis[] = [
  slowFollower,
  slowLeader,
  slowMajority,
  stalled,
  stalledLeader,
  failingSync,
  fullDisk,
];
