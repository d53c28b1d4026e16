/**
 * `zoetrope force-new-ensemble CONFIG`: lets a server go on with the voters in its zoo.cfg, without
 * a quorum of its earlier ones. It is what `--force-new-cluster` is to etcd.
 */
import { formatZxid } from "../../../../spec/vocabulary.ts";
import { forgetEarlierSettings } from "../../../host/config/membership-files.ts";
import { commandLine } from "../../command-line.ts";
import { stdout } from "../../output.ts";
import { forgetVoters } from "../membership.ts";
import { Refusal } from "../refusal.ts";
import { historyOf, keepingOwner, openDirectory, votersOfConfig } from "./places.ts";
import { lockStoppedServers } from "./running-server.ts";

export const forceNewEnsembleCommandLine = commandLine(
  "zoetrope force-new-ensemble",
  `Use this command when an ensemble has moved to new hosts, or when most of its servers are lost
  for good. A server remembers the voters of its ensemble, and waits for a quorum of them even
  after you have changed its zoo.cfg. This command makes a stopped server forget those voters.
  The server keeps its data, and continues with the voters that its zoo.cfg lists now, or as a
  standalone server.

  The earlier voters must never run again with their old configuration. Writes that only they have
  are lost. Sessions continue. Run the command for each remaining server, before you start any.`,
).argument("<config>", "the server's new zoo.cfg, or its dataDir if it has no dataLogDir");

/** Returns the exit code. */
export async function forceNewEnsemble(where: string): Promise<number> {
  const { dirs, file } = historyOf(where);
  if (file !== null) throw new Refusal(`${where} is a single file: give the server's zoo.cfg.`);

  const release = await lockStoppedServers([dirs], "force-new-ensemble");
  try {
    await using open = openDirectory(dirs);
    const earlier = await keepingOwner(dirs, () => forgetVoters(open.directory));
    forgetEarlierSettings(dirs.snap);
    const last = formatZxid(await open.directory.lastZxid());

    const configured = votersOfConfig(where) ?? [];
    const forgotten = earlier.every((id) => configured.includes(id))
      ? "This server now needs only the voters in its configuration, and trusts empty ones."
      : `This server no longer waits for a quorum of the servers ${earlier.join(", ")}.`;
    stdout.print(`${forgotten} Its history ends at ${last}. ${nextStep(where)}\n`);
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
