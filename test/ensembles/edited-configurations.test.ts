/**
 * With `reconfigEnabled`, the data contains a configuration too. A configuration that the operator
 * has written has precedence.
 */
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { zoetrope } from "../../harness/processes/launch.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { until } from "../../harness/processes/until.ts";
import { connect } from "./one-session.ts";

const ADVICE = / run: zoetrope (force-new-ensemble) (\S+)/;

async function followAdvice({ log }: ServerProcess): Promise<void> {
  const { exitCode, output } = await zoetrope(...ADVICE.exec(log)!.slice(1));
  expect(exitCode, output).toBe(0);
}

const SETTINGS = ["reconfigEnabled=true", "standaloneEnabled=false", "skipACL=yes"];
const OBSERVER = "server.9=127.0.0.1:1:2:observer;127.0.0.1:3";

const fileOf = (server: ServerProcess, name: string): string =>
  readFileSync(join(server.directory, name), "utf8");

/**
 * Three servers with the node /a. Their configuration is in a snapshot, or in the txn of a
 * reconfig.
 */
async function used(reconfigured: boolean): Promise<Ensemble> {
  const ensemble = await startEnsemble({
    servers: 3,
    settings: [...SETTINGS, `snapCount=${reconfigured ? 1000 : 4}`],
  });
  await using zk = connect(ensemble.addresses);
  if (reconfigured) await zk.reconfig({ joining: [OBSERVER] });
  await zk.create("/a");
  for (let i = 0; i < 20; i++) await zk.setData("/a", String(i));
  for (const server of ensemble.servers) await configurationOf(server);
  return ensemble;
}

/** The lines of the configuration that a server uses. Fails unless it serves and has /a. */
async function configurationOf(server: ServerProcess): Promise<string[]> {
  await server.serves(15_000);
  await using zk = connect(server.address);
  await zk.sync("/");
  await zk.getData("/a");
  return String((await zk.getConfig()).data).match(/^server\..*/gm) ?? [];
}

function copyData(from: ServerProcess, to: ServerProcess): void {
  cpSync(join(from.directory, "version-2"), join(to.directory, "version-2"), { recursive: true });
}

describe.each([
  ["without a reconfig", false],
  ["after a reconfig", true],
])("%s", (_name, reconfigured) => {
  test("moved directories use their new addresses, also on an empty server and after a restart", async () => {
    await using old = await used(reconfigured);
    await using moved = await startEnsemble({ servers: 3, settings: SETTINGS, start: false });
    await old.killAll();
    for (const id of [1, 2]) copyData(old.server(id), moved.server(id));
    for (let start = 0; start < 2; start++) {
      moved.startAll();
      const written = fileOf(moved.server(3), "zoo.cfg").match(/^server\..*/gm);
      for (const server of moved.servers) expect(await configurationOf(server)).toEqual(written);
      await moved.killAll();
    }
  });

  test("a copy with other addresses does not join the original ensemble", async () => {
    await using original = await used(reconfigured);
    await using other = await startEnsemble({ servers: 3, settings: SETTINGS, start: false });

    await original.server(1).kill();
    copyData(original.server(1), other.server(1));
    other.server(1).start();
    await until("its data", async () =>
      other.server(1).log.includes("Loaded the snapshot and the log"),
    );

    // An empty server would be no witness, so the second member of the quorum is a copy too.
    copyData(original.server(1), other.server(2));
    other.server(2).start();
    await other.serves(15_000);

    await using zk = connect(other.server(1).address);
    await zk.delete("/a");
    expect(await configurationOf(original.server(2))).toHaveLength(reconfigured ? 4 : 3);
  });

  test("the last server names the command with which it continues alone", async () => {
    await using ensemble = await used(reconfigured);

    await ensemble.killAll();
    const last = ensemble.server(3);
    last.configure((text) => text.replace(/^server\.[12]=.*\n/gm, ""));

    last.start();
    await until("the advice", async () => ADVICE.test(last.log), { timeoutMs: 10_000 });
    expect(await last.mode()).toBe(null);

    await last.kill();
    await followAdvice(last);
    for (let start = 0; start < 2; start++) {
      last.start();
      expect(await configurationOf(last)).toHaveLength(1);
      await last.kill();
    }
  });
});

test("a zoo.cfg that is generated at each start does not undo a reconfig", async () => {
  await using ensemble = await used(true);

  for (let start = 0; start < 2; start++) {
    await ensemble.killAll();
    ensemble.startAll();
    for (const server of ensemble.servers) {
      expect(await configurationOf(server)).toContain(OBSERVER);
    }
  }

  await ensemble.killAll();
  for (const server of ensemble.servers) await followAdvice(server);
  ensemble.startAll();
  for (const server of ensemble.servers) expect(await configurationOf(server)).toHaveLength(3);
});
