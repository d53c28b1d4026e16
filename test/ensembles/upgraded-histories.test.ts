/**
 * An earlier build kept no lineage, but its files say in other ways who wrote them. What that build
 * refused must stay refused after an upgrade, and what it accepted must stay accepted.
 */
import { cpSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { describe, expect, test } from "vitest";
import { buildRevision, hasWholeHistory } from "../../bench/comparison/revision.ts";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { zoetropeLauncher } from "../../harness/processes/launch.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { until } from "../../harness/processes/until.ts";
import { serverLine } from "../../harness/processes/zoo-cfg.ts";
import { connect } from "./one-session.ts";

const LAST_COMMIT_WITHOUT_LINEAGE = "86513cce";

/** Three stopped servers of the earlier build. */
class Installation implements AsyncDisposable {
  readonly ensemble: Ensemble;
  readonly first: ServerProcess;
  readonly others: readonly ServerProcess[];
  readonly #command: string;

  static async create(): Promise<Installation> {
    const { directory } = buildRevision(LAST_COMMIT_WITHOUT_LINEAGE, () => {});
    const ensemble = await startEnsemble({ servers: 3, settings: ["snapCount=10"], start: false });
    return new Installation(ensemble, join(directory, "bin", "zoetrope"));
  }

  constructor(ensemble: Ensemble, command: string) {
    this.ensemble = ensemble;
    this.first = ensemble.server(1);
    this.others = ensemble.servers.slice(1);
    this.#command = command;

    for (const server of ensemble.servers) {
      server.wrap = () => zoetropeLauncher({ main: command })(server.writeConfig());
    }
  }

  async runCommand(...args: string[]): Promise<void> {
    await execa(this.#command, args, { env: { ZOETROPE_SKIP_BUILD: "1" } });
  }

  /** Gives the first server these members, or none to let it run standalone. */
  setMembersOfFirst(members: readonly ServerProcess[]): void {
    const lines = members.map(({ ports }) => `${serverLine(ports)}\n`).join("");
    this.first.configure((zooCfg) => zooCfg.replace(/^server\..*\n/gm, "") + lines);
  }

  async upgrade(): Promise<void> {
    await this.ensemble.stopAll();
    for (const server of this.ensemble.servers) server.wrap = (launch) => launch;
  }

  /** Starts the first server as one of three, after the others have elected a leader. */
  async letFirstReturn(): Promise<void> {
    await start(this.others);
    this.setMembersOfFirst(this.ensemble.servers);
    this.first.log = "";
    this.first.start();
  }

  async expectFirstToRefuse(): Promise<void> {
    const { first } = this;
    await until("a decision", async () => !first.running || (await first.mode()) !== null);
    expect(first.log).toContain("HISTORY_AT_STAKE");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.ensemble[Symbol.asyncDispose]();
  }
}

async function start(servers: readonly ServerProcess[]): Promise<void> {
  for (const server of servers) if (!server.running) server.start();
  await Promise.all(servers.map((server) => server.serves()));
}

async function stop(servers: readonly ServerProcess[]): Promise<void> {
  await Promise.all(servers.map((server) => server.stop()));
}

async function write({ address }: ServerProcess, path: string, changes = 0): Promise<void> {
  await using zk = connect(address);
  await zk.create(path);
  for (let change = 0; change < changes; change++) await zk.setData(path, `${change}`);
}

/** Lets the servers write, and leaves them stopped with one snapshot and the logs after it. */
async function goOnAndPurge(servers: readonly ServerProcess[]): Promise<void> {
  await start(servers);
  await write(servers[0]!, "/others", 60);
  await stop(servers);

  for (const { filesDir } of servers) {
    const zxidOf = (name: string) => Number.parseInt(name.split(".")[1]!, 16);
    const named = (prefix: string) =>
      readdirSync(filesDir)
        .filter((name) => name.startsWith(prefix))
        .sort((a, b) => zxidOf(a) - zxidOf(b));

    const snapshots = named("snapshot.");
    const newest = zxidOf(snapshots.pop()!);
    const logs = named("log.").filter((name) => zxidOf(name) <= newest + 1);
    for (const name of [...snapshots, ...logs.slice(0, -1)]) rmSync(join(filesDir, name));
  }
}

/** All three serve, and then the first one leaves the others and takes a write by itself. */
async function writeApart(site: Installation, members: readonly ServerProcess[]): Promise<void> {
  const { ensemble, first } = site;
  await start(ensemble.servers);
  await write(first, "/shared");
  await first.stop();
  await write(await ensemble.leader(), "/same-epoch", 20);
  await stop(site.others);

  site.setMembersOfFirst(members);
  first.set("standaloneEnabled", "false");
  if (members.length === 0) first.set("standaloneEnabled", "true");
  await site.runCommand("force-new-ensemble", first.writeConfig());
  await start([first]);
  await write(first, "/alone");
  await first.stop();
}

describe.runIf(hasWholeHistory())("after an upgrade from a build without a lineage", () => {
  test("a member that took writes as a standalone server keeps them", async () => {
    await using site = await Installation.create();
    await writeApart(site, []);
    await goOnAndPurge(site.others);
    await site.upgrade();

    await site.letFirstReturn();
    await site.expectFirstToRefuse();
  });

  test("it also keeps them if it goes on standalone before it returns", async () => {
    await using site = await Installation.create();
    await writeApart(site, []);
    await goOnAndPurge(site.others);
    await site.upgrade();

    await start([site.first]);
    {
      await using zk = connect(site.first.address);
      expect(await zk.exists("/alone")).not.toBeNull();
    }
    await site.first.kill();

    await site.letFirstReturn();
    await site.expectFirstToRefuse();
  });

  test("a member that took writes as an ensemble of one keeps them", async () => {
    await using site = await Installation.create();
    await writeApart(site, [site.first]);
    await start(site.others);
    await stop(site.others);
    await goOnAndPurge(site.others);
    await site.upgrade();

    await site.letFirstReturn();
    await site.expectFirstToRefuse();
  });

  test.for(["with", "without"])("a restored server %s epoch files keeps its data", async (has) => {
    await using site = await Installation.create();
    const { first, others } = site;

    // The first server is restored with a node that the others never had.
    site.setMembersOfFirst([]);
    await start([first]);
    await write(first, "/restored");
    await first.stop();
    const backup = join(first.directory, "backup");
    cpSync(first.filesDir, join(backup, "version-2"), { recursive: true });
    first.wipe();
    await site.runCommand("restore", backup, "--to", first.dataDir, "--epoch", "1");
    for (const name of has === "with" ? [] : readdirSync(first.filesDir)) {
      if (name.includes("Epoch")) rmSync(join(first.filesDir, name));
    }

    await goOnAndPurge(others);
    await site.upgrade();

    await site.letFirstReturn();
    await site.expectFirstToRefuse();
  });

  test("a member keeps writes that the others have lost by going back to older files", async () => {
    await using site = await Installation.create();
    const { ensemble, first, others } = site;
    await start(ensemble.servers);
    await write(first, "/shared");

    const copyOf = ({ directory }: ServerProcess) => join(directory, "copy");
    for (const server of others) cpSync(server.filesDir, copyOf(server), { recursive: true });
    await write(first, "/forgotten");
    await ensemble.stopAll();

    for (const server of others) {
      server.wipe();
      cpSync(copyOf(server), server.filesDir, { recursive: true });
    }
    await goOnAndPurge(others);
    await site.upgrade();

    await site.letFirstReturn();
    await site.expectFirstToRefuse();
  });

  test("a member with only the txns of the standalone server that it grew from follows", async () => {
    await using site = await Installation.create();
    const { ensemble, first, others } = site;
    site.setMembersOfFirst([]);
    await start([first]);
    await write(first, "/ancestor", 20);
    await first.stop();

    site.setMembersOfFirst(ensemble.servers);
    await start([first, others[0]!]);
    await start(others);

    // A leader that is stopped would log a txn for its successor.
    await first.kill();
    await goOnAndPurge(others);
    await site.upgrade();

    await site.letFirstReturn();
    expect(await first.serves()).toBe("follower");
  });
});
