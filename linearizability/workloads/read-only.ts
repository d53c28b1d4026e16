/**
 * The workload "read-only": each server has one client that stays with it even when the server has
 * no quorum and is in read-only mode. What the client reads there must be committed, and its writes
 * must be refused. The checker judges that later, from the history.
 */
import { attempt, prepare, several, type Workload } from "./workload-context.ts";

const PATH = "/read-only";
const PER_SECOND = 15;

export const readOnly: Workload = {
  name: "read-only",
  about: "clients stay with one server each, and read from it even while it has no quorum",
  perSecond: 80,
  settings: { "readonlymode.enabled": "true" },
  setUp: (_context, client) => prepare(client, [[PATH, "0"]]),
  async run(context) {
    const links = await context.openLinks();
    const servers = links.addresses.split(",");

    const writers = context.crowd(1, (index) =>
      context.actor(`read-only writer ${index}`, (client, random) =>
        context.paced(2 * PER_SECOND, random, client, async () => {
          await client.zk.setData(PATH, `${client.proc}.${random.below(1e6)}`);
        }),
      ),
    );

    const readers = several(servers.length, async (index) => {
      const random = context.random(`read-only ${index}`);
      while (context.running) {
        const client = context.open(random, { addresses: servers[index]!, readOnly: true });

        // The server may never accept this client, for example with leaderServes=no.
        const close = () => void client.zk.close();
        context.signal.addEventListener("abort", close, { once: true });

        await context.paced(PER_SECOND, random, client, async () => {
          // This client has no writes of its own, which would hold back its sync at a deposed
          // leader.
          if (random.chance(0.5)) await attempt(() => client.zk.sync(PATH));
          await client.zk.getData(PATH);
          if (client.zk.state === "readOnly") await attempt(() => client.zk.setData(PATH, "never"));
        });

        context.signal.removeEventListener("abort", close);
        await context.close(client);
      }
    });

    await Promise.all([writers, readers]);
    await links.close();
  },
};
