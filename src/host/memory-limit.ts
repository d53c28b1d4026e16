/**
 * How much memory the process may use. `process.constrainedMemory` does not tell: it ignores the
 * limits of parent cgroups, and takes the reservation of cgroup v1 (a soft limit) for a limit.
 */
import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { join } from "node:path";
import { readOr } from "./process-figures.ts";

const CGROUPS = "/sys/fs/cgroup";

/**
 * The memory of the machine, or the lowest limit of the process's cgroup and its parents.
 * @param root the folder that stands for "/"
 */
export function memoryLimitBytes(root = "/"): number {
  const read = (...path: string[]) => readOr("", () => readFileSync(join(root, ...path), "utf8"));
  const memberships = read("/proc/self/cgroup");
  const foldersOf = (line: RegExp) => withParents(line.exec(memberships)?.[1] ?? "/");

  // Above memory.high, the kernel all but stops a process.
  const ofVersion2 = foldersOf(/^0::(.*)$/m).flatMap((folder) =>
    ["memory.max", "memory.high"].map((file) => read(CGROUPS, folder, file)),
  );

  // This figure includes the limits of parents that a container cannot see.
  const ofVersion1 = foldersOf(/^\d+:[^:]*\bmemory\b[^:]*:(.*)$/m).map((folder) => {
    const statistics = read(CGROUPS, "memory", folder, "memory.stat");
    const inherited = /^hierarchical_memory_limit (\d+)$/m.exec(statistics)?.[1];
    return inherited ?? read(CGROUPS, "memory", folder, "memory.limit_in_bytes");
  });

  // Neither "max" nor the empty text of a missing file is a positive number.
  const limits = [...ofVersion2, ...ofVersion1].map(Number).filter((bytes) => bytes > 0);
  return Math.min(totalmem(), ...limits);
}

/** A container may know its cgroup by the host's path, although it is mounted as the root. */
function withParents(path: string): string[] {
  const names = path.split("/");
  return names.map((_, depth) => names.slice(0, depth + 1).join("/"));
}
