/**
 * Runs the long-lived examples of the guide under faults. Such an example exports its functions,
 * and ends with a part that calls them, which begins with "// The program" and is left out here.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, type TestContext, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import type { ZooKeeper } from "../../src/client/index.ts";
import { TestEnsemble } from "../../src/testing/index.ts";
import { blocksOf } from "./blocks.ts";

/** Inside of the repository, so that imports are resolved. */
const EXTRACTED = inCheckout(`build/guide-faults-${process.pid}`);

afterAll(() => rmSync(EXTRACTED, { recursive: true, force: true }));

type Role = (zk: ZooKeeper, ...args: unknown[]) => Promise<unknown>;

/** Imports the block of a page that exports these functions. */
async function example<Name extends string>(page: string, ...names: [Name, ...Name[]]) {
  const source = blocksOf(page, "ts").find((block) => block.includes(`function ${names[0]}(`));
  const file = join(EXTRACTED, `${names[0]}.ts`);
  mkdirSync(EXTRACTED, { recursive: true });
  writeFileSync(file, source!.split("// The program")[0]!);
  return (await import(/* @vite-ignore */ file)) as Record<Name, Role>;
}

const SERVERS = [1, 2, 3];
const SESSION_MS = 10_000;

/** Long enough for the sessions of before a fault to expire, and for the next leader to work. */
const RECOVERY_MS = SESSION_MS + 5000;

/** Each fault begins at once, and has ended when its function resolves. */
type Fault = (ensemble: TestEnsemble, clients: readonly ZooKeeper[]) => Promise<unknown>;

function cutOff(ms: number, { breaksConnections = false } = {}): Fault {
  return async (ensemble, clients) => {
    const drops = breaksConnections ? clients.map((zk) => ensemble.drop(zk)) : [];
    for (const zk of clients) ensemble.isolate(zk);
    await Promise.all(drops);
    await ensemble.advance(ms);
    ensemble.heal();
  };
}

/** The clients whose connection breaks when they make their next request. */
const doomed = new WeakSet<ZooKeeper>();

const FAULTS: Readonly<Record<string, Fault>> = {
  async "connections that break during the next request"(_, clients) {
    for (const zk of clients) doomed.add(zk);
  },

  "broken connections": (ensemble, clients) => Promise.all(clients.map((zk) => ensemble.drop(zk))),
  "3 s of silence": cutOff(3000),
  "3 s without a connection": cutOff(3000, { breaksConnections: true }),
  "a cut that outlasts the lease": cutOff(0.8 * SESSION_MS),
  "a cut that outlasts the session": cutOff(2 * SESSION_MS),
  "expired sessions": (ensemble, clients) => Promise.all(clients.map((zk) => ensemble.expire(zk))),

  async "a kill of the ensemble's leader"(ensemble) {
    const leader = ensemble.leader!;
    ensemble.kill(leader);
    await ensemble.advance("3 s");
    ensemble.restart(leader);
  },

  async "a pause of the ensemble's leader"(ensemble) {
    const leader = ensemble.leader!;
    ensemble.pause(leader);
    await ensemble.advance("12 s");
    ensemble.resume(leader);
  },

  async "a power failure of all servers"(ensemble) {
    for (const server of SERVERS) ensemble.kill(server, { power: true });
    await ensemble.advance("3 s");
    for (const server of SERVERS) ensemble.restart(server);
  },
};

/** An ensemble with the processes of an example, and an operator whom no fault aims at. */
async function deploy(t: TestContext) {
  const ensemble = await TestEnsemble.for(t, { servers: SERVERS.length, clock: "manual" });
  const clients: ZooKeeper[] = [];
  const ends: unknown[] = [];

  // Writes take time, so that a fault finds requests under way.
  for (const server of SERVERS) ensemble.slowDisk(server, "20 ms");

  function connect(): ZooKeeper {
    const requested = (): void => {
      if (doomed.delete(zk)) void ensemble.drop(zk);
    };
    const zk = ensemble.connect({ sessionTimeoutMs: SESSION_MS, observer: { requested } });
    clients.push(zk);
    return zk;
  }

  let roles = 0;
  function start(role: Role, ...args: unknown[]): void {
    roles++;
    role(connect(), ...args).then(
      () => ends.push("ended"),
      (error: unknown) => ends.push(error),
    );
  }

  /**
   * Calls `before`, injects a fault, waits for the recovery and calls `check`, for each fault. In
   * the end every role must stop without an error when its client is closed.
   */
  async function survive(
    before: (round: number) => Promise<unknown>,
    check: (round: number, fault: string) => unknown,
  ): Promise<void> {
    await ensemble.advance("2 s");
    for (const [round, [name, fault]] of Object.entries(FAULTS).entries()) {
      await before(round);
      await fault(ensemble, clients);
      await ensemble.advance(RECOVERY_MS);

      expect(ends, name).toEqual([]);
      await check(round, name);
    }

    await Promise.all(clients.map((zk) => zk.close()));
    await ensemble.advance("2 s");
    expect(ends).toEqual(Array(roles).fill("ended"));
  }

  const operator = ensemble.connect().with({ retry: true });
  return { ensemble, operator, connect, start, survive };
}

