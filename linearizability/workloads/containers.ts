/**
 * The workload "containers": clients use container nodes and nodes with a time to live, which the
 * leader deletes on its own at the same time. The clients only record what they see; the checker
 * judges the history later.
 */
import { prepare, type Workload } from "./workload-context.ts";

const ROOT = "/containers";
const ACTORS = 3;
const PER_SECOND = 15;

/**
 * All clients move to other nodes after this many operations, so that the history of each node is
 * small enough for the checker's search.
 */
const USES = 150;

export const containers: Workload = {
  name: "containers",
  about:
    "clients add and remove children of containers, and write nodes that have a short time to live",
  uses: "createContainer",
  perSecond: 60,
  settings: { extendedTypesEnabled: "true", "znode.container.checkIntervalMs": "100" },
  setUp: (_context, client) => prepare(client, [[ROOT]]),
  async run(context) {
    let uses = 0;
    await context.crowd(ACTORS, (index) =>
      context.actor(`containers ${index}`, (client, random) =>
        context.paced(PER_SECOND, random, client, async () => {
          const { zk } = client;
          const generation = Math.floor(uses / USES);
          uses++;
          const path = `${ROOT}/c${generation}.${random.below(3)}`;
          const child = `${path}/${random.below(2)}`;

          const actions = [
            () => zk.create(path, null, { container: true }),
            () =>
              zk.create(
                path,
                null,
                context.has("createTTL") ? { ttlMs: random.int(50, 1000) } : { container: true },
              ),
            () => zk.create(child, null, { ephemeral: random.chance(0.3) }),
            () => zk.delete(child),
            () => zk.setData(path, String(client.proc)),
            () => zk.exists(path, () => {}),
          ];
          await random.pick<() => Promise<unknown>>(actions)();
        }),
      ),
    );
  },
};
