import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { systemError } from "../../harness/fixtures/system-errors.ts";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { diskDirs } from "./disk/disk.ts";
import { hostFacts } from "./host-facts.ts";

test("a listing counts the files that can be examined, and a missing directory has no size", async () => {
  const dirs = diskDirs(temporaryDirectory(), "/none");
  mkdirSync(dirs.snap);
  writeFileSync(join(dirs.snap, "snapshot.9"), "12345");
  writeFileSync(join(dirs.snap, "snapshot.10"), "67");
  symlinkSync("snapshot.11", join(dirs.snap, "snapshot.11"));

  const askForTurn = vi.fn();
  const facts = hostFacts(dirs, askForTurn);
  await new Promise<void>(facts.listDataFiles);

  const expected = { dataDirBytes: 7, logDirBytes: -1, lastSnapshot: { zxid: 0x10 } };
  expect(facts.dataFiles()).toMatchObject(expected);
  await expect.poll(() => askForTurn).toHaveBeenCalledOnce();
});

test("memory that cannot be measured is -1", () => {
  const rss = vi.spyOn(process.memoryUsage, "rss").mockImplementation(() => {
    throw systemError("EMFILE", "uv_resident_set_memory");
  });
  onTestFinished(() => rss.mockRestore());

  expect(hostFacts(diskDirs("/none", "/none"), () => {}).memory().usedBytes).toBe(-1);
});

test("the environment has no empty key and names the runtime", () => {
  const facts = hostFacts(diskDirs("/none", "/none"), () => {});
  const environment = new Map(facts.environment());
  expect(environment.get("java.version")).toBe(`Node.js ${process.versions.node}`);
  expect(environment.has("host.name")).toBe(true);
  expect(facts.openFileDescriptors()).not.toBe(0);
  expect(facts.maxFileDescriptors()).not.toBe(0);
});
