/**
 * Information about the machine and the process, for the monitoring commands `envi`, `conf`, `dirs`
 * and `mntr`. The server does no I/O itself, so it gets these functions from its host.
 */
import { readdirSync, readFileSync, statSync } from "node:fs";
import {
  arch,
  freemem,
  homedir,
  hostname,
  type as osType,
  release,
  tmpdir,
  totalmem,
  userInfo,
} from "node:os";
import { dirname, join } from "node:path";
import type { Zxid } from "../../spec/vocabulary.ts";
import type { HostFacts } from "../server/admin/view.ts";
import { parseSnapshotName } from "../server/persistence/file-names.ts";

/** Sizes are computed on request, since these commands are for operators and not time-critical. */
export function hostFacts(config: {
  readonly dataDir: string;
  readonly dataLogDir: string;
}): HostFacts {
  return {
    environment,
    lastSnapshot: () => lastSnapshot(join(config.dataDir, "version-2")),
    dataDirSize: () => directorySize(join(config.dataDir, "version-2")),
    logDirSize: () => directorySize(join(config.dataLogDir, "version-2")),
    openFileDescriptors: () => entryCount("/proc/self/fd"),
    maxFileDescriptors,
    memory: () => ({ usedBytes: process.memoryUsage.rss(), limitBytes: memoryLimitBytes() }),
  };
}

/** The memory of the machine, or the limit of the process's cgroup if that is lower. */
export function memoryLimitBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}

/** Processor names as used by Java. */
const ARCHITECTURES: Readonly<Record<string, string>> = {
  x64: "amd64",
  arm64: "aarch64",
  ia32: "x86",
};

/**
 * The same lines in the same order as in Apache. Lines about Java contain the corresponding
 * information about Node.js.
 */
function environment(): [string, string][] {
  const mebibytes = (bytes: number) => `${Math.trunc(bytes / 2 ** 20)}MB`;
  return [
    ["host.name", hostname()],
    ["java.version", `Node.js ${process.versions.node}`],
    ["java.vendor", "OpenJS Foundation"],
    ["java.home", dirname(dirname(process.execPath))],
    ["java.class.path", process.argv[1] ?? "<NA>"],
    ["java.library.path", "<NA>"],
    ["java.io.tmpdir", tmpdir()],
    ["java.compiler", "<NA>"],
    ["os.name", osType()],
    ["os.arch", ARCHITECTURES[arch()] ?? arch()],
    ["os.version", release()],
    ["user.name", userName()],
    ["user.home", homedir()],
    ["user.dir", process.cwd()],
    ["os.memory.free", mebibytes(freemem())],
    ["os.memory.max", mebibytes(memoryLimitBytes())],
    ["os.memory.total", mebibytes(process.memoryUsage().rss)],
  ];
}

/** In a container, the user id may have no name. */
function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.getuid?.() ?? "unknown");
  }
}

/** The snapshot with the highest zxid, or null. A purge may remove files while they are listed. */
function lastSnapshot(directory: string): { zxid: Zxid; takenAtMs: number } | null {
  const snapshots = namesIn(directory)
    .map((name) => parseSnapshotName({ name, size: 0 }))
    .filter((file) => file !== null)
    .sort((a, b) => b.zxid - a.zxid);

  for (const { name, zxid } of snapshots) {
    const entry = statSync(join(directory, name), { throwIfNoEntry: false });
    if (entry !== undefined) return { zxid, takenAtMs: entry.mtimeMs };
  }
  return null;
}

function directorySize(directory: string): number {
  let bytes = 0;
  for (const name of namesIn(directory)) {
    // A purge may remove a file after it was listed.
    const entry = statSync(join(directory, name), { throwIfNoEntry: false });
    if (entry?.isFile() === true) bytes += entry.size;
  }
  return bytes;
}

/** -1 if the directory cannot be read, as on systems without /proc. */
function entryCount(directory: string): number {
  const names = namesIn(directory);
  return names.length === 0 ? -1 : names.length;
}

function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

/** The limit on open files; -1 if it is unknown. */
export function maxFileDescriptors(): number {
  try {
    const limits = readFileSync("/proc/self/limits", "utf8");
    return Number(/^Max open files\s+(\d+)/m.exec(limits)?.[1] ?? -1);
  } catch {
    return -1;
  }
}
