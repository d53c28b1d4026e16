/**
 * Nemeses (kinds of injected faults) that affect server processes: they are killed, paused,
 * stopped, restarted one after the other, or get a clock that drifts.
 */
import type { Heal, Machine } from "../../harness/processes/testbed.ts";
import { ids, type Nemesis, type NemesisContext, named } from "./nemesis.ts";

/** Sends SIGKILL, and restarts the servers after `holdMs`. `what` describes them in the history. */
async function kill(
  context: NemesisContext,
  members: readonly Machine[],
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

/** Releases servers that a nemesis has held down, and starts those that do not run. */
export function startAll(members: readonly Machine[]): void {
  for (const member of members) {
    member.heldDown = false;
    if (!member.running) member.start();
  }
}

/** Sends SIGSTOP to those of the servers that run, and SIGCONT after `holdMs`. */
async function pause(
  context: NemesisContext,
  members: readonly Machine[],
  what: string,
  holdMs: number,
): Promise<void> {
  const alive = members.filter((member) => member.running);
  if (alive.length === 0) return;

  await context.fault(ids(alive), `${named(alive)} paused (${what})`, {
    inject: () => {
      for (const member of alive) member.pause();
    },
    during: () => context.hold(holdMs),
    heal: () => {
      for (const member of alive) member.resume();
    },
  });
}

const killOne: Nemesis = {
  name: "kill-one",
  about: "kill -9 of a follower",
  kind: "process",
  aimable: true,
  injectFault: async (context, holdMs) =>
    kill(context, [await context.follower()], "a follower", holdMs),
};

const killLeader: Nemesis = {
  name: "kill-leader",
  about: "kill -9 of the leader",
  kind: "process",
  changesLeader: true,
  injectFault: async (context, holdMs) =>
    kill(context, [await context.leader()], "the leader", holdMs),
};

const killQuorum: Nemesis = {
  name: "kill-quorum",
  about: "kill -9 of more than half of the servers, including the leader",
  kind: "process",
  changesLeader: true,
  injectFault: async (context, holdMs) => {
    const leader = await context.leader();
    const others = context.random.shuffled(
      context.cluster.voters.filter((member) => member !== leader),
    );
    await kill(
      context,
      [leader, ...others.slice(0, context.cluster.quorum - 1)],
      "a quorum",
      holdMs / 2,
    );
  },
};

const killAll: Nemesis = {
  name: "kill-all",
  about: "kill -9 of all servers at the same time",
  kind: "process",
  changesLeader: true,
  injectFault: (context, holdMs) =>
    kill(context, context.cluster.servers, "all at once", holdMs / 3),
};

const killLoop: Nemesis = {
  name: "kill-loop",
  about: "kill -9 of the current leader, repeatedly while the ensemble recovers",
  kind: "process",
  changesLeader: true,
  injectFault: async (context, holdMs) => {
    for (let round = context.random.int(3, 5); round > 0 && !context.over; round--) {
      const target = await context.victim(0.7);
      await kill(context, [target], "during recovery", context.random.int(100, 900));
      // The next kill hits the server during its recovery, election or synchronization.
      await context.hold(context.random.int(150, Math.max(400, holdMs / 5)));
    }
  },
};

const pauseLeader: Nemesis = {
  name: "pause-leader",
  about: "the leader is paused, then continues as if it still led",
  kind: "process",
  changesLeader: true,
  injectFault: async (context, holdMs) =>
    pause(context, [await context.leader()], "the leader", holdMs),
};

const pauseOne: Nemesis = {
  name: "pause-one",
  about: "a follower is paused",
  kind: "process",
  aimable: true,
  injectFault: async (context, holdMs) =>
    pause(context, [await context.follower()], "a follower", holdMs),
};

const lateRequests: Nemesis = {
  name: "late-requests",
  about:
    "a server is paused with requests in its sockets, " +
    "and resumes after their clients have moved, often to a new epoch",
  kind: "process",
  injectFault: async (context, holdMs) => {
    const { cluster, random, workloadContext } = context;
    if (random.chance(0.5)) {
      // The first move of a session may be treated differently from later ones.
      for (const link of cluster.network.clientLinks) link.reset();
      context.point(cluster.ids, "all clients lose their connections");
      await context.hold(Math.min(holdMs / 2, 500));
    }

    const member = await context.follower();
    if (!member.healthy) return;
    const links = cluster.network.clientLinks.filter(({ to }) => to === member.id);
    let heals: Heal[] = [];

    await context.fault([member.id], `${named([member])} paused, while its clients leave`, {
      inject: () => member.pause(),
      during: async () => {
        // Clients send requests, which stay in the sockets of the paused server.
        workloadContext.stir(random, Number.POSITIVE_INFINITY);
        await context.hold(Math.min(holdMs / 4, 100));

        // The clients lose their connections, and move to other servers.
        heals = links.map((link) => link.forth.disturb({ refuse: true }));
        for (const link of links) link.reset();
        await context.hold(Math.min(holdMs / 2, 500));

        // Half of the time, the old requests then meet a new epoch.
        const leader = random.chance(0.5) ? await cluster.leader(1000).catch(() => member) : member;
        if (leader !== member) await kill(context, [leader], "the leader", 1);
        await context.hold(holdMs / 4);
      },
      heal: () => {
        member.resume();
        for (const heal of heals) heal();
      },
    });
  },
};

const pauseAll: Nemesis = {
  name: "pause-all",
  about: "all servers are paused",
  kind: "process",
  injectFault: (context, holdMs) => pause(context, context.cluster.servers, "all", holdMs),
};

/** Sends SIGTERM, and restarts the server after `holdMs`. */
async function terminate(
  context: NemesisContext,
  member: Machine,
  what: string,
  holdMs: number,
): Promise<void> {
  await context.fault([member.id], `${named([member])} ${what}`, {
    inject: () => {
      member.heldDown = true;
      return member.stop();
    },
    during: () => context.hold(holdMs),
    heal: () => startAll([member]),
  });
}

const stopOne: Nemesis = {
  name: "stop-one",
  about: "SIGTERM to one server",
  kind: "process",
  aimable: true,
  injectFault: async (context, holdMs) =>
    terminate(context, await context.victim(), "stopped", holdMs),
};

const clockDrift: Nemesis = {
  name: "clock-drift",
  about: "the clock of one server runs up to 2 % fast or slow from now on",
  kind: "process",
  needs: "clocks",
  injectFault: async (context) => {
    const member = await context.victim();
    const rate = 1 + context.random.int(-20, 20) / 1000;
    context.cluster.drift(member, rate);
    context.point(
      [member.id],
      `the clock of server ${member.id} runs at ${rate} times the true rate`,
    );
  },
};

const rollingRestart: Nemesis = {
  name: "rolling-restart",
  about: "all servers are restarted one after the other, the leader last",
  kind: "process",
  changesLeader: true,
  injectFault: async (context) => {
    const leader = await context.leader();
    const order = [
      ...context.random.shuffled(context.cluster.servers.filter((member) => member !== leader)),
      leader,
    ];

    for (const member of order) {
      if (context.over) return;
      await terminate(context, member, "restarted in order", context.random.int(100, 600));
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
  lateRequests,
  pauseAll,
  stopOne,
  rollingRestart,
  clockDrift,
];
