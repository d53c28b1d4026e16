/**
 * Information about the machine and the process, for the monitoring commands `envi`, `conf`, `dirs`
 * and `mntr`. The server does no I/O itself, so it gets these functions from its host.
 *
 * None of them throws, and none waits for a disk. What they read on request is in /proc and /sys.
 */
import {
  arch,
  freemem,
  homedir,
  hostname,
  type as osType,
  release,
  tmpdir,
  userInfo,
} from "node:os";
import { dirname } from "node:path";
import type { HostFacts } from "../server/admin/view.ts";
import { DataFilesListing } from "./disk/data-files.ts";
import type { DiskDirs } from "./disk/disk.ts";
import { memoryLimitBytes } from "./memory-limit.ts";
import { countInProc, maxFileDescriptors, readOr, residentBytes } from "./process-figures.ts";

/** @param askForTurn lets the server go on with an answer that has waited for a listing */
export function hostFacts(dirs: DiskDirs, askForTurn: () => void): HostFacts {
  const listing = new DataFilesListing(dirs);

  // The user's name may come from a directory service, for which a running server must not wait.
  const constants = constantEnvironment();

  return {
    environment: () => [...constants, ...memoryEnvironment()],
    listDataFiles: (done) => void listing.refresh().then(done).then(askForTurn),
    dataFiles: () => listing.latest,
    openFileDescriptors: () => countInProc("fd"),
    maxFileDescriptors,
    memory: () => ({ usedBytes: residentBytes(), limitBytes: memoryLimitBytes() }),
  };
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
function constantEnvironment(): [string, string][] {
  return [
    ["host.name", readOr("<NA>", hostname)],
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
    ["user.home", readOr("<NA>", homedir)],
    ["user.dir", readOr("<NA>", process.cwd)],
  ];
}

function memoryEnvironment(): [string, string][] {
  const mebibytes = (bytes: number) => `${Math.floor(bytes / 2 ** 20)}MB`;
  return [
    ["os.memory.free", mebibytes(freemem())],
    ["os.memory.max", mebibytes(memoryLimitBytes())],
    ["os.memory.total", mebibytes(residentBytes())],
  ];
}

/** In a container, the user id may have no name. */
function userName(): string {
  return readOr(String(process.getuid?.() ?? "unknown"), () => userInfo().username);
}
