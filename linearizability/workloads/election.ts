/**
 * The workload "election": clients elect a leader among themselves with the client's recipe. The
 * leader writes its fencing token to /leader, and other clients read it. The clients only record
 * what they see; the checker judges the history later.
 */
import { currentLeader, lead } from "../../src/client/recipes/election.ts";
import { attempt, prepare, several, type Workload } from "./workload-context.ts";

const ROOT = "/election";
const CANDIDATES = 4;
const OBSERVERS = 2;

export const election: Workload = {
  name: "election",
  about: "candidates wait until they lead; the leader writes, the others read who leads",
  perSecond: 85,
  setUp: (_context, client) => prepare(client, [[ROOT], ["/leader"]]),
  async run(context) {
    const candidates = several(CANDIDATES, (index) =>
      context.actor(`candidate ${index}`, async (client, random) => {
        // A candidate stops waiting when its session or the load ends.
        const sessionEnd = new AbortController();
        const stop = client.zk.onState((state) => {
          if (state === "Expired" || state === "Closed") sessionEnd.abort();
        });
        const signal = AbortSignal.any([sessionEnd.signal, context.signal]);

        try {
          const leadership = await lead(client.zk, ROOT, String(client.proc), { signal });
          const untilMs = context.time.nowMs() + random.int(300, 1500);
          while (context.running && !leadership.lost.aborted && context.time.nowMs() < untilMs) {
            await attempt(() => client.zk.setData("/leader", `${client.proc} ${leadership.fence}`));
            await context.sleep(random.int(20, 80));
          }
          await leadership.resign();
        } catch (error) {
          if (!signal.aborted) throw error;
        } finally {
          stop();
        }

        await context.sleep(random.int(20, 200));
      }),
    );

    const observers = context.crowd(OBSERVERS, (index) =>
      context.actor(`voter ${index}`, async (client, random) => {
        await context.paced(8, random, client, async () => {
          await currentLeader(client.zk, ROOT);
          await Promise.all([client.zk.sync("/leader"), client.zk.getData("/leader")]);
        });
      }),
    );

    await Promise.all([candidates, observers]);
  },
};
