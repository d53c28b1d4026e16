/**
 * Fills a small file system with one large file, so that a server's writes fail with ENOSPC. Tests
 * and the nemesis "full-disk" use it.
 */
import { closeSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";

const FILLER_FILE = "ballast";
const CHUNK = Buffer.alloc(1 << 20);

/** Fills the disk completely, even if others write at the same time. Only for small disks. */
export function fillDisk(directory: string): void {
  const file = openSync(join(directory, FILLER_FILE), "w");
  try {
    // The chunks get smaller until not even one byte fits.
    let length = CHUNK.length;
    while (length >= 1) {
      const written = write(file, length);
      if (written === 0) length = Math.floor(length / 2);
    }
  } finally {
    closeSync(file);
  }
}

/** Undoes `fillDisk`. */
export function freeDisk(directory: string): void {
  rmSync(join(directory, FILLER_FILE), { force: true });
}

/** @returns the number of bytes written; 0 if the disk is full */
function write(file: number, length: number): number {
  try {
    return writeSync(file, CHUNK, 0, length);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
    return 0;
  }
}