test("the leader's heartbeat goes on, from one process", async (t) => {
  const { sendHeartbeats } = await example("locks-and-leaders.md", "sendHeartbeats");
  const { ensemble, operator, start, survive } = await deploy(t);
  for (const name of ["one", "two"]) start(sendHeartbeats, name);

  await survive(
    async () => {},
    async (_, fault) => {
      const before = await operator.get("/heartbeat");
      await ensemble.advance("3200 ms");
      const after = await operator.get("/heartbeat");

      expect(after.value, fault).toBe(before.value);
      expect(after.stat.version - before.stat.version, fault).toBeOneOf([3, 4]);
    },
  );
});

test("a master and its workers finish every task, and store one result for each", async (t) => {
  const roles = await example("master-and-workers.md", "prepare", "master", "worker", "submit");
  const { ensemble, operator, connect, start, survive } = await deploy(t);
  const client = connect();
  const preparing = roles.prepare(client);
  await ensemble.advance("2 s");
  await preparing;

  for (const name of ["one", "two"]) {
    start(roles.master, name);
    start((zk) => roles.worker(zk, name, (task: string) => zk.wait(50).then(() => `${task} done`)));
  }

  const expected: Record<string, string> = {};
  const results: Record<string, unknown> = {};
  await survive(
    // When the fault begins, the tasks are at different points of their way.
    async (round) => {
      for (let count = 0; count < 8; count++) {
        const id = `${round}-${count}`;
        expected[id] = `${id} done`;
        void roles.submit(client, id, id).then((result) => (results[id] = result));
        await ensemble.advance(count < 7 ? 40 : 5);
      }
    },
    (_, fault) => expect(results, fault).toEqual(expected),
  );

  for (const id of Object.keys(expected)) {
    expect((await operator.exists(`/status/${id}`))?.version).toBe(1);
  }
  const tree = await ensemble.tree();
  expect(Object.keys(tree).filter((path) => /^\/(tasks|assign\/\w+)\//.test(path))).toEqual([]);
});

test("the loops that watch show the latest state", async (t) => {
  const { followSpeed } = await example("watch.md", "followSpeed");
  const { followRoutes } = await example("watch.md", "followRoutes");
  const { followWeb, announce } = await example("watch.md", "followWeb", "announce");
  const { followJobs } = await example("watch.md", "followJobs");
  const { ensemble, operator, connect, start, survive } = await deploy(t);
  await ensemble.fill({ "/config": `{"speed":"first"}`, "/routes/a": "", "/jobs/0": "" });

  const seen: Record<string, unknown> = {};
  for (const [name, follow] of Object.entries({
    followSpeed,
    followRoutes,
    followWeb,
    followJobs,
  })) {
    start(follow, (state: unknown) => (seen[name] = state));
  }
  void announce(connect(), "10.0.0.1");

  await survive(
    // The change is under way when the fault begins, so it may or may not happen.
    async (round) => {
      operator
        .transaction()
        .setData("/config", JSON.stringify({ speed: `${round}` }))
        .setData("/routes/a", `${round}`)
        .create(`/jobs/${round + 1}`)
        .commit()
        .catch(() => {});
      await ensemble.advance(round % 2 === 0 ? 5 : 20);
    },
    async (_, fault) => {
      const tree = await ensemble.tree();
      expect(seen, fault).toEqual({
        followSpeed: JSON.parse(tree["/config"]!).speed,
        followRoutes: [`/routes/a -> ${tree["/routes/a"]}`],
        followWeb: ["10.0.0.1:80"],
        followJobs: (await operator.getChildren("/jobs")).toSorted(),
      });
    },
  );
  expect((await operator.getChildren("/jobs")).length).toBeGreaterThan(6);
});

test("each example ends without an error if its client is closed before it is connected", async (t) => {
  const { sendHeartbeats } = await example("locks-and-leaders.md", "sendHeartbeats");
  const { master, worker } = await example("master-and-workers.md", "master", "worker");
  const roles = [sendHeartbeats, master, worker].map((role) => ({
    role,
    argument: "one" as unknown,
  }));
  for (const name of ["followSpeed", "followRoutes", "followWeb", "followJobs"] as const) {
    roles.push({ role: (await example("watch.md", name))[name], argument: () => {} });
  }

  const ensemble = await TestEnsemble.for(t);
  for (const { role, argument } of roles) {
    const zk = ensemble.connect();
    const running = role(zk, argument);
    await zk.close();
    await expect(running, role.name).resolves.toBeUndefined();
  }
});
