/** What `startServer` refuses. Servers that run are tested in test/ensembles/embedded.test.ts. */
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { ConfigError, type ServerOptions, startServer } from "./start-server.ts";

const folder = mkdtempSync(join(tmpdir(), "zoetrope-options-"));
afterAll(() => rmSync(folder, { recursive: true }));

const dataDir = join(folder, "data");
const standalone = { dataDir, clientPort: 2181 };
const ensemble = {
  ...standalone,
  initLimit: 10,
  syncLimit: 5,
  "server.1": "a:2888:3888;127.0.0.1:2181",
  "server.2": "b:2888:3888",
  "server.3": "c:2888:3888",
};

/** Calls `startServer` as a program without types may, and returns its error. */
async function errorOf(...args: unknown[]): Promise<Error> {
  const error = await startServer(...(args as [ServerOptions])).catch((error: Error) => error);
  expect(existsSync(dataDir)).toBe(false);
  return error as Error;
}

test.each<[string, unknown[]]>([
  ['startServer({ configFile: "zoo.cfg"', ["zoo.cfg"]],
  ["takes one object", []],
  ["takes one object", [null]],
  ["takes one object", [{ settings: standalone }, () => {}]],
  ["needs either settings or configFile", [{}]],
  ["not both", [{ settings: standalone, configFile: "zoo.cfg" }]],
  ["has no option dataDir", [standalone]],
  ["settings of startServer must be an object", [{ settings: new Map() }]],
  ["configFile of startServer must be a path", [{ configFile: 1 }]],
  ["serverId of startServer must be an integer", [{ settings: ensemble, serverId: "1" }]],
  ["logger of startServer must be a function", [{ settings: standalone, logger: console }]],
])("wrong options are a TypeError: %s", async (message, args) => {
  const error = await errorOf(...args);
  expect(error).toBeInstanceOf(TypeError);
  expect(error.message).toContain(message);
});

test.each<[string, object]>([
  ["settings: dataDir is missing", { dataDir: undefined }],
  ["there is no setting clientport", { clientport: 2181 }],
  ["tcpKeepAlive is a setting of Apache ZooKeeper that has no effect", { tcpKeepAlive: true }],
  ["snapCount=many is wrong", { snapCount: "many" }],
  ["tickTime=-1 is wrong", { tickTime: -1 }],
  ["dataLogDir=true is wrong", { dataLogDir: true }],
  ["admin must be a string, a number or a boolean", { admin: { serverPort: 8081 } }],
  ["clientPort=0 does not choose a free port", { clientPort: 0 }],
  ["no client can connect", { clientPort: undefined }],
  ["dynamicConfigFile is only for a configFile", { dynamicConfigFile: "members" }],
  ['write zookeeper.snapCount without "zookeeper."', { "zookeeper.snapCount": 10 }],
  ["localSessionsEnabled has no effect", { localSessionsEnabled: true }],
  ["ssl.keyStore.location is missing", { secureClientPort: 2281 }],
  ["expected at least 3", { "autopurge.snapRetainCount": 1 }],
])("settings that would not take effect are a ConfigError: %s", async (message, settings) => {
  const error = await errorOf({ settings: { ...standalone, ...settings } });
  expect(error).toBeInstanceOf(ConfigError);
  expect(error.message).toContain(message);
});

test.each<[string, ServerOptions]>([
  ["serverId is missing", { settings: ensemble }],
  ["one of the server.N settings: 1, 2, 3", { settings: ensemble, serverId: 4 }],
  ["because this server is standalone", { settings: standalone, serverId: 1 }],
  [
    "expected the client address of server.1",
    { settings: { ...ensemble, clientPortAddress: "10.0.0.1" }, serverId: 1 },
  ],
])("the server's number must fit the settings: %s", async (message, options) => {
  const error = await errorOf(options);
  expect(error).toBeInstanceOf(ConfigError);
  expect(error.message).toContain(message);
});

test("a member does not start in the directory of another member", async () => {
  const other = join(folder, "other");
  mkdirSync(other);
  writeFileSync(join(other, "myid"), "3\n");

  const error = await errorOf({ settings: { ...ensemble, dataDir: other }, serverId: 2 });
  expect(error.message).toContain(`expected the number in ${join(other, "myid")}, which is 3`);
});
