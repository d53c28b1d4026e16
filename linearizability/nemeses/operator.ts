/**
 * Nemeses (kinds of injected faults) for what an operator does on purpose while the ensemble
 * serves: transfer the leadership, or change the members by reconfig.
 */

import { SUPER_DIGEST } from "../../harness/processes/super-user.ts";
import type { Machine } from "../../harness/processes/testbed.ts";
import { connect, type ReconfigOptions, ZooKeeperError } from "../../src/client/index.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";
import { startAll } from "./processes.ts";

const CHANGED_WITHIN_MS = 20_000;
const RETRY_MS = 200;

const transferLeadership: Nemesis = {
  name: "leadership-transfer",
  about: "another server is made the leader, repeatedly (zoetrope lead)",
  kind: "process",
  changesLeader: true,
  settings: {
    "admin.enableServer": "true",
    "DigestAuthenticationProvider.superDigest": SUPER_DIGEST,
  },
  lacks: ({ kind, servers }) => {
    if (kind !== "zoetrope") return "Apache ZooKeeper has no such command";
    return servers < 2 ? "there is no other server" : null;
  },
  injectFault: async (context, holdMs) => {
    let transfers = 0;
    let refusal = null as string | null;

    await context.repeat(holdMs, async () => {
      const leader = await context.leader();
      const successor = await context.follower();
      refusal = await context.cluster.transfer(leader, successor);
      if (refusal === null) {
        transfers++;
        // Requests are not lost, so this is no fault that clients may notice.
        const detail = `server ${leader.id} transfers the leadership to server ${successor.id}`;
        context.point([leader.id, successor.id], detail);
      }

      // A successor that was too slow may be caught up a moment later.
      await context.hold(refusal === null ? context.random.int(200, 1500) : RETRY_MS / 2);
    });

    if (transfers === 0 && refusal !== null) throw new Error(refusal);
  },
};

const reconfig: Nemesis = {
  name: "reconfig",
  about:
    "a server is removed or made an observer by reconfig, restarted, and brought back; " +
    "not with partitions",
  kind: "process",
  settings: { reconfigEnabled: "true", skipACL: "yes" },
  lacks: ({ servers }) =>
    servers < 3 ? "an ensemble needs at least three servers to shrink" : null,
  injectFault: async (context, holdMs) => {
    const member = await context.victim();
    const { id } = member;
    const line = context.cluster.memberLine(member);
    const otherRole = line.includes("observer") ? "participant" : "observer";
    const changesRole = context.random.chance(0.4);
    const change = changesRole
      ? { joining: [line.replace(/participant|observer/, otherRole)] }
      : { leaving: [String(id)] };

    await context.fault(
      [id],
      `server ${id} ${changesRole ? `made ${otherRole}` : "removed"} by reconfig, and back`,
      {
        inject: () => sendReconfig(context, member, change),
        during: async () => {
          await context.hold(holdMs / 3);
          member.heldDown = true;
          await member.stop();
          await context.hold(holdMs / 3);
          startAll([member]);
        },
        heal: async () => {
          startAll([member]);
          await sendReconfig(context, member, { joining: [line] });
        },
      },
    );
  },
};

/**
 * Sends a reconfig to the servers other than `changed`, and repeats it until they accept it. They
 * refuse it, for example, until a new member has caught up.
 */
async function sendReconfig(
  { cluster }: NemesisContext,
  changed: Machine,
  change: ReconfigOptions,
): Promise<void> {
  const { time, network } = cluster;
  const routes = await network.openClientLinks();
  const addresses = routes.links
    .flatMap(({ to, address }) => (to === changed.id ? [] : [address]))
    .join(",");
  const open = () =>
    connect(addresses, {
      renewSession: false,
      localExpiry: false,
      runtime: cluster.clientRuntime(addresses),
    });

  const untilMs = time.nowMs() + CHANGED_WITHIN_MS;
  let zk = open();
  try {
    for (;;) {
      try {
        await zk.reconfig(change);
        return;
      } catch (error) {
        if (!(error instanceof ZooKeeperError) || time.nowMs() > untilMs) throw error;
        if (zk.state === "expired") zk = open();
        await time.sleep(RETRY_MS);
      }
    }
  } finally {
    await zk.close();
    await routes.close();
  }
}

export const OPERATOR_NEMESES: readonly Nemesis[] = [transferLeadership, reconfig];
