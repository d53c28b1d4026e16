/**
 * Apache ZooKeeper 3.9 logs a write that it cannot decode as an error with the zxid of the txn
 * before it. Our servers and commands must read such a log as Apache does.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import { zoetrope } from "../../harness/processes/launch.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import * as op from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { connect } from "../../src/client/index.ts";

const hasApache = apacheClassPath !== null;

const UNDECODABLE = op.cut(op.create("/never"), 6);
const NODES = Array.from({ length: 12 }, (_, index) => `n${index}`).toSorted();

async function nodesAt(server: ServerProcess): Promise<string[]> {
  await server.serves();
  await using zk = connect(server.address);
  return (await zk.getChildren("/")).filter((name) => name !== "zookeeper").toSorted();
}

describe.skipIf(!hasApache)(`undecodable writes${unless(hasApache, "Apache ZooKeeper")}`, () => {
  test("do not keep us from Apache's files", async () => {
    const settings = ["preAllocSize=64"];
    await using ensemble = await startEnsemble({ servers: 1, kind: "apache", settings });
    const server = ensemble.server(1);

    const client = await TcpClient.open({ port: server.clientPort });
    for (const name of NODES) {
      for (const request of [op.create(`/${name}`), UNDECODABLE]) await client.call([request]);
    }
    await client.call([UNDECODABLE]);
    client.drop();
    await server.kill();

    const backup = join(server.directory, "backup");
    const restored = join(server.directory, "restored");
    expect((await zoetrope("backup", "--once", server.dataDir, backup)).exitCode).toBe(0);
    expect((await zoetrope("restore", backup, "--to", restored)).exitCode).toBe(0);

    server.kind = "zoetrope";
    server.start();
    expect(await nodesAt(server)).toEqual(NODES);

    await server.kill();
    server.start();
    expect(await nodesAt(server)).toEqual(NODES);

    await server.kill();
    server.set("dataDir", restored);
    server.start();
    expect(await nodesAt(server)).toEqual(NODES);
  });
});
