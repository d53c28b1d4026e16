import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { ConfigError } from "../../server/config/config.ts";
import { makeDirectory } from "../disk/directories.ts";
import { loadConfig, prepareDirectories, StartError, startFailure } from "./load-config.ts";

const directory = mkdtempSync(join(tmpdir(), "zoetrope-config-"));
afterAll(() => rmSync(directory, { recursive: true }));

const file = join(directory, "zoo.cfg");
const dataDir = join(directory, "data");
const ensemble =
  `dataDir=${dataDir}\nclientPort=2181\ninitLimit=5\nsyncLimit=2\nserver.1=a:1:2\n` +
  "server.2=b:1:2\nserver.3=c:1:2\n";

test("the server id is read from myid in the data directory", () => {
  writeFileSync(file, ensemble);
  mkdirSync(dataDir);
  expect(() => loadConfig(file)).toThrow(ConfigError);
  writeFileSync(join(dataDir, "myid"), "3\n");
  expect(loadConfig(file).config).toMatchObject({ serverId: 3, dataDir });
});

test("a missing configuration file is reported in one sentence", () => {
  expect(() => loadConfig(join(directory, "none.cfg"))).toThrow(
    `Cannot read the configuration ${join(directory, "none.cfg")}: ` +
      "there is no such file or directory.",
  );
});

test("missing data directories are created, or the error names the one that cannot be created", () => {
  prepareDirectories({ dataDir, dataLogDir: join(directory, "log") });
  writeFileSync(join(directory, "file"), "");

  let error: unknown;
  try {
    prepareDirectories({ dataDir, dataLogDir: join(directory, "file") });
  } catch (caught) {
    error = caught;
  }

  expect(error).toBeInstanceOf(StartError);
  expect(startFailure(error)).toBe(
    `Cannot use ${join(directory, "file", "version-2")} (dataLogDir): ` +
      "a part of the path is not a directory.",
  );

  expect(startFailure(new Error("ours"))).toBe(null);
});

// With the option `recursive`, Node's mkdir would try the same directory forever.
test("a directory that cannot be created although its parent exists fails at once", () => {
  const nowhere = process.platform === "linux" ? "/proc/zoetrope" : join(directory, "file");
  expect(() => prepareDirectories({ dataDir: nowhere, dataLogDir: nowhere })).toThrow(
    `Cannot use ${nowhere}/version-2`,
  );
});

// As if two servers created the same new parent directory at the same time: `new/.` exists as soon
// as `new` does.
test("a directory that another process creates at the same time is accepted", () => {
  makeDirectory(`${join(directory, "new")}/.`);
  makeDirectory(join(directory, "new", "a", "b"));
  expect(statSync(join(directory, "new", "a", "b")).isDirectory()).toBe(true);
});
