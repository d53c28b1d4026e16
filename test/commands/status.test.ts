/** `zoetrope status` with real servers. start.test.ts runs it on an ensemble with an observer. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { Authority, openssl } from "../../harness/processes/certificates.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheClassPath, unless } from "../../harness/processes/installed.ts";
import { zoetrope } from "../../harness/processes/launch.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { BadArguments, connect } from "../../src/client/index.ts";

async function status(...args: readonly string[]) {
  const { exitCode, output } = await zoetrope("status", "--json", "--timeout=30000", ...args);
  return { exitCode, ...JSON.parse(output) };
}

const hasApache = apacheClassPath !== null;

test.skipIf(!hasApache)(
  `a server of Apache's that allows only srvr is shown${unless(hasApache, "Apache ZooKeeper")}`,
  async () => {
    const settings = ["4lw.commands.whitelist=srvr"];
    await using ensemble = await startEnsemble({ servers: 1, kind: "apache", settings });
    const zk = connect(ensemble.addresses);
    await zk.create("/node");
    await zk.close();

    expect(await status(ensemble.addresses)).toMatchObject({
      exitCode: 0,
      servers: [{ role: "standalone", software: "ZooKeeper", zxid: "0x3", lag: 0, alarms: null }],
    });
  },
);

test.skipIf(!openssl)(
  `a port with TLS is asked with TLS${unless(openssl, "openssl")}`,
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "zoetrope-status-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const authority = new Authority(directory);
    const stores = [
      `ssl.keyStore.location=${authority.issue("zk", "/CN=zk", { hosts: "IP:127.0.0.1" })}`,
      `ssl.trustStore.location=${authority.certificate}`,
    ];
    const file = join(directory, "client.cfg");
    writeFileSync(
      file,
      ["client.secure=true", ...stores].map((it) => `zookeeper.${it}\n`).join(""),
    );

    const [port] = await freePorts(1);
    const settings = [`secureClientPort=${port}`, ...stores];
    await using _ = await startEnsemble({ servers: 1, settings });

    expect(await status(`127.0.0.1:${port}`, "--client-configuration", file)).toMatchObject({
      exitCode: 0,
      servers: [{ role: "standalone", software: "Zoetrope" }],
    });
    expect(await status(`127.0.0.1:${port}`)).toMatchObject({ exitCode: 3 });

    // zkServer.sh finds the port in the server's line, and the stores in the flags for a JVM.
    writeFileSync(join(directory, "zoo.cfg"), `server.1=127.0.0.1:1:2;;127.0.0.1:${port}`);
    const CLIENT_JVMFLAGS = stores.map((store) => `-Dzookeeper.${store}`).join(" ");
    const { stdout } = await execa(inCheckout("bin/zkServer.sh"), ["status"], {
      env: { ZOOCFGDIR: directory, CLIENT_JVMFLAGS },
    });
    expect(stdout).toMatch(/Client SSL: true.\nMode: standalone$/);
  },
);

test("an AdminServer that was named and cannot be read is a problem", async () => {
  await using ensemble = await startEnsemble({ servers: 1 });
  const [port] = await freePorts(1);
  expect(await status(ensemble.addresses, `--admin=127.0.0.1:${port}`)).toMatchObject({
    exitCode: 1,
    problems: [expect.stringMatching(/^The alarms of .* cannot be read from .*ECONNREFUSED/)],
  });
});

test("servers that do not answer are listed with the reason", async () => {
  const [port] = await freePorts(1);
  expect(await status(`localhost:${port},[::1]:${port}`)).toMatchObject({
    exitCode: 3,
    health: "unavailable",
    problems: [
      expect.stringContaining("ECONNREFUSED"),
      expect.stringContaining("does not respond"),
    ],
    servers: [{ role: "unreachable" }, { address: `[::1]:${port}`, role: "unreachable" }],
  });
});

test("a full tree raises an alarm on all servers, outlasts a restart, and can be cleaned up", async () => {
  await using ensemble = await startEnsemble({
    servers: 3,
    settings: [`zoetrope.treeMemory=${2 ** 20}`],
    ownSettings: ({ admin }) => ["admin.enableServer=true", `admin.serverPort=${admin}`],
  });
  const admins = ensemble.servers.map(({ ports }) => `127.0.0.1:${ports.admin}`);
  const isFull = { alarms: ["TreeFull"], tree: { limitBytes: 2 ** 20 } };

  const zk = connect(ensemble.addresses, { sessionTimeoutMs: 30_000 });
  onTestFinished(() => zk.close());
  const data = Buffer.alloc(600_000);
  await zk.create("/first", data);
  await zk.create("/second", data);
  await expect(zk.create("/third", "data")).rejects.toThrow(BadArguments);

  await ensemble.stopAll();
  expect(ensemble.logs).toMatch(
    /A request was rejected: the tree has reached .*zoetrope.treeMemory/,
  );
  ensemble.startAll();
  await ensemble.serves();
  expect(await status(ensemble.addresses, `--admin=${admins}`)).toMatchObject({
    exitCode: 1,
    servers: [isFull, isFull, isFull],
  });

  await zk.delete("/first");
  await zk.create("/third", "data");
});

test("a server that waits for data says who is missing, and how to continue", async () => {
  await using ensemble = await startEnsemble({
    servers: 3,
    start: false,
    ownSettings: ({ admin }) => ["admin.enableServer=true", `admin.serverPort=${admin}`],
  });
  const first = ensemble.server(1);
  const second = ensemble.server(2);
  for (const server of [first, second]) server.start();
  await expect.poll(() => first.log).toContain("EMPTY_SERVER");

  const { exitCode, problems } = await status(
    first.address,
    `--admin=127.0.0.1:${first.ports.admin}`,
  );
  expect(exitCode).toBe(3);
  expect(problems.join()).toMatch(/Missing: server 3\. Empty: server 1, 2\..*force-new-ensemble/);
});
