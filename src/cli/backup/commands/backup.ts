/**
 * `zoetrope backup SOURCE TARGET`: keeps a copy of a server's data directory up to date, second by
 * second.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { formatZxid, NO_ZXID } from "../../../../spec/vocabulary.ts";
import type { Logger } from "../../../common/io/environment.ts";
import { lockDirectories } from "../../../host/disk/directory-lock.ts";
import { markAsBackup } from "../../../host/disk/directory-marks.ts";
import type { DiskDirs } from "../../../host/disk/disk.ts";
import { refuseRenamedFiles } from "../../../host/disk/renamed-files.ts";
import { createProcessLogger } from "../../../host/logging/logger.ts";
import { purge } from "../../../server/persistence/purge.ts";
import { commandLine, type OptionsOf } from "../../command-line.ts";
import { endProgress } from "../../progress-line.ts";
import { handleSignals } from "../../signals.ts";
import { Backup, type PassResult } from "../backup.ts";
import { runJob } from "../disk-calls.ts";
import { DiskRefusal, Refusal } from "../refusal.ts";
import {
  asideDirs,
  historyOf,
  makePrivate,
  NoData,
  type OpenDirectory,
  openDirectory,
} from "./places.ts";

export const backupCommandLine = commandLine(
  "zoetrope backup",
  `Copies a server's snapshots and logs every second until it is stopped; the server can be running.
  Only its owner can read the copy. After an interruption, run the command again to continue, also
  with another server of the same ensemble as the source.`,
)
  .argument("<source>", "a zoo.cfg or a data directory, of this server or Apache ZooKeeper's")
  .argument("<target>", "the directory to which the copy is written")
  .option("--once", "copy the current data, then exit")
  .option(
    "--keep <n>",
    "keep the newest n snapshots and the logs after them, remove the rest " +
      "(default: keep everything)",
  );

const PASS_INTERVAL_MS = 1000;

/** The first and the last pass are checked too. */
const PASSES_PER_CHECK = 60;

/** Copies until SIGTERM or SIGINT, or only once with `--once`. Returns the exit code. */
export async function backup(
  source: string,
  target: string,
  options: OptionsOf<typeof backupCommandLine>,
): Promise<number> {
  const { once = false } = options;
  const keep = options.keep === undefined ? null : Number(options.keep);
  if (keep !== null && !(Number.isInteger(keep) && keep > 0)) {
    throw new Refusal(`--keep must be a number of snapshots, at least 1, not ${options.keep}.`);
  }

  const processLogger = createProcessLogger();
  const logger: Logger = (message) => {
    endProgress();
    processLogger(message);
  };

  const stopped = new AbortController();
  handleSignals({
    stop: () => stopped.abort(),
    ignored: (signal) => logger({ level: "info", message: `${signal} is ignored.` }),
  });

  const sourceDirs = await waitForFiles(source, { once, signal: stopped.signal, logger });
  if (sourceDirs === null) return 0;

  const targetDirs = makePrivate(target);
  refuseRenamedFiles(targetDirs);
  const release = await lockDirectories([target], {
    purpose: `backup of ${source}`,
    warn: (message) => logger({ level: "warn", message }),
  });
  await using original = openDirectory(sourceDirs);
  await using copy = openDirectory(targetDirs);
  const setAside: OpenDirectory[] = [];

  try {
    // Only a new copy is marked as a backup: a mistyped target may belong to a stopped server.
    if ((await copy.directory.snapshots()).length === 0) await markAsBackup(targetDirs);

    const copier = new Backup({
      source: original.directory,
      target: copy.directory,
      aside: (zxid) => {
        const aside = openDirectory(asideDirs(target, zxid));
        setAside.push(aside);
        return aside.directory;
      },
      logger,
    });

    for (let passes = 0; ; passes++) {
      // One more pass follows the request to stop, so that the copy is complete up to that moment.
      const isLastPass = once || stopped.signal.aborted;

      try {
        const { problems, ...result } =
          isLastPass || passes % PASSES_PER_CHECK === 0
            ? await copier.checkedPass({ isLast: isLastPass })
            : { ...(await copier.pass()), problems: [] };

        // A running backup goes on, because the source's next snapshot may close the gap.
        for (const problem of problems) {
          const message = `The backup of ${source} is incomplete. ${problem}`;
          logger({ level: "error", message, data: { code: "COPY_INCOMPLETE" } });
        }
        if (problems.length > 0) {
          if (isLastPass) return 1;
        } else if (passes === 0 || result.snapshots.length > 0) {
          logger({ level: "info", message: "Copied.", data: summaryOf(result) });
        }
        if (keep !== null && result.snapshots.length > 0) {
          await runJob(purge(copy.directory.disk, keep, logger));
        }
      } catch (error) {
        // The next pass may succeed: the server may have removed a file while it was read, or the
        // disk may have free space again.
        if (isLastPass || !(error instanceof DiskRefusal)) throw error;
        logger({ level: "warn", message: error.message });
      }

      endProgress();
      if (isLastPass) return 0;
      await sleepUnlessAborted(PASS_INTERVAL_MS, stopped.signal);
    }
  } finally {
    for (const aside of setAside) await aside[Symbol.asyncDispose]();
    release();
  }
}

/**
 * Waits until the server has files, if it was never started.
 *
 * @returns null if the command was stopped before that
 */
async function waitForFiles(
  source: string,
  { once, signal, logger }: { once: boolean; signal: AbortSignal; logger: Logger },
): Promise<DiskDirs | null> {
  for (let isFirstAttempt = true; !signal.aborted; isFirstAttempt = false) {
    try {
      return historyOf(source).dirs;
    } catch (error) {
      if (once || !(error instanceof NoData)) throw error;
      if (isFirstAttempt) {
        logger({
          level: "info",
          message: `${error.message} The copy starts as soon as there is data.`,
        });
      }
    }

    await sleepUnlessAborted(PASS_INTERVAL_MS, signal);
  }
  return null;
}

function sleepUnlessAborted(ms: number, signal: AbortSignal): Promise<void> {
  return sleep(ms, undefined, { signal }).catch(() => {});
}

function summaryOf({ txns, snapshots, lastZxid }: PassResult): Record<string, unknown> {
  return { txns, snapshots, lastZxid: lastZxid === NO_ZXID ? null : formatZxid(lastZxid) };
}
