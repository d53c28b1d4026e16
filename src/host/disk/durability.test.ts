/**
 * What the host reports as durable has really been synced (docs/host-contract.md). The content of a
 * file cannot show that, because reads come from the kernel's cache. So strace records the system
 * calls of this very process, and each test asks it what a power failure could still undo.
 */
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { diskScript, openRealDisk } from "../../../harness/hosts/disk-scripts.ts";
import {
  attachingLacks,
  injectIntoSyncs,
  traceOwnFiles,
} from "../../../harness/processes/disk/strace.ts";
import { freePorts } from "../../../harness/processes/ports.ts";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import { makePrivate } from "../../cli/backup/commands/places.ts";
import { connect } from "../../client/index.ts";
import type { DiskEffect } from "../../common/io/disk-io.ts";
import { COMMIT_MARK_COPY, COMMIT_MARK_FILE } from "../../server/persistence/commit-mark.ts";
import { startServer } from "../start-server.ts";
import { diskDirs } from "./disk.ts";
import { replaceFile } from "./files.ts";

const lack = attachingLacks();
const unlessLacking = lack === null ? "" : ` (not run: ${lack})`;

/** Starts to trace a new directory. Its data directories do not exist yet. */
async function tracedDirectory() {
  const root = temporaryDirectory();
  const trace = await traceOwnFiles(root, join(temporaryDirectory(), "trace"));
  onTestFinished(trace.stop);

  const dataDir = join(root, "a", "data");
  const dataLogDir = join(root, "b", "logs");
  return { ...trace, root, dataDir, dataLogDir, dirs: diskDirs(dataDir, dataLogDir) };
}

/** A synced write of one byte. */
const append = (offset: number, size?: number) =>
  ({
    type: "disk.write",
    id: offset,
    area: "log",
    file: "log.1",
    offset,
    bytes: [Buffer.of(1)],
    sync: true,
    size,
  }) as const;

/** What must be durable when this effect has succeeded, in the words of `unsynced`. */
function promisesOf(effect: DiskEffect, directory: string): string[] {
  const nameOf = (file: string) => `the name ${join(directory, file)}`;
  const allOf = (file: string) => [nameOf(file), `the content of ${join(directory, file)}`];

  switch (effect.type) {
    case "disk.write":
      return effect.sync ? allOf(effect.file) : [];
    case "disk.truncate":
      return allOf(effect.file);
    case "disk.rename":
      return [nameOf(effect.from), nameOf(effect.to)];
    case "disk.remove":
      return [nameOf(effect.file)];
    default:
      return [];
  }
}

describe.skipIf(lack !== null)(`the disk${unlessLacking}`, () => {
  test("leaves a write unsynced if it is asked to, but not the directories that it creates", async () => {
    const { dirs, unsynced } = await tracedDirectory();
    await openRealDisk(dirs)({ ...append(0), sync: false });

    expect(unsynced()).toEqual([`the name ${dirs.log}/log.1`, `the content of ${dirs.log}/log.1`]);
  });

  test.for([1, 2, 3, 4])("has synced what each answer promises: seed %i", async (seed) => {
    const { dirs, unsynced } = await tracedDirectory();
    const perform = openRealDisk(dirs);

    for (const effect of diskScript(seed, 150)) {
      if ((await perform(effect)).type === "DISK_FAILED") continue;

      const promised = promisesOf(effect, dirs[effect.area]);
      const broken = unsynced().filter((change) => promised.includes(change));
      expect(broken, `unsynced after ${effect.type} ${effect.id}`).toEqual([]);
    }
  });

  test("syncs the name of a file that it truncates", async () => {
    const { dirs, unsynced } = await tracedDirectory();
    const perform = openRealDisk(dirs);
    await perform({ ...append(0), sync: false });
    await perform({ type: "disk.truncate", id: 1, area: "log", file: "log.1", length: 0 });

    expect(unsynced()).toEqual([]);
  });
});

