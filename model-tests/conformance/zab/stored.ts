/**
 * Reads the data directory of the server that the check `zab` tests. The result is what the
 * server would find in its files if it were killed now.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseSnapshot } from "../../../linearizability/checker/zxid-check/logs/parse-snapshot.ts";
import {
  entryAt,
  logOfFiles,
} from "../../../linearizability/checker/zxid-check/logs/server-log.ts";
import { OperatingError } from "../../../src/common/errors.ts";
import { parseSnapshotName } from "../../../src/server/persistence/file-names.ts";
import { Database } from "../../../src/server/tree/database.ts";

export interface Stored {
  readonly currentEpoch: number;
  readonly acceptedEpoch: number;

  /** The zxid of the newest snapshot that is complete; 0 if there is none. */
  readonly snapshotZxid: number;

  /** The zxids of all txns in the logs. */
  readonly logged: Float64Array;

  /** The txns in the logs after that snapshot. */
  readonly txns: readonly { readonly zxid: number; readonly entry: Buffer }[];
}

/**
 * The server may go on writing meanwhile. So a file that relies on another is read before that
 * other one: first the epochs, then the logs, then the snapshots.
 */
export function readStored(folder: string): Stored {
  const read = (name: string): Buffer => {
    try {
      return readFileSync(join(folder, name));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
      return Buffer.alloc(0);
    }
  };
  const list = () =>
    (existsSync(folder) ? readdirSync(folder) : []).map((name) => ({ name, size: 1 }));
  const epoch = (name: string) => Number.parseInt(String(read(name)), 10) || 0;

  const currentEpoch = epoch("currentEpoch");
  const acceptedEpoch = epoch("acceptedEpoch");

  const logs = list().filter(({ name }) => name.startsWith("log."));
  const log = logOfFiles(
    0,
    "",
    logs.map((file) => ({ ...file, read: () => read(file.name) })),
  );

  const snapshots = list()
    .flatMap((file) => parseSnapshotName(file) ?? [])
    .sort((a, b) => b.zxid - a.zxid);
  const snapshotZxid = snapshots.find(({ name }) => isComplete(read(name)))?.zxid ?? 0;

  const txns = [...log.zxids].flatMap((zxid, at) =>
    zxid > snapshotZxid ? { zxid, entry: entryAt(log, at) } : [],
  );
  return { currentEpoch, acceptedEpoch, snapshotZxid, logged: log.zxids, txns };
}

function isComplete(snapshot: Buffer): boolean {
  try {
    parseSnapshot(snapshot, new Database());
    return true;
  } catch (error) {
    if (error instanceof OperatingError) return false;
    throw error;
  }
}
