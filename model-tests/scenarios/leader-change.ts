/**
 * Starts a simulated ensemble with tickTime 2000, initLimit 10 and syncLimit 5, and waits for its
 * next leader.
 */
import { assert } from "../../src/common/assert.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { World, type WorldOptions } from "./scenario-ensemble.ts";

export async function serving(servers: number, options: Partial<WorldOptions> = {}) {
  const world = new World({
    seed: 1,
    servers,
    initLimit: 10,
    syncLimit: 5,
    config: "preAllocSize=64",
    ...options,
  });
  world.start();
  assert(
    await world.until(() => world.serving().length === world.servers.length, 10_000),
    "All servers serve.",
  );
  await world.run(100 + world.random.below(200));
  const leader = world.leader() as SimServer;
  return {
    world,
    leader,
    followers: world.servers.filter((it) => it !== leader && it.id <= servers),
  };
}

export const epochOf = (server: SimServer | undefined): number =>
  server?.server?.member.peer.context.newEpoch ?? 0;

/** Ms until a new leader is established. */
export async function untilReplaced(world: World, withinMs = 30_000): Promise<number> {
  const sinceMs = world.clock.nowMs;
  const epoch = epochOf(world.leader());
  await world.until(() => epochOf(world.leader()) > epoch, withinMs);
  return world.clock.nowMs - sinceMs;
}
