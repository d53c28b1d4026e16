/**
 * Finds logs and snapshots that were renamed or compressed, such as `log.fe.gz` or `log.fe (1)`.
 * Recovery would overlook them, and the remaining files look like an earlier, complete history.
 *
 * This is checked before a server or a command begins, and not in each listing, so that a copy of a
 * file does not stop a running server.
 */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { NO_ZXID } from "../../../spec/vocabulary.ts";
import {
  hasImpossibleZxid,
  isEssential,
  logsOf,
  type StoredFile,
  snapshotsOf,
} from "../../server/persistence/file-names.ts";
import { StartError } from "../start-error.ts";
import type { DiskDirs } from "./disk.ts";

/** A kind and a zxid, with anything around them. Browsers insert a number before the dot. */
const WITH_ZXID = /(?<![a-z])(log|snapshot)(?![a-z])[^.]*[._]([0-9a-f]{1,16})(?![a-z0-9])/i;

const ARCHIVE = /^(log|snapshot)s?\b.*\.(tar|tgz|zip|7z)\b/i;

/** Files that a server or a command has set aside or left unfinished, and the metadata of macOS. */
const NO_HISTORY = /^(damaged-|replaced-|torn-|\._)|^snapshot\b.*\.tmp$/;

/** @throws StartError if such a file may have txns that the other files lack */
export function refuseRenamedFiles(dirs: DiskDirs): void {
  // Recovery needs nothing before the newest snapshot and the log that continues it.
  const snapshot = snapshotsOf(filesIn(dirs.snap))[0]?.zxid ?? NO_ZXID;
  const log = logsOf(filesIn(dirs.log)).findLast(({ zxid }) => zxid <= snapshot + 1)?.zxid ?? 0;

  for (const directory of new Set([dirs.snap, dirs.log])) {
    for (const { name } of filesIn(directory)) {
      if (isEssential(name) || hasImpossibleZxid(name) || NO_HISTORY.test(name)) continue;

      const [, kind, hex = ""] = WITH_ZXID.exec(name) ?? [];
      const zxid = Number.parseInt(hex, 16);
      const isNeeded = kind?.toLowerCase() === "log" ? zxid >= log : zxid > snapshot;
      if (!isNeeded && !ARCHIVE.test(name)) continue;

      throw new StartError(
        "RENAMED_FILE",
        `${join(directory, name)} looks like a renamed or compressed log or snapshot, and would ` +
          "not be read. Unpack it, or give it its original name. If it is not a part of the " +
          "data, move it out of that directory.",
      );
    }
  }
}

/** The sizes are not needed here. */
export function filesIn(directory: string): StoredFile[] {
  const names = existsSync(directory) ? readdirSync(directory) : [];
  return names.map((name) => ({ name, size: 0 }));
}
