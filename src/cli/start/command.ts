/**
 * `zoetrope start` (npm start): runs an ensemble on this machine, with one process per server, for
 * trying out failures.
 *
 * A server that was killed is restarted after some seconds, so that the user can watch the others
 * continue without it. A server that exits by itself has reported the reason, and is not restarted,
 * because the same would happen again.
 */

import { type ChildProcess, fork } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { createInterface } from "node:readline";
import { makeDirectory } from "../../host/disk/directories.ts";
import { lockDirectories } from "../../host/disk/directory-lock.ts";
import { StartError } from "../../host/start-error.ts";
import { runnable, UsageError } from "../command-line.ts";
import { modeOf } from "../four-letter-query.ts";
import { ownCommand } from "../own-command.ts";
import {
  type EnsemblePlan,
  HOST,
  type MemberPlan,
  planEnsemble,
  sessionSecretFile,
  startCommandLine,
  superPasswordFile,
  zooCfg,
} from "./ensemble-plan.ts";
import { choosePorts } from "./free-ports.ts";

/** How often the servers are asked for their roles while there is no leader. */
const POLL_MS = 150;
/** After this time a missing leader is reported. The ensemble may still elect one later. */
const NO_LEADER_WARNING_MS = 20_000;
const RESTART_AFTER_MS = 5000;
/** A server that has not ended this long after SIGTERM is killed. */
const STOP_TIMEOUT_MS = 10_000;

/** The latest process of one server. */
interface RunningMember {
  readonly plan: MemberPlan;
  readonly child: ChildProcess;
  running: boolean;
}

/** How a process ended: by a signal or with an exit code. */
interface ProcessEnd {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** A running server and its mode, such as "leader"; null while it does not serve. */
type MemberMode = readonly [member: RunningMember, mode: string | null];

/** Runs until Ctrl-C, or until the last server has ended. */
export const startCommand = runnable(startCommandLine, async (options) => {
  const { plan, release } = await prepare(planEnsemble(options));
  try {
    return await new Promise<number>((resolve) => new Ensemble(plan, resolve).start());
  } finally {
    release();
  }
});

/** Starts, watches, restarts and stops the servers' processes. */
class Ensemble {
  readonly #plan: EnsemblePlan;
  /** Called with the command's exit code when no server runs or will be restarted. */
  readonly #onEnded: (code: number) => void;

  #members: RunningMember[] = [];
  readonly #restartTimers = new Set<NodeJS.Timeout>();
  #isStopping = false;
  #isAwaitingLeader = false;
  #hasPrintedInstructions = false;

  constructor(plan: EnsemblePlan, onEnded: (code: number) => void) {
    this.#plan = plan;
    this.#onEnded = onEnded;
  }

  start(): void {
    this.#members = this.#plan.members.map((member) => this.#startMember(member));
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
      process.on(signal, () => this.#stop());
    }
    void this.#announceLeader();
  }

  #startMember(plan: MemberPlan): RunningMember {
    const launcher = process.argv[1] as string;

    // Through the IPC channel, a server notices when this process ends for any reason.
    const child = fork(launcher, ["server", join(plan.directory, "zoo.cfg")], {
      execArgv: memoryFlags(),
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      // This process has built the checkout already, and it reads the servers' logs as text.
      // A server with an IPC channel cannot set the size of its pool reliably (bin/zoetrope).
      env: {
        UV_THREADPOOL_SIZE: "16",
        ...process.env,
        ZOETROPE_SKIP_BUILD: "1",
        ZOETROPE_LOG_FORMAT: "text",
      },
    });

    const member: RunningMember = { plan, child, running: true };

    // Each line of a server's output is marked with the server's id. A process that could not be
    // started may have no streams.
    for (const stream of [child.stdout, child.stderr]) {
      if (!stream) continue;
      createInterface({ input: stream }).on("line", (line) =>
        process.stdout.write(`[${plan.id}] ${line}\n`),
      );
    }

    child.on("error", ({ message }) => say(`The process of server ${plan.id} failed: ${message}`));
    child.once("close", (code, signal) => this.#memberEnded(member, { code, signal }));
    return member;
  }

  #memberEnded(member: RunningMember, end: ProcessEnd): void {
    member.running = false;
    const runningCount = this.#runningMembers().length;

    if (!this.#isStopping) {
      this.#handleUnplannedEnd(member, end, runningCount);
      if (runningCount > 0) void this.#announceLeader();
    }

