/** Faults of processes: killed, paused, or restarted one after the other. */
import type { ServerProcess } from "../cluster/server-process.ts";
import { SESSION_MS } from "../workloads/workload-context.ts";
import { ids, type Nemesis, type NemesisContext, named } from "./nemesis.ts";

/** Longer than any session timeout. */
const PAST_SESSIONS_MS = SESSION_MS * 1.5;

/** Sends SIGKILL; the servers are restarted after `holdMs`. */
async function kill(
  context: NemesisContext,
  members: readonly ServerProcess[],
  what: string,
  holdMs: number,
): Promise<void> {
  await context.fault(ids(members), `${named(members)} killed (${what})`, {
    inject: async () => {
      for (const member of members) member.heldDown = true;
      await Promise.all(members.map((member) => member.kill()));
    },
    during: () => context.hold(holdMs),
    heal: () => startAll(members),
  });
}

export function startAll(members: readonly ServerProcess[]): void {
  for (const member of members) {
    member.heldDown = false;
    if (!member.running) member.start();
  }
}

async function pause(
  context: NemesisContext,
  members: readonly ServerProcess[],
  what: string,
  holdMs: number,
): Promise<void> {
  const alive = members.filter((member) => member.running);
  await context.fault(ids(alive), `${named(alive)} paused (${what})`, {
    inject: () => {
      for (const member of alive) member.pause();
    },
    during: () => context.hold(Math.max(holdMs, PAST_SESSIONS_MS)),
    heal: () => {
      for (const member of alive) member.resume();
    },
  });
}

const killOne: Nemesis = {
  name: "kill-one",
  about: "kill -9 of a follower",
  kind: "process",
  strike: async (context, holdMs) => kill(context, [await context.follower()], "a follower", holdMs),
};

const killLeader: Nemesis = {
  name: "kill-leader",
  about: "kill -9 of the leader",
  kind: "process",
  changesLeader: true,
  strike: async (context, holdMs) => kill(context, [await context.leader()], "the leader", holdMs),
};

const killQuorum: Nemesis = {
  name: "kill-quorum",
  about: "kill -9 of more than half of the servers, including the leader",
  kind: "process",
  changesLeader: true,
  strike: async (context, holdMs) => {
    const leader = await context.leader();
    const others = context.random.shuffled(context.cluster.servers.filter((member) => member !== leader));
    await kill(context, [leader, ...others.slice(0, context.cluster.quorum - 1)], "a quorum", holdMs / 2);
  },
};

const killAll: Nemesis = {
  name: "kill-all",
  about: "kill -9 of every server at once",
  kind: "process",
  changesLeader: true,
  strike: (context, holdMs) => kill(context, context.cluster.servers, "all at once", holdMs / 3),
};

const killLoop: Nemesis = {
  name: "kill-loop",
  about: "kill -9 of the current leader, repeatedly while the ensemble recovers",
  kind: "process",
  changesLeader: true,
  strike: async (context, holdMs) => {
    for (let round = context.random.int(3, 5); round > 0 && !context.over; round--) {
      const target = context.random.chance(0.7) ? await context.leader() : await context.follower();
      await kill(context, [target], "during recovery", context.random.int(100, 900));
      // The next kill hits the server during its recovery, election or synchronization.
      await context.hold(context.random.int(150, Math.max(400, holdMs / 5)));
    }
  },
};

const pauseLeader: Nemesis = {
  name: "pause-leader",
  about: "the leader is paused for longer than the session timeout, then continues as if it still led",
  kind: "process",
  changesLeader: true,
  strike: async (context, holdMs) => pause(context, [await context.leader()], "the leader", holdMs),
};

const pauseOne: Nemesis = {
  name: "pause-one",
  about: "a follower is paused for longer than the session timeout",
  kind: "process",
  strike: async (context, holdMs) => pause(context, [await context.follower()], "a follower", holdMs),
};

const pauseAll: Nemesis = {
  name: "pause-all",
  about: "all servers are paused for longer than the session timeout",
  kind: "process",
  strike: (context, holdMs) => pause(context, context.cluster.servers, "all", holdMs),
};

const rollingRestart: Nemesis = {
  name: "rolling-restart",
  about: "all servers are restarted one after the other, the leader last",
  kind: "process",
  changesLeader: true,
  strike: async (context) => {
    const leader = await context.leader();
    const order = [...context.random.shuffled(context.cluster.servers.filter((member) => member !== leader)), leader];
    for (const member of order) {
      if (context.over) return;
      await context.fault([member.id], `${named([member])} restarted in order`, {
        inject: () => {
          member.heldDown = true;
          return member.stop();
        },
        during: () => context.hold(context.random.int(100, 600)),
        heal: () => startAll([member]),
      });
      await context.cluster.serves(20_000).catch(() => {});
    }
  },
};

export const PROCESS_NEMESES: readonly Nemesis[] = [
  killOne,
  killLeader,
  killQuorum,
  killAll,
  killLoop,
  pauseOne,
  pauseLeader,
  pauseAll,
  rollingRestart,
];
