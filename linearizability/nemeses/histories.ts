/**
 * Nemeses (kinds of injected faults) that make rare paths of synchronization frequent, by settings
 * or by prepared data directories: a restarted server needs a whole snapshot, or the counter of the
 * zxid runs out.
 */
import { nearEndOfEpoch, seedDataDir } from "../../harness/processes/disk/seeded-data-dir.ts";
import { ids, type Nemesis, named } from "./nemesis.ts";
import { startAll } from "./processes.ts";

const snapshots: Nemesis = {
  name: "snapshots",
  about:
    "frequent snapshots and few committed transactions in memory, so that a restarted " +
    "server receives a full snapshot",
  kind: "process",
  settings: { snapCount: "60", commitLogCount: "20" },
  injectFault: async (context, holdMs) => {
    const members = context.random.chance(0.3) ? [await context.leader()] : context.minority();
    if (members.length === 0) return;

    await context.fault(ids(members), `${named(members)} away for many snapshots`, {
      inject: async () => {
        for (const member of members) member.heldDown = true;
        await Promise.all(
          members.map((member) => (context.random.chance(0.5) ? member.kill() : member.stop())),
        );
      },
      during: () => context.hold(holdMs),
      heal: () => startAll(members),
    });
  },
};

const endOfEpoch: Nemesis = {
  name: "zxid-end",
  about:
    "data directories whose last zxid is close to the counter's maximum; " +
    "then several changes of leader",
  kind: "process",
  changesLeader: true,
  prepare: ({ servers, disks }, random) => {
    const zxid = nearEndOfEpoch(1, random.int(0, 3));
    for (const member of servers) seedDataDir(disks.files(member), zxid);
  },
  injectFault: async (context, holdMs) => {
    const leader = await context.leader();
    await context.fault([leader.id], `the leader ${leader.id} restarted`, {
      inject: async () => {
        leader.heldDown = true;
        await leader.kill();
      },
      during: () => context.hold(holdMs),
      heal: () => startAll([leader]),
    });
  },
};

export const HISTORY_NEMESES: readonly Nemesis[] = [snapshots, endOfEpoch];
