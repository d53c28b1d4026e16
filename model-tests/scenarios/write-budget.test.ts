/** A leader bounds the memory of its uncommitted txns, whatever their requests look like. */
import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";

/** This leaves 128 KiB for the writes under way. */
const config = "zoetrope.clientMemory=1048576";

const WRITES = 20;

/** A request of 2 KB, for which the leader needs more than 50 KB. */
const CHECKS = Array.from(
  { length: 100 },
  () => ({ type: "check", path: "/", version: -1 }) as const,
);

test.for([1, 3])("short multis wait for memory, and then go on: %i servers", async (servers) => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers, config });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === servers, 10_000);

  const leader = ensemble.leader() ?? ensemble.server(1);
  const home = ensemble.servers.find((server) => server !== leader) ?? leader;
  const zk = ensemble.client({ name: "writer", servers: `${home.name}:2181` });
  await ensemble.get(zk.exists("/"));

  for (const server of ensemble.servers) server.isDiskStalled = true;
  const writes = Array.from({ length: WRITES }, () => zk.multi(CHECKS));
  await ensemble.run(200);
  expect(leader.server?.member.primary?.broadcast.outstandingCount).toBe(3);

  for (const server of ensemble.servers) server.isDiskStalled = false;
  expect(await ensemble.get(Promise.all(writes))).toHaveLength(WRITES);
});
