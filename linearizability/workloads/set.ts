/**
 * The workload "set", as in Jepsen: clients add children with unique names below /set/s<n>, and now
 * and then read the whole set. The clients only record what they see; the checker judges the
 * history later.
 */
import { attempt, prepare, type Workload, type WorkloadContext } from "./workload-context.ts";

const ROOT = "/set";
const ACTORS = 4;
const PER_SECOND = 25;

/** Maximum number of children of one parent, since every read lists them all. */
const SIZE = 250;

export const set: Workload = {
  name: "set",
  about: "clients create children with unique names and list all of them",
  perSecond: 105,
  setUp: (_context, client) => prepare(client, [[ROOT], [`${ROOT}/s0`]]),
  async run(context) {
    const position = { set: 0, added: 0 };
    await context.crowd(ACTORS, (index) =>
      context.actor(`set ${index}`, async (client, random) => {
        let element = 0;
        await context.paced(PER_SECOND, random, client, async () => {
          const { zk } = client;
          const parent = `${ROOT}/s${position.set}`;
          const choice = random.weighted({ add: 90, read: 6, syncedRead: 4 });

          if (choice === "add") {
            await openNext(context, position, async (path) => {
              await attempt(() => zk.create(path));
            });
            await zk.create(`${parent}/${client.proc}.${++element}`, String(element));
          } else {
            const sync = choice === "syncedRead" ? zk.sync(parent) : Promise.resolve();
            await Promise.all([sync, zk.getChildren2(parent)]);
          }
        });
      }),
    );
  },
};

/** Counts an addition, and starts a new set when the current one is full. */
async function openNext(
  context: WorkloadContext,
  position: { set: number; added: number },
  create: (path: string) => Promise<void>,
): Promise<void> {
  position.added++;
  if (!context.running || position.added % SIZE !== 0) return;

  await create(`${ROOT}/s${position.set + 1}`);
  position.set++;
}
