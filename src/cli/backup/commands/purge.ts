/**
 * `zoetrope purge`: removes old snapshots and logs. It replaces Apache ZooKeeper's PurgeTxnLog, and
 * is what zkCleanup.sh runs.
 */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { Logger } from "../../../common/io/environment.ts";
import { readText } from "../../../host/config/load-config.ts";
import { diskDirs } from "../../../host/disk/disk.ts";
import { withRealPaths } from "../../../server/config/operator-advice.ts";
import { parseProperties } from "../../../server/config/properties.ts";
import { removeOldFiles } from "../../../server/persistence/purge.ts";
import { commandLine, integer, type OptionsOf } from "../../command-line.ts";
import { runJob } from "../disk-calls.ts";
import { Refusal } from "../refusal.ts";
import { openDirectory, pathsOf } from "./places.ts";

export const purgeCommandLine = commandLine(
  "zoetrope purge",
  "Removes old snapshots, and the logs that only they need, as autopurge does. " +
    "The server may be running.",
)
  .argument("<config>", "the server's zoo.cfg")
  .argument("[snapshots]", "its dataDir, which some callers of zkCleanup.sh repeat")
  .requiredOption("-n, --count <n>", "number of snapshots to keep, at least 3", integer(3));

/** Keeps the newest `count` snapshots and their logs. Returns the exit code. */
export async function purge(
  config: string,
  snapshots: string | undefined,
  { count }: OptionsOf<typeof purgeCommandLine>,
): Promise<number> {
  // Only the directories are read: the other settings may need flags and secrets that only the
  // server has.
  const settings = parseProperties(readText(config, "configuration"));
  const setting = (name: string) => settings.findLast(({ key }) => key === name)?.value.trim();

  const dataDir = setting("dataDir");
  if (!dataDir) throw new Refusal(`${config} has no dataDir.`);
  if (snapshots !== undefined && resolve(snapshots) !== resolve(dataDir)) {
    throw new Refusal(`${snapshots} is not the dataDir of ${config}, which is ${dataDir}.`);
  }

  const dirs = diskDirs(dataDir, setting("dataLogDir") || dataDir);
  for (const path of [dirs.snap, dirs.log]) {
    if (!existsSync(path)) throw new Refusal(`${path} does not exist.`);
  }

  await using open = openDirectory(dirs);
  const printFiles: Logger = ({ data }) => {
    for (const file of String(data?.["files"]).split(",")) {
      process.stdout.write(`Removing ${withRealPaths(file, pathsOf(config, dirs))}\n`);
    }
  };
  await runJob(removeOldFiles(open.directory.disk, count, printFiles));
  return 0;
}
