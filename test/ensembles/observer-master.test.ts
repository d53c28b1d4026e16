/**
 * Observers of Zoetrope and of Apache ZooKeeper that learn from each other's followers
 * (`observerMasterPort`). On one machine, only one follower can have the port.
 */
import { describe, expect, onTestFinished, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import type { ServerKind } from "../../harness/processes/launch.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep, until } from "../../harness/processes/until.ts";
import type { ZooKeeper } from "../../src/client/index.ts";
import { connect } from "./one-session.ts";

/** Servers 1 to 3 vote; 1 serves observers, 4 observes. Server 1 cannot be the first leader. */
async function ensembleOf(voters: ServerKind, observer: ServerKind): Promise<Ensemble> {
  const [port] = await freePorts(1);
  return startEnsemble({
    servers: 4,
    observers: [4],
    kind: [voters, voters, voters, observer],
    settings: ["tickTime=500"],
    ownSettings: ({ id }) => (id === 1 || id === 4 ? [`observerMasterPort=${port}`] : []),
  });
}

const syncedObservers = async (server: ServerProcess): Promise<string | undefined> =>
  /^zk_synced_observers\t(.*)$/m.exec(await server.ask("mntr"))?.[1];

/**
 * If server 1 needs more than a second, the observer first learns from the leader, which notices
 * later that it left.
 */
async function learnsFromFollower(ensemble: Ensemble): Promise<void> {
  const leader = await ensemble.leader();
  const counts = () =>
    Promise.all([ensemble.server(1), leader].map((one) => syncedObservers(one).catch(() => "")));
  await expect.poll(counts).toEqual(["1", "0"]);
}

function clientOf(server: ServerProcess): ZooKeeper {
  const zk = connect(server.address, { sessionTimeoutMs: 3000 });
  onTestFinished(() => zk.close().catch(() => {}));
  return zk;
}

/**
 * A client of the observer and one of the leader see each other's writes, and both keep their
 * session.
 */
async function workTogether(ensemble: Ensemble, path: string): Promise<void> {
  // A follower counts its observer before that serves clients.
  await ensemble.server(4).serves();
  const zk = clientOf(ensemble.server(4));
  const other = clientOf(ensemble.server(3));
  await zk.create(path, "0");
  await zk.create(`${path}/e`, null, { ephemeral: true });

  const seen: string[] = [];
  await zk.getData(path, ({ type }) => seen.push(type));
  const sets = Array.from({ length: 300 }, (_, i) => zk.setData(path, `value ${i}`, i));
  expect((await Promise.all(sets)).at(-1)).toMatchObject({ version: 300 });
  expect(seen).toEqual(["NodeDataChanged"]);

  await other.sync(path);
  // Apache's leader may answer a sync of its own client before it has applied everything that is
  // committed.
  if (ensemble.server(3).kind === "apache") {
    await until(
      "the leader to apply the writes",
      async () => (await other.exists(path))?.version === 300,
    );
  }
  expect(String((await other.getData(path)).data)).toBe("value 299");

  await other.setData(path, "from the leader");
  await zk.sync(path);
  expect(String((await zk.getData(path)).data)).toBe("from the leader");

  const { sessionId } = zk;
  // The leader hears of this session only through the follower.
  await sleep(5000);
  expect((await other.exists(`${path}/e`))?.ephemeralOwner).toBe(sessionId);
  await zk.close();
  await until(
    "the end of the ephemeral node",
    async () => (await other.exists(`${path}/e`)) === null,
  );
}

test("a Zoetrope observer learns from a follower, from the leader when that dies, and from the follower again", async () => {
  await using ensemble = await ensembleOf("zoetrope", "zoetrope");
  const leader = await ensemble.leader();
  await learnsFromFollower(ensemble);
  await expect
    .poll(() => ensemble.server(4).ask("mntr"))
    .toMatch(/^zk_observer_master_id\t[123]$/m);
  await workTogether(ensemble, "/a");

  const zk = clientOf(ensemble.server(4));
  await zk.exists("/a");
  const states: string[] = [];
  void (async () => {
    for await (const state of zk.states()) states.push(state);
  })();

  await ensemble.server(1).kill();
  await until(
    "the leader to serve the observer",
    async () => (await syncedObservers(leader)) === "1",
  );
  await zk.setData("/a", "after");
  expect(states).not.toContain("Disconnected");

  ensemble.server(1).start();
  await learnsFromFollower(ensemble);
  await zk.setData("/a", "returned");
  expect(states).not.toContain("Disconnected");

  const { log } = ensemble.server(4);
  expect(log).toContain("changing from the leader to a follower that accepts observers");
  // All voters have the same address here, so the observer may take server 1 for another one.
  // The kernel resets the connection if the killed master had unread input.
  expect(log).toMatch(
    new RegExp(
      String.raw`the observer master is lost master=(\d) ` +
        String.raw`reason="(server \1 closed the connection|\w+ E(CONNRESET|PIPE))"`,
    ),
  );
  expect(log).not.toContain("the leader is lost");
});

describe.skipIf(apacheClassPath === null)(
  `with Apache ZooKeeper${unless(apacheClassPath !== null, "Apache ZooKeeper")}`,
  () => {
    test("a Zoetrope observer learns from an Apache follower", async () => {
      await using ensemble = await ensembleOf("apache", "zoetrope");
      const leader = await ensemble.leader();
      const follower = ensemble.server(1);
      const observed = async () => (await syncedObservers(follower).catch(() => "")) === "1";

      await learnsFromFollower(ensemble);
      await workTogether(ensemble, "/a");

      await follower.kill();
      await until(
        "the leader to serve the observer",
        async () => (await syncedObservers(leader)) === "1",
      );

      follower.start();
      await until("the observer to return", observed, { timeoutMs: 60_000 });
      await workTogether(ensemble, "/b");
    });

    test("an Apache observer learns from a Zoetrope follower, again after its restart", async () => {
      await using ensemble = await ensembleOf("zoetrope", "apache");
      const master = ensemble.server(1);
      expect(await syncedObservers(master)).toBe("1");
      expect(await syncedObservers(await ensemble.leader())).toBe("0");

      await workTogether(ensemble, "/a");

      await master.kill();
      const zk = clientOf(ensemble.server(3));
      for (let i = 0; i < 20; i++) await zk.create(`/b${i}`, "1");

      master.start();
      await until(
        "the observer to return",
        async () => (await syncedObservers(master).catch(() => "")) === "1",
        {
          timeoutMs: 60_000,
        },
      );
      await workTogether(ensemble, "/c");

      const reader = clientOf(ensemble.server(4));
      expect(await reader.getChildren("/")).toEqual(expect.arrayContaining(["b0", "b19", "c"]));
    });
  },
);
