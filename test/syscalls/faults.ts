/** Derives the system calls that can fail from a trace of a server, so that nobody lists them. */
import { readdirSync, readlinkSync } from "node:fs";

/**
 * The calls with which Node manages its own memory, threads, signals and event loop. If one of them
 * fails, Node aborts, and no code of the server runs. Some others here cannot fail.
 */
const OF_THE_RUNTIME = [
  /^(brk|mmap|munmap|mremap|mprotect|madvise|futex|restart_syscall)$/,
  /^(pkey_|sched_|epoll_|io_uring_|rt_sig|clock_)/,
  /^(gettimeofday|get[pt]id|gete?[ug]id|capget)$/,
];

/**
 * Node also reads and writes the pipes that wake its loop, and aborts if it cannot close a file of
 * the kernel, which no kernel refuses. So these calls fail only on the paths that match.
 */
const ONLY_ON: Readonly<Record<string, RegExp>> = {
  read: /^(\/|socket:)/,
  write: /^(\/|socket:)/,
  close: /^(\/(?!proc|sys)|socket:)/,
};

/** What `strace -f -y` has recorded of a server. */
export interface Trace {
  readonly text: string;
  readonly dataDir: string;
}

interface Target {
  readonly pid: number;
  readonly dataDir: string;
}

export interface Fault {
  readonly call: string;
  readonly error: string;

  /** 1 if every call fails. Otherwise only every n-th does, so that later calls are reached. */
  readonly period: number;
}

export function describeFault({ call, error, period }: Fault): string {
  return `${period === 1 ? "every" : `one in ${period}`} ${call} fails with ${error}`;
}

/** Two faults for each call of the trace. The seed chooses their errors and periods. */
export function faultsOf({ text }: Trace, seed: number): Fault[] {
  const calls = new Set(Array.from(text.matchAll(/^\d+ +(\w+)\(/gm), ([, call]) => call!));
  const ours = [...calls].filter((call) => !OF_THE_RUNTIME.some((it) => it.test(call))).sort();

  return ours.flatMap((call, index) => {
    const makesDescriptors = new RegExp(`^\\d+ +(<... )?${call}\\b.* = \\d+<`, "m").test(text);
    const errors = [makesDescriptors ? "EMFILE" : "EIO", "ENOMEM"];
    const turn = seed + index;

    // strace counts the calls of each thread by itself, so a rare call needs a short period.
    const count = text.split(` ${call}(`).length - 1;
    const period = 2 + (turn % Math.min(5, Math.ceil(count / 10)));
    return [
      { call, error: errors[turn % 2]!, period: 1 },
      { call, error: errors[(turn + 1) % 2]!, period },
    ];
  });
}

/** The options with which strace causes the fault in this process. */
export function straceOptions(
  { call, error, period }: Fault,
  server: Target,
  trace: Trace,
): string[] {
  const paths = pathsOf(server, trace).filter((path) => ONLY_ON[call]?.test(path));
  return [
    `--trace=${call}`,
    `--inject=${call}:error=${error}:when=${period}+${period}`,
    ...paths.map((path) => `--trace-path=${path}`),
  ];
}

/** This server's counterparts of the files in the trace, and all that it has open now. */
function pathsOf({ pid, dataDir }: Target, trace: Trace): string[] {
  const traced = Array.from(trace.text.matchAll(/\(\d+<(\/[^>]+)>/g), ([, path]) =>
    path!.replace(/^\/proc\/\d+/, `/proc/${pid}`).replace(trace.dataDir, dataDir),
  );
  const open = readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    // The verdict needs the server's log.
    if (Number(fd) <= 2) return [];

    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`);
    } catch {
      // The descriptor has just been closed.
      return [];
    }
  });

  return [...new Set([...traced, ...open])];
}
