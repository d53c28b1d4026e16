/**
 * `zoetrope backup SOURCE TARGET`: keeps a copy of a server's data directory up to date, second by
 * second.
 */
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { formatZxid, NO_ZXID } from "../../../../spec/vocabulary.ts";
import type { Logger } from "../../../common/io/environment.ts";
import { lockDirectories } from "../../../host/disk/directory-lock.ts";
import { markAsBackup } from "../../../host/disk/directory-marks.ts";
import type { DiskDirs } from "../../../host/disk/disk.ts";
import { createProcessLogger } from "../../../host/logging/logger.ts";
import { purge } from "../../../server/persistence/purge.ts";
import { commandLine, type OptionsOf } from "../../command-line.ts";
import { Backup, type PassResult } from "../backup.ts";
import { finished } from "../disk-calls.ts";
import { DiskRefusal, Refusal } from "../refusal.ts";
import { asideDirs, historyOf, makePrivate, type OpenDirectory, openDirectory } from "./places.ts";

export const backupCommandLine = commandLine(
  "zoetrope backup",
  `Copies a server's snapshots and logs every second until it is stopped; the server can be running. Only its owner can
  read the copy. After an interruption, run the command again to continue, also with another server of the same ensemble
  as the source.`,
)
  .argument("<source>", "a zoo.cfg or a data directory, of this server or Apache ZooKeeper's")
  .argument("<target>", "a directory for the copy")
  .option("--once", "copy the current data, then exit")
  .option(
    "--keep <n>",
    "keep the newest n snapshots and the logs after them, remove the rest (default: " +
      "keep everything)",
  );

const EVERY_MS = 1000;

export async function backup(
  source: string,
  target: string,
  options: OptionsOf<typeof backupCommandLine>,
): Promise<number> {
  const { once = false } = options;
  const keep = options.keep === undefined ? null : Number(options.keep);
  if (keep !== null && !(Number.isInteger(keep) && keep > 0)) {
    throw new Refusal(`--keep is a number of snapshots, not ${options.keep}.`);
  }
  const logger = createProcessLogger();
  const stopped = new AbortController();
  const stop = (): void => stopped.abort();
  process.on("SIGTERM", stop).on("SIGINT", stop);
  const from = await waitForFiles(source, once, stopped.signal, logger);
  if (from === null) return 0;
  const to = makePrivate(target);
  const release = await lockDirectories([target], {
    purpose: `backup of ${source}`,
    warn: (message) => logger({ level: "warn", message }),
  });
  await using original = openDirectory(from);
  await using copy = openDirectory(to);
  const setAside: OpenDirectory[] = [];
  try {
    // A wrong TARGET may be the directory of a stopped server.
    if ((await copy.directory.snapshots()).length === 0) await markAsBackup(to);
    const running = new Backup({
      source: original.directory,
      target: copy.directory,
      aside: (zxid) => {
        const aside = openDirectory(asideDirs(target, zxid));
        setAside.push(aside);
        return aside.directory;
      },
      logger,
    });
    for (let first = true; ; first = false) {
      // Copies once more after the request to stop, so that the copy is complete up to that moment.
      const last = once || stopped.signal.aborted;
      try {
        const result = await running.pass();
        if (first || result.snapshots.length > 0) {
          logger({ level: "info", message: "Copied.", data: summaryOf(result) });
        }
        if (keep !== null && result.snapshots.length > 0) {
          await finished(purge(copy.directory.disk, keep, logger));
        }
      } catch (error) {
        // The server may have removed a file while it was read, or the disk may have free space
        // again later.
        if (last || !(error instanceof DiskRefusal)) throw error;
        logger({ level: "warn", message: error.message });
      }
      if (last) return 0;
      await delay(EVERY_MS, stopped.signal);
    }
  } finally {
    for (const aside of setAside) await aside[Symbol.asyncDispose]();
    release();
  }
}

/**
 * Waits until the server has files, if it was never started.
 * @returns null if the command was stopped before that
 */
async function waitForFiles(
  source: string,
  once: boolean,
  ended: AbortSignal,
  logger: Logger,
): Promise<DiskDirs | null> {
  for (let first = true; !ended.aborted; first = false) {
    try {
      return historyOf(source).dirs;
    } catch (error) {
      if (once || !existsSync(source) || !(error instanceof Refusal)) throw error;
      if (first) {
        logger({
          level: "info",
          message: `${error.message} The copy starts as soon as there is data.`,
        });
      }
    }
    await delay(EVERY_MS, ended);
  }
  return null;
}

function delay(ms: number, signal: AbortSignal): Promise<void> {
  return sleep(ms, undefined, { signal }).catch(() => {});
}

function summaryOf({ txns, snapshots, lastZxid }: PassResult): Record<string, unknown> {
  return { txns, snapshots, lastZxid: lastZxid === NO_ZXID ? null : formatZxid(lastZxid) };
}
