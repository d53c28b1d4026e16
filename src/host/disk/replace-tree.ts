/**
 * For a restore: writes a tree into the directory of a stopped server, as the beginning of a new
 * history. It runs the job `beginHistory` on the real disk, without a server. The files of the old
 * history remain; they end before the new one.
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
 * @param zxid the first zxid of the new history
 * @throws StorageError if the disk fails
 */
export async function replaceTree(
  config: ServerConfig,
  database: Database,
  zxid: Zxid,
  environment: Environment,
): Promise<void> {
  // The job's effects go straight to the disk, and the disk's results straight back.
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
