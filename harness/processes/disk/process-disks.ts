/**
 * Disk faults for real server processes. strace delays or fails their writes and syncs, and records
 * which writes a power failure may undo. For a full disk, one server keeps its data on a small
 * tmpfs.
 */
import * as fs from "node:fs";
import { join } from "node:path";
import { execaSync } from "execa";
import type { Random } from "../../../src/testing/random.ts";
import type { ServerProcess } from "../server-process.ts";
import type { System } from "../system.ts";
import type { DataFiles, Disks, Facility, Heal } from "../testbed.ts";
import { fillDisk, freeDisk } from "./fill-disk.ts";
import { attachingLacks, injectIntoSyncs, killTraced, straceLacks, traceWrites } from "./strace.ts";
import { type UnsyncedWrite, unsyncedWrites } from "./unsynced.ts";

/** Size of the file system that contains one server's data. */
const SMALL_DISK = "64m";

/** Returns a sentence that says why real processes cannot have this facility; null if they can. */
export function processesLack(facility: Facility, { kind, isWrapped }: System): string | null {
  switch (facility) {
    case "failing syncs":
      return isWrapped ? "the id of the server's own process is not known" : attachingLacks();
    case "power failures":
      return kind === "zoetrope"
        ? straceLacks()
        : "lost writes can be simulated only for a server that writes its log " +
            "with pwrite, as Zoetrope does";
    case "a small disk":
      if (process.platform !== "linux")
        return "a small file system needs tmpfs, which only Linux has";
      return process.getuid?.() === 0 ? null : "only root can mount a small file system";
    case "clocks":
      return "only the simulator can change the rate of a clock";
  }
}

export class ProcessDisks implements Disks {
  readonly small: ServerProcess[] = [];
  readonly #servers: readonly ServerProcess[];

  /** Must be created before the servers start for the first time. */
  constructor(servers: readonly ServerProcess[], facilities: readonly Facility[], random: Random) {
    this.#servers = servers;
    if (facilities.includes("power failures")) {
      for (const server of servers) {
        server.wrap = (launch) => traceWrites(launch, writeTraceOf(server));
      }
    }

    if (!facilities.includes("a small disk")) return;

    const server = random.pick(servers);
    fs.mkdirSync(server.filesDir, { recursive: true });
    execaSync("mount", [
      "-t",
      "tmpfs",
      "-o",
      `size=${SMALL_DISK}`,
      "zoetrope-faults",
      server.filesDir,
    ]);
    this.small.push(server);
  }

  /** To be called after the servers have ended for the last time. */
  cleanUp(): void {
    for (const server of this.#servers) fs.rmSync(writeTraceOf(server), { force: true });

    for (const { filesDir } of this.small.splice(0)) {
      // The files are copied to the run folder before the file system is removed.
      const copy = `${filesDir}.copy`;
      freeDisk(filesDir);
      fs.cpSync(filesDir, copy, { recursive: true });
      execaSync("umount", [filesDir], { reject: false });
      fs.rmSync(filesDir, { recursive: true, force: true });
      fs.renameSync(copy, filesDir);
    }
  }

  async slow(server: ServerProcess, delayMs: number): Promise<Heal> {
    return (await injectIntoSyncs(server, `delay_enter=${Math.round(delayMs * 1000)}`)).heal;
  }

  async fail(server: ServerProcess): Promise<Heal> {
    return (await injectIntoSyncs(server, "error=EIO")).heal;
  }

  fill({ filesDir }: ServerProcess): Heal {
    fillDisk(filesDir);
    return () => freeDisk(filesDir);
  }

  /**
   * Kills the server. A random prefix of its unsynced writes and a part of the next write survive;
   * the rest is overwritten with zeros.
   */
  async cutPower(server: ServerProcess, random: Random): Promise<string> {
    await killTraced(server);
    const traceFile = writeTraceOf(server);
    const trace = fs.existsSync(traceFile) ? fs.readFileSync(traceFile, "latin1") : "";
    const writes = unsyncedWrites(trace).filter(
      ({ file }) => file.startsWith(server.filesDir) && fs.existsSync(file),
    );

    // The restarted server gets a new trace.
    fs.writeFileSync(traceFile, "");

    const kept = random.int(0, writes.length);
    let lost = 0;
    for (const [index, write] of writes.entries()) {
      if (index < kept) continue;
      const survives = index === kept ? random.int(0, write.length) : 0;
      blank(write, survives);
      lost += write.length - survives;
    }

    const unsynced = writes.reduce((sum, { length }) => sum + length, 0);
    return (
      `server ${server.id} loses ${lost} of ${unsynced} bytes that were not synced ` +
      `(${writes.length} writes)`
    );
  }

  files({ filesDir, directory }: ServerProcess): DataFiles {
    fs.mkdirSync(filesDir, { recursive: true });
    return {
      names: () => fs.readdirSync(filesDir),
      read: (name) => fs.readFileSync(join(filesDir, name)),
      write: (name, bytes) => fs.writeFileSync(join(filesDir, name), bytes),
      remove: (name) => fs.rmSync(join(filesDir, name)),
      keep: (names) => {
        const copies = fs.readdirSync(directory).filter((name) => name.startsWith("before-"));
        const folder = join(directory, `before-${copies.length + 1}`, "version-2");
        fs.mkdirSync(folder, { recursive: true });
        for (const name of names) fs.copyFileSync(join(filesDir, name), join(folder, name));
      },
    };
  }
}

/** The file in which strace records the server's writes and syncs. */
function writeTraceOf({ directory }: ServerProcess): string {
  return join(directory, "writes.strace");
}

/** Overwrites a write with zeros, except for its first `survives` bytes. */
function blank({ file, offset, length }: UnsyncedWrite, survives: number): void {
  const descriptor = fs.openSync(file, "r+");
  try {
    fs.writeSync(
      descriptor,
      Buffer.alloc(length - survives),
      0,
      length - survives,
      offset + survives,
    );
  } finally {
    fs.closeSync(descriptor);
  }
}
