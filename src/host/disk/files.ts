/** Small files beside the data and the configuration, and the permissions of copies. */
import { readFileSync, type Stats } from "node:fs";
import { chmod, chown, open, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { codeOf, reason, StartError } from "../start-error.ts";
import { syncDirectory } from "./disk.ts";

/**
 * Replaces a file atomically and durably.
 * @param original the file whose permissions it gets; default: by the umask
 */
export async function replaceFile(
  file: string,
  content: string | Buffer,
  original?: Stats,
): Promise<void> {
  const temporary = `${file}.tmp`;
  // An existing file would keep its permissions, and may be a link.
  await rm(temporary, { force: true });
  const handle = await open(temporary, "wx", original === undefined ? 0o644 : 0o600);
  try {
    await handle.writeFile(content);
    if (original !== undefined) await copyPermissions(original, temporary);
    await handle.sync();
  } finally {
    await handle.close();
  }
  await rename(temporary, file);
  await syncDirectory(dirname(file));
}

/**
 * Gives a file the owner, group and mode of another one, as far as this process may. If the group
 * cannot be kept, the new group and all others get only what everybody had.
 */
export async function copyPermissions({ uid, gid, mode }: Stats, file: string): Promise<void> {
  await chown(file, uid, gid)
    .catch(() => chown(file, -1, gid))
    .catch(() => {});
  const everybody = mode & (mode >> 3) & 0o7;
  await chmod(
    file,
    (await stat(file)).gid === gid ? mode & 0o777 : (mode & 0o700) | (everybody * 0o11),
  );
}

/** @returns null if the file does not exist. @throws StartError if it cannot be read */
export function readIfThere(file: string): string | null {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    if (codeOf(error) === "ENOENT") return null;
    throw new StartError(codeOf(error), `Cannot read ${file}: ${reason(error)}.`, { cause: error });
  }
}
