/**
 * The workload "sessions": sessions are closed, expire while their client is cut off, nearly
 * expire, or move between servers. Each creates ephemeral nodes, which must be deleted with the
 * session.
 *
 * Each session has a parent node of its own, its home. That keeps the checker's search feasible,
 * although half of the requests have an unknown result.
 */
import type { Random } from "../../src/testing/random.ts";
import type { RecordedClient } from "../recording/recorded-client.ts";
import {
  attempt,
  type PrivateLinks,
  prepare,
  several,
  type Workload,
  type WorkloadContext,
} from "./workload-context.ts";

const ROOT = "/sessions";
const ACTORS = 5;
const WATCHERS = 2;

/** Timeout in ms, shorter than that of other clients, so that more sessions end during a run. */
const TIMEOUT_MS = 1500;

/** What happens to a session next. With "nearly", its client is cut off for less than a timeout. */
type End = "close" | "expire" | "move" | "nearly";

export const sessions: Workload = {
  name: "sessions",
  about: "sessions are opened, closed, expired and moved, with ephemeral nodes",
  perSecond: 80,
  setUp: (_context, client) => prepare(client, [[ROOT]]),
  async run(context) {
    const homes: string[] = Array.from({ length: ACTORS }, () => ROOT);
    const owners = several(ACTORS, async (index) => {
      const random = context.random(`sessions ${index}`);
      const links = await context.openLinks();
      while (context.running) await live(context, random, links, homes, index);
      await links.close();
    });

    const watchers = context.crowd(WATCHERS, (index) =>
      context.actor(`sessions watcher ${index}`, async (client, random) => {
        await context.paced(10, random, client, async () => {
          const home = random.pick(homes);
          await Promise.all([client.zk.sync(home), client.zk.getChildren2(home, () => {})]);
        });
      }),
    );

    await Promise.all([owners, watchers]);
  },
};

/** The life of one session. It enters its home in `homes[index]`, where the watchers find it. */
async function live(
  context: WorkloadContext,
  random: Random,
  links: PrivateLinks,
  homes: string[],
  index: number,
): Promise<void> {
  const client = context.open(random, { timeoutMs: TIMEOUT_MS, addresses: links.addresses });
  await attempt(() => client.zk.connected());

  const home = `${ROOT}/h${client.proc}`;
  const before = homes[index] ?? ROOT;
  await attempt(() => client.zk.create(home));
  homes[index] = home;
  // The old parent is not empty until the previous session has expired; it then remains.
  if (before !== ROOT) await attempt(() => client.zk.delete(before));

  for (let i = random.int(1, 3); i > 0 && client.alive && context.running; i--) {
    await createEphemeral(client, random, home, i);
  }

  for (let round = 0; round < 4 && client.alive && context.running; round++) {
    const end: End = random.weighted({ close: 30, expire: 20, move: 35, nearly: 15 });
    if (end === "close") break;
    await disturb(context, client, random, links, home, end);
  }

  await context.close(client);
}

async function createEphemeral(
  client: RecordedClient,
  random: Random,
  home: string,
  i: number,
): Promise<void> {
  const { zk } = client;
  await attempt(() =>
    zk.create(`${home}/e${i}`, String(client.proc), {
      ephemeral: true,
      sequential: random.chance(0.3),
    }),
  );
}

/** Moves the session or cuts its client off, while some of its writes are in progress. */
async function disturb(
  context: WorkloadContext,
  client: RecordedClient,
  random: Random,
  links: PrivateLinks,
  home: string,
  how: Exclude<End, "close">,
): Promise<void> {
  const { zk } = client;

  // These requests are in progress when the session ends or moves.
  const writes = Array.from({ length: 5 }, (_, i) =>
    attempt(() => zk.create(`${home}/w${random.int(0, 9)}`, String(i), { ephemeral: true })),
  );

  if (how === "move") {
    links.move(random.int(20, 200));
    await context.sleep(random.int(100, 500));
  } else {
    const restore = links.cutOff();
    await context.sleep(
      TIMEOUT_MS * (how === "expire" ? 1.3 + random.next() : 0.4 + random.next() * 0.3),
    );
    restore();
    await context.sleep(random.int(100, 600));
  }

  await Promise.all(writes);
  await attempt(() => zk.exists(`${home}/e1`));
}
