/** Faults of processes: killed, paused, or restarted one after the other. */
import type { ServerProcess } from "../cluster/server-process.ts";
import { SESSION_MS } from "../workloads/workload-context.ts";
import { type Field, ids, type Nemesis, named } from "./nemesis.ts";

/** Longer than any session timeout. */
const PAST_SESSIONS_MS = SESSION_MS * 1.5;

/** Sends SIGKILL; the servers are restarted after `holdMs`. */
async function kill(field: Field, members: readonly ServerProcess[], what: string, holdMs: number): Promise<void> {
  await field.fault(ids(members), `${named(members)} killed (${what})`, {
    inject: async () => {
      for (const member of members) member.heldDown = true;
      await Promise.all(members.map((member) => member.kill()));
    },
    during: () => field.hold(holdMs),
    heal: () => startAll(members),
  });
}

export function startAll(members: readonly ServerProcess[]): void {
  for (const member of members) {
    member.heldDown = false;
    if (!member.running) member.start();
  }
}

async function pause(field: Field, members: readonly ServerProcess[], what: string, holdMs: number): Promise<void> {
  const alive = members.filter((member) => member.running);
  await field.fault(ids(alive), `${named(alive)} paused (${what})`, {
    inject: () => {
      for (const member of alive) member.pause();
    },
    during: () => field.hold(Math.max(holdMs, PAST_SESSIONS_MS)),
    heal: () => {
      for (const member of alive) member.resume();
    },
  });
}

const killOne: Nemesis = {
  name: "kill-one",
  about: "kill -9 of a follower",
  kind: "process",
  strike: async (field, holdMs) => kill(field, [await field.follower()], "a follower", holdMs),
};

const killLeader: Nemesis = {
  name: "kill-leader",
  about: "kill -9 of the leader",
  kind: "process",
  changesLeader: true,
  strike: async (field, holdMs) => kill(field, [await field.leader()], "the leader", holdMs),
};

const killQuorum: Nemesis = {
  name: "kill-quorum",
  about: "kill -9 of more than half of the servers, including the leader",
  kind: "process",
  changesLeader: true,
  strike: async (field, holdMs) => {
    const leader = await field.leader();
    const others = field.random.shuffled(field.cluster.servers.filter((member) => member !== leader));
    await kill(field, [leader, ...others.slice(0, field.cluster.quorum - 1)], "a quorum", holdMs / 2);
  },
};

const killAll: Nemesis = {
  name: "kill-all",
  about: "kill -9 of every server at once",
  kind: "process",
  changesLeader: true,
  strike: (field, holdMs) => kill(field, field.cluster.servers, "all at once", holdMs / 3),
};

const killLoop: Nemesis = {
  name: "kill-loop",
  about: "kill -9 of the current leader, repeatedly while the ensemble recovers",
  kind: "process",
  changesLeader: true,
  strike: async (field, holdMs) => {
    for (let round = field.random.int(3, 5); round > 0 && !field.over; round--) {
      const target = field.random.chance(0.7) ? await field.leader() : await field.follower();
      await kill(field, [target], "during recovery", field.random.int(100, 900));
      // The next kill hits the server during its recovery, election or synchronization.
      await field.hold(field.random.int(150, Math.max(400, holdMs / 5)));
    }
  },
};

const pauseLeader: Nemesis = {
  name: "pause-leader",
  about: "the leader is paused for longer than the session timeout, then continues as if it still led",
  kind: "process",
  changesLeader: true,
  strike: async (field, holdMs) => pause(field, [await field.leader()], "the leader", holdMs),
};

const pauseOne: Nemesis = {
  name: "pause-one",
  about: "a follower is paused for longer than the session timeout",
  kind: "process",
  strike: async (field, holdMs) => pause(field, [await field.follower()], "a follower", holdMs),
};

const pauseAll: Nemesis = {
  name: "pause-all",
  about: "all servers are paused for longer than the session timeout",
  kind: "process",
  strike: (field, holdMs) => pause(field, field.cluster.servers, "all", holdMs),
};

const rollingRestart: Nemesis = {
  name: "rolling-restart",
  about: "all servers are restarted one after the other, the leader last",
  kind: "process",
  changesLeader: true,
  strike: async (field) => {
    const leader = await field.leader();
    const order = [...field.random.shuffled(field.cluster.servers.filter((member) => member !== leader)), leader];
    for (const member of order) {
      if (field.over) return;
      await field.fault([member.id], `${named([member])} restarted in order`, {
        inject: () => {
          member.heldDown = true;
          return member.stop();
        },
        during: () => field.hold(field.random.int(100, 600)),
        heal: () => startAll([member]),
      });
      await field.cluster.serves(20_000).catch(() => {});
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
