import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execaSync } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { prepareDirectories } from "../config/load-config.ts";
import { claimDirectories } from "./directory-marks.ts";
import { diskDirs } from "./disk.ts";

/** A server has run with the directories `data` and `log`. */
async function used() {
  const root = mkdtempSync(join(tmpdir(), "zoetrope-marks-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const shell = (command: string) => execaSync(command, { shell: true, cwd: root });

  /** @returns the warnings, or the refusal */
  const start = async (data: string, log: string): Promise<string> => {
    const dataDir = join(root, data);
    const dataLogDir = join(root, log);
    const told: string[] = [];
    const tell = ({ message }: { message: string }): void => void told.push(message);
    prepareDirectories({ dataDir, dataLogDir });
    await claimDirectories(diskDirs(dataDir, dataLogDir), tell).catch(tell);
    return told.join();
  };

  await start("data", "log");
  shell("touch data/version-2/snapshot.0 log/version-2/log.1");
  return { root, shell, start };
}

test("an empty, foreign or outdated log directory is refused", async () => {
  const { shell, start } = await used();
  shell("cp -r log old");
  expect(await start("data", "log")).toBe("");
  expect(await start("data2", "log2")).toBe("");
  expect(await start("data", "empty")).toContain("it contains no log");
  expect(await start("data", "data")).toContain("it contains no log");
  expect(await start("data", "log2")).toContain("another data directory");
  expect(await start("new", "log")).toContain("another data directory");
  expect(await start("data", "old")).toContain("not used at the last start");
  expect(await start("data", "log")).toBe("");
});

test("directories and logs can be moved, or emptied together", async () => {
  const { shell, start } = await used();
  shell("mv data a && mv log b");
  expect(await start("a", "b")).toBe("");
  shell("mv b/version-2/log.1 a/version-2");
  expect(await start("a", "a")).toBe("");
  expect(await start("a", "b")).toContain("not used at the last start");
  shell("rm -r a");
  expect(await start("a", "b")).toBe("");
});

test("the command in the refusal lets the server start, with a warning", async () => {
  const { shell, start } = await used();
  shell((await start("data", "empty")).split("run: ")[1]!);
  expect(await start("data", "empty")).toMatch(/^There is no log in .* after snapshot\.0/);
  expect(await start("data", "empty")).toBe("");
});

test("other users cannot enter the directories that a server creates", async () => {
  const { root } = await used();
  for (const name of ["data", "log"]) {
    expect(statSync(join(root, name, "version-2")).mode & 0o007).toBe(0);
  }
});
