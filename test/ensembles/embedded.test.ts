/** Servers that `startServer` runs in this process, without a zoo.cfg and without a myid. */
import { createHash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { freePorts } from "../../harness/processes/ports.ts";
import { connect } from "../../src/client/index.ts";
import {
  type RunningServer,
  type ServerOptions,
  type ServerSettings,
  startServer,
} from "../../src/host/start-server.ts";

const IDS = [1, 2, 3];
const COMMON = { "admin.enableServer": false, preAllocSize: 64 };

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "zoetrope-embedded-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

async function start(options: ServerOptions): Promise<RunningServer> {
  const server = await startServer(options);
  onTestFinished(() => stop([server]));
  return server;
}

async function stop(servers: readonly RunningServer[]): Promise<void> {
  for (const server of servers) server.stop();
  for (const server of servers) expect(await server.ended).toBe(0);
}

async function create(port: number, path: string): Promise<void> {
  await using zk = connect(`127.0.0.1:${port}`);
  await zk.connected();
  await zk.create(path);
}

async function childrenAt(port: number): Promise<string[]> {
  await using zk = connect(`127.0.0.1:${port}`);
  await zk.connected();
  await zk.sync("/");
  return (await zk.getChildren("/")).toSorted();
}

/** Three members, whose client ports are in their `server.N` settings. */
async function planEnsemble() {
  const folder = temporaryFolder();
  const ports = await freePorts(3 * IDS.length);
  const clientPort = (id: number) => ports[3 * id - 1] as number;
  const line = (id: number) =>
    `127.0.0.1:${ports[3 * id - 3]}:${ports[3 * id - 2]};127.0.0.1:${clientPort(id)}`;

  const startMember = (serverId: number, more: Partial<ServerSettings> = {}) =>
    start({
      serverId,
      settings: {
        ...COMMON,
        dataDir: join(folder, String(serverId)),
        initLimit: 10,
        syncLimit: 5,
        "server.1": line(1),
        "server.2": line(2),
        "server.3": line(3),
        ...more,
      },
    });

  return { folder, clientPort, startMember };
}

test("a standalone server keeps its data over a restart", async () => {
  const [clientPort] = (await freePorts(1)) as [number];
  const settings = { ...COMMON, dataDir: temporaryFolder(), clientPort, forceSync: true };

  const server = await start({ settings });
  await create(clientPort, "/kept");
  await stop([server]);

  await start({ settings });
  expect(await childrenAt(clientPort)).toEqual(["kept", "zookeeper"]);
});

test("a logger that throws does not disturb the server", async () => {
  const emitWarning = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emitWarning.mockRestore());
  const [clientPort] = (await freePorts(1)) as [number];

  await start({
    settings: { ...COMMON, dataDir: temporaryFolder(), clientPort },
    logger: () => {
      throw new Error("no space for logs");
    },
  });
  await create(clientPort, "/written");

  expect(emitWarning).toHaveBeenCalledWith(expect.stringContaining("no space for logs"));
});

test("an ensemble of three keeps its data over a restart", async () => {
  const { folder, clientPort, startMember } = await planEnsemble();

  const servers = await Promise.all(IDS.map((id) => startMember(id)));
  await create(clientPort(1), "/kept");
  await stop(servers);
  expect(readFileSync(join(folder, "2", "myid"), "utf8")).toBe("2\n");

  await Promise.all(IDS.map((id) => startMember(id)));
  for (const id of IDS) expect(await childrenAt(clientPort(id))).toEqual(["kept", "zookeeper"]);
});

test("a restart with the old settings does not undo a reconfig", async () => {
  const { clientPort, startMember } = await planEnsemble();
  const hash = createHash("sha1").update("super:secret").digest("base64");
  const reconfigurable = {
    reconfigEnabled: true,
    "DigestAuthenticationProvider.superDigest": `super:${hash}`,
  };
  const membersAt = async (id: number) => {
    await using zk = connect(`127.0.0.1:${clientPort(id)}`);
    await zk.connected();
    await zk.sync("/");
    return String((await zk.getConfig()).data).match(/^server\.\d/gm);
  };

  const servers = await Promise.all(IDS.map((id) => startMember(id, reconfigurable)));
  for (const id of IDS) expect(await membersAt(id)).toHaveLength(3);
  {
    await using zk = connect(`127.0.0.1:${clientPort(1)}`);
    await zk.addAuth("digest", "super:secret");
    await zk.reconfig({ leaving: ["3"] });
  }
  expect(await membersAt(2)).toEqual(["server.1", "server.2"]);
  await stop(servers);

  // Without reconfigEnabled, the settings would bring server 3 back.
  await expect(startMember(1)).rejects.toMatchObject({
    code: "RECONFIGURED",
    message: expect.stringContaining("it lacks server.3"),
  });

  // The refused start has released the directory.
  await Promise.all([1, 2].map((id) => startMember(id, reconfigurable)));
  for (const id of [1, 2]) expect(await membersAt(id)).toEqual(["server.1", "server.2"]);
});

test("a relative dataDir stays where it was when the program changes its directory", async () => {
  const [clientPort] = (await freePorts(1)) as [number];
  const dataDir = temporaryFolder();
  const elsewhere = temporaryFolder();
  const original = process.cwd();
  onTestFinished(() => process.chdir(original));

  process.chdir(dataDir);
  const starting = start({ settings: { ...COMMON, dataDir: ".", clientPort } });
  process.chdir(elsewhere);
  await starting;
  await create(clientPort, "/a");

  expect(readdirSync(join(dataDir, "version-2"))).toContain("log.1");
  expect(readdirSync(elsewhere)).toEqual([]);
});

test("a zoo.cfg can be given instead, and its unknown keys are warnings", async () => {
  const [clientPort] = (await freePorts(1)) as [number];
  const folder = temporaryFolder();
  const file = join(folder, "zoo.cfg");
  const lines = [`dataDir=${folder}`, `clientPort=${clientPort}`, "admin.enableServer=false"];
  writeFileSync(file, [...lines, "colour=red"].join("\n"));

  const messages: string[] = [];
  await start({
    configFile: relative(process.cwd(), file),
    logger: ({ message }) => messages.push(message),
  });

  expect(await childrenAt(clientPort)).toEqual(["zookeeper"]);
  expect(messages).toContain(`${file} line 4: unknown key colour is ignored.`);
});
