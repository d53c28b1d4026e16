/**
 * Replaces the tree in the directory of a stopped server. The files of the old history remain; they
 * end before the new one.
 */
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { Environment } from "../../common/io/environment.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import { DiskClient } from "../../server/persistence/disk-client.ts";
import { run } from "../../server/persistence/job.ts";
import { beginHistory } from "../../server/persistence/new-history.ts";
import type { Database } from "../../server/tree/database.ts";
import { diskDirs, NodeDisk } from "./disk.ts";

/**
 * @param zxid the beginning of the new history.
 * @throws Error if the disk fails; the old history then stays valid
 */
export async function replaceTree(
  config: ServerConfig,
  database: Database,
  zxid: Zxid,
  environment: Environment,
): Promise<void> {
  const disk: DiskClient = new DiskClient(() => ({ push: (effect) => files.perform(effect) }), {
    logger: () => {},
    environment,
  });
  const files = new NodeDisk(diskDirs(config.dataDir, config.dataLogDir), (input) =>
    disk.input(input),
  );
  try {
    await new Promise<void>((resolve, reject) =>
      run(beginHistory({ disk, database, zxid, environment }), resolve, reject),
    );
  } finally {
    await files.close();
  }
}
