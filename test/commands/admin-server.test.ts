/** The AdminServer of a real process, as used by curl, probes and backups. */

import { readFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { stretched } from "../../harness/processes/patient-clock.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { SUPER_HEADERS, SUPER_SETTING } from "../../harness/processes/super-user.ts";
import { connect } from "../../src/client/index.ts";
import { ADMIN_COMMAND_NAMES } from "../../src/server/admin/admin-commands.ts";

const NOBODY = { authorization: "digest nobody:nothing" };

/** With this header, a request over loopback counts as one from another machine. */
const STRANGER = { "x-forwarded-for": "192.0.2.1" };

function settingsFor(port: number): string[] {
  const admin = [
    "admin.enableServer=true",
    "admin.serverAddress=127.0.0.1",
    `admin.serverPort=${port}`,
  ];
  return [...admin, SUPER_SETTING, "audit.enable=true"];
}

/** Unlike `fetch`, this can send any header. */
function statusOf(
  port: number,
  method: string,
  command: string,
  headers: Record<string, string>,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const options = { host: "127.0.0.1", port, method, path: `/commands/${command}`, headers };
    request(options, (answer) => resolve(answer.resume().statusCode))
      .on("error", reject)
      .end();
  });
}

async function expectRefused(
  port: number,
  headers: Record<string, string>,
  status: number,
): Promise<void> {
  for (const command of [
    "snapshot",
    "restore",
    "rest",
    "lead?server=2",
    "shed",
    "shed_connections",
  ]) {
    expect(
      await statusOf(port, command === "snapshot" ? "GET" : "POST", command, headers),
      command,
    ).toBe(status);
  }
}

test("the ACL of the root gives nobody the whole tree, and no other site may ask", async () => {
  const [port] = (await freePorts(1)) as [number];
  await using ensemble = await startEnsemble({ servers: 1, settings: settingsFor(port) });

  await expectRefused(port, {}, 401);
  await expectRefused(port, { authorization: "ip" }, 401);
  await expectRefused(port, NOBODY, 403);

  const zk = connect(ensemble.addresses);
  await zk.addAuth("digest", "nobody:nothing");
  await zk.setAcl("/", [{ scheme: "auth", id: "", perms: 31 }]);
  await zk.close();

  await expectRefused(port, NOBODY, 403);
  await expectRefused(port, { ...SUPER_HEADERS, host: "example.org" }, 403);
  await expectRefused(port, { ...SUPER_HEADERS, origin: "http://example.org" }, 403);

  expect(await statusOf(port, "GET", "ruok", { connection: "upgrade", upgrade: "h2c" })).toBe(200);
  expect(ensemble.logs).toContain(
    "user=nobody,127.0.0.1\tip=127.0.0.1\toperation=lead\tresult=failure",
  );
});

test("commands that show paths need loopback or the super user", async () => {
  const [port] = (await freePorts(1)) as [number];
  await using _ = await startEnsemble({ servers: 1, settings: settingsFor(port) });

  for (const command of [
    "dump",
    "%64ump",
    "watches",
    "wchc",
    "watches_by_path",
    "wchp",
    "subtrees",
  ]) {
    const status = (headers: Record<string, string>) => statusOf(port, "GET", command, headers);
    expect(await status({}), command).toBe(200);
    expect(await status(STRANGER), command).toBe(401);
    expect(await status({ ...STRANGER, ...NOBODY }), command).toBe(403);
    expect(await status({ ...STRANGER, ...SUPER_HEADERS }), command).toBe(200);
  }
});

test.for([
  ["an ACL on the root", []],
  ["enforced authentication", ["enforce.auth.enabled=true", "enforce.auth.schemes=digest"]],
] as const)("with %s, nothing shows a stranger a name or a value", async ([, settings]) => {
  const [port] = (await freePorts(1)) as [number];
  await using ensemble = await startEnsemble({
    servers: 1,
    settings: [...settingsFor(port), ...settings],
  });

  await using zk = connect(ensemble.addresses);
  await zk.addAuth("digest", "owner:hidden-password");
  if (settings.length === 0) await zk.setAcl("/", [{ scheme: "auth", id: "", perms: 31 }]);
  await zk.create("/hidden-name", "hidden-value", { ephemeral: true });
  await zk.exists("/hidden-watch", () => {});

  const commands = ADMIN_COMMAND_NAMES.map((name) => `commands/${name}`);
  for (const path of ["", "metrics", "livez", "readyz", ...commands]) {
    const answer = await fetch(`http://127.0.0.1:${port}/${path}`, { headers: STRANGER });
    expect(await answer.text(), path).not.toMatch(/hidden-(name|value|watch|password)/);
  }
  for (const word of ["srvr", "mntr"]) {
    expect(await ensemble.server(1).ask(word), word).not.toContain("hidden");
  }

  const metrics = await fetch(`http://127.0.0.1:${port}/metrics`, { headers: STRANGER });
  expect(await metrics.text()).toContain("znode_count");
});

test("a login that the client port would not accept is not accepted here", async () => {
  const [port] = (await freePorts(1)) as [number];
  const settings = [...settingsFor(port), "enforce.auth.enabled=true", "enforce.auth.schemes=sasl"];
  await using _ = await startEnsemble({ servers: 1, settings });
  await expectRefused(port, NOBODY, 401);
  await expectRefused(port, SUPER_HEADERS, 401);
});

