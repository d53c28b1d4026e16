/** No client can compute the password of another client's session (docs/design/clients.md). */
import { expect, test } from "vitest";
import { configOf, ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import type { SessionId } from "../../spec/vocabulary.ts";
import { SessionExpired, type ZooKeeper } from "../../src/client/index.ts";
import { sessionPassword } from "../../src/common/protocol/session-password.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { serving } from "./serving-ensemble.ts";

const OPT_OUT = "preAllocSize=64\nzoetrope.apacheSessionPasswords=true";

async function sessionAt(ensemble: ScenarioEnsemble, server: SimServer) {
  await ensemble.until(() => ensemble.serving().includes(server), 10_000);

  const zk = ensemble.client({ servers: `${server.name}:2181`, timeoutMs: 40_000 });
  await ensemble.get(zk.create("/lock-", null, { ephemeral: true, sequential: true }));
  return zk;
}

const isGuessable = (zk: ZooKeeper): boolean =>
  zk.sessionPassword.equals(sessionPassword(zk.sessionId as SessionId));

/** Whether this server lets a client with the password resume the session. */
async function resumes(
  ensemble: ScenarioEnsemble,
  { name }: SimServer,
  owner: ZooKeeper,
  password = owner.sessionPassword,
): Promise<boolean> {
  const zk = ensemble.client({
    servers: `${name}:2181`,
    timeoutMs: 40_000,
    session: { id: owner.sessionId, password },
  });

  return ensemble.get(zk.connected()).then(
    () => true,
    (error: unknown) => {
      if (error instanceof SessionExpired) return false;
      throw error;
    },
  );
}

async function restart(ensemble: ScenarioEnsemble, servers: readonly SimServer[], act = () => {}) {
  const before = ensemble.serving().length;
  for (const server of servers) server.crash({ losesPower: true });
  act();
  for (const server of servers) server.start();
  await ensemble.until(() => ensemble.serving().length === before, 20_000);
}

test.for([
  { name: "a standalone server", servers: 1, options: {} },
  { name: "three voters", servers: 3, options: {} },
  {
    name: "observers of followers",
    servers: 3,
    options: { observers: 2, config: "preAllocSize=64\nobserverMasterPort=2191" },
  },
])("with $name, only the owner resumes a session, also after a power failure", async (setting) => {
  const { ensemble } = await serving(setting.servers, setting.options);
  await ensemble.run(2000);

  for (const origin of ensemble.servers) {
    const owner = await sessionAt(ensemble, origin);
    const guess = sessionPassword(owner.sessionId as SessionId);
    await restart(ensemble, ensemble.servers);

    for (const server of ensemble.servers) {
      expect(await resumes(ensemble, server, owner, guess), server.name).toBe(false);
    }
    expect(await resumes(ensemble, ensemble.servers.at(-origin.id)!, owner)).toBe(true);
  }
  expect(ensemble.complaints()).toEqual([]);
});

test("the secret is used as soon as the last member has run, and older sessions stay valid", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 3, config: "preAllocSize=64" });
  const [first, second, late] = ensemble.servers as [SimServer, SimServer, SimServer];
  first.disk.put("data", "initialize", Buffer.alloc(0));
  first.start();
  second.start();
  const older = await sessionAt(ensemble, first);
  expect(isGuessable(older)).toBe(true);

  late.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);
  await ensemble.run(10);
  for (const server of ensemble.servers) {
    expect(isGuessable(await sessionAt(ensemble, server)), server.name).toBe(false);
  }
  expect(await resumes(ensemble, late, older)).toBe(true);

  // A member that is down later does not switch it off.
  late.crash({ losesPower: false });
  await ensemble.run(5000);
  await restart(ensemble, [first, second]);
  expect(isGuessable(await sessionAt(ensemble, first))).toBe(false);
});

test.for(["removed", "corrupt"])("a leader whose file is %s takes a follower's", async (how) => {
  const { ensemble, followers } = await serving(3);
  const owner = await sessionAt(ensemble, followers[0]!);
  await ensemble.run(500);

  const winner = ensemble.server(3);
  await restart(ensemble, ensemble.servers, () => {
    const bytes = Buffer.from(winner.disk.files("snap").get("sessionSecret")!);
    bytes[0]! ^= 1;
    winner.disk.remove("snap", "sessionSecret");
    if (how === "corrupt") winner.disk.put("snap", "sessionSecret", bytes);
  });

  expect(ensemble.leader()).toBe(winner);
  expect(await resumes(ensemble, winner, owner)).toBe(true);
});

test("the sessions of a standalone server survive its growth", async () => {
  const ensemble = new ScenarioEnsemble({
    seed: 1,
    servers: 3,
    listed: 1,
    config: "preAllocSize=64",
  });
  ensemble.start();
  const owner = await sessionAt(ensemble, ensemble.server(1));
  expect(isGuessable(owner)).toBe(false);

  ensemble.server(1).crash({ losesPower: true });
  for (const [index, server] of ensemble.servers.entries()) {
    ensemble.relist(index + 1, [1, 2, 3]);
    server.start();
    await ensemble.run(1000);
  }
  expect(await resumes(ensemble, ensemble.server(3), owner)).toBe(true);
});

test("opting out gives new sessions Apache's passwords, and ends no session", async () => {
  const { ensemble } = await serving(3);
  const older = await sessionAt(ensemble, ensemble.server(1));

  for (const server of ensemble.servers) {
    server.configure(configOf(server.id, [1, 2, 3], { servers: 3, config: OPT_OUT }));
    await restart(ensemble, [server]);
  }

  expect(isGuessable(await sessionAt(ensemble, ensemble.server(1)))).toBe(true);
  expect(await resumes(ensemble, ensemble.server(2), older)).toBe(true);
});

test("a server that has missed the end of the secret's use does not bring it back", async () => {
  const { ensemble } = await serving(3);
  const [first, second, away] = ensemble.servers as [SimServer, SimServer, SimServer];
  await ensemble.run(2000);
  const fileInUse = away.disk.files("snap").get("sessionSecret")!;
  expect(String(fileInUse)).toContain(" used ");

  const configure = (config: string) => () => {
    for (const server of ensemble.servers) {
      server.configure(configOf(server.id, [1, 2, 3], { servers: 3, config }));
    }
  };
  await restart(ensemble, ensemble.servers, configure(OPT_OUT));

  // The first server may run Apache ZooKeeper by now.
  first.crash({ losesPower: false });
  await ensemble.run(5000);
  await restart(ensemble, [second, away], () => {
    configure("preAllocSize=64")();
    away.disk.put("snap", "sessionSecret", fileInUse);
  });

  expect(ensemble.leader()).toBe(away);
  expect(isGuessable(await sessionAt(ensemble, away))).toBe(true);
});

test("no log message has the secret", async () => {
  const { ensemble, leader } = await serving(3);
  const { key } = leader.server!.member.secret;

  expect(key).toMatch(/^[0-9a-f]{64}$/);
  expect(JSON.stringify(ensemble.logMessages)).not.toContain(key);
});
