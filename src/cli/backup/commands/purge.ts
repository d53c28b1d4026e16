/** `zoetrope purge`, which zkCleanup.sh runs (PurgeTxnLog). */
import { removeOldFiles } from "../../../server/persistence/purge.ts";
import { commandLine, integer, type OptionsOf } from "../../command-line.ts";
import { finished } from "../disk-calls.ts";
import { Refusal } from "../refusal.ts";
import { historyOf, openDirectory } from "./places.ts";

export const purgeCommandLine = commandLine(
  "zoetrope purge",
  "Removes old snapshots, and the logs that only they need, as autopurge does. The server may be running.",
)
  .argument("<directory>", "a server's zoo.cfg or dataDir")
  .requiredOption("-n, --count <n>", "number of snapshots to keep, at least 3", integer(3));

export async function purge(where: string, { count }: OptionsOf<typeof purgeCommandLine>): Promise<number> {
  const { dirs, file } = historyOf(where);
  if (file !== null) throw new Refusal(`${where} is a single file: give its directory.`);
  await using open = openDirectory(dirs);
  await finished(
    removeOldFiles(open.directory.disk, count, ({ data }) => process.stdout.write(`Removing ${data?.["files"]}\n`)),
  );
  return 0;
}