test("probes, commands, metrics, and a snapshot that is restored", async () => {
  const [port] = await freePorts(1);
  const settings = settingsFor(port!);
  await using ensemble = await startEnsemble({ servers: 1, settings });
  const get = (path: string, headers = {}) => fetch(`http://127.0.0.1:${port}${path}`, { headers });
  const zk = connect(ensemble.addresses, { renewSession: false });
  await zk.create("/a", "1");

  const ready = await get("/readyz");
  expect(ready.status).toBe(200);
  expect(await ready.text()).toMatch(/^ok: in state standalone for /);
  expect(await (await get("/commands/srvr")).json()).toMatchObject({
    command: "server_stats",
    node_count: 6,
    error: null,
  });
  const metrics = await (await get("/metrics")).text();
  expect(metrics).toMatch(
    /^jvm_memory_pool_bytes_used\{pool="old_space",\} [1-9].*^jvm_gc_collection_seconds_sum/ms,
  );
  expect(metrics).toMatch(/^znode_count 6\.0$/m);
  expect(metrics).toMatch(/^zoetrope_request_seconds_count\{operation="create\w*",\} 1\.0$/m);

  expect(await (await get("/commands/lead")).json()).toMatchObject({ command: "leader" });
  expect((await get("/commands/snapshot")).status).toBe(401);
  const taken = await get("/commands/snapshot", SUPER_HEADERS);
  const name = `snapshot.${Number(taken.headers.get("last_zxid")).toString(16)}`;
  const file = readFileSync(join(ensemble.servers[0]!.directory, "version-2", name));
  expect(Buffer.from(await taken.arrayBuffer())).toEqual(file);

  const restore = (body: Buffer, headers = {}) =>
    fetch(`http://127.0.0.1:${port}/commands/restore`, {
      method: "POST",
      headers,
      body: new Uint8Array(body),
    });

  await zk.delete("/a");
  await zk.create("/b");
  expect((await restore(file)).status).toBe(401);

  const restored = await restore(file, SUPER_HEADERS);
  expect(await restored.json()).toEqual({
    last_zxid: 1000 * 2 ** 32,
    command: "restore",
    error: null,
  });
  await expect(zk.with({ retry: true, timeoutMs: 20_000 }).exists("/")).rejects.toMatchObject({
    name: "SessionExpired",
  });

  await using next = connect(ensemble.addresses);
  const { children } = await next.getChildren2("/");
  expect([...children].sort()).toEqual(["a", "zookeeper"]);
  expect((await restore(file, SUPER_HEADERS)).status).toBe(429);

  for (const operation of ["snapshot", "restore"]) {
    expect(ensemble.logs).toContain(
      `user=super,127.0.0.1\tip=127.0.0.1\toperation=${operation}\tresult=success`,
    );
  }
  await zk.close();
});

test("the super user sheds a share of the connections, and their sessions stay", async () => {
  const [port] = (await freePorts(1)) as [number];
  await using ensemble = await startEnsemble({ servers: 1, settings: settingsFor(port) });
  const shed = async (body: string) => {
    const url = `http://127.0.0.1:${port}/commands/shed`;
    const answer = await fetch(url, { method: "POST", headers: SUPER_HEADERS, body });
    return { status: answer.status, ...((await answer.json()) as object) };
  };

  let disconnections = 0;
  const clients = Array.from({ length: 4 }, () =>
    connect(ensemble.addresses, { renewSession: false }),
  );
  for (const zk of clients) {
    await zk.create("/client-", null, { ephemeral: true, sequential: true });
    zk.onState((state) => {
      if (state === "Disconnected") disconnections++;
    });
  }

  const wrong = [
    "",
    "{",
    "null",
    "{}",
    '{"percentage":101}',
    '{"percentage":-1}',
    '{"percentage":"all"}',
  ];
  for (const body of [...wrong, `{"percentage":100}${" ".repeat(100_000)}`]) {
    expect(await shed(body), body.trim()).toMatchObject({ status: 400 });
  }
  expect(await statusOf(port, "GET", "shed", SUPER_HEADERS)).toBe(405);
  expect(await shed('{"percentage":0}')).toMatchObject({ status: 200, connections_shed: 0 });

  expect(await shed('{"percentage":50}')).toEqual({
    status: 200,
    connections_shed: 2,
    percentage_requested: 50,
    command: "shed_connections",
    error: null,
  });
  await expect.poll(() => disconnections, { timeout: stretched(30_000) }).toBe(2);

  for (const zk of clients) {
    await expect.poll(() => zk.getEphemerals("/"), { timeout: stretched(30_000) }).toHaveLength(1);
  }
  await Promise.all(clients.map((zk) => zk.close()));
  expect(ensemble.logs).toContain("operation=shed_connections\tresult=success");
});

test("requests and TTL nodes are counted under the names of ZooKeeper 3.10", async () => {
  const [port] = (await freePorts(1)) as [number];
  const settings = [...settingsFor(port), "extendedTypesEnabled=true"];
  await using ensemble = await startEnsemble({ servers: 1, settings });

  const zk = connect(ensemble.addresses);
  await zk.create("/plain", null);
  await zk.create("/a", null, { ttlMs: 600_000 });
  await zk.create("/b", null, { ttlMs: 600_000 });
  await zk.getData("/a");
  await zk.delete("/a");
  await zk.delete("/plain");
  await zk.close();

  const answer = await fetch(`http://127.0.0.1:${port}/commands/monitor`);
  const { op_count_total, ...metrics } = (await answer.json()) as Record<string, number>;
  expect(metrics).toMatchObject({
    op_count_create: 3,
    op_count_get_data: 1,
    op_count_delete: 2,
    op_count_set_data: 0,
    op_count_create_session: 1,
    op_count_close_session: 1,
    ttl_node_created_count: 2,
    ttl_node_deleted_count: 1,
  });
  expect(op_count_total).toBe(8 + metrics["op_count_ping"]!);
});
