/** Servers without data, as real processes with the default settings. */
import { cpSync } from "node:fs";
import { expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import { zoetrope } from "../../harness/processes/launch.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { until } from "../../harness/processes/until.ts";
import { connect } from "./one-session.ts";

const hasApache = apacheClassPath !== null;
const COMMAND = /: zoetrope (force-new-ensemble) (\S+) .*EMPTY_SERVER/;

async function write({ address }: ServerProcess): Promise<void> {
  await using zk = connect(address);
  await zk.create("/precious", null);
}

async function expectWait(ensemble: Ensemble, who: string): Promise<void> {
  for (const server of ensemble.running) {
    await until(`server ${server.id} to say why it waits`, () => server.log.includes(who));
    expect(await server.mode()).toBeNull();
  }
}

async function expectData(ensemble: Ensemble): Promise<void> {
  await ensemble.serves();
  for (const { address } of ensemble.running) {
    await using zk = connect(address);
    await zk.sync("/");
    expect(await zk.exists("/precious")).not.toBeNull();
  }
}

for (const kind of ["zoetrope", "apache"] as const) {
  const needs = kind === "apache" ? unless(hasApache, "Apache ZooKeeper") : "";

  test.runIf(needs === "")(
    `added servers wait for a standalone server of ${kind}${needs}`,
    async () => {
      await using ensemble = await startEnsemble({
        servers: 3,
        kind: [kind, "zoetrope", "zoetrope"],
        settings: ["standaloneEnabled=true"],
        start: false,
      });
      const [old, ...added] = ensemble.servers as [ServerProcess, ...ServerProcess[]];
      old.configure((zooCfg) => zooCfg.replace(/^server\./gm, "#server."));
      old.start();
      await old.serves();
      await write(old);
      await old.stop();

      for (const server of added) server.start();
      await expectWait(ensemble, "Missing: server 1. Empty: server 2, 3.");

      old.configure((zooCfg) => zooCfg.replaceAll("#server.", "server."));
      old.start();
      await expectData(ensemble);
    },
  );
}

test("an ensemble whose servers are emptied one after the other begins anew", async () => {
  await using ensemble = await startEnsemble({ servers: 3 });
  await write(ensemble.server(1));

  for (const servers of [ensemble.servers.slice(0, 2), ensemble.servers.slice(2)]) {
    await Promise.all(servers.map((server) => server.kill()));
    for (const server of servers) {
      server.wipe();
      server.start();
    }
    if (servers.length === 2) await expectWait(ensemble, "Empty: server 1, 2.");
  }

  await ensemble.serves();
  await write(ensemble.server(3));
});

test.for([1, 2])(
  "a copy and two empty servers go on after the command of server %i",
  async (id) => {
    await using original = await startEnsemble({ servers: 3 });
    await write(original.server(1));
    await original.stopAll();

    await using moved = await startEnsemble({ servers: 3, start: false });
    cpSync(original.server(1).filesDir, moved.server(1).filesDir, { recursive: true });
    moved.startAll();
    await expectWait(moved, "Empty: server 2, 3.");

    await runPrintedCommand(moved.server(id));
    await expectData(moved);
  },
);

/** Stops the server, runs the command in its log, and starts the server again. */
async function runPrintedCommand(server: ServerProcess): Promise<void> {
  await server.stop();
  const { exitCode, output } = await zoetrope(...COMMAND.exec(server.log)!.slice(1));
  expect(exitCode, output).toBe(0);
  server.start();
}

test.runIf(hasApache)(
  `an empty server says that it waits because its leader is Apache's${unless(hasApache, "Apache ZooKeeper")}`,
  async () => {
    await using ensemble = await startEnsemble({
      servers: 4,
      kind: ["apache", "apache", "zoetrope", "zoetrope"],
    });
    await write(ensemble.server(1));
    await expectData(ensemble);
    await ensemble.stopAll();

    const emptied = ensemble.server(3);
    emptied.wipe();
    for (const id of [1, 2, 3]) ensemble.server(id).start();
    const reason = /Missing: server 4\. Empty: server 3\. The leader .* runs Apache ZooKeeper/;
    await until("the empty server to say why it waits", () => reason.test(emptied.log));

    await runPrintedCommand(emptied);
    await expectData(ensemble);
  },
);
