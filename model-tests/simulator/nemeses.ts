/** Sends invalid messages to the ports between servers. */

import type { ServerId } from "../../spec/vocabulary.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { invalidMessage } from "../../src/testing/support/invalid-messages.ts";
import type { World } from "./world.ts";

const HOST = "unknown-peer";
const PORTS = { quorum: 2888, election: 3888 } as const;
const VISITS = 20;

/** `voters`: server ids to impersonate. */
export async function sendInvalidMessages(
  world: World,
  pick: () => SimServer,
  voters: readonly number[],
): Promise<void> {
  const { network, random } = world;
  for (let i = 0; i < VISITS; i++) {
    const port = random.chance(0.5) ? "quorum" : "election";
    const bytes = invalidMessage(port, voters, random);
    const stream = network.connect(`${pick().name}:${PORTS[port]}`, {
      host: HOST,
      connected: () => stream.write(bytes),
      data: () => {},
      closed: () => {},
    });
    await world.run(random.next() * 200);
  }
  network.crash(HOST);
}

// Repeatedly makes another server the leader, independently of all other faults.

const MOST_PAUSE_MS = 1500;

export async function transferLeadershipOften(world: World, working: () => boolean): Promise<void> {
  while (working()) {
    await new Promise<void>((wake) => void world.clock.after(world.random.next() * MOST_PAUSE_MS, wake));
    const successor = world.random.int(1, world.servers.length) as ServerId;
    world.leader()?.input({ type: "TRANSFER_ORDERED", successor });
  }
}
