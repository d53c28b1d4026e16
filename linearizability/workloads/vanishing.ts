/**
 * The workload "vanishing", which is part of every run. At each server, one client after the other
 * connects, creates an ephemeral node and disappears for good, so its session must expire. They
 * come so often that some connect and die in every phase of every fault.
 */
import type { Random } from "../../src/testing/random.ts";
import { attempt, prepare, type Workload, type WorkloadContext } from "./workload-context.ts";

const ROOT = "/vanished";

/** The session timeouts are short, so that an expiry is overdue before the run ends. */
const TIMEOUTS_MS = [1000, 1500, 2000];

const MAX_LIFE_MS = 1000;
const LAST_READ_MS = 200;

/** The least and the most time between two clients of one server. */
const INTERVAL_MS = [200, 800] as const;

export const vanishing: Workload = {
  name: "vanishing",
  about: "clients create an ephemeral node and disappear without closing their session",
  perSecond: 0,
  setUp: (_context, client) => prepare(client, [[ROOT]]),
  async run(context) {
    const atEachServer = context.serverAddresses.map(async (address, index) => {
      const random = context.random(`vanishing ${index}`);
      const lives: Promise<void>[] = [];

      // Lives overlap, so that a server that does not answer holds up no later client.
      while (context.running) {
        if (context.quietServers === null) {
          const life = { timeoutMs: random.pick(TIMEOUTS_MS), maxLifeMs: MAX_LIFE_MS };
          lives.push(liveAndVanish(context, random, address, life));
        }
        await context.sleep(random.int(...INTERVAL_MS) / context.load);
      }
      await Promise.all(lives);
    });
    await Promise.all(atEachServer);
  },
};

interface Life {
  readonly timeoutMs: number;
  readonly maxLifeMs: number;

  /** Whether the client reads shortly before it dies. Its timeout must count from that read. */
  readonly readsLast?: boolean;
}

export async function liveAndVanish(
  context: WorkloadContext,
  random: Random,
  addresses: string,
  { timeoutMs, maxLifeMs, readsLast = false }: Life,
): Promise<void> {
  const client = context.open(random, { timeoutMs, addresses });
  const { zk, proc } = client;

  // The client may die at any moment: without a session, or with its create under way.
  // Nobody waits for these calls, which would then fail only after a whole timeout.
  void attempt(async () => {
    await zk.connected();
    await zk.create(`${ROOT}/c${proc}`, null, { ephemeral: true });
  });
  await context.sleep(maxLifeMs * random.next() ** 2);
  if (readsLast && zk.state === "connected") {
    void attempt(() => zk.exists(ROOT));
    await context.sleep(LAST_READ_MS);
  }
  if (!client.alive) return context.close(client);

  const closeSockets = client.vanish();
  context.forget(client);

  // The sockets of a killed process are closed. Those of a machine without power just fall silent.
  if (random.chance(0.5)) await context.sleep(2 * timeoutMs);
  closeSockets();
}