    if (runningCount === 0 && this.#restartTimers.size === 0) {
      this.#onEnded(this.#isStopping ? 0 : 1);
    }
  }

  /** Tells the user that a server has ended, and schedules its restart if it was killed. */
  #handleUnplannedEnd(member: RunningMember, end: ProcessEnd, runningCount: number): void {
    const { id, directory } = member.plan;
    const running = `${runningCount} of ${this.#members.length} servers are running`;

    if (end.signal !== null) {
      say(
        `Server ${id} was killed (${end.signal}); ${running}. It is restarted in ` +
          `${RESTART_AFTER_MS / 1000} s.`,
      );
      this.#restartLater(member);
    } else {
      const configFile = relative(process.cwd(), join(directory, "zoo.cfg"));
      say(
        `Server ${id} has ended (exit code ${end.code}); ${running}. Start it again with: ` +
          ownCommand("server", configFile),
      );
    }
  }

  #restartLater(member: RunningMember): void {
    const timer = setTimeout(() => {
      this.#restartTimers.delete(timer);
      this.#members[this.#members.indexOf(member)] = this.#startMember(member.plan);
      void this.#announceLeader();
    }, RESTART_AFTER_MS);
    this.#restartTimers.add(timer);
  }

  /**
   * Polls the running servers until all serve and one is the leader. Then prints who leads and, the
   * first time, how to connect.
   */
  async #announceLeader(): Promise<void> {
    if (this.#isAwaitingLeader) return;
    this.#isAwaitingLeader = true;

    const warnAtMs = performance.now() + NO_LEADER_WARNING_MS;
    let hasWarned = false;
    while (!this.#isStopping && this.#runningMembers().length > 0) {
      const modes = await this.#askModes();
      const allServe = modes.every(([, mode]) => mode !== null);
      const hasLeader = modes.some(([, mode]) => mode === "leader" || mode === "standalone");

      if (allServe && hasLeader) {
        say(statusText(this.#plan, modes));
        if (!this.#hasPrintedInstructions) say(instructions(this.#plan));
        this.#hasPrintedInstructions = true;
        break;
      }

      if (!hasWarned && performance.now() > warnAtMs) {
        hasWarned = true;
        say(
          "No leader has been elected yet. That needs more than half of the " +
            "voting servers to be running.",
        );
      }
      await new Promise((wake) => setTimeout(wake, POLL_MS));
    }

    this.#isAwaitingLeader = false;
  }

  async #askModes(): Promise<MemberMode[]> {
    const askMode = async (member: RunningMember): Promise<MemberMode> => [
      member,
      await modeOf(HOST, member.plan.clientPort),
    ];
    return Promise.all(this.#runningMembers().map(askMode));
  }

  #runningMembers(): RunningMember[] {
    return this.#members.filter((member) => member.running);
  }

  #stop(): void {
    if (this.#isStopping) return;
    this.#isStopping = true;
    say("Stopping.");

    for (const timer of this.#restartTimers) clearTimeout(timer);
    this.#restartTimers.clear();

    // Usually the end of the last process ends the command, but all may be awaiting their restart.
    if (this.#runningMembers().length === 0) {
      this.#onEnded(0);
      return;
    }

    for (const { child } of this.#runningMembers()) child.kill("SIGTERM");
    setTimeout(() => {
      for (const { plan, child } of this.#runningMembers()) {
        say(
          `Server ${plan.id} did not stop in time, so it was killed. No ` +
            "acknowledged write is lost.",
        );
        child.kill("SIGKILL");
      }
    }, STOP_TIMEOUT_MS).unref();
  }
}

/** A headline, and a line for each running server with its address, role and process id. */
function statusText(plan: EnsemblePlan, modes: readonly MemberMode[]): string {
  const servers = modes.map(
    ([{ plan: member, child }, mode]) =>
      `  server ${member.id}  ${HOST}:${member.clientPort}  ${roleText(mode)}  (pid ${child.pid})`,
  );

  const running = countText(modes.length, plan.members.length);
  return [`Zoetrope is running: ${running}; data in ${plan.dataDir}`, ...servers].join("\n");
}

function roleText(mode: string | null): string | null {
  if (mode === "leader") return "leads";
  if (mode === "follower") return "follows";
  if (mode === "observer") return "observes";
  return mode;
}

/** "one server", "3 servers" or "2 of 3 servers". */
function countText(running: number, total: number): string {
  if (total === 1) return "one server";
  return running === total ? `${total} servers` : `${running} of ${total} servers`;
}

/** Tells the user how to watch the ensemble, connect to it, inspect it and choose its leader. */
function instructions(plan: EnsemblePlan): string {
  const connectString = plan.members.map((member) => `${HOST}:${member.clientPort}`).join(",");
  const adminAddresses = plan.members.map((member) => `${HOST}:${member.adminPort}`);
  const [first, ...others] = adminAddresses;
  const adminUrls = adminAddresses.map((address) => `http://${address}`).join(" ");

  // The shell reads the password from its file, so that the password is not printed.
  const password = `"$(cat '${superPasswordFile(plan).replaceAll("'", "'\\''")}')"`;
  const leadOptions = `--admin ${adminAddresses.join(",")} --auth digest:super:${password}`;

  return [
    `Watch it: http://${first}/${others.length === 0 ? "" : `?with=${others.join(",")}`}`,
    `/commands, /metrics and /readyz of each server: ${adminUrls}`,
    "Connect with any ZooKeeper client:",
    `  ${ownCommand()} cli -server ${connectString}`,
    `  zkCli.sh -server ${connectString}`,
    `  kazoo: KazooClient(hosts="${connectString}")`,
    "See the state of each server:",
    `  ${ownCommand()} status ${connectString} --admin ${adminAddresses.join(",")}`,
    ...(others.length === 0
      ? []
      : ["Choose the leader:", `  ${ownCommand()} lead 1 ${leadOptions}`]),
    "Ctrl-C stops it; the data is kept for the next start.",
  ].join("\n");
}

/**
 * Locks the data directory, chooses the ports and writes the servers' files. Problems with these
 * are thus found before any process is started.
 * @returns the plan with its final ports, and a function that releases the data directory
 * @throws UsageError with one sentence
 */
async function prepare(wanted: EnsemblePlan): Promise<{ plan: EnsemblePlan; release: () => void }> {
  const { dataDir } = wanted;
  inDirectory(dataDir, () => makeDirectory(dataDir));
  const release = await lockDirectories([dataDir], {
    purpose: "zoetrope start",
    timeoutMs: 0,
    warn: say,
  }).catch((error: unknown) => {
    if (!(error instanceof StartError)) throw error;
    throw new UsageError(`${error.message} Choose another directory with --data.`);
  });

  const { plan, notes } = await choosePorts(wanted);
  for (const note of notes) say(note);

  inDirectory(dataDir, () => readOrCreateSecret(sessionSecretFile(plan)));
  const superPassword = inDirectory(dataDir, () => readOrCreateSecret(superPasswordFile(plan)));
  for (const member of plan.members) {
    inDirectory(member.directory, () => {
      makeDirectory(member.directory);
      writeFileSync(join(member.directory, "myid"), `${member.id}\n`);
      writeFileSync(join(member.directory, "zoo.cfg"), zooCfg(plan, member, superPassword));
    });
  }

  return { plan, release };
}

/** Returns the secret in a file. It is created if the file is missing, or a crash left it empty. */
function readOrCreateSecret(file: string): string {
  const existing = existsSync(file) ? readFileSync(file, "utf8").trim() : "";
  if (existing !== "") return existing;

  const secret = randomBytes(32).toString("hex");
  writeFileSync(file, `${secret}\n`, { mode: 0o600, flush: true });
  return secret;
}

/**
 * Runs a function that writes to this directory.
 * @throws UsageError with one sentence if it fails
 */
function inDirectory<T>(directory: string, write: () => T): T {
  try {
    return write();
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new UsageError(
      `Cannot write to the data directory ${directory}: ${REASONS[code ?? ""] ?? message}.`,
    );
  }
}

/** Errors of the file system in plain words. */
const REASONS: Readonly<Record<string, string>> = {
  EACCES: "permission denied",
  EPERM: "not permitted",
  ENOTDIR: "a part of the path is not a directory",
  EEXIST: "a file of that name is in the way",
  EROFS: "the file system is read-only",
  ENOSPC: "the disk is full",
};

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** The memory limits that were given to this process apply to the servers too. */
function memoryFlags(): string[] {
  return process.execArgv.filter((flag) => flag.startsWith("--max-"));
}
