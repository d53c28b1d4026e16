/**
 * `zoetrope purge`: removes old snapshots and logs. It replaces Apache ZooKeeper's PurgeTxnLog, and
 * is what zkCleanup.sh runs.
 */

import { existsSync, statSync } from "node:fs";
import { resolve } from "node:path";
import type { Logger } from "../../../common/io/environment.ts";
import { readText } from "../../../host/config/load-config.ts";
import { checkLogDirectory } from "../../../host/disk/directory-marks.ts";
import { type DiskDirs, diskDirs } from "../../../host/disk/disk.ts";
import { refuseRenamedFiles } from "../../../host/disk/renamed-files.ts";
import { withRealPaths } from "../../../server/config/operator-advice.ts";
import { parseProperties } from "../../../server/config/properties.ts";
import { removeOldFiles } from "../../../server/persistence/purge.ts";
import { DEFAULT_STORAGE_CONFIG } from "../../../server/persistence/storage-facts.ts";
import { commandLine, integer, type OptionsOf } from "../../command-line.ts";
import { stderr, stdout } from "../../output.ts";
import { runJob } from "../disk-calls.ts";
import { Refusal } from "../refusal.ts";
import { openDirectory, pathsOf } from "./places.ts";

export const purgeCommandLine = commandLine(
  "zoetrope purge",
  "Removes old snapshots, and the logs that only they need, as autopurge does. " +
    "The server may be running.",
)
  .argument("<config>", "the server's zoo.cfg, or the directory of its logs")
  .argument("[snapshots]", "its dataDir, if the logs are in another directory")
  .requiredOption("-n, --count <n>", "number of snapshots to keep, at least 3", integer(3));

/** Keeps the newest `count` snapshots and their logs. Returns the exit code. */
export async function purge(
  config: string,
  snapshots: string | undefined,
  { count }: OptionsOf<typeof purgeCommandLine>,
): Promise<number> {
  const isDirectory = statSync(config, { throwIfNoEntry: false })?.isDirectory() === true;
  const dirs = isDirectory ? diskDirs(snapshots ?? config, config) : dirsIn(config, snapshots);
  for (const path of [dirs.snap, dirs.log]) {
    if (!existsSync(path)) throw new Refusal(`${path} does not exist.`);
  }

  // The snapshots of one server do not tell which logs another one needs.
  if (isDirectory) checkLogDirectory(dirs, "Give the server's dataLogDir, and then its dataDir.");
  refuseRenamedFiles(dirs);

  await using open = openDirectory(dirs);
  const withPaths = (text: string): string => withRealPaths(text, pathsOf(config, dirs));

  // If a server cannot start from these files, the older ones may be all that can be restored.
  const settings = { ...DEFAULT_STORAGE_CONFIG, withoutTree: true };
  const { failure, warnings } = await open.directory.recover({}, settings);
  for (const { message } of warnings) stderr.print(`${withPaths(message)}\n`);
  if (failure !== null) throw new Refusal(`Nothing was removed. ${withPaths(failure.message)}`);

  let hasSkippedFile = false;
  const printFiles: Logger = ({ level, message, data }) => {
    hasSkippedFile ||= level !== "info";
    if (level !== "info") return stderr.print(`${withPaths(message)}\n`);

    for (const file of String(data?.["files"]).split(",")) {
      stdout.print(`Removing ${withPaths(file)}\n`);
    }
  };
  await runJob(removeOldFiles(open.directory.disk, count, printFiles));
  return hasSkippedFile ? 1 : 0;
}

/** The directories that a zoo.cfg names. `snapshots`, if given, must be its dataDir. */
function dirsIn(config: string, snapshots: string | undefined): DiskDirs {
  // Only the directories are read: the other settings may need flags and secrets that only the
  // server has.
  const settings = parseProperties(readText(config, "configuration"));
  const setting = (name: string) => settings.findLast(({ key }) => key === name)?.value.trim();

  const dataDir = setting("dataDir");
  if (!dataDir) throw new Refusal(`${config} does not set dataDir.`);
  if (snapshots !== undefined && resolve(snapshots) !== resolve(dataDir)) {
    throw new Refusal(`${snapshots} is not the dataDir of ${config}, which is ${dataDir}.`);
  }

  return diskDirs(dataDir, setting("dataLogDir") || dataDir);
}
