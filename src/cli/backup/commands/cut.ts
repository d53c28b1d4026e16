/**
 * `zoetrope cut DIRECTORY`: shows where a server's logs are damaged. With `--after`, it removes the
 * damaged end of a standalone server's history and keeps a copy of it.
 */
import { SNAPSHOT_AHEAD_OF_LOG } from "../../../../spec/storage/recovery-setup.ts";
import { formatZxid, NO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { environment } from "../../../host/environment.ts";
import {
  adviceForSnapshotAhead,
  commandFor,
  type ServerPaths,
  withRealPaths,
} from "../../../server/config/operator-advice.ts";
import type { StorageConfig } from "../../../server/persistence/storage-facts.ts";
import { commandLine, type OptionsOf } from "../../command-line.ts";
import { stdout } from "../../output.ts";
import { cutHistory } from "../cut.ts";
import { txnsAfter } from "../damage.ts";
import type { DataDirectory } from "../data-directory.ts";
import { Refusal } from "../refusal.ts";
import { type Verdict, verdictWhileRunning } from "../trial-recovery.ts";
import {
  asideDirs,
  historyOf,
  keepingOwner,
  openDirectory,
  pathsOf,
  settingsOf,
} from "./places.ts";
import { lockStoppedServers } from "./running-server.ts";

export const cutCommandLine = commandLine(
  "zoetrope cut",
  `For a server that does not start because its transaction log is corrupt. Shows where the
  corruption is, and which transactions would be lost if the log were truncated there. Without
  --after, nothing is changed.

  --after is rejected for a member of an ensemble, because a member repairs itself from the other
  servers.`,
)
  .argument("<directory>")
  .option(
    "--after <zxid>",
    "remove everything after this transaction; the original files are kept in " +
      "DIRECTORY/set-aside-after-ZXID. Stop the server first. As after a restore, all sessions " +
      "end and a new epoch begins",
  );

/** Returns the exit code: 1 if damage was found and not removed, otherwise 0. */
export async function cut(
  where: string,
  options: OptionsOf<typeof cutCommandLine>,
): Promise<number> {
  const { dirs } = historyOf(where);
  await using open = openDirectory(dirs);
  const { directory } = open;
  const config = settingsOf(where, dirs);
  const paths = pathsOf(where, dirs);
  if (options.after === undefined) return await showDamage(directory, config, paths);

  if (!/^0x[0-9a-f]+$/i.test(options.after)) {
    throw new Refusal(`--after must be a zxid, such as 0x500000012, not ${options.after}.`);
  }
  const after = Number(options.after) as Zxid;

  if (config.epochFiles) {
    throw new Refusal(
      `${where} belongs to a member of an ensemble ` +
        "(for a standalone server, give its zoo.cfg). A member repairs itself from the other " +
        `servers. If it does not start, run: ${commandFor(paths, "rejoin")}`,
    );
  }

  const release = await lockStoppedServers([dirs], "cut");
  try {
    const aside = asideDirs(dirs.data, after);
    await using kept = openDirectory(aside);

    const { firstZxid, files } = await keepingOwner(dirs, () =>
      cutHistory({ directory, after, aside: kept.directory, environment }),
    );
    const copies =
      files.length === 0
        ? ""
        : ` The original files (${files.join(", ")}) are kept in ${aside.data}.`;
    stdout.print(
      `The log was truncated. The server will start with the znodes as of ${formatZxid(after)}, ` +
        `under the new zxid ${formatZxid(firstZxid)}. All sessions have ended.${copies}\n`,
    );
    return 0;
  } finally {
    release();
  }
}

/** Prints whether the directory is damaged, and returns the exit code. */
async function showDamage(
  directory: DataDirectory,
  config: StorageConfig,
  paths: ServerPaths,
): Promise<number> {
  const verdict = await verdictWhileRunning(directory, config);
  if (verdict.grows) {
    stdout.print(
      `A server is writing to ${paths.dataDir}: the end of its log is not complete yet. ` +
        "Stop the server to check the whole history.\n",
    );
    return 0;
  }

  if (verdict.failure !== null) {
    const isEnsembleMember = config.epochFiles;
    const text = await damageText(directory, verdict, { paths, isEnsembleMember });
    stdout.print(withRealPaths(text, paths));
    return 1;
  }

  for (const { message } of verdict.warnings) stdout.print(`${withRealPaths(message, paths)}\n`);
  const end = config.epochFiles
    ? ` The history is complete up to ${formatZxid(verdict.reach)}.`
    : "";
  const isCorrupt = verdict.warnings.some(
    ({ level, data }) => level === "error" || data?.["code"] === "SNAPSHOT_SKIPPED",
  );
  const summary = isCorrupt ? "No cut is needed." : "No corruption was found.";
  stdout.print(`${summary}${end}\n`);
  return 0;
}

/** Says what is damaged, which txns a cut would lose, and what the operator can do. */
async function damageText(
  directory: DataDirectory,
  { reach, failure, warnings }: Verdict,
  { paths, isEnsembleMember }: { paths: ServerPaths; isEnsembleMember: boolean },
): Promise<string> {
  const skipped = warnings.filter(({ data }) => data?.["code"] === "SNAPSHOT_SKIPPED");
  const damage = [...skipped, failure!].map(({ message }) => message).join("\n");
  if (reach === NO_ZXID) {
    const remedy = isEnsembleMember
      ? "This server repairs itself if a quorum of the others is intact."
      : "Put the snapshot back from a backup.";
    return `${damage} Without a snapshot, the logs are of no use. ${remedy}\n`;
  }

  if (failure?.code === SNAPSHOT_AHEAD_OF_LOG && !isEnsembleMember) {
    return `${damage} ${adviceForSnapshotAhead(paths)}\n`;
  }

  const unreachable = await txnsAfter(directory, reach);
  const lost =
    unreachable === null
      ? "There is no complete transaction after that point."
      : `After that point there are ${unreachable.count} complete transactions, ` +
        `${formatZxid(unreachable.first)} to ${formatZxid(unreachable.last)}, ` +
        `from ${new Date(unreachable.fromMs).toISOString()} to ` +
        `${new Date(unreachable.toMs).toISOString()}: they would be lost.`;

  const advice = isEnsembleMember
    ? "This server repairs itself if a quorum of the others is intact. " +
      "If not, stop all servers, and give all their directories to: zoetrope salvage"
    : "To continue without the later transactions, run: " +
      commandFor(paths, `cut --after ${formatZxid(reach)}`);
  return `${damage} The history is complete up to ${formatZxid(reach)}. ${lost}\n${advice}\n`;
}
