/** Checks the zoo.cfg and the data directory of a server that another program will take over. */
import { formatZxid } from "../../../spec/vocabulary.ts";
import { loadConfig, prepareDirectories, startFailure } from "../../host/config/load-config.ts";
import { historyOf, openDirectory } from "../backup/commands/places.ts";
import { Refusal } from "../backup/refusal.ts";
import type { Software } from "./survey.ts";

export interface FilesCheck {
  /** The server's `myid`; null if the configuration cannot be used. */
  readonly id: number | null;
  /** Sentences about what prevents the change. */
  readonly problems: readonly string[];
  /** Sentences about what will differ. */
  readonly remarks: readonly string[];
}

/** `to`: what will run with these files. */
export async function checkFiles(file: string, to: Software): Promise<FilesCheck> {
  let parsed: ReturnType<typeof loadConfig>;
  try {
    parsed = loadConfig(file);
  } catch (error) {
    const reason = startFailure(error);
    if (reason === null) throw error;
    return { id: null, problems: [`Zoetrope does not start with this configuration. ${reason}`], remarks: [] };
  }
  const { config, warnings } = parsed;
  // Apache's servers accept all that ours do, and ignore the rest.
  const remarks = to === "Zoetrope" ? [...warnings] : [];
  try {
    const { dirs } = historyOf(file);
    prepareDirectories(config);
    await using open = openDirectory(dirs);
    // As at a start, all of it is loaded.
    const { zxid, remarks: ignored } = await open.directory.treeAt(null);
    remarks.push(...ignored.map(({ message }) => message));
    remarks.push(`The data in ${config.dataDir} is complete, up to transaction ${formatZxid(zxid)}.`);
    return { id: config.serverId, problems: [], remarks };
  } catch (error) {
    const reason = error instanceof Refusal ? error.message : startFailure(error);
    if (reason === null) throw error;
    return { id: config.serverId, problems: [`The data cannot be used. ${reason}`], remarks };
  }
}
