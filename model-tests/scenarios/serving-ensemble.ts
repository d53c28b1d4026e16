/**
 * Helpers for scenarios that begin with a healthy ensemble, disturb it, and measure how soon its
 * leader is replaced.
 */

import {
  ScenarioEnsemble,
  type ScenarioOptions,
} from "../../harness/in-memory/scenario-ensemble.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";

/**
 * Starts a simulated ensemble and waits until all its servers serve. Its limits are those of
 * Apache's sample configuration: tickTime 2000, initLimit 10 and syncLimit 5.
 *
 * @param servers the number of voters
 */
export async function serving(servers: number, options: Partial<ScenarioOptions> = {}) {
  const ensemble = new ScenarioEnsemble({
    seed: 1,
    servers,
    initLimit: 10,
    syncLimit: 5,
    config: "preAllocSize=64",
    ...options,
  });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === ensemble.servers.length, 10_000);

  // With each seed, the test's fault falls at another point between two heartbeats.
  await ensemble.run(100 + ensemble.random.below(400));

  const leader = ensemble.leader() as SimServer;
  const followers = ensemble.servers.filter((server) => server !== leader && server.id <= servers);
  return { ensemble, leader, followers };
}

/** The epoch in which the server leads or follows; 0 if there is no server or it is down. */
export const epochOf = (server: SimServer | undefined): number =>
  server?.server?.member.peer.context.newEpoch ?? 0;

/**
 * Waits until a leader of a later epoch is established.
 *
 * @returns how long that took, in simulated ms
 * @throws Error if there is no such leader in time
 */
export async function untilReplaced(
  ensemble: ScenarioEnsemble,
  withinMs = 30_000,
): Promise<number> {
  const sinceMs = ensemble.clock.nowMs;
  const epoch = epochOf(ensemble.leader());
  await ensemble.until(() => epochOf(ensemble.leader()) > epoch, withinMs);
  return ensemble.clock.nowMs - sinceMs;
}
