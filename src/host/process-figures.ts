/** What the system says about this process. None of these functions throws, or waits for a disk. */
import { readdirSync, readFileSync } from "node:fs";

/** The resident memory of this process; -1 if it cannot be read. */
export function residentBytes(): number {
  return readOr(-1, process.memoryUsage.rss);
}

/** The number of this process's descriptors or threads; -1 if it is unknown. */
export function countInProc(directory: "fd" | "task"): number {
  return readOr(-1, () => readdirSync(`/proc/self/${directory}`).length);
}

/** The limit on open files; -1 if it is unknown. */
export function maxFileDescriptors(): number {
  const limits = readOr("", () => readFileSync("/proc/self/limits", "utf8"));
  return Number(/^Max open files\s+(\d+)/m.exec(limits)?.[1] ?? -1);
}

/** Any system call can fail, for example for lack of descriptors. And only Linux has /proc. */
export function readOr<T>(unknown: T, read: () => T): T {
  try {
    return read();
  } catch {
    return unknown;
  }
}
