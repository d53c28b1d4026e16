/**
 * Servers are killed with kill -9 under load: acknowledged writes remain, and sessions continue, on
 * all servers.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep } from "../../harness/processes/until.ts";
import { connect } from "./one-session.ts";
import { differences, loadOf, SteadyWriter } from "./steady-writer.ts";

const LEADER_KILLS = Number(process.env["LEADER_KILLS"] ?? 5);
const WRITERS = 4;

async function startWriters(ensemble: Ensemble): Promise<SteadyWriter[]> {
  const zk = connect(ensemble.addresses);
  await zk.create("/load", null);
  await zk.close();
  return Promise.all(
    Array.from({ length: WRITERS }, (_, i) => SteadyWriter.start(ensemble.addresses, `w${i}`)),
  );
}

/** Waits for some more writes. */
async function moreWrites(writers: readonly SteadyWriter[], count = 50): Promise<void> {
  const before = writers.map((writer) => writer.acknowledged.size);
  const deadline = performance.now() + 30_000;
  while (writers.some((writer, i) => writer.acknowledged.size < before[i]! + count)) {
    if (performance.now() > deadline) throw new Error("The writers do not get on");
    await sleep(10);
  }
}

/**
 * Connects a client to this server only. `lost` returns the client's later state changes, after one
 * more write.
 */
async function undisturbed(server: ServerProcess): Promise<{ lost(): Promise<string[]> }> {
  const states: string[] = [];
  const zk = connect(server.address, {
    observer: { stateChanged: (state) => void states.push(state) },
  });
  await zk.connected();
  states.length = 0;

  return {
    lost: async () => {
      await zk.setData("/load", server.address);
      const seen = [...states];
      await zk.close();
      return seen;
    },
  };
}

async function expectNothingLost(
  ensemble: Ensemble,
  writers: readonly SteadyWriter[],
): Promise<void> {
  for (const server of ensemble.servers) {
    expect(differences(writers, await loadOf(server)), `on server ${server.id}`).toEqual({
      lost: [],
      invented: [],
    });
  }
}

test("after repeated kill -9 of the leader, no acknowledged write is lost and all sessions continue", async () => {
  await using ensemble = await startEnsemble({ servers: 3 });
  const writers = await startWriters(ensemble);
  const sessions = writers.map(({ zk }) => zk.sessionId);

  for (let kill = 0; kill < LEADER_KILLS; kill++) {
    await moreWrites(writers);
    const leader = await ensemble.leader();
    const elsewhere = await Promise.all((await ensemble.followers()).map(undisturbed));
    await leader.kill();
    await moreWrites(writers);
    for (const client of elsewhere) expect(await client.lost()).toEqual([]);
    leader.start();
    await ensemble.serves();
  }

  await Promise.all(writers.map((writer) => writer.stop()));
  expect(writers.map(({ zk }) => zk.sessionId)).toEqual(sessions);
  for (const { zk, ephemeral } of writers) {
    expect((await zk.exists(ephemeral))?.ephemeralOwner).toBe(zk.sessionId);
  }

  await expectNothingLost(ensemble, writers);
  await Promise.all(writers.map(({ zk }) => zk.close()));
});

test("after kill -9 of all three servers, every acknowledged write is still there", async () => {
  await using ensemble = await startEnsemble({ servers: 3 });
  const writers = await startWriters(ensemble);

  for (let round = 0; round < 2; round++) {
    await moreWrites(writers);
    await ensemble.killAll();
    ensemble.startAll();
    await ensemble.serves();
    await moreWrites(writers);
  }

  await Promise.all(writers.map((writer) => writer.stop()));
  for (const { zk, ephemeral } of writers) {
    expect((await zk.exists(ephemeral))?.ephemeralOwner).toBe(zk.sessionId);
  }

  await expectNothingLost(ensemble, writers);
  await Promise.all(writers.map(({ zk }) => zk.close()));
});

test("a follower with an empty data directory receives all data again", async () => {
  // Enough txns that the leader must send its whole tree instead of single txns.
  await using ensemble = await startEnsemble({
    servers: 3,
    settings: ["snapCount=400", "commitLogCount=100"],
  });
  const writers = await startWriters(ensemble);
  await moreWrites(writers, 300);

  const [follower] = await ensemble.followers();
  await follower!.kill();
  follower!.wipe();
  await moreWrites(writers, 100);

  follower!.start();
  await follower!.serves();
  await moreWrites(writers);

  await Promise.all(writers.map((writer) => writer.stop()));
  await expectNothingLost(ensemble, writers);

  // The restarted server can vote and lead as before.
  await Promise.all(writers.map(({ zk }) => zk.close()));
  for (const server of ensemble.servers) if (server !== follower) await server.kill();
  for (const server of ensemble.servers) if (server !== follower) server.start();
  await ensemble.serves();
  await expectNothingLost(ensemble, writers);
});

test("with db.autocreate=false a server without data does not vote, and joins the servers that have data", async () => {
  await using ensemble = await startEnsemble({
    servers: 3,
    settings: ["db.autocreate=false"],
    start: false,
  });
  for (const { directory } of ensemble.servers) {
    mkdirSync(directory);
    writeFileSync(join(directory, "initialize"), "");
  }
  ensemble.startAll();
  await ensemble.serves();

  const writers = await startWriters(ensemble);
  await moreWrites(writers);
  await Promise.all(writers.map((writer) => writer.stop()));
  await Promise.all(writers.map(({ zk }) => zk.close()));

  const [emptied, other] = await ensemble.followers();
  const leader = await ensemble.leader();
  await ensemble.killAll();
  emptied!.wipe();
  emptied!.start();
  leader.start();
  // Writes that the two remaining servers had committed together with the third may be exactly
  // those that the emptied server has lost.
  await sleep(3000);
  expect(await emptied!.mode()).toBeNull();
  expect(await leader.mode()).toBeNull();

  other!.start();
  await ensemble.serves();
  expect(await emptied!.mode()).toBe("follower");
  await expectNothingLost(ensemble, writers);
});

test("a follower that was stopped receives only its missing txns", async () => {
  await using ensemble = await startEnsemble({ servers: 3 });
  const writers = await startWriters(ensemble);

  const [follower] = await ensemble.followers();
  await follower!.stop();
  await moreWrites(writers, 30);
  follower!.start();
  await follower!.serves();

  // A server that is paused for longer than syncLimit is disconnected by its leader, and joins
  // again.
  await moreWrites(writers);
  follower!.pause();
  await sleep(6000);
  follower!.resume();
  await moreWrites(writers);
  await follower!.serves();

  await Promise.all(writers.map((writer) => writer.stop()));
  await expectNothingLost(ensemble, writers);
  await Promise.all(writers.map(({ zk }) => zk.close()));
});

test("observers serve without a vote", async () => {
  await using ensemble = await startEnsemble({ servers: 4, observers: [4] });
  expect(await ensemble.server(4).serves()).toBe("observer");

  const writers = await startWriters(ensemble);
  const viaObserver = await SteadyWriter.start(ensemble.server(4).address, "observer");
  await moreWrites([...writers, viaObserver]);

  await (await ensemble.leader()).kill();
  await moreWrites([...writers, viaObserver]);

  ensemble.startAll();
  await ensemble.serves();

  const all = [...writers, viaObserver];
  await Promise.all(all.map((writer) => writer.stop()));
  await expectNothingLost(ensemble, all);
  await Promise.all(all.map(({ zk }) => zk.close()));
});
