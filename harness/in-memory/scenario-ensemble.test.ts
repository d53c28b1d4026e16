import { expect, test } from "vitest";
import { ScenarioEnsemble } from "./scenario-ensemble.ts";

test("three servers elect a leader, and a client is served before and after its death", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 3 });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);
  const zk = ensemble.client();
  await ensemble.get(zk.create("/a", Buffer.from("1")));

  const first = ensemble.leader();
  first?.crash({ losesPower: true });

  // Without a leader, connections are lost and refused, so the application retries.
  for (let done = false; !done;) {
    await ensemble.get(zk.setData("/a", Buffer.from("2"))).then(
      () => {
        done = true;
      },
      (error: Error) => expect(error.name).toBe("ConnectionLoss"),
    );
  }
  expect(ensemble.leader()?.id).not.toBe(first?.id);

  first?.start();
  await ensemble.until(() => ensemble.serving().length === 3, 20_000);
  const { data } = await ensemble.get(zk.getData("/a"));
  expect(String(data)).toBe("2");
  expect(ensemble.complaints()).toEqual([]);
});

test("a leader whose disk fails stops, and the others continue", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 2, servers: 3 });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  // The snapshot with the new ensemble's id would fail too.
  await ensemble.run(1000);

  const first = ensemble.leader();
  if (first === undefined) throw new Error("Somebody leads.");

  first.disk.fault = (effect) => (effect.type === "disk.write" ? { code: "EIO" } : null);
  const zk = ensemble.client();

  await ensemble.until(() => first.exit !== null, 10_000);
  await ensemble.until(() => ensemble.leader() !== undefined, 20_000);
  await ensemble.get(zk.create("/a", Buffer.from("1")));

  const complaints = ensemble
    .complaints()
    .filter((complaint) => !complaint.includes("the server stops: EIO"));
  expect(complaints).toEqual([]);
});

// The server's environment is an object with state; a method called without its object once crashed
// the server.
test("a client authenticates, and other clients cannot read its nodes", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 2, servers: 1 });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 1, 10_000);
  const zk = ensemble.client();

  await ensemble.get(zk.addAuth("digest", Buffer.from("ben:secret")));
  await ensemble.get(
    zk.create("/mine", Buffer.from("1"), { acl: [{ perms: 31, scheme: "auth", id: "" }] }),
  );

  expect(String((await ensemble.get(zk.getData("/mine"))).data)).toBe("1");
  await expect(ensemble.get(ensemble.client().getData("/mine"))).rejects.toMatchObject({
    name: "NoAuth",
  });
  expect(ensemble.complaints()).toEqual([]);
});

test("a wait that times out throws, and says what was awaited and for how long", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 7, servers: 3 });
  const hasLeader = () => ensemble.leader() !== undefined;

  await expect(ensemble.until(hasLeader, 500)).rejects.toThrow(
    / true within 500 ms of simulated time \(seed 7\): .*ensemble\.leader\(\)/,
  );
  expect(await ensemble.untilOrTimeout(hasLeader, 500)).toBe(false);
});
