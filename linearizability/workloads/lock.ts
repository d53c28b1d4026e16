/**
 * The workload "lock": clients compete for locks with the client's recipe. The holder of
 * /lock/<name> writes its fencing token to /guarded/<name>. The clients only record what they see;
 * the checker judges the history later.
 */
import { acquireLock, type Lease } from "../../src/client/recipes/index.ts";
import type { RecordedClient } from "../recording/recorded-client.ts";
import {
  attempt,
  prepare,
  several,
  type Workload,
  type WorkloadContext,
} from "./workload-context.ts";

const LOCKS = 2;
const ACTORS_PER_LOCK = 4;

/** Share of the holders that keep the lock for longer than a session timeout, and only read. */
const LONG_HOLDS = 0.02;

export const lock: Workload = {
  name: "lock",
  about: "a lock of ephemeral sequential nodes, each watching its predecessor; the owner writes",
  perSecond: 120,
  setUp: (context, client) =>
    prepare(client, [
      ["/lock"],
      ["/guarded"],
      ...Array.from({ length: context.largestCrowdOf(LOCKS) }, (_, index) => nodesOf(index)).flat(),
    ]),
  run: (context) =>
    context.crowd(LOCKS, (index) => {
      const [[queue], [guarded]] = nodesOf(index);
      return several(ACTORS_PER_LOCK, (place) =>
        context.actor(`lock ${index} ${place}`, async (client, random) => {
          const lease = await waitForLock(context, client, queue);
          if (lease === null) return;

          let writesLeft = random.int(1, 4);
          for (; writesLeft > 0 && !lease.lost.aborted && context.running; writesLeft--) {
            await attempt(() => client.zk.setData(guarded, `${client.proc} ${lease.fence}`));
            await attempt(() => client.zk.getData(guarded));
            await context.sleep(random.int(5, 40));
          }

          // A server without a leader could go on answering reads, and so let the holder believe in
          // its lock.
          const untilMs =
            context.time.nowMs() + (random.chance(LONG_HOLDS) ? 2 * context.sessionMs : 0);
          while (context.time.nowMs() < untilMs && !lease.lost.aborted && context.running) {
            await attempt(() => client.zk.getData(guarded));
            await context.sleep(random.int(5, 40));
          }

          await lease.release();
          await context.sleep(random.int(5, 60));
        }),
      );
    }),
};

/**
 * Paths of one lock: the parent of the waiting clients' nodes, and the node that its holder writes.
 */
function nodesOf(index: number): [queue: [string], guarded: [string]] {
  return [[`/lock/l${index}`], [`/guarded/l${index}`]];
}

/** Waits for the lock. Returns null if the load or the session ends first. */
async function waitForLock(
  context: WorkloadContext,
  client: RecordedClient,
  path: string,
): Promise<Lease | null> {
  const over = new AbortController();
  const giveUp = (): void => over.abort();
  context.signal.addEventListener("abort", giveUp, { once: true });
  const stop = client.zk.onState((state) => {
    if (state === "Expired" || state === "Closed") over.abort();
  });

  try {
    return await acquireLock(client.zk, path, { signal: over.signal });
  } catch (error) {
    if (over.signal.aborted) return null;
    throw error;
  } finally {
    context.signal.removeEventListener("abort", giveUp);
    stop();
  }
}
