/**
 * `zoetrope force-new-ensemble CONFIG`: lets a server go on with the voters in its zoo.cfg, without
 * its earlier ones, and without those that have lost their data. It is what `--force-new-cluster`
 * is to etcd.
 */
import { formatZxid } from "../../../../spec/vocabulary.ts";
import { forgetEarlierSettings } from "../../../host/config/membership-files.ts";
import { commandLine } from "../../command-line.ts";
import { stdout } from "../../output.ts";
import { forgetVoters } from "../membership.ts";
import { Refusal } from "../refusal.ts";
import { historyOf, keepingOwner, openDirectory, settingsOf, votersOfConfig } from "./places.ts";
import { lockStoppedServers } from "./running-server.ts";

export const forceNewEnsembleCommandLine = commandLine(
  "zoetrope force-new-ensemble",
  `Use this command when an ensemble has moved to new hosts, or when most of its servers are lost
  for good. A server remembers the voters of its ensemble, and waits for a quorum of them even
  after you have changed its zoo.cfg. This command makes a stopped server forget those voters.
  The server keeps its data, and continues with the voters that its zoo.cfg lists now, or as a
  standalone server.

  The command also ends a wait for servers with data (EMPTY_SERVER). For that, run it on a server
  whose message asks for it. The servers continue from their newest data, which may be none. This
  counts only for the server's next start.

  The earlier voters must never run again with their old configuration. Writes that only they have
  are lost. Sessions continue. Run the command for each remaining server, before you start any.`,
).argument("<config>", "the server's new zoo.cfg, or its dataDir if it has no dataLogDir");

/** Returns the exit code. */
export async function forceNewEnsemble(where: string): Promise<number> {
  const { dirs } = historyOf(where);
  const release = await lockStoppedServers([dirs], "force-new-ensemble");
  try {
    await using open = openDirectory(dirs);
    const problem = await open.directory.replayProblem(settingsOf(where, dirs));
    if (problem !== null) {
      throw new Refusal(
        `${problem} Continue from another server, or see \`zoetrope salvage --help\`.`,
      );
    }

    const configured = votersOfConfig(where) ?? [];
    const hasOtherVoters = configured.length > 1;
    const earlier = await keepingOwner(dirs, () =>
      forgetVoters(open.directory, { hasOtherVoters }),
    );
    forgetEarlierSettings(dirs.snap);

    const forgotten = earlier.every((id) => configured.includes(id))
      ? "This server now needs only the voters in its configuration, and trusts empty ones."
      : `This server no longer waits for a quorum of the servers ${earlier.join(", ")}.`;
    const lastZxid = await open.directory.lastZxid();
    const history =
      lastZxid > 0
        ? `Its history ends at ${formatZxid(lastZxid)}.`
        : "It is empty, and so will its ensemble be, unless a server with data is running.";
    stdout.print(`${forgotten} ${history} ${nextStep(where)}\n`);
    return 0;
  } finally {
    release();
  }
}

function nextStep(where: string): string {
  const voters = votersOfConfig(where);
  if (voters === null) return "Start it with its new configuration.";

  return voters.length === 0
    ? "Start it: it runs as a standalone server."
    : `Start it: it needs a quorum of the servers ${voters.join(", ")}.`;
}
