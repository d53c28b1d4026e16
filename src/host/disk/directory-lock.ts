/**
 * Ensures that only one server uses a data directory, since two would destroy each other's log. The
 * lock is flock(2) on a file in the directory, held by an open file descriptor, so the operating
 * system releases it however the process ends. Node cannot call flock itself, so a child process
 * does so on an inherited descriptor; the lock remains with our process. See
 * docs/decisions/0007-directory-lock.md.
 */
import { spawnSync } from "node:child_process";
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readFileSync,
  readlinkSync,
  statSync,
  unlinkSync,
  writeSync,
} from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { StartError } from "../start-error.ts";

const FILE = "zoetrope.lock";

/** BSD and macOS can lock a file while opening it. */
const O_EXLOCK = 0x20;
const OPENS_LOCKED = ["darwin", "freebsd", "openbsd", "netbsd"].includes(process.platform);

/** Time in ms to wait for a server that was just stopped or killed. */
const PATIENCE_MS = 3000;
const RETRY_MS = 100;

export interface DirectoryLockOptions {
  /** Describes the process in messages to others, for example by its configuration file. */
  readonly purpose: string;
  readonly patienceMs?: number;
  /** Called if this file system or machine does not support locks. */
  readonly warn: (sentence: string) => void;
}

/**
 * Locks the directories until the process ends or the returned function is called.
 * @throws StartError that names the holder of the lock
 */
export async function lockDirectories(
  directories: readonly string[],
  options: DirectoryLockOptions,
): Promise<() => void> {
  const held: number[] = [];
  const release = () => {
    for (const fd of held.splice(0)) {
      ftruncateSync(fd);
      closeSync(fd);
    }
  };
  try {
    for (const directory of new Set(directories)) {
      const fd = await lock(join(directory, FILE), directory, held, options);
      if (fd !== null) held.push(fd);
    }
  } catch (error) {
    release();
    throw error;
  }
  return release;
}

/**
 * Returns the descriptor that holds the lock; null if one of `held` is the same file under another
 * name.
 */
async function lock(
  file: string,
  directory: string,
  held: readonly number[],
  { purpose, patienceMs = PATIENCE_MS, warn }: DirectoryLockOptions,
): Promise<number | null> {
  const deadline = performance.now() + patienceMs;
  for (;;) {
    const fd = open(file, directory);
    const outcome = fd === null ? "busy" : attempt(fd, file, held);
    if (fd !== null && (outcome === "locked" || outcome === "unsupported")) {
      if (outcome === "unsupported") {
        warn(
          `${directory} cannot be locked here (flock is missing): ` +
            "do not start two servers on it at the same time.",
        );
      }
      writeSync(fd, describeProcess(purpose), 0);
      return fd;
    }
    if (fd !== null) closeSync(fd);
    if (outcome === "ours") return null;
    if (outcome === "replaced") continue;
    if (performance.now() >= deadline) {
      const message =
        `${directory} is in use by ${holderOf(file)}. ` +
        "Stop that process first: two that write to it would destroy its data.";
      throw new StartError("EBUSY", message);
    }
    await sleep(RETRY_MS);
  }
}

/**
 * `unsupported`: locks are not available, but no process seems to use the directory. `replaced`:
 * the file must be opened again.
 */
function attempt(
  fd: number,
  file: string,
  held: readonly number[],
): "locked" | "busy" | "unsupported" | "ours" | "replaced" {
  if (held.some((other) => isSameFile(other, fd))) return "ours";
  const outcome = OPENS_LOCKED ? "locked" : flock(fd);
  if (outcome === "busy" || (outcome === "unsupported" && isHeldByLiving(file))) return "busy";
  if (!isFileOf(fd, file)) return "replaced";
  if (isWritable(fd)) return outcome;
  // The file belongs to another user. A process that has also opened it will notice the removal
  // after locking it.
  unlinkSync(file);
  return "replaced";
}

/** null if another process holds the lock (only on systems that lock files while opening them). */
function open(file: string, directory: string): number | null {
  const flags =
    constants.O_RDWR | constants.O_CREAT | (OPENS_LOCKED ? O_EXLOCK | constants.O_NONBLOCK : 0);
  try {
    return openSync(file, flags, 0o644);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (OPENS_LOCKED && code === "EAGAIN") return null;
    if (code === "EACCES" && existsSync(file)) {
      return openSync(file, flags & ~(constants.O_RDWR | constants.O_CREAT));
    }
    throw new StartError(code ?? "UNKNOWN", `Cannot lock ${directory}: ${message}.`, {
      cause: error,
    });
  }
}

function flock(fd: number): "locked" | "busy" | "unsupported" {
  // Not execa: every server would load its hundred modules for this one call.
  const { status } = spawnSync("flock", ["-n", "3"], { stdio: ["ignore", "ignore", "ignore", fd] });
  return status === 0 ? "locked" : status === 1 ? "busy" : "unsupported";
}

function isFileOf(fd: number, file: string): boolean {
  const named = statSync(file, { throwIfNoEntry: false });
  const { ino, dev } = fstatSync(fd);
  return named?.ino === ino && named.dev === dev;
}

function isWritable(fd: number): boolean {
  try {
    ftruncateSync(fd);
    return true;
  } catch {
    return false;
  }
}

function isSameFile(a: number, b: number): boolean {
  const one = fstatSync(a);
  const other = fstatSync(b);
  return one.ino === other.ino && one.dev === other.dev;
}

// ---- who holds it

/**
 * The start time distinguishes a process from a later one with the same id, within one boot and one
 * container.
 */
interface Holder {
  readonly pid: number;
  readonly host: string;
  readonly purpose: string;
  readonly since: string;
  readonly life: string;
}

function describeProcess(purpose: string): string {
  const { pid } = process;
  const holder: Holder = {
    pid,
    host: hostname(),
    purpose,
    since: new Date().toISOString(),
    life: lifeOf(pid),
  };
  return `${JSON.stringify(holder)}\n`;
}

function readHolder(file: string): Holder | null {
  try {
    return JSON.parse(readFileSync(file, "utf8")) as Holder;
  } catch {
    return null;
  }
}

function holderOf(file: string): string {
  const holder = readHolder(file);
  if (holder === null) return "another process";
  return `process ${holder.pid} on ${holder.host} (${holder.purpose}, since ${holder.since})`;
}

/**
 * Without flock: whether the process that wrote the file is still running, as far as this is
 * visible from here.
 */
function isHeldByLiving(file: string): boolean {
  const holder = readHolder(file);
  return holder !== null && holder.life !== "" && holder.life === lifeOf(holder.pid);
}

/** Boot id, container and start time of a process; "" if it does not exist or there is no /proc. */
function lifeOf(pid: number): string {
  try {
    const boot = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    // The command's name in parentheses may contain blanks; the start time is the 20th field after
    // it.
    const startTime = stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19];
    return [boot, readlinkSync("/proc/self/ns/pid"), startTime].join(" ");
  } catch {
    return "";
  }
}
