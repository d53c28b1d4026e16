/**
 * Creates and syncs directories. A name survives a power failure only after the directory that
 * contains it has been synced. That also holds for the name of a new directory, with which all its
 * files would be lost.
 *
 * Node's own recursive `mkdir` is not used. It never ends if a parent exists and can hold nothing,
 * like a removed directory or /proc.
 */
import { closeSync, constants, fsyncSync, mkdirSync, openSync, statSync } from "node:fs";
import { mkdir, open } from "node:fs/promises";
import { dirname } from "node:path";
import { codeOf, reason, StartError } from "../start-error.ts";
import { isErrno } from "./directory-listing.ts";

/** The errors of systems that cannot sync a directory. */
const UNSUPPORTED_CODES = ["EPERM", "EISDIR", "EINVAL", "ENOTSUP"];

/** Durably creates a directory and those above it, unless it exists. */
export async function createDirectory(path: string, mode: number): Promise<void> {
  const create = () =>
    mkdir(path, { mode }).then(
      () => syncDirectory(dirname(path)).catch(unlessUnreadable),
      (error: unknown) => {
        if (!isErrno(error, "EEXIST")) throw error;
      },
    );

  try {
    await create();
  } catch (error) {
    if (!isErrno(error, "ENOENT") || dirname(path) === path) throw error;

    await createDirectory(dirname(path), mode);
    await create();
  }
}

/** Like `createDirectory`, but blocking, so it is only for commands and for a server's start. */
export function makeDirectory(path: string, mode = 0o777, modeOfParents = 0o777): void {
  try {
    makeInParent(path, mode);
  } catch (error) {
    if (!isErrno(error, "ENOENT") || dirname(path) === path) throw error;

    makeDirectory(dirname(path), modeOfParents, modeOfParents);
    makeInParent(path, mode);
  }
}

function makeInParent(path: string, mode: number): void {
  try {
    mkdirSync(path, mode);
  } catch (error) {
    // Another server may create the same parents at the same time.
    if (isErrno(error, "EEXIST") && statSync(path).isDirectory()) return;
    throw error;
  }

  let parent: number | undefined;
  try {
    parent = openSync(dirname(path), constants.O_RDONLY);
    fsyncSync(parent);
  } catch (error) {
    unlessUnreadable(error);
  } finally {
    if (parent !== undefined) closeSync(parent);
  }
}

/**
 * Makes the names durable that a server finds at its start: those in each `version-2`, and in the
 * directory above it. The process before it may have been killed between a rename and its sync, and
 * the server must not make a promise by a file that a power failure could still take away.
 * @throws StartError if the disk fails
 */
export async function syncExistingNames(versioned: readonly string[]): Promise<void> {
  for (const path of new Set([...versioned, ...versioned.map(dirname)])) {
    try {
      await syncDirectory(path).catch(unlessUnreadable);
    } catch (error) {
      const message = `Cannot sync the directory ${path}: ${reason(error)}. Check its disk.`;
      throw new StartError(codeOf(error), message, { cause: error });
    }
  }
}

/**
 * Makes created, renamed and removed directory entries durable. Apache ZooKeeper does not do this.
 */
export async function syncDirectory(dir: string): Promise<void> {
  const handle = await open(dir, constants.O_RDONLY).catch(unlessUnsupported);
  try {
    await handle?.sync().catch(unlessUnsupported);
  } finally {
    await handle?.close();
  }
}

/**
 * Throws the error, unless it says that the system cannot sync a directory. Windows and some
 * network file systems cannot, and keep its entries safe in their own way.
 */
function unlessUnsupported(error: unknown): undefined {
  if (!UNSUPPORTED_CODES.some((code) => isErrno(error, code))) throw error;
}

/** For a directory above the data, which this user may enter without being allowed to open it. */
function unlessUnreadable(error: unknown): void {
  if (!isErrno(error, "EACCES")) unlessUnsupported(error);
}
