/**
 * The last phase of a simulated run: a quorum is healed, while a fault stays on the other servers for good. The quorum
 * must then take writes.
 */

import { peerStates } from "../../spec/peer/peer.machine.ts";
import type { Machine } from "../cluster/testbed.ts";
import { attempt, type WorkloadContext } from "../workloads/workload-context.ts";
import type { SimulatedCluster } from "./simulated-cluster.ts";

const WRITES = 3;

/** Returns null if a client of the `core` gets some writes done in time, or else who waits for what. */
export async function lackOfProgress(
  cluster: SimulatedCluster,
  context: WorkloadContext,
  core: readonly Machine[],
  withinMs: number,
): Promise<string | null> {
  const { time, network } = cluster;
  const routes = await network.openClientLinks();
  const addresses = routes.links.flatMap(({ to, address }) => (core.some(({ id }) => id === to) ? [address] : []));
  const untilMs = time.nowMs() + withinMs;
  const random = context.random("progress");
  let written = 0;
  const write = async (): Promise<void> => {
    while (written < WRITES && time.nowMs() < untilMs) {
      const client = context.open(random, { addresses: addresses.join(",") });
      while (written < WRITES && client.alive)
        if ((await attempt(() => client.zk.create("/progress-", null, { sequential: true }))) !== null) written++;
      await context.close(client);
    }
  };
  const timeout = new AbortController();
  await Promise.race([write(), time.sleep(withinMs, timeout.signal)]);
  timeout.abort();
  return written >= WRITES ? null : `${written} of ${WRITES} writes succeed in ${withinMs} ms. ${whoWaits(cluster)}`;
}

/** What each server is waiting for, in the words of its charts. */
export function whoWaits({ servers }: SimulatedCluster): string {
  const lines = servers.map(({ id, healthy, process: { server } }) => {
    if (server === null) return `server ${id} is down`;
    const { state, description, context } = server.member.peer;
    const leader = context.leader === null ? "" : ` (leader ${context.leader})`;
    return `server ${id} is ${healthy ? "" : "paused "}in ${state}${leader}${peerStates.hasTag(state, "established") ? "" : `: ${description}`}`;
  });
  return `\n${lines.map((line) => `    ${line}`).join("\n")}`;
}
