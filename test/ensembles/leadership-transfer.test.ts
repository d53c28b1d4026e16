/** `zoetrope lead N` on real processes. */

import { once } from "node:events";
import { createConnection } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import {
  type Ensemble,
  type EnsembleOptions,
  startEnsemble,
} from "../../harness/processes/ensemble.ts";
import { apacheClassPath } from "../../harness/processes/installed.ts";
import { zoetrope } from "../../harness/processes/launch.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { SUPER_LOGIN, SUPER_SETTING } from "../../harness/processes/super-user.ts";
import { until } from "../../harness/processes/until.ts";
import { connect } from "./one-session.ts";
import { differences, loadOf, SteadyWriter } from "./steady-writer.ts";

const lead = (...args: string[]) => zoetrope("lead", "--auth", `digest:${SUPER_LOGIN}`, ...args);

/** An ensemble whose AdminServers are open. `admin`: their addresses. */
async function operated({
  settings = [],
  ...options
}: Partial<EnsembleOptions> = {}): Promise<{ ensemble: Ensemble; admin: string }> {
  const ports = await freePorts(3);
  const ensemble = await startEnsemble({
    servers: 3,
    // An Apache server may take itself for the leader although it has changed its vote, and then
    // waits for initLimit.
    settings: [
      "tickTime=2000",
      "initLimit=5",
      "admin.enableServer=true",
      "admin.serverAddress=127.0.0.1",
      SUPER_SETTING,
      ...settings,
    ],
    ownSettings: ({ id }) => [`admin.serverPort=${ports[id - 1]}`],
    ...options,
  });

  const zk = connect(ensemble.addresses);
  await zk.create("/load", null);
  await zk.close();

  return { ensemble, admin: ports.map((port) => `127.0.0.1:${port}`).join(",") };
}

test("each server becomes the leader in turn; no request fails, and no client loses its connection", async () => {
  const { ensemble, admin } = await operated();
  await using _ = ensemble;
  const writers = await Promise.all(
    ensemble.servers.map(({ id, address }) => SteadyWriter.start(address, `w${id}`)),
  );

  for (const successor of [1, 2, 3, 1]) {
    const before = await ensemble.leader();
    const outcome = await lead(String(successor), "--admin", admin);
    if (before.id === successor) {
      expect(outcome).toEqual({
        exitCode: 1,
        output: expect.stringContaining(`Server ${successor} already leads`),
      });
      continue;
    }
    expect(outcome, ensemble.logs).toEqual({ exitCode: 0, output: `Server ${successor} leads.` });
    expect((await ensemble.leader()).id).toBe(successor);
    const written = writers.map(({ acknowledged }) => acknowledged.size);
    await until("every client to write", () =>
      writers.every(({ acknowledged }, i) => acknowledged.size > written[i]!),
    );
  }

  const [, second = "", third = ""] = admin.split(",");
  const nobody = `127.0.0.1:${(await freePorts(1))[0]}`;
  expect(await lead("3", "--admin", `${nobody},${second}`)).toEqual({
    exitCode: 1,
    output:
      `${nobody}: it does not respond: connect ECONNREFUSED ${nobody}.\n${second}: ` +
      "Only the leader can do this: send the request to server 1.\n" +
      "Name the leader's AdminServer with --admin.",
  });
  expect(await lead("4", "--admin", `${third},${admin}`)).toEqual({
    exitCode: 1,
    output: expect.stringContaining(
      "The leader has not changed: server 4 is not a voting member of this ensemble.",
    ),
  });

  await Promise.all(writers.map((writer) => writer.stop()));
  // A lost connection would have made the results of its requests unknown; some were always in
  // progress.
  expect(writers.map(({ unknown }) => unknown.size)).toEqual([0, 0, 0]);
  for (const server of ensemble.servers) {
    expect(differences(writers, await loadOf(server))).toEqual({ lost: [], invented: [] });
  }
  await Promise.all(writers.map(({ zk }) => zk.close()));
});

test("a stopped leader that freezes past its time limit ends, although it then misses its leader", async () => {
  // The first tick is due after the time limit for stopping.
  await using ensemble = await startEnsemble({
    servers: 3,
    settings: ["tickTime=8000", "syncLimit=1"],
  });
  const leader = await ensemble.leader();

  // This client never closes its side, so the server waits for it.
  const client = createConnection({
    host: "127.0.0.1",
    port: leader.clientPort,
    allowHalfOpen: true,
  });
  const connectRequest = Buffer.alloc(48);
  connectRequest.writeInt32BE(44, 0);
  connectRequest.writeInt32BE(30_000, 16);
  connectRequest.writeInt32BE(16, 28);
  client.on("error", () => {}).write(connectRequest);
  await once(client, "data");

  const stopped = leader.stop(25_000);
  await once(client, "end");
  // If the process is frozen while it is idle, its timers fire before it reads anything.
  await sleep(100);
  // A slow machine may have reached the limit already.
  if (leader.running) leader.pause();
  // Without a leader, the server would open its quorum port for the next election.
  await Promise.all(
    ensemble.servers.filter((server) => server !== leader).map((server) => server.kill()),
  );
  await sleep(8200);

  leader.resume();
  expect(await stopped, leader.log).toBe(0);
  client.destroy();
});

test.skipIf(apacheClassPath === null)(
  "an Apache ZooKeeper server can be made the leader too",
  async () => {
    const { ensemble, admin } = await operated({ kind: ["apache", "apache", "zoetrope"] });
    await using _ = ensemble;

    // The servers start with equal histories, so the largest number leads or an earlier quorum
    // without it.
    while ((await ensemble.leader()).id !== 3) {
      await (await ensemble.leader()).kill();
      await ensemble.leader();
      ensemble.startAll();
      await ensemble.serves();
    }

    const outcome = await lead("1", "--admin", admin);
    expect(outcome, ensemble.logs).toEqual({ exitCode: 0, output: "Server 1 leads." });
    expect((await ensemble.leader()).id).toBe(1);
  },
);

test.skipIf(apacheClassPath === null)(
  "an Apache ZooKeeper server can be made the leader after a reconfig, which closes its election connections",
  async () => {
    const { ensemble, admin } = await operated({
      kind: ["zoetrope", "apache", "zoetrope"],
      settings: ["reconfigEnabled=true", "skipACL=yes"],
    });
    await using _ = ensemble;
    while ((await ensemble.leader()).id === 2) {
      await (await ensemble.leader()).kill();
      await ensemble.leader();
      ensemble.startAll();
      await ensemble.serves();
    }

    // The server with the smallest number does not open a closed election connection again.
    await lead("1", "--admin", admin);
    await ensemble.serves();
    expect((await ensemble.leader()).id).toBe(1);

    const [quorum, election, client] = await freePorts(3);
    const zk = connect(ensemble.servers[1]!.address);
    await zk.reconfig({ joining: [`server.4=127.0.0.1:${quorum}:${election}:observer;${client}`] });
    await zk.close();
    expect(await lead("2", "--admin", admin), ensemble.logs).toEqual({
      exitCode: 0,
      output: "Server 2 leads.",
    });
  },
);
