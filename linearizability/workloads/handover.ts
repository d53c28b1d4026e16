/**
 * The workload "handover": one client (the giver) writes, and the moment it has the answer, another
 * client (the taker) syncs and reads, often at another server. A server that has not applied the
 * write yet then has the least time to catch up, so a stale read after a sync is most likely to
 * show.
 */
import { attempt, prepare, type Workload } from "./workload-context.ts";

const ROOT = "/handover";
const ACTORS = 3;
const PER_SECOND = 4;

export const handover: Workload = {
  name: "handover",
  about:
    "as soon as one client's write or close is acknowledged, " +
    "another client reads after a sync, or writes",
  perSecond: 12 * ACTORS * PER_SECOND,
  setUp: (_, client) => prepare(client, [[ROOT]]),
  run: (context) =>
    context.crowd(ACTORS, (index) =>
      context.actor(`handover ${index}`, (taker, random) =>
        context.paced(PER_SECOND, random, taker, async () => {
          const giver = context.open(random);
          const path = `${ROOT}/p${giver.proc}`;

          await attempt(async () => {
            await giver.zk.connected();
            await giver.zk.create(path);
            await giver.zk.create(`${path}/e`, null, { ephemeral: true });
            for (const value of ["1", "2", "3"]) {
              await giver.zk.setData(path, value);
              await Promise.all([taker.zk.sync(path), taker.zk.getData(path)]);
            }
          });

          // The delete can succeed only if closing the session has removed the ephemeral child.
          await context.close(giver);
          await taker.zk.delete(path);

          // A new taker probably connects to another server.
          if (random.chance(0.1)) await context.close(taker);
        }),
      ),
    ),
};
