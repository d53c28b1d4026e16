/** Repeatedly makes another server the leader, independently of all other faults. */
import type { ServerId } from "../../spec/vocabulary.ts";
import type { World } from "./world.ts";

const MOST_PAUSE_MS = 1500;

export async function transferLeadershipOften(world: World, working: () => boolean): Promise<void> {
  while (working()) {
    await new Promise<void>((wake) => void world.clock.after(world.random.next() * MOST_PAUSE_MS, wake));
    const successor = world.random.int(1, world.servers.length) as ServerId;
    world.leader()?.input({ type: "TRANSFER_ORDERED", successor });
  }
}
