/** Precautions for commands whose data directory may belong to a server that is still running. */
import { readdirSync, readlinkSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { lockDirectories } from "../../../host/disk/directory-lock.ts";
import type { DiskDirs } from "../../../host/disk/disk.ts";
import { Refusal } from "../refusal.ts";

/**
 * Makes sure that the servers of these directories are stopped, and keeps them from starting.
 * @returns the function that lets them start again
 * @throws Refusal or StartError if one of them runs
 */
export async function lockStoppedServers(
  servers: readonly DiskDirs[],
  purpose: string,
): Promise<() => void> {
  const directories = servers.flatMap(({ snap, log }) => [dirname(snap), dirname(log)]);
  const release = await lockDirectories(directories, { purpose, warn: () => {} });

  try {
    for (const dirs of servers) refuseOpenLog(dirs);
    return release;
  } catch (error) {
    release();
    throw error;
  }
}

/**
 * Makes sure that no other process has one of the logs open. Apache ZooKeeper does not lock its
 * directory, but Linux shows its open files in /proc, if it runs on this machine and this user may
 * see them.
 *
 * @throws Refusal if a log is open
 */
function refuseOpenLog({ log }: DiskDirs): void {
  const prefix = join(realpathSync(log), "log.");
  const otherPids = listOrEmpty(() => readdirSync("/proc")).filter(
    (name) => Number(name) > 0 && Number(name) !== process.pid,
  );

  for (const pid of otherPids) {
    const descriptors = listOrEmpty(() => readdirSync(`/proc/${pid}/fd`));
    const paths = descriptors.flatMap((fd) =>
      listOrEmpty(() => [readlinkSync(`/proc/${pid}/fd/${fd}`)]),
    );
    const open = paths.find((path) => path.startsWith(prefix));
    if (open !== undefined)
      throw new Refusal(
        `Process ${pid} is using the file ${open}, so a server seems to be running on this ` +
          "directory. Stop it first.",
      );
  }
}

/** Ignores errors: there may be no /proc, and a process may have ended or be another user's. */
function listOrEmpty(list: () => string[]): string[] {
  try {
    return list();
  } catch {
    return [];
  }
}
