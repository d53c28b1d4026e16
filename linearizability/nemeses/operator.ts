/** Changes that an operator makes on purpose while the ensemble serves: another leader, other members. */

import { connect, type ReconfigOptions, ZooKeeperError } from "../../src/client/index.ts";
import type { ServerProcess } from "../cluster/server-process.ts";
import { SUPER_DIGEST, SUPER_HEADERS } from "../cluster/super-user.ts";
import { sleep } from "../cluster/until.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";
import { startAll } from "./processes.ts";

const CHANGED_WITHIN_MS = 20_000;
const RETRY_MS = 200;

const transferLeadership: Nemesis = {
  name: "leadership-transfer",
  about: "another server is made the leader, again and again (zoetrope lead)",
  kind: "process",
  changesLeader: true,
  settings: { "admin.enableServer": "true", "DigestAuthenticationProvider.superDigest": SUPER_DIGEST },
  lacks: ({ kind, servers }) => {
    if (kind !== "zoetrope") return "Apache ZooKeeper has no such command";
    return servers < 2 ? "there is no other server" : null;
  },
  strike: async (context, holdMs) => {
    const untilMs = performance.now() + holdMs;
    let done = 0;
    let refusal: string | null = null;
    while (!context.over && performance.now() < untilMs) {
      const leader = await context.leader();
      const successor = await context.follower();
      const url = `http://127.0.0.1:${leader.ports.admin}/commands/lead?server=${successor.id}`;
      refusal = await fetch(url, { method: "POST", headers: SUPER_HEADERS })
        .then(async (answer) => ((await answer.json()) as { error: string | null }).error)
        .catch((error: Error) => error.message);
      if (refusal === null) {
        done++;
        // Requests are not lost, so this is no fault that clients may notice.
        const detail = `server ${leader.id} transfers the leadership to server ${successor.id}`;
        context.point([leader.id, successor.id], detail);
      }
      // A successor that was too slow may be caught up a moment later.
      await context.hold(refusal === null ? context.random.int(200, 1500) : RETRY_MS / 2);
    }
    if (done === 0 && refusal !== null) throw new Error(refusal);
  },
};

const reconfig: Nemesis = {
  name: "reconfig",
  about: "a server is removed by reconfig while the ensemble serves, restarted, and added again; not with partitions",
  kind: "process",
  exclusive: true,
  settings: { reconfigEnabled: "true", skipACL: "yes" },
  lacks: ({ servers }) => (servers < 3 ? "fewer than three servers cannot become fewer" : null),
  strike: async (context, holdMs) => {
    const member = context.random.chance(0.5) ? await context.leader() : await context.follower();
    const { id, ports } = member;
    await context.fault([id], `server ${id} removed by reconfig, and added again`, {
      inject: () => reconfigured(context, member, { leaving: [String(id)] }),
      during: async () => {
        await context.hold(holdMs / 3);
        member.heldDown = true;
        await member.stop();
        await context.hold(holdMs / 3);
        startAll([member]);
      },
      heal: async () => {
        startAll([member]);
        const address = `127.0.0.1:${ports.quorum}:${ports.election}:participant;127.0.0.1:${ports.client}`;
        await reconfigured(context, member, { joining: [`server.${id}=${address}`] });
      },
    });
  },
};

/** Repeats the request to the other servers until they accept it, for example because the new member is caught up. */
async function reconfigured(
  { cluster }: NemesisContext,
  changed: ServerProcess,
  change: ReconfigOptions,
): Promise<void> {
  const others = cluster.servers.filter((member) => member !== changed);
  const zk = connect(others.map(({ ports }) => `127.0.0.1:${ports.client}`).join(","));
  const untilMs = performance.now() + CHANGED_WITHIN_MS;
  try {
    for (;;) {
      try {
        await zk.reconfig(change);
        return;
      } catch (error) {
        if (!(error instanceof ZooKeeperError) || performance.now() > untilMs) throw error;
        await sleep(RETRY_MS);
      }
    }
  } finally {
    await zk.close();
  }
}

export const OPERATOR_NEMESES: readonly Nemesis[] = [transferLeadership, reconfig];
