/** A log that has lost its end must not pass for a backup, nor a backup for damage. */
import { readdirSync, readFileSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { straceLacks } from "../../harness/processes/disk/strace.ts";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";

import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep, until } from "../../harness/processes/until.ts";
import { parseCommitMark } from "../../src/server/persistence/commit-mark.ts";
import { nodesAt, shell } from "../guide/servers.ts";
import { connect } from "./one-session.ts";

/** Lets statx fail as on an old kernel, or under the seccomp filter of an old container runtime. */
function denyStatx(server: ServerProcess): void {
  const tracer = ["-D", "-f", "-o", "/dev/null", "-e", "trace=statx"];
  server.wrap = (launch) => ({
    ...launch,
    command: "strace",
    args: [...tracer, "-e", "inject=statx:error=ENOSYS", launch.command, ...launch.args],
  });
}

/** Creates nodes, and waits until the commit mark covers them. */
async function createNodes(server: ServerProcess, count: number): Promise<void> {
  await using zk = connect(server.address);
  let path = "";
  for (let node = 0; node < count; node++) path = await zk.create("/n", null, { sequential: true });

  const { czxid } = (await zk.exists(path))!;
  const mark = () => parseCommitMark(readFileSync(join(server.filesDir, "lastCommitted")));
  await until("the commit mark", () => mark() >= czxid);
  await sleep(100);
}

function standaloneServer(): Promise<Ensemble> {
  return startEnsemble({ servers: 1, settings: ["preAllocSize=1"] });
}

describe("a snapshot that is ahead of its log", () => {
  /** Leaves the server stopped, with a snapshot that shows writes whose log and mark are gone. */
  async function loseLogOfSnapshot(server: ServerProcess): Promise<void> {
    const named = (prefix: string) =>
      readdirSync(server.filesDir).filter((name) => name.startsWith(prefix));
    const zxidOf = (name: string) => Number.parseInt(name.split(".")[1]!, 16);

    {
      // A tree of this size takes many slices, between which the writes go on.
      await using zk = connect(server.address);
      const countSnapshots = () => named("snapshot.").length;
      for (let node = 0; node < 20; node++) await zk.create(`/n${node}`, Buffer.alloc(500_000));

      const enough = countSnapshots() + 2;
      while (countSnapshots() < enough) await zk.setData("/n0", "changed");
    }
    await server.kill();

    const newest = Math.max(...named("snapshot.").map(zxidOf));
    const later = named("log.").filter((name) => zxidOf(name) > newest);
    for (const name of [...later, "lastCommitted"]) rmSync(join(server.filesDir, name));
  }

  test("stops a standalone server, whose advice brings it back", async () => {
    await using ensemble = await startEnsemble({ servers: 1, settings: ["snapCount=200"] });
    const server = ensemble.server(1);
    await loseLogOfSnapshot(server);

    // Without an earlier snapshot, only this one is left to continue from.
    await shell(server, 'cd "$DATA/version-2"; ls -t snapshot.* | tail -n +2 | xargs rm');
    server.start();
    await expect(server.serves()).rejects.toThrow("SNAPSHOT_AHEAD_OF_LOG");

    const [advice] = /zoetrope salvage \S+ --apply --servers 1/.exec(server.log)!;
    expect(await shell(server, advice)).toContain("A multi may be applied only in part");
    server.start();
    expect(await nodesAt(server)).toHaveLength(20);
  });

  test("costs a member its vote until it has its leader's data", async () => {
    await using ensemble = await startEnsemble({ servers: 3, settings: ["snapCount=200"] });
    const server = ensemble.server(1);
    await loseLogOfSnapshot(server);

    server.start();
    expect(await nodesAt(server)).toHaveLength(20);
    expect(server.log).toContain("code=DAMAGED cause=SNAPSHOT_AHEAD_OF_LOG");
  });
});

describe.runIf(straceLacks() === null)("without the creation times of files", () => {
  test("a server refuses to start on a log that has lost its end", async () => {
    await using ensemble = await standaloneServer();
    const server = ensemble.server(1);
    await createNodes(server, 50);
    await server.kill();

    await sleep(100);
    const log = readdirSync(server.filesDir).find((name) => name.startsWith("log."))!;
    truncateSync(join(server.filesDir, log), 1500);
    denyStatx(server);
    server.start();

    await expect(server.serves()).rejects.toThrow("LOG_TOO_SHORT");
  });

  test.for(["cp -L", "cp -Lp"])("a backup of a running server by %s restores", async (copy) => {
    await using ensemble = await standaloneServer();
    const server = ensemble.server(1);
    const inDataDir = (line: string) => shell(server, `cd "$DATA"; ${line}`);

    // The mark is copied after the log, and names txns that the copy lacks.
    await createNodes(server, 10);
    await inDataDir(`${copy} -r version-2 backup`);
    await createNodes(server, 10);
    await inDataDir(`${copy} version-2/lastCommitted backup`);
    await server.kill();

    await sleep(100);
    await inDataDir(`mv version-2 aside; ${copy} -r backup version-2`);
    denyStatx(server);
    server.start();
    await server.serves();

    await using zk = connect(server.address);
    expect(await zk.getChildren("/")).toHaveLength(11);
  });
});
