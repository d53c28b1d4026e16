/**
 * Lists the directories of a server. A file that a listing overlooks looks like a file that never
 * existed, so whatever the listing does not understand is an error.
 */
import { readdir, readlink, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { ListedFile } from "../../common/io/disk-io.ts";
import { hasTooHighZxid, isEssential } from "../../server/persistence/file-names.ts";

/**
 * The files in a directory. A symbolic link counts as the file that it leads to.
 * @throws an error with the code EINVAL if a log, a snapshot or an epoch file is something else,
 * or has a zxid that Zoetrope cannot represent
 */
export async function listFiles(directory: string): Promise<ListedFile[]> {
  const files: ListedFile[] = [];
  const hasBirthTimes = await tellsBirthTimes(directory);

  for (const name of await readdir(directory)) {
    const path = join(directory, name);
    if (hasTooHighZxid(name)) throw tooHighZxid(path);

    const stats = await stat(path).catch((error: unknown) => {
      if (isEssential(name) && !isErrno(error, "ENOENT")) throw error;
      return null;
    });

    if (stats?.isFile()) {
      files.push({
        name,
        size: stats.size,
        createdMs: hasBirthTimes ? Math.max(0, Math.floor(stats.birthtimeMs)) : 0,
        modifiedMs: Math.floor(stats.mtimeMs),
        changedMs: Math.floor(stats.ctimeMs),
      });
    } else if (isEssential(name)) {
      await refuseUnlessRemoved(path, { exists: stats !== null });
    }
  }

  return files;
}

/**
 * Where Linux has no `statx`, or a sandbox forbids it, libuv reports the time of the last change as
 * the time of birth (`uv__to_stat`). The two are also equal for a new file, but hardly for both a
 * directory and its parent, in which the server's other files were created.
 */
async function tellsBirthTimes(directory: string): Promise<boolean> {
  for (const path of [directory, dirname(directory)]) {
    const stats = await stat(path).catch(() => null);
    if (stats !== null && stats.birthtimeMs !== stats.ctimeMs) return true;
  }
  return false;
}

function tooHighZxid(path: string): Error {
  const message =
    `The zxid in the name of ${path} is higher than Zoetrope supports (2^53 - 1). Start Apache ` +
    "ZooKeeper on these files, and copy the znodes from it to a new ensemble. If the file does " +
    "not belong to your data, move it away";
  return Object.assign(new Error(message), { code: "EINVAL" });
}

/** A name without a file is harmless only if a purge has just removed it. */
async function refuseUnlessRemoved(path: string, { exists }: { exists: boolean }): Promise<void> {
  const target = await readlink(path).catch(() => null);
  if (!exists && target === null) return;

  const message = exists
    ? `${path} is not a regular file. Replace it with the data file of that name`
    : `${path} is a link to ${target}, which does not exist. Mount its volume, or put it back`;
  throw Object.assign(new Error(message), { code: "EINVAL" });
}

/** Whether a call of node:fs has failed with this code, such as ENOENT. */
export function isErrno(error: unknown, code: string): boolean {
  return (error as NodeJS.ErrnoException).code === code;
}
