/** Reads the CPU time and memory of the measured processes from Linux's /proc. */
import { closeSync, existsSync, openSync, readdirSync, readFileSync, readSync } from "node:fs";

/** Without /proc, all functions here return 0, and their figures must not be shown. */
export const HAS_USAGE = existsSync("/proc/self/stat");

export const NO_USAGE = "The servers' CPU time and memory are left out, because that needs Linux.";

/** USER_HZ, which is 100 on every Linux that Node runs on. */
const TICKS_PER_SECOND = 100;
const KIB = 1024;
const NANOSECONDS = 1e9;
const NANOSECONDS_PER_MS = 1e6;

/** The CPU time in ticks can be this far off, since user and system time are each rounded down. */
const TICKS_TOLERANCE_SECONDS = 0.03;

/** The indexes of utime and stime among the fields of /proc/PID/stat that follow the name. */
const USER_TICKS_FIELD = 11;
const SYSTEM_TICKS_FIELD = 12;

/** CPU time of all threads since the process started, in seconds. */
export function cpuSeconds(pid: number): number {
  const coarse = cpuSecondsInTicks(pid);
  const exact = cpuSecondsOfThreads(pid);

  // Only the coarse value includes threads that have ended, so it counts if the two disagree.
  return exact !== null && Math.abs(exact - coarse) <= TICKS_TOLERANCE_SECONDS ? exact : coarse;
}

export function totalCpuSeconds(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
}

/** Nanosecond precision, but only for living threads; null if the kernel does not provide it. */
function cpuSecondsOfThreads(pid: number): number | null {
  try {
    let sum = 0;
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      sum += threadNanoseconds(pid, thread);
    }
    return sum / NANOSECONDS;
  } catch {
    return null;
  }
}

/**
 * CPU time in ms of a process's main thread, which runs Node's event loop; 0 if the process has
 * ended.
 */
export function mainThreadMs(pid: number): number {
  try {
    return threadNanoseconds(pid, pid) / NANOSECONDS_PER_MS;
  } catch {
    return 0;
  }
}

/** CPU time of the threads in which a JVM compiles, in seconds; 0 for any other process. */
export function jvmCompilerSeconds(pid: number): number {
  if (!HAS_USAGE) return 0;

  let sum = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    try {
      const name = readFileSync(`/proc/${pid}/task/${thread}/comm`, "latin1");
      if (/^C[12] Compiler/.test(name)) sum += threadNanoseconds(pid, thread);
    } catch {
      // The thread has ended meanwhile.
    }
  }
  return sum / NANOSECONDS;
}

/** The first field of schedstat is the time that the thread has spent on a CPU. */
function threadNanoseconds(pid: number, thread: number | string): number {
  return Number(readLine(`/proc/${pid}/task/${thread}/schedstat`).split(" ")[0]);
}

const lineBuffer = Buffer.alloc(4096);

/**
 * Reads a file of one line. `readFileSync` allocates a large buffer for each file of /proc. The
 * load generator would then pause to collect them, which looks like latency of the servers.
 */
function readLine(file: string): string {
  const descriptor = openSync(file, "r");
  try {
    return lineBuffer.toString("latin1", 0, readSync(descriptor, lineBuffer));
  } finally {
    closeSync(descriptor);
  }
}

/** Like `cpuSeconds`, but in steps of 10 ms. It is cheap even if there are many threads. */
export function cpuSecondsInTicks(pid: number): number {
  if (!HAS_USAGE) return 0;

  // The name in brackets can contain any character, including spaces.
  const stat = readLine(`/proc/${pid}/stat`);
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[USER_TICKS_FIELD]) + Number(fields[SYSTEM_TICKS_FIELD])) / TICKS_PER_SECOND;
}

/** Resident memory in bytes. */
export function residentBytes(pid: number): number {
  return statusBytes(pid, "VmRSS");
}

/** The most resident memory that the process has ever had, in bytes. */
export function peakResidentBytes(pid: number): number {
  return statusBytes(pid, "VmHWM");
}

function statusBytes(pid: number, field: string): number {
  if (!HAS_USAGE) return 0;

  const status = readFileSync(`/proc/${pid}/status`, "latin1");
  const line = new RegExp(`^${field}:\\s+(\\d+) kB$`, "m").exec(status);
  return Number(line?.[1] ?? 0) * KIB;
}
