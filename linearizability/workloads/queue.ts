/**
 * The workload "queue": producers create sequential children of /queue, and the consumer that
 * deletes a child has taken that element. The clients only record what they see; the checker judges
 * the history later.
 */
import { prepare, type Workload } from "./workload-context.ts";

const ROOT = "/queue";
const PRODUCERS = 3;
const CONSUMERS = 3;
const PRODUCED_PER_SECOND = 20;
const TAKEN_PER_SECOND = 24;

export const queue: Workload = {
  name: "queue",
  about: "clients create sequential children and delete them in order",
  uses: "create2",
  perSecond: 270,
  setUp: (_context, client) => prepare(client, [[ROOT]]),
  async run(context) {
    const producers = context.crowd(PRODUCERS, (index) =>
      context.actor(`queue producer ${index}`, async (client, random) => {
        let element = 0;
        await context.paced(PRODUCED_PER_SECOND, random, client, async () => {
          const data = `${client.proc}.${++element}`;
          if (random.chance(0.5)) {
            await client.zk.create(`${ROOT}/q-`, data, { sequential: true });
          } else {
            await client.zk.create2(`${ROOT}/q-`, data, { sequential: true });
          }
        });
      }),
    );

    const consumers = context.crowd(CONSUMERS, (index) =>
      context.actor(`queue consumer ${index}`, async (client, random) => {
        const { zk } = client;
        await context.paced(TAKEN_PER_SECOND, random, client, async () => {
          const names = [...(await zk.getChildren(ROOT))].sort();
          const first =
            names[random.chance(0.8) ? 0 : Math.min(names.length - 1, random.int(0, 3))];
          if (first === undefined) return;

          const path = `${ROOT}/${first}`;
          // Sent together: the delete succeeds only if the element still existed at the read.
          const [, taken] = await Promise.allSettled([zk.getData(path), zk.delete(path, 0)]);
          if (taken.status === "rejected" && random.chance(0.1)) await zk.sync(ROOT);
        });
      }),
    );

    await Promise.all([producers, consumers]);
  },
};
