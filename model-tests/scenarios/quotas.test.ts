import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";

const QUOTA = "/zookeeper/quota/a";

// The second write waits until the first is applied, and is then prepared in the same step.
test.for([
  { servers: 1, limit: "byteHardLimit=10" },
  { servers: 1, limit: "countHardLimit=3" },
  { servers: 3, limit: "byteHardLimit=10" },
])(
  "a write from before a reconnection counts once against $limit, with $servers servers",
  async ({ servers, limit }) => {
    const ensemble = new ScenarioEnsemble({ seed: 1, servers, config: "enforceQuota=true" });
    ensemble.start();
    await ensemble.until(() => ensemble.serving().length === servers, 10_000);

    const home = ensemble.leader() ?? ensemble.server(1);
    const zk = ensemble.client({ name: "writer", servers: `${home.name}:2181` });
    await ensemble.get(zk.create("/a", ""));
    await ensemble.get(zk.create(QUOTA, ""));
    await ensemble.get(zk.create(`${QUOTA}/zookeeper_limits`, `count=-1,bytes=-1=;${limit}`));
    await ensemble.get(zk.create(`${QUOTA}/zookeeper_stats`, "count=0,bytes=0"));

    // The first write is still uncommitted when the client comes back with the second.
    for (const server of ensemble.servers) server.isDiskStalled = true;
    const first = zk.create("/a/first", "1234").catch(() => "connection lost");
    await ensemble.run(20);
    ensemble.network.reset("writer", home.name);
    expect(await ensemble.get(first)).toBe("connection lost");

    const second = zk.create("/a/second", "1234");
    await ensemble.run(200);
    for (const server of ensemble.servers) server.isDiskStalled = false;

    await ensemble.get(second);
    await expect(ensemble.get(zk.create("/a/third", "1234"))).rejects.toMatchObject({
      name: "QuotaExceeded",
    });
  },
);