describe.skipIf(lack !== null)(`a failed sync${unlessLacking}`, () => {
  const file = { id: 9, area: "log", file: "log.1" } as const;
  const log = [append(0), append(1), append(2)];

  /** Each case has the system call that fails, the effects before that, and the one that fails. */
  test.for<[string, string, DiskEffect[], DiskEffect]>([
    ["a write", "fdatasync", [], append(0)],
    ["a new file's name", "fsync", [], append(0)],
    ["an append through the cache", "pwrite64", log, append(3)],
    ["a direct append", "pwrite64", log.with(0, append(0, 65_536)), append(3)],
    ["a truncation", "fsync", log, { ...file, type: "disk.truncate", length: 1 }],
    ["a rename", "fsync", log, { ...file, type: "disk.rename", from: "log.1", to: "log.2" }],
    ["a removal", "fsync", log, { ...file, type: "disk.remove" }],
  ])("of %s is reported", async ([, calls, earlier, effect]) => {
    const perform = openRealDisk(makePrivate(temporaryDirectory()));
    for (const one of earlier) await perform(one);

    const { heal } = await injectIntoSyncs(process, "error=EIO", calls);
    expect(await perform(effect).finally(heal)).toMatchObject({ type: "DISK_FAILED", code: "EIO" });
  });

  test.for(["new", "existing"])("of a %s data directory prevents the start", async (kind) => {
    const dataDir = temporaryDirectory();
    if (kind === "existing") makePrivate(dataDir);
    const [clientPort] = await freePorts(1);
    onTestFinished((await injectIntoSyncs(process, "error=EIO", "fsync")).heal);

    const starting = startServer({
      settings: { dataDir, clientPort: clientPort!, "admin.enableServer": false },
    });
    await expect(starting.then((server) => server.stop())).rejects.toMatchObject({
      name: "StartError",
      code: "EIO",
    });
  });

  test("of a new file's name is repeated when the write is", async () => {
    const perform = openRealDisk(makePrivate(temporaryDirectory()));
    const { heal } = await injectIntoSyncs(process, "error=ENOSPC", "fsync");
    onTestFinished(heal);

    expect(await perform(append(0))).toMatchObject({ code: "ENOSPC" });
    expect(await perform(append(0))).toMatchObject({ code: "ENOSPC" });
  });
});

describe.skipIf(lack !== null)(`nothing is unsynced${unlessLacking}`, () => {
  /** A server needs none of these after a power failure, or has not promised anything by them. */
  const DISPENSABLE = ["zoetrope.lock", COMMIT_MARK_FILE, COMMIT_MARK_COPY];
  const isNeeded = (change: string) => !DISPENSABLE.some((name) => change.endsWith(name));

  /** Starts the only member of an ensemble, which has epoch files and a configuration too. */
  async function startMember(directories: { dataDir: string; dataLogDir: string }) {
    const [clientPort, quorum, election] = (await freePorts(3)) as [number, number, number];
    const settings = {
      ...directories,
      clientPort,
      initLimit: 30,
      syncLimit: 30,
      standaloneEnabled: false,
      "server.1": `127.0.0.1:${quorum}:${election}`,
      "admin.enableServer": false,
    };
    const server = await startServer({ settings, serverId: 1 });

    const stop = async (): Promise<void> => {
      server.stop();
      await server.ended;
    };
    onTestFinished(stop);
    return { address: `127.0.0.1:${clientPort}`, stop };
  }

  test("when a small file has been replaced, nor when it gets its name", async () => {
    const { root, unsynced, renamedUnsynced } = await tracedDirectory();
    await replaceFile(join(root, "zoo.cfg"), "tickTime=2000");

    expect(unsynced()).toEqual([]);
    expect(renamedUnsynced()).toEqual([]);
  });

  test("when the directory of a backup has been made", async () => {
    const { dataDir, unsynced } = await tracedDirectory();
    makePrivate(dataDir);

    expect(unsynced()).toEqual([]);
  });

  test("of the log when a new server answers a write, and of any file when it has stopped", async () => {
    const { dataDir, dataLogDir, root, unsynced, renamedUnsynced } = await tracedDirectory();
    const { address, stop } = await startMember({ dataDir, dataLogDir });

    const zk = connect(address);
    await zk.connected();
    for (let writes = 0; writes < 10; writes++) {
      await zk.create(`/${writes}`);
      const ofLog = unsynced().filter((change) => change.includes(join(root, "b")));
      expect(ofLog.filter(isNeeded)).toEqual([]);
    }
    await zk.close();
    await stop();

    expect(unsynced().filter(isNeeded)).toEqual([]);
    expect(renamedUnsynced()).toEqual([]);
  });

  test("of the names that a killed process has left, when the next server starts", async () => {
    const { root, unsynced } = await tracedDirectory();
    const directories = { dataDir: root, dataLogDir: root };
    await (await startMember(directories)).stop();

    // The next server would make promises by this epoch, and a power failure could take it back.
    const epochFile = join(root, "version-2", "acceptedEpoch");
    writeFileSync(`${epochFile}.tmp`, "10", { flush: true });
    renameSync(`${epochFile}.tmp`, epochFile);
    mkdirSync(join(root, "made-by-a-script"));
    await startMember(directories);

    expect(unsynced().filter(isNeeded)).toEqual([]);
  });
});
