/**
 * The workload "extremes", which accompanies "generated" on Zoetrope's processes. It adds what
 * short-lived subtrees and sessions lack: idle holders with timeouts of hundreds of ticks, and
 * values up to jute.maxbuffer that are read again and again.
 */
import { TICK_MS } from "../../harness/processes/zoo-cfg.ts";
import { DEFAULT_MAX_REQUEST_BYTES } from "../../src/client/batches.ts";
import type { Random } from "../../src/testing/random.ts";
import { liveAndVanish } from "./vanishing.ts";
import { attempt, prepare, type Workload, type WorkloadContext } from "./workload-context.ts";

const ROOT = "/extremes";

const TIMEOUT_TICKS = [100, 600] as const;

/** The longest life of a holder, and the longest pause between two holders or two values. */
const MAX_INTERVAL_MS = 15_000;

/** The sizes of values, as shares of jute.maxbuffer. */
const SHARES = [1, 1 / 8, 1 / 64, 1 / 512];

/** Enough for the rest of a request, or of a response. */
const OTHER_BYTES = 200;

/** Longer than the period after which a server gives up its spare memory. */
const READ_FOR_MS = 7000;
const READ_EVERY_MS = 350;

export const extremes: Workload = {
  name: "extremes",
  about: "idle holders with long timeouts, and values up to jute.maxbuffer",
  perSecond: 0,
  settings: { maxSessionTimeout: String(TIMEOUT_TICKS[1] * TICK_MS) },
  setUp: (_context, client) => prepare(client, [[ROOT]]),
  async run(context) {
    const holders = context.serverAddresses.map((address) => runHolders(context, address));
    await Promise.all([...holders, runValues(context)]);
  },
};

/** Nobody reports a holder that has vanished, so each later leader must keep its whole timeout. */
async function runHolders(context: WorkloadContext, address: string): Promise<void> {
  const random = context.random(`holders ${context.serverAddresses.indexOf(address)}`);
  const lives: Promise<void>[] = [];

  while (context.running) {
    const life = {
      timeoutMs: random.int(...TIMEOUT_TICKS) * TICK_MS,
      maxLifeMs: MAX_INTERVAL_MS,
      readsLast: random.chance(0.5),
    };
    if (context.quietServers === null) lives.push(liveAndVanish(context, random, address, life));
    await context.sleep(random.int(1000, MAX_INTERVAL_MS));
  }
  await Promise.all(lives);
}

async function runValues(context: WorkloadContext): Promise<void> {
  const random = context.random("long values");
  const shares = random.shuffled(SHARES);

  for (let round = 0; context.running; round++) {
    const share = shares[round % shares.length]!;
    const bytes = Math.floor(share * DEFAULT_MAX_REQUEST_BYTES) - OTHER_BYTES - random.below(1000);

    // Every snapshot of a run is recorded, so the largest values do not stay.
    const forMs = share === 1 ? 0 : READ_FOR_MS;
    if (context.quietServers === null) await shareValues(context, random, { bytes, forMs });
    await context.sleep(random.int(1000, MAX_INTERVAL_MS));
  }
}

/** Creates two values of the same size, and reads them from every server, at least once. */
async function shareValues(
  context: WorkloadContext,
  random: Random,
  { bytes, forMs }: { readonly bytes: number; readonly forMs: number },
): Promise<void> {
  const timeoutMs = Math.max(context.sessionMs, forMs);
  const owner = context.open(random, { timeoutMs });
  const paths = ["a", "b"].map((name) => `${ROOT}/${name}${owner.proc}`);

  await attempt(async () => {
    await owner.zk.connected();
    for (const path of paths) {
      await owner.zk.create(path, Buffer.alloc(bytes, path), { ephemeral: true });
    }
  });

  const readers = context.serverAddresses.map((addresses) =>
    context.open(random, { timeoutMs, addresses }),
  );
  const untilMs = context.time.nowMs() + forMs;
  do {
    // Nobody waits for the reads, because a server may be down.
    for (const { zk } of readers) void attempt(() => zk.getData(random.pick(paths)));
    await context.sleep(READ_EVERY_MS);
  } while (context.running && (context.time.nowMs() < untilMs || context.quietServers !== null));

  await Promise.all([owner, ...readers].map((client) => context.close(client)));
}
