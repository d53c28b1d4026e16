/**
 * Ensures that only one server uses a data directory, since two would destroy each other's log. The
 * lock is flock(2) on a file in the directory, held by an open file descriptor, so the operating
 * system releases it however the process ends. Node cannot call flock itself, so a child process
 * does so on an inherited descriptor; the lock remains with our process. See
 * docs/design/deployment.md.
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

const LOCK_FILE = "zoetrope.lock";

/** BSD and macOS can lock a file while opening it. */
const O_EXLOCK = 0x20;
const OPENS_LOCKED = ["darwin", "freebsd", "openbsd", "netbsd"].includes(process.platform);

/** How long to wait for a server that was just stopped or killed. */
const DEFAULT_TIMEOUT_MS = 3000;
const RETRY_MS = 100;

export interface DirectoryLockOptions {
  /**
   * Describes this process in the error messages of others, for example by its configuration file.
   */
  readonly purpose: string;
  /** How long to wait for a directory that another process has locked. */
  readonly timeoutMs?: number;
  /** Called if this file system or machine does not support locks. */
  readonly warn: (sentence: string) => void;
}

/**
 * The result of one attempt to lock a file.
 * - locked: this process holds the lock now.
 * - unsupported: locks are not available, but no other process seems to use the directory.
 * - busy: another process holds the lock.
 * - replaced: the path refers to another file by now, which must be opened.
 */
type LockOutcome = "locked" | "unsupported" | "busy" | "replaced";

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
      // Where there is no flock, the text in the file is the lock.
      tryToEmpty(fd);
      closeSync(fd);
    }
  };

  try {
    for (const directory of directories) {
      // Two paths may lead to the same directory.
      const file = join(directory, LOCK_FILE);
      const isHeld = existsSync(file) && held.some((fd) => isFileOf(fd, file));
      if (!isHeld) held.push(await lock(file, directory, options));
    }
  } catch (error) {
    release();
    throw error;
  }

  return release;
}

/**
 * Locks one file, and writes into it which process holds it.
 * @returns the descriptor that holds the lock
 */
async function lock(
  file: string,
  directory: string,
  { purpose, timeoutMs = DEFAULT_TIMEOUT_MS, warn }: DirectoryLockOptions,
): Promise<number> {
  const deadlineMs = performance.now() + timeoutMs;

  for (;;) {
    const fd = open(file, directory);
    const outcome = fd === null ? "busy" : tryLock(fd, file, directory);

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
    if (outcome === "replaced") continue;

    if (performance.now() >= deadlineMs) {
      const message =
        `${directory} is in use by ${describeHolder(file)}. Stop that process first: two ` +
        "processes that write to the same directory would destroy its data.";
      throw new StartError("EBUSY", message);
    }
    await sleep(RETRY_MS);
  }
}

/** Tries once to lock the open file. If that succeeds, the file is empty afterwards. */
function tryLock(fd: number, file: string, directory: string): LockOutcome {
  const outcome = OPENS_LOCKED && refusesOpening(file, directory) ? "locked" : flock(fd);
  if (outcome === "busy" || (outcome === "unsupported" && isHolderRunning(file))) return "busy";

  // Another process may have removed the file after it was opened here. A lock on a removed file
  // keeps nobody out.
  if (!isFileOf(fd, file)) return "replaced";
  if (tryToEmpty(fd)) return outcome;

  // The file belongs to another user, so it is replaced. A process that has also opened it will
  // notice the removal after locking it.
  unlinkSync(file);
  return "replaced";
}

/** @returns null if another process holds the lock, on systems that lock a file while opening it */
function open(file: string, directory: string): number | null {
  const lockFlags = OPENS_LOCKED ? O_EXLOCK | constants.O_NONBLOCK : 0;

  try {
    return openSync(file, constants.O_RDWR | constants.O_CREAT | lockFlags, 0o644);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (OPENS_LOCKED && code === "EAGAIN") return null;

    // The file of another user can still be locked if it is opened only for reading.
    if (code === "EACCES" && existsSync(file)) {
      return openSync(file, constants.O_RDONLY | lockFlags);
    }

    throw new StartError(code ?? "UNKNOWN", `Cannot lock ${directory}: ${message}.`, {
      cause: error,
    });
  }
}

/** `open` ignores a flag that the system does not know, so a second attempt must show the lock. */
function refusesOpening(file: string, directory: string): boolean {
  const second = open(file, directory);
  if (second !== null) closeSync(second);
  return second === null;
}

/** Runs the program `flock`, which inherits `fd` as its descriptor 3. */
function flock(fd: number): "locked" | "busy" | "unsupported" {
  const { status } = spawnSync("flock", ["-n", "3"], { stdio: ["ignore", "ignore", "ignore", fd] });

  if (status === 0) return "locked";
  return status === 1 ? "busy" : "unsupported";
}

/** Whether the path still refers to the open file. */
function isFileOf(fd: number, file: string): boolean {
  const named = statSync(file, { throwIfNoEntry: false });
  const { ino, dev } = fstatSync(fd);
  return named?.ino === ino && named.dev === dev;
}

/** @returns false if the file is not writable */
function tryToEmpty(fd: number): boolean {
  try {
    ftruncateSync(fd);
    return true;
  } catch {
    return false;
  }
}

// ---- the text in the lock file

/** The process that holds a lock. The file has this as JSON. */
interface Holder {
  readonly pid: number;
  readonly host: string;
  readonly purpose: string;
  /** When the lock was taken. */
  readonly since: string;
  /** Distinguishes the process from a later one with the same pid; see `identityOf`. */
  readonly life: string;
}

function describeProcess(purpose: string): string {
  const { pid } = process;
  const holder: Holder = {
    pid,
    host: hostname(),
    purpose,
    since: new Date().toISOString(),
    life: identityOf(pid),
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

function describeHolder(file: string): string {
  const holder = readHolder(file);
  if (holder === null) return "another process";
  return `process ${holder.pid} on ${holder.host} (${holder.purpose}, since ${holder.since})`;
}

/**
 * Without flock: whether the process that wrote the file is still running, as far as this is
 * visible from here.
 */
function isHolderRunning(file: string): boolean {
  const holder = readHolder(file);
  return holder !== null && holder.life !== "" && holder.life === identityOf(holder.pid);
}

/** Boot id, container and start time of a process; "" if it does not exist or there is no /proc. */
function identityOf(pid: number): string {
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
