/** Follows the procedures of docs/guide/files.md on real servers, and types the page's commands. */
import { cpSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { stretched } from "../../harness/processes/patient-clock.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { serverLine } from "../../harness/processes/zoo-cfg.ts";
import { create as createRequest } from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { connect } from "../../src/client/index.ts";
import { GUIDE } from "./blocks.ts";
import { create, filesOf, filled, loseLog, NODES, nodesAt, ownSettings, shell } from "./servers.ts";

const SECTIONS = ["files.md", "backup.md"].flatMap((page) =>
  readFileSync(join(GUIDE, page), "utf8").split("\n## "),
);

/** Types one block of commands of a section on this server's host. */
function type(server: ServerProcess, title: string, block = 0): Promise<string> {
  const section = SECTIONS.find((text) => text.startsWith(`${title}\n`))!;
  const blocks = [...section.matchAll(/```sh\n(.*?)```/gs)];
  return shell(server, blocks[block]![1]!);
}

/** Replaces the `server.N` lines of these servers, also in the files that our commands read. */
function setMembers(servers: readonly ServerProcess[], lines: string[]): void {
  for (const server of servers) {
    server.configure((zooCfg) => `${zooCfg.replace(/^server\..*\n/gm, "")}${lines.join("\n")}\n`);
    server.writeConfig();
  }
}

const voters = (servers: readonly ServerProcess[]) => servers.map(({ ports }) => serverLine(ports));

async function expectEverywhere({ running }: Ensemble, nodes: readonly string[]): Promise<void> {
  for (const server of running) expect(await nodesAt(server)).toEqual(nodes);
}

/** Restarts the server several times, and creates a node each time. Returns their names. */
async function restartAndWrite(server: ServerProcess, times: number): Promise<string[]> {
  const names = Array.from({ length: times }, (_, index) => `with${index}`);
  for (const name of names) {
    await server.stop();
    server.start();
    await create(server, name);
  }
  return names;
}

describe("the procedures of the page", () => {
  test.each([false, true])("tar of a busy server, dataLogDir %s", async (hasLogDir) => {
    await using ensemble = await filled(3, hasLogDir);
    const first = ensemble.server(1);

    {
      await using zk = connect(first.address);
      let isCopying = true;
      const writer = (async () => {
        while (isCopying) await zk.setData("/first", "busy");
      })();
      await type(first, "Back up with tar");
      isCopying = false;
      await writer;
    }
    await create(first, "unsaved");

    await ensemble.stopAll();
    for (const server of ensemble.servers) await type(server, "Restore such a backup");
    ensemble.startAll();
    await expectEverywhere(ensemble, NODES);
  });

  test("a backup by hard links stays usable while the server goes on", async () => {
    await using ensemble = await filled(1, false);
    const server = ensemble.server(1);
    await server.kill();
    await shell(server, 'cp -al "$DATA/version-2" backup');
    await restartAndWrite(server, 1);
    await server.stop();

    await shell(server, 'rm -r "$DATA/version-2"; cp -a backup "$DATA/version-2"');
    server.start();
    expect(await nodesAt(server)).toEqual(NODES);
  });

  test("one member is replaced in each of three ways, and the others keep their data", async () => {
    await using ensemble = await filled(3, true);
    const member = ensemble.server(3);
    await shell(member, 'zoetrope backup --once "$CFG" backup');
    await create(member, "unsaved");

    const empty = () => {
      member.wipe();
      loseLog(member);
    };
    const ways = [
      empty,
      () => type(member, "Replace one member"),
      () => {
        empty();
        return shell(member, 'zoetrope restore backup --to "$DATA"');
      },
    ];

    for (const way of ways) {
      // With all servers stopped, the member takes part in the next election.
      await ensemble.stopAll();
      await way();
      ensemble.startAll();
      await expectEverywhere(ensemble, [...NODES, "unsaved"]);
    }
  });

  test("a majority that has only snapshots and logs keeps its data against a clone", async () => {
    await using ensemble = await filled(3, false);
    const first = ensemble.server(1);
    await ensemble.stopAll();
    await shell(first, "for id in 1 2 3; do cp -r $id/version-2 early$id; done");

    ensemble.startAll();
    await create(first, "unsaved");
    await expectEverywhere(ensemble, [...NODES, "unsaved"]);
    await ensemble.stopAll();
    await shell(
      first,
      "for id in 1 2 3; do mv $id/version-2 late$id; mv early$id $id/version-2; done",
    );

    // The early copies go on as an ensemble of their own, and reach a later epoch.
    for (let starts = 0; starts < 2; starts++) {
      ensemble.startAll();
      await ensemble.serves();
      await ensemble.stopAll();
    }

    await shell(
      first,
      "for id in 1 2; do rm $id/version-2/*; cp late$id/{snapshot,log}.* $id/version-2; done",
    );
    ensemble.startAll();
    await expectEverywhere(ensemble, [...NODES, "unsaved"]);
  });

  test("a standalone server grows onto hosts that have run by themselves", async () => {
    await using ensemble = await startEnsemble({
      servers: 3,
      ownSettings: ownSettings(false),
      start: false,
    });
    const { servers } = ensemble;
    setMembers(servers, []);
    ensemble.startAll();
    await create(ensemble.server(1), ...NODES);
    for (const server of servers) await nodesAt(server);
    await ensemble.stopAll();

    setMembers(servers, voters(servers));
    ensemble.server(1).start();
    ensemble.server(2).start();
    await ensemble.serves();
    ensemble.startAll();
    await expectEverywhere(ensemble, NODES);
  });

  test("a test server with a copy of a voter's zoo.cfg does not take that voter's place", async () => {
    await using production = await filled(3, false);
    await using tests = await startEnsemble({ servers: 3, start: false });

    // Servers accept connections only from higher ids, so a copy of server 3 is the danger.
    const voter = production.server(3);
    await voter.stop();
    const leader = await production.leader();
    voter.start();
    await voter.serves();

    // The operator has changed only the server's own line, because those ports are in use.
    const stray = tests.server(voter.id);
    setMembers([stray], voters(production.servers.map((it) => (it === voter ? stray : it))));
    await shell(stray, `zoetrope backup --once ${leader.dataDir} backup`);
    await type(stray, "Make a test ensemble from production data");

    voter.log = "";
    stray.start();
    await expect.poll(() => leader.log).toContain("FOREIGN_SERVER");
    await create(voter, "later");
    expect(await stray.mode()).toBeNull();
    expect(voter.log).not.toContain("the leader is lost");

    // With the right addresses, it forms an ensemble with another server of the same name.
    await stray.stop();
    const second = tests.server(leader.id);
    setMembers(tests.servers, voters(tests.servers));
    await type(second, "Make a test ensemble from production data");
    stray.start();
    second.start();
    await expectEverywhere(tests, NODES);
  });

  test("observers on new hosts become the voters, and a session survives", async () => {
    await using ensemble = await startEnsemble({
      servers: 5,
      observers: [4, 5],
      ownSettings: ownSettings(false),
    });
    const added = ensemble.servers.slice(3);
    await create(ensemble.server(1), ...NODES);

    await using zk = connect(added.map(({ address }) => address).join(), {
      sessionTimeoutMs: 10_000,
      renewSession: false,
    });
    await zk.create("/work", "", { ephemeral: true });
    await expectEverywhere(ensemble, [...NODES, "work"]);
    await ensemble.stopAll();

    setMembers(added, voters(added));
    await Promise.all(added.map((server) => type(server, "Move to new hosts")));
    for (const server of added) server.start();
    await expectEverywhere(ensemble, [...NODES, "work"]);
    await zk.delete("/work");
  });

  test("a cron job keeps three logs and three snapshots", async () => {
    await using ensemble = await filled(1, true);
    const server = ensemble.server(1);
    const added = await restartAndWrite(server, 5);
    await server.stop();

    await type(server, "Purge old files", 1);
    server.start();
    expect(await nodesAt(server)).toEqual([...NODES, ...added]);
  });

  test.runIf(process.platform === "linux")("a purge frees the space at once", async () => {
    await using ensemble = await startEnsemble({ servers: 1, settings: ["snapCount=10"] });
    const server = ensemble.server(1);
    for (let index = 0; filesOf(server, "log").length < 8; index++)
      await create(server, `n${index}`);

    expect(await type(server, "Purge old files")).toContain("log.1");
    const descriptors = `/proc/${server.pid}/fd`;
    const deletedButOpen = () =>
      readdirSync(descriptors)
        .map((fd) => readlinkSync(join(descriptors, fd)))
        .filter((path) => path.startsWith(server.filesDir) && path.endsWith("(deleted)"));
    await expect.poll(deletedButOpen, { timeout: stretched(5000) }).toEqual([]);
  });

  test.each([
    [1, 'rm -r "$DATA"'],
    [3, 'rm -r "$DATA"'],
    [1, 'truncate -s 0 "$DATA"/version-2/log.*'],
  ])("one of %i running servers writes its data anew after: %s", async (size, command) => {
    await using ensemble = await filled(size, false);
    const server = ensemble.server(1);
    await shell(server, command);
    server.writeConfig();

    await expect.poll(() => server.log).toMatch(/SCRUB_FOUND_DAMAGE.*SCRUB_REPAIRED/s);
    const readiness = `http://127.0.0.1:${server.ports.admin}/readyz`;
    await expect.poll(async () => (await fetch(readiness)).status).toBe(200);
    await create(server, "with0");

    await server.kill();
    server.start();
    expect(await nodesAt(server)).toEqual([...NODES, "with0"]);
    expect(server.log).not.toContain("code=DAMAGED");
  });
});

describe("a standalone server grows onto copies of its directory", () => {
  /**
   * Server 1 runs alone, and a client holds /lock. Servers 2 and 3 have copies of that moment.
   * Then the holder dies, and its session expires on server 1.
   */
  async function copiedBeforeAnExpiry(): Promise<Ensemble> {
    const ensemble = await startEnsemble({ servers: 3, start: false });
    const original = ensemble.server(1);
    setMembers(ensemble.servers, []);
    original.start();
    await create(original, ...NODES);

    const holder = await TcpClient.open({ port: original.clientPort, timeOut: 4000 });
    await holder.call([createRequest("/lock", { flags: 1 })]);
    for (const { filesDir } of ensemble.servers.slice(1)) {
      cpSync(original.filesDir, filesDir, { recursive: true });
    }

    holder.drop();
    await untilLockIsFree(original);
    return ensemble;
  }

  async function untilLockIsFree(server: ServerProcess): Promise<void> {
    await server.serves();
    await using zk = connect(server.address);
    await expect.poll(() => zk.exists("/lock")).toBeNull();
  }

  async function stopAndMakeVoters(ensemble: Ensemble): Promise<void> {
    await ensemble.stopAll();
    setMembers(ensemble.servers, voters(ensemble.servers));
  }

  test("the original wins the election, and the expired session stays expired", async () => {
    await using ensemble = await copiedBeforeAnExpiry();
    await stopAndMakeVoters(ensemble);

    ensemble.server(1).start();
    ensemble.server(3).start();
    expect((await ensemble.leader()).id).toBe(1);

    ensemble.startAll();
    await expectEverywhere(ensemble, NODES);
  });

  test("the original refuses copies that have begun without it", async () => {
    await using ensemble = await copiedBeforeAnExpiry();
    await stopAndMakeVoters(ensemble);

    ensemble.server(2).start();
    ensemble.server(3).start();
    await ensemble.serves();

    ensemble.server(1).start();
    await expect(ensemble.server(1).serves()).rejects.toThrow("HISTORY_AT_STAKE");
  });

  test("a copy that has run alone for longer needs the command that the original names", async () => {
    await using ensemble = await copiedBeforeAnExpiry();
    const original = ensemble.server(1);
    const copy = ensemble.server(2);
    await create(original, "later");

    copy.start();
    await untilLockIsFree(copy);
    for (let sessions = 0; sessions < 5; sessions++) await nodesAt(copy);
    await stopAndMakeVoters(ensemble);

    original.start();
    copy.start();
    await expect
      .poll(() => original.log)
      .toContain("stop server 2, and run `zoetrope rejoin` there");

    await copy.stop();
    await shell(copy, 'zoetrope rejoin "$CFG"');
    ensemble.startAll();
    await expectEverywhere(ensemble, [...NODES, "later"].toSorted());
  });
});
