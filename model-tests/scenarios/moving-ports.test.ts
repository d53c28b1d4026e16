/**
 * A reconfig changes the addresses of running servers: their ports move, and nobody loses a
 * connection.
 */
import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import type { ZooKeeper } from "../../src/client/zookeeper.ts";

const OPTIONS = {
  tickTimeMs: 200,
  initLimit: 20,
  syncLimit: 10,
  config: "reconfigEnabled=true\nskipACL=yes",
};

async function startScenario(seed: number, servers = 3): Promise<ScenarioEnsemble> {
  const ensemble = new ScenarioEnsemble({ seed, servers, listed: 3, ...OPTIONS });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);
  return ensemble;
}

function clientOf(ensemble: ScenarioEnsemble, servers: string, lost: string[] = []): ZooKeeper {
  const stateChanged = (state: string): void =>
    void (state === "disconnected" && lost.push(servers));
  return ensemble.client({ servers, timeoutMs: 4000, observer: { stateChanged } });
}

test("clients connect to the new client port, and those of the old one stay", async () => {
  const ensemble = await startScenario(1);
  const lost: string[] = [];
  const zk = clientOf(ensemble, "s1:2181", lost);
  await ensemble.get(zk.create("/a", "1"));
  await ensemble.get(zk.reconfig({ joining: ["server.1=s1:2888:3888;2182"] }));
  await ensemble.run(100);
  await ensemble.get(clientOf(ensemble, "s1:2182").setData("/a", "2"));
  expect(String((await ensemble.get(zk.getData("/a"))).data)).toBe("2");
  await expect(ensemble.get(clientOf(ensemble, "s1:2181").exists("/a"), 3000)).rejects.toThrow();
  expect(ensemble.server(1).server?.view.clientAddress()).toEqual({ host: null, port: 2182 });
  expect({ lost, complaints: ensemble.complaints() }).toEqual({ lost: [], complaints: [] });
});

test("a follower that has moved is found by the others when it leads", async () => {
  const ensemble = await startScenario(2);
  const zk = clientOf(ensemble, "s1:2181");
  await ensemble.get(zk.reconfig({ joining: ["server.2=s2:2999:3999;2181"] }));
  await ensemble.run(500);

  ensemble.server(1).crash({ losesPower: false });
  ensemble.server(3).crash({ losesPower: false });
  ensemble.server(1).start();
  await ensemble.until(
    () => ensemble.leader()?.id === 2 && ensemble.serving().length === 2,
    10_000,
  );

  await ensemble.get(clientOf(ensemble, "s1:2181").create("/a", "1"));
  expect(ensemble.complaints()).toEqual([]);
});

test("a leader that has moved keeps its followers, and others find it", async () => {
  const ensemble = await startScenario(3, 4);
  const leader = ensemble.leader()!;
  const lost: string[] = [];
  const zk = clientOf(ensemble, "s1:2181", lost);

  await ensemble.get(zk.reconfig({ joining: ["server.3=s3:2999:3999;2181"] }));
  await ensemble.run(2000);
  expect(ensemble.leader()).toBe(leader);

  ensemble.server(2).crash({ losesPower: false });
  ensemble.server(2).start();
  ensemble.server(4).start();
  await ensemble.until(() => ensemble.serving().length === 4, 10_000);
  expect(ensemble.leader()).toBe(leader);
  expect({ lost, complaints: ensemble.complaints() }).toEqual({ lost: [], complaints: [] });
});

test("a port that cannot be opened at its new address stays at the old one", async () => {
  const ensemble = await startScenario(4);
  ensemble.network.listen("s1:2182", "s1", () =>
    expect.fail("The other program gets no connection."),
  );

  const zk = clientOf(ensemble, "s2:2181");
  await ensemble.get(zk.reconfig({ joining: ["server.1=s1:2888:3888;2182"] }));
  await ensemble.run(100);
  await ensemble.get(clientOf(ensemble, "s1:2181").create("/a", "1"));

  expect(ensemble.complaints()).toEqual([
    expect.stringContaining(
      "cannot open the client port at its new address 0.0.0.0:2182: the port is in use. " +
        "It stays at 0.0.0.0:2181",
    ),
  ]);
});
