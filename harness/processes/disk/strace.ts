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
    timeout: 10_000,
  });

  if (code === "ENOENT") return "strace is not installed";
  return exitCode === 0 ? null : "strace may not attach to processes here";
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

/**
 * Attaches to a running server, and affects all its file writes and syncs until `heal`. `what` is
 * in strace's syntax, such as `error=EIO`.
 */
export async function injectIntoSyncs(member: ServerProcess, what: string): Promise<Injection> {
  const trace = ["-e", `trace=${DURABLE_CALLS}`, "-e", `inject=${DURABLE_CALLS}:${what}`];
  const options = ["-f", "-o", "/dev/null", ...trace];
  const tracer = execa("strace", [...options, "-p", String(member.pid)], {
    reject: false,
    cleanup: true,
    stdin: "ignore",
  });
  await attached(tracer);

  return {
    heal: async () => {
      // On SIGINT, strace detaches from the process before it ends.
      tracer.kill("SIGINT");
      await tracer;
    },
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
