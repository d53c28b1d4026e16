/** Sends invalid messages to the ports between servers. */
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { nonsense } from "../../src/testing/support/invalid-messages.ts";
import type { World } from "./world.ts";

const HOST = "unknown-peer";
const PORTS = { quorum: 2888, election: 3888 } as const;
const VISITS = 20;

/** `voters`: server ids to impersonate. */
export async function intrude(world: World, pick: () => SimServer, voters: readonly number[]): Promise<void> {
  const { network, random } = world;
  for (let i = 0; i < VISITS; i++) {
    const port = random.chance(0.5) ? "quorum" : "election";
    const bytes = nonsense(port, voters, random);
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
