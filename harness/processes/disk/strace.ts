/**
 * Records, delays or fails the writes and syncs of a real server process with strace. The disk
 * faults of process-disks.ts are built on it. It needs Linux, and the permission to trace
 * processes.
 */

import { existsSync, readFileSync } from "node:fs";
import { execa, execaSync } from "execa";
import type { Launch } from "../launch.ts";
import type { ServerProcess } from "../server-process.ts";
import { until } from "../until.ts";
import { renamedUnsynced, unsyncedChanges } from "./unsynced.ts";

/** The cached result of `probe`; undefined before the first call. */
let missing: string | null | undefined;

/** Why strace cannot be used here; null if it can. */
export function straceLacks(): string | null {
  missing ??= probe();
  return missing;
}

/** Tries a fault injection on a trivial program. */
function probe(): string | null {
  const inject = [
    "-f",
    "-qq",
    "-e",
    "trace=fdatasync",
    "-e",
    "inject=fdatasync:error=EIO",
    "-o",
    "/dev/null",
  ];
  const { code, exitCode } = execaSync("strace", [...inject, "true"], {
    reject: false,
  });

  if (code === "ENOENT") return "strace is not installed";
  return exitCode === 0 ? null : "strace may not trace processes here";
}

/**
 * Why strace cannot attach to a process that runs already; null if it can. Many systems allow that
 * only to root (Yama's ptrace_scope), although anybody may trace a child.
 */
export function attachingLacks(): string | null {
  if (straceLacks() !== null) return straceLacks();

  // A tracer that can attach ends the sleeping process at once.
  const script = "sleep 60 & strace -e inject=all:signal=KILL -p $! || { kill $!; false; }";
  const { failed } = execaSync("sh", ["-c", script], { reject: false, stdio: "ignore" });
  return failed ? "strace may not attach to a running process here" : null;
}

export interface Injection {
  /** Detaches from the process, which continues normally. */
  heal(): Promise<void>;
}

/**
 * System calls that make data durable: syncs, and positional writes, because their descriptors may
 * be synchronous.
 */
const DURABLE_CALLS = "fsync,fdatasync,pwrite64,pwritev";

/**
 * Delay in µs of each observed write, as on a hard disk, so that there is unsynced data at any
 * moment.
 */
const TRACED_WRITE_DELAY_US = 4000;

/** System calls that change a file or a name without making it durable. */
const CHANGING_CALLS = "openat,write,writev,ftruncate,/^(mkdir|rename|unlink)";

/**
 * Attaches to a running process, and affects its file writes and syncs until `heal`.
 * @param what in strace's syntax, such as `error=EIO`
 * @param calls only these system calls, separated by commas
 */
export async function injectIntoSyncs(
  { pid }: { readonly pid: number },
  what: string,
  calls = DURABLE_CALLS,
): Promise<Injection> {
  const options = ["-o", "/dev/null", "-e", `trace=${calls}`, "-e", `inject=${calls}:${what}`];
  return { heal: await attach(pid, options) };
}

/**
 * Records in `traceFile` what this process does to files, until `stop`. The other functions tell
 * what unsynced.ts finds below `directory` at the moment of their call. That is exact, because
 * strace writes each line before it lets the system call return.
 */
export async function traceOwnFiles(directory: string, traceFile: string) {
  const traced = ["-e", `trace=${DURABLE_CALLS},${CHANGING_CALLS}`, "-y", "-s", "0"];

  // With this delay, a sync that nobody waits for is still under way when the test looks.
  const delayed = ["-e", `inject=fsync,fdatasync:delay_enter=${TRACED_WRITE_DELAY_US}`];
  const stop = await attach(process.pid, ["-o", traceFile, ...traced, ...delayed]);

  const read = () => readFileSync(traceFile, "latin1");
  const isInside = (finding: string) => finding.includes(directory);
  return {
    unsynced: () => unsyncedChanges(read()).filter(isInside),
    renamedUnsynced: () => renamedUnsynced(read()).filter(isInside),
    stop,
  };
}

/** Attaches strace to all threads of a process. Returns the function that detaches it. */
export async function attach(
  pid: number,
  options: readonly string[],
): Promise<() => Promise<void>> {
  const tracer = execa("strace", ["-f", ...options, "-p", String(pid)], {
    reject: false,
    cleanup: true,
    stdin: "ignore",
  });
  await attached(tracer);

  return async () => {
    // On SIGINT, strace detaches from the process before it ends.
    tracer.kill("SIGINT");
    await tracer;
  };
}

/** Resolves when strace says on its standard error that it has attached, or when it ends. */
function attached(
  tracer: PromiseLike<unknown> & { readonly stderr: NodeJS.ReadableStream },
): Promise<void> {
  return new Promise((resolve) => {
    tracer.stderr.on("data", (chunk: Buffer) => {
      if (chunk.toString().includes("attached")) resolve();
    });
    void tracer.then(() => resolve());
  });
}

/**
 * Changes a launch so that strace records every file write and sync in `traceFile`, which
 * `ProcessDisks.cutPower` reads. The tracer is a grandchild (-D), so that the process that was
 * started is the server itself.
 */
export function traceWrites(launch: Launch, traceFile: string): Launch {
  const traced = ["-e", `trace=openat,${DURABLE_CALLS}`, "-e", "signal=none", "-y", "-s", "0"];
  const delayed = ["-e", `inject=${DURABLE_CALLS}:delay_exit=${TRACED_WRITE_DELAY_US}`];
  const options = ["-D", "-f", "-qq", "--seccomp-bpf", ...traced, ...delayed];
  return {
    ...launch,
    command: "strace",
    args: [...options, "-o", traceFile, launch.command, ...launch.args],
  };
}

/** Changes a launch so that each sync takes `delayMs` longer. Other system calls are not slowed. */
export function delaySyncs(launch: Launch, delayMs: number): Launch {
  const traced = ["-e", `trace=${DURABLE_CALLS}`, "-o", "/dev/null"];
  const delayed = ["-e", `inject=${DURABLE_CALLS}:delay_exit=${delayMs * 1000}`];
  const options = ["-D", "-f", "-qq", "--seccomp-bpf", ...traced, ...delayed];
  return { ...launch, command: "strace", args: [...options, launch.command, ...launch.args] };
}

/**
 * Kills a traced server and waits until its tracer has written everything: a missing sync would
 * make durable writes look lost.
 */
export async function killTraced(member: ServerProcess): Promise<void> {
  const tracer = member.running ? tracerOf(member.pid) : 0;
  await member.kill();
  if (tracer > 0) {
    await until("strace to exit", () => !existsSync(`/proc/${tracer}`), {
      timeoutMs: 5000,
      everyMs: 10,
    });
  }
}

/** The pid of the process that traces this one; 0 if there is none. */
function tracerOf(pid: number): number {
  return Number(
    /^TracerPid:\s+(\d+)$/m.exec(readFileSync(`/proc/${pid}/status`, "latin1"))?.[1] ?? 0,
  );
}
