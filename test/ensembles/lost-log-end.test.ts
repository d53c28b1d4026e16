/** A log that has lost its end must not pass for a backup, and a backup must not pass for damage. */
import { readdirSync, readFileSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { describe, expect, test } from "vitest";
import { straceLacks } from "../../harness/processes/disk/strace.ts";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";

import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep, until } from "../../harness/processes/until.ts";
import { parseCommitMark } from "../../src/server/persistence/commit-mark.ts";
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
    const shell = (line: string) => execa("sh", ["-ec", line], { cwd: server.dataDir });

    // The mark is copied after the log, and names txns that the copy lacks.
    await createNodes(server, 10);
    await shell(`${copy} -r version-2 backup`);
    await createNodes(server, 10);
    await shell(`${copy} version-2/lastCommitted backup`);
    await server.kill();

    await sleep(100);
    await shell(`mv version-2 aside; ${copy} -r backup version-2`);
    denyStatx(server);
    server.start();
    await server.serves();

    await using zk = connect(server.address);
    expect(await zk.getChildren("/")).toHaveLength(11);
  });
});
