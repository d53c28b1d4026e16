/** The AdminServer of a real process, as used by curl, probes and backups. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { connect } from "../../src/client/index.ts";
import { startEnsemble } from "../support/ensemble.ts";
import { freePorts } from "../support/ports.ts";

test("probes, commands, metrics, and a snapshot that is restored", { timeout: 60_000 }, async () => {
  const [port] = await freePorts(1);
  const settings = ["admin.enableServer=true", "admin.serverAddress=127.0.0.1", `admin.serverPort=${port}`];
  await using ensemble = await startEnsemble({ servers: 1, settings });
  const get = (path: string, headers = {}) => fetch(`http://127.0.0.1:${port}${path}`, { headers });
  const zk = connect(ensemble.addresses);
  await zk.create("/a", "1");

  const ready = await get("/readyz");
  expect([ready.status, await ready.text()]).toEqual([200, expect.stringMatching(/^ok: in state standalone for /)]);
  expect(await (await get("/commands/srvr")).json()).toMatchObject({
    command: "server_stats",
    node_count: 6,
    error: null,
  });
  const metrics = await (await get("/metrics")).text();
  expect(metrics).toMatch(/^znode_count 6\.0$/m);
  expect(metrics).toMatch(/^zoetrope_request_seconds_count\{operation="create\w*",\} 1\.0$/m);

  expect((await get("/commands/snapshot")).status).toBe(401);
  const taken = await get("/commands/snapshot", { authorization: "digest somebody:secret" });
  const name = `snapshot.${Number(taken.headers.get("last_zxid")).toString(16)}`;
  const file = readFileSync(join(ensemble.servers[0]!.directory, "version-2", name));
  expect(Buffer.from(await taken.arrayBuffer())).toEqual(file);

  const restore = (body: Buffer, headers = {}) =>
    fetch(`http://127.0.0.1:${port}/commands/restore`, { method: "POST", headers, body: new Uint8Array(body) });
  await zk.delete("/a");
  await zk.create("/b");
  expect((await restore(file)).status).toBe(401);
  const restored = await restore(file, { authorization: "digest somebody:secret" });
  expect(await restored.json()).toEqual({ last_zxid: 1000 * 2 ** 32, command: "restore", error: null });
  await expect(zk.with({ retry: true, timeoutMs: 20_000 }).exists("/")).rejects.toMatchObject({
    name: "SessionExpired",
  });
  await using next = connect(ensemble.addresses);
  const { children } = await next.getChildren2("/");
  expect([...children].sort()).toEqual(["a", "zookeeper"]);
  expect((await restore(file, { authorization: "digest somebody:secret" })).status).toBe(429);
  await zk.close();
});
