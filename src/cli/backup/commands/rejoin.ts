/**
 * `zoetrope rejoin CONFIG`: lets a member that cannot go on with its own files take the data of the
 * other servers.
 */
import { loadConfig } from "../../../host/config/load-config.ts";
import { forgetPairing } from "../../../host/disk/directory-marks.ts";
import type { DiskDirs } from "../../../host/disk/disk.ts";
import { hasQuorumWithout } from "../../../server/config/config.ts";
import { asidePrefix } from "../../../server/persistence/set-aside.ts";
import { commandLine } from "../../command-line.ts";
import { stdout } from "../../output.ts";
import { revokeVote, startAfresh } from "../membership.ts";
import { Refusal } from "../refusal.ts";
import { keepingOwner, openDirectory, placeOf, votersOfConfig } from "./places.ts";
import { lockStoppedServers } from "./running-server.ts";

export const rejoinCommandLine = commandLine(
  "zoetrope rejoin",
  `Makes a stopped member of an ensemble replace its own data with the leader's. At its next
  start, the server has no vote. When the other servers have a leader, it renames its snapshots
  and logs to damaged-TIME-…, gets the leader's data, and votes again.

  Writes that only this server has are then no longer served. No file is deleted. Check first that
  the other servers have a leader: servers without a vote cannot elect one. If they find none after
  all, \`zoetrope salvage --from\` can still continue from this server's files.`,
).argument("<config>", "the server's zoo.cfg, or its dataDir if it has no dataLogDir");

/** Returns the exit code. */
export async function rejoin(where: string): Promise<number> {
  const { dirs, areOthersQuorum } = memberAt(where);
  const release = await lockStoppedServers([dirs], "rejoin");

  try {
    await using open = openDirectory(dirs);
    const prefix = asidePrefix(Date.now());
    await keepingOwner(dirs, () =>
      areOthersQuorum ? revokeVote(open.directory) : startAfresh(open.directory, prefix),
    );
    await forgetPairing(dirs);

    stdout.print(
      areOthersQuorum
        ? "Start this server. It keeps its files until the other servers have a leader, " +
            "and then takes that leader's data.\n"
        : `The snapshots and logs of this server are renamed to ${prefix}*. ` +
            "Start it: it takes the data of the other servers.\n",
    );
    return 0;
  } finally {
    release();
  }
}

/** @throws Refusal if no other server can have the data */
function memberAt(where: string): { dirs: DiskDirs; areOthersQuorum: boolean } {
  const { dirs, file } = placeOf(where);
  if (file !== null) throw new Refusal(`${where} is a single file: give the server's zoo.cfg.`);

  // Without a zoo.cfg, only the step that changes no snapshot and no log is taken.
  const voters = votersOfConfig(where);
  if (voters === null) return { dirs, areOthersQuorum: true };

  const { config } = loadConfig(where);
  if (voters.every((id) => id === config.serverId)) {
    throw new Refusal(
      `The server of ${where} is the only voter, so no other server can give it data. ` +
        "`zoetrope cut` shows what its own files still have.",
    );
  }

  return { dirs, areOthersQuorum: hasQuorumWithout(config, config.serverId) };
}
