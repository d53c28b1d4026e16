/**
 * Helpers for the small files beside the data and the configuration: replacing one atomically,
 * setting its permissions, and reading one that may not exist.
 */
import { chmodSync, readFileSync, type Stats, statSync, writeFileSync } from "node:fs";
import { chmod, chown, open, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { codeOf, reason, StartError } from "../start-error.ts";
import { syncDirectory } from "./directories.ts";
import { decodeText } from "./text.ts";

/**
 * Replaces a file atomically and durably.
 * @param original the file whose owner and permissions the new one gets; by default, the umask
 * decides
 */
export async function replaceFile(
  file: string,
  content: string | Buffer,
  original?: Stats,
): Promise<void> {
  // An existing temporary file would keep its permissions, and may be a link.
  const temporary = `${file}.tmp`;
  await rm(temporary, { force: true });

  // The original may be secret, so nobody else can read the copy until it has its permissions.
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

/** Gives a file the owner, group and mode of another one, as far as this process may. */
export async function copyPermissions({ uid, gid, mode }: Stats, file: string): Promise<void> {
  // Only root may change the owner, but the group alone may still be possible.
  const keepOwner = -1;
  await chown(file, uid, gid)
    .catch(() => chown(file, keepOwner, gid))
    .catch(() => {});

  // If the file has another group than the original, nobody may gain access. So this group and all
  // others get only the rights that both the original's group and all others had.
  const commonRights = mode & (mode >> 3) & 0o7;
  const hasSameGroup = (await stat(file)).gid === gid;
  const rights = hasSameGroup ? mode & 0o777 : (mode & 0o700) | (commonRights << 3) | commonRights;

  await chmod(file, rights).catch((error: unknown) => {
    if (!rejectsChmod(error)) throw error;
  });
}

/** Takes all rights to a file from its group and from other users, if the file exists. */
export function closeToOthers(file: string): void {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats?.isFile() && (stats.mode & 0o077) !== 0) chmodSync(file, stats.mode & 0o700);
}

/** Writes a file that only its owner can read, as far as its volume allows that. */
export function writePrivateFile(file: string, text: string): void {
  // A file that exists already would keep its mode.
  try {
    closeToOthers(file);
  } catch (error) {
    if (!rejectsChmod(error)) throw error;
  }
  writeFileSync(file, text, { mode: 0o600 });
}

/**
 * Whether chmod has failed because of the volume. On an SMB share, for example, the options of the
 * mount give all files the same permissions.
 */
export function rejectsChmod(error: unknown): boolean {
  return ["EPERM", "EACCES", "ENOTSUP", "EOPNOTSUPP", "ENOSYS"].includes(codeOf(error));
}

/**
 * @returns the text of the file; null if it does not exist
 * @throws StartError if it cannot be read
 */
export function readIfThere(file: string): string | null {
  try {
    return decodeText(readFileSync(file));
  } catch (error) {
    if (codeOf(error) === "ENOENT") return null;
    throw new StartError(codeOf(error), `Cannot read ${file}: ${reason(error)}.`, { cause: error });
  }
}
