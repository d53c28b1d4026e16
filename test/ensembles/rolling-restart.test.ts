/** SIGTERM and a new start of each server in turn, under load. */
import { expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { sleep, until } from "../../harness/processes/until.ts";
import { connect } from "./one-session.ts";
import { differences, loadOf, SteadyWriter } from "./steady-writer.ts";

/** Each client knows only one server, which must be back within this time. */
const SESSION_MS = 40_000;

test("all servers are restarted in turn: clients of the others do not notice, and no session is lost", async () => {
  await using ensemble = await startEnsemble({ servers: 3, settings: ["tickTime=2000"] });
  const zk = connect(ensemble.addresses);
  await zk.create("/load", null);
  const writers = await Promise.all(
    ensemble.servers.map(({ id, address }) => SteadyWriter.start(address, `w${id}`, SESSION_MS)),
  );
  const sessions = writers.map((writer) => writer.zk.sessionId);

  const leader = await ensemble.leader();
  const pauses: number[] = [];
  const leaders = new Set([leader.id]);

  // The leader comes first, so its successor is restarted too, or is one that had its turn.
  for (const server of [leader, ...(await ensemble.followers())]) {
    await everybodyWrites(writers);
    const others = writers.filter(({ name }) => name !== `w${server.id}`);
    const lost = others.map(({ unknown }) => unknown.size);
    for (const writer of others) writer.pauseMs = 0;
    expect(await server.stop()).toBe(0);
    await sleep(300);
    expect(
      others.map(({ unknown }) => unknown.size),
      ensemble.logs,
    ).toEqual(lost);
    pauses.push(Math.max(...others.map(({ pauseMs }) => pauseMs)));
    server.start();
    await ensemble.serves();
    leaders.add((await ensemble.leader()).id);
  }

  expect(leaders.size).toBeGreaterThan(1);

  await Promise.all(writers.map((writer) => writer.stop()));
  expect(writers.map((writer) => writer.zk.sessionId)).toEqual(sessions);
  for (const { ephemeral } of writers) expect(await zk.exists(ephemeral)).not.toBeNull();
  expect(differences(writers, await loadOf(ensemble.server(1)))).toEqual({
    lost: [],
    invented: [],
  });
  await Promise.all([zk, ...writers.map((writer) => writer.zk)].map((client) => client.close()));

  const longest = pauses.map((pause) => pause.toFixed(0)).join(", ");
  process.stdout.write(
    `Servers restarted in turn. Longest pauses of writers on the others: ${longest} ms\n`,
  );
});

/** A client whose server was restarted may still be connecting. */
async function everybodyWrites(writers: readonly SteadyWriter[]): Promise<void> {
  const before = writers.map(({ acknowledged }) => acknowledged.size);
  const written = () =>
    writers.every(({ acknowledged }, index) => acknowledged.size > before[index]! + 50);
  await until("every client to write", written, { timeoutMs: SESSION_MS });
}
