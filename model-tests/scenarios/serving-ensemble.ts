/**
 * Starts a simulated ensemble with tickTime 2000, initLimit 10 and syncLimit 5, and waits for its
 * next leader.
 */
import { assert } from "../../src/common/assert.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { ScenarioEnsemble, type ScenarioOptions } from "./scenario-ensemble.ts";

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
  assert(
    await ensemble.until(() => ensemble.serving().length === ensemble.servers.length, 10_000),
    "All servers serve.",
  );
  await ensemble.run(100 + ensemble.random.below(200));
  const leader = ensemble.leader() as SimServer;
  return {
    ensemble,
    leader,
    followers: ensemble.servers.filter((it) => it !== leader && it.id <= servers),
  };
}

export const epochOf = (server: SimServer | undefined): number =>
  server?.server?.member.peer.context.newEpoch ?? 0;

/** Ms until a new leader is established. */
export async function untilReplaced(
  ensemble: ScenarioEnsemble,
  withinMs = 30_000,
): Promise<number> {
  const sinceMs = ensemble.clock.nowMs;
  const epoch = epochOf(ensemble.leader());
  await ensemble.until(() => epochOf(ensemble.leader()) > epoch, withinMs);
  return ensemble.clock.nowMs - sinceMs;
}
