/** Whatever returns a server to an earlier state ends all sessions, or is refused. */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { zoetrope } from "../../harness/processes/launch.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { epochOf, formatZxid, type Zxid } from "../../spec/vocabulary.ts";
import { connect } from "../../src/client/index.ts";

const PATIENT = { retry: true, timeoutMs: 20_000 };
const SETTINGS = ["maxSessionTimeout=40000"];

describe("an earlier state", () => {
  test.each(["restore", "cut"])(
    "by %s ends all sessions and removes their nodes",
    async (command) => {
      await using ensemble = await startEnsemble({ servers: 1, settings: SETTINGS });
      const server = ensemble.server(1);
      await using zk = connect(server.address, { sessionTimeoutMs: 40_000, renewSession: false });

      await zk.create("/config");
      const at = formatZxid(
        (await zk.create2("/member", null, { ephemeral: true })).stat.czxid as Zxid,
      );
      await zk.create("/lock", null, { ephemeral: true });

      await server.kill();
      const restored = join(server.directory, "restored");
      const options = command === "cut" ? ["--after", at] : ["--at", at, "--to", restored];
      expect(await zoetrope(command, server.directory, ...options)).toMatchObject({ exitCode: 0 });

      if (command === "restore") server.set("dataDir", restored);
      server.start();
      await server.serves();

      await using other = connect(server.address);
      expect((await other.getChildren("/")).toSorted()).toEqual(["config", "zookeeper"]);
      await expect(zk.with(PATIENT).exists("/lock")).rejects.toMatchObject({
        name: "SessionExpired",
      });
    },
  );

  test("is in a later epoch than the leaders after the backup, whose clients get an answer", async () => {
    await using ensemble = await startEnsemble({ servers: 3, settings: SETTINGS });
    await using zk = connect(ensemble.addresses, { sessionTimeoutMs: 40_000, renewSession: false });
    await zk.create("/a");

    const { directory } = await ensemble.leader();
    const backup = join(directory, "backup");
    await zoetrope("backup", "--once", directory, backup);

    for (let i = 0; i < 3; i++) {
      await (await ensemble.leader()).kill();
      ensemble.startAll();
      await ensemble.serves();
    }
    await zk.with(PATIENT).exists("/a");
    const before = await zk.setData("/a", "late");

    await ensemble.killAll();
    for (const server of ensemble.servers) {
      server.wipe();
      await zoetrope("restore", backup, "--to", server.directory);
    }
    ensemble.startAll();
    await ensemble.serves();

    await using other = connect(ensemble.addresses);
    expect(epochOf((await other.setData("/a", "new")).mzxid)).toBeGreaterThan(
      epochOf(before.mzxid),
    );
    await expect(zk.with(PATIENT).exists("/a")).rejects.toMatchObject({ name: "SessionExpired" });
  });

  test("by the AdminServer is in a later epoch than its snapshot, or in the given one", async () => {
    const [port] = await freePorts(1);
    const hash = createHash("sha1").update("super:secret").digest("base64");
    const admin = [
      "enableServer=true",
      "serverAddress=127.0.0.1",
      `serverPort=${port}`,
      "rateLimiterIntervalInMS=0",
    ];
    const settings = [
      ...admin.map((line) => `admin.${line}`),
      `DigestAuthenticationProvider.superDigest=super:${hash}`,
    ];
    await using ensemble = await startEnsemble({ servers: 1, settings });

    const { directory } = ensemble.server(1);
    await zoetrope("restore", directory, "--to", join(directory, "other"), "--epoch", "0x5000");
    const body = new Uint8Array(
      readFileSync(join(directory, "other", "version-2", "snapshot.500000000000")),
    );

    const restore = async (query: string): Promise<unknown> => {
      await ensemble.serves();
      const headers = { authorization: "digest super:secret", connection: "close" };
      return (
        await fetch(`http://127.0.0.1:${port}/commands/restore${query}`, {
          method: "POST",
          headers,
          body,
        })
      ).json();
    };

    expect(await restore("")).toMatchObject({ last_zxid: 21_480 * 2 ** 32 });
    expect(await restore("?epoch=21480")).toMatchObject({
      error: expect.stringContaining("a number from 21481"),
    });
    expect(await restore("?epoch=21481")).toMatchObject({ last_zxid: 21_481 * 2 ** 32 });
  });

  test("is not served from a backup, or from a data directory without its log", async () => {
    await using ensemble = await startEnsemble({
      servers: 1,
      ownSettings: ({ home }) => [`dataLogDir=${home}/log`],
    });
    const server = ensemble.server(1);
    const backup = join(server.directory, "backup");
    await server.kill();

    expect((await zoetrope("backup", "--once", server.directory, backup)).output).toContain(
      "give its zoo.cfg",
    );
    expect(
      (await zoetrope("backup", "--once", join(server.directory, "zoo.cfg"), backup)).exitCode,
    ).toBe(0);

    rmSync(join(server.directory, "log"), { recursive: true });
    server.start();
    await expect(server.serves()).rejects.toThrow("is not the log directory that belongs to");

    for (const key of ["dataDir", "dataLogDir"]) server.set(key, backup);
    server.start();
    await expect(server.serves()).rejects.toThrow(`zoetrope restore ${backup} --to`);
  });
});

test("cut tells how far the history of each member reaches, and advises no cut", async () => {
  await using ensemble = await startEnsemble({ servers: 3 });
  await using zk = connect(ensemble.addresses);
  await zk.create("/a");
  const last = formatZxid((await zk.setData("/a", "last")).mzxid);

  const { directory } = await ensemble.leader();
  const files = join(directory, "version-2");
  await expect
    .poll(() => readFileSync(join(files, "lastCommitted"), "latin1"))
    .toContain(last.slice(2));

  await ensemble.killAll();
  const whole = `No corruption was found. The history is complete up to ${last}.`;
  expect(await zoetrope("cut", directory)).toMatchObject({ exitCode: 0, output: whole });

  for (const name of readdirSync(files)) if (name.startsWith("log.")) rmSync(join(files, name));
  const { exitCode, output } = await zoetrope("cut", directory);
  expect(exitCode).toBe(1);
  expect(output).toContain(`lastCommitted says that it had the committed transaction ${last}`);
  expect(output).toMatch(/This server repairs itself .* zoetrope salvage/);
});

test("--into counts the changes for sequence counters, and asks before it makes many", async () => {
  await using ensemble = await startEnsemble({ servers: 1 });
  const { address, directory } = ensemble.server(1);
  await using zk = connect(address);

  // A lock that has been taken 6,000 times.
  await zk.create("/lock");
  const turns = Array.from({ length: 6000 }, () => [zk.create("/lock/a"), zk.delete("/lock/a")]);
  await Promise.all(turns.flat());

  const backup = join(directory, "backup");
  await zoetrope("backup", "--once", directory, backup);
  const restore = async (...options: string[]) => {
    await zk.delete("/lock").catch(() => {});
    return zoetrope("restore", backup, "--into", address, "--only", "/lock", ...options);
  };
  const nextChild = () => zk.create("/lock/", null, { sequential: true });

  expect((await restore("--dry-run")).output).toContain("takes 12000 more changes");
  expect(await restore()).toMatchObject({ exitCode: 1 });
  expect(await zk.exists("/lock")).toBeNull();

  await restore("--counters", "skip");
  expect(await nextChild()).toBe("/lock/0000000000");

  await zk.delete("/lock/0000000000");
  await restore("--counters", "raise");
  expect(await nextChild()).toBe("/lock/0000006000");
});
