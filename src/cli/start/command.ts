/**
 * `zoetrope start` (npm start): an ensemble on this machine, with one process per server, for
 * trying out failures. A server that was killed is restarted after some seconds, so that the others
 * can be seen to continue. A server that exits by itself has reported the reason and is not
 * restarted, since the same would happen again.
 */

import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { createInterface } from "node:readline";
import { execa, type Subprocess } from "execa";
import { makeDirectory } from "../../host/config/load-config.ts";
import { lockDirectories } from "../../host/disk/directory-lock.ts";
import { StartError } from "../../host/start-error.ts";
import { runnable, UsageError } from "../command-line.ts";
import { modeOf } from "../four-letter-query.ts";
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

const POLL_MS = 150;
/** Time in ms after which a missing leader is reported; the ensemble may still elect one later. */
const LEADER_PATIENCE_MS = 20_000;
const RESTART_AFTER_MS = 5000;
const STOP_PATIENCE_MS = 10_000;

interface RunningMember {
  readonly plan: MemberPlan;
  readonly child: Pick<Subprocess, "pid" | "kill">;
  running: boolean;
}

/** How a process ended: by a signal or with an exit code. */
interface End {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** Runs until Ctrl-C, or until the last server has ended. */
export const startCommand = runnable(startCommandLine, async (options) => {
  const { plan, release } = await prepare(planEnsemble(options));
  try {
    return await new Promise<number>((resolve) => new Ensemble(plan, resolve).start());
  } finally {
    release();
  }
});

class Ensemble {
  readonly #plan: EnsemblePlan;
  readonly #ended: (code: number) => void;
  #members: RunningMember[] = [];
  readonly #restarts = new Set<NodeJS.Timeout>();
  #stopping = false;
  #watching = false;
  /** Whether the connection instructions have been printed. */
  #introduced = false;

  constructor(plan: EnsemblePlan, ended: (code: number) => void) {
    this.#plan = plan;
    this.#ended = ended;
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
    const child = execa(
      process.execPath,
      [...memoryFlags(), launcher, "server", join(plan.directory, "zoo.cfg")],
      {
        // Through the IPC channel, a server notices when this process ends for any reason.
        ipc: true,
        cleanup: false,
        // `#stop` has its own time limit, and reports it.
        forceKillAfterDelay: false,
        stdin: "ignore",
        buffer: false,
        reject: false,
        env: { ZOETROPE_SKIP_BUILD: "1" },
      },
    );
    const member: RunningMember = { plan, child, running: true };
    for (const stream of [child.stdout, child.stderr]) {
      createInterface({ input: stream }).on("line", (line) =>
        process.stdout.write(`[${plan.id}] ${line}\n`),
      );
    }
    void child.then(({ exitCode: code = null, signal = null }) =>
      this.#memberEnded(member, { code, signal }),
    );
    return member;
  }

  #memberEnded(member: RunningMember, { code, signal }: End): void {
    member.running = false;
    const left = this.#members.filter((other) => other.running).length;
    if (!this.#stopping) {
      const running = `${left} of ${this.#members.length} run`;
      if (signal !== null) {
        say(
          `Server ${member.plan.id} was killed (${signal}), ${running}. ` +
            `It is restarted in ${RESTART_AFTER_MS / 1000} s.`,
        );
        this.#startLater(member);
      } else {
        const again = `bin/zoetrope server ${relative(process.cwd(), join(member.plan.directory, "zoo.cfg"))}`;
        say(
          `Server ${member.plan.id} has ended (exit code ${code}), ${running}. ` +
            `Start it again with: ${again}`,
        );
      }
      if (left > 0) void this.#announceLeader();
    }
    if (left === 0 && this.#restarts.size === 0) this.#ended(this.#stopping ? 0 : 1);
  }

  #startLater(member: RunningMember): void {
    const timer = setTimeout(() => {
      this.#restarts.delete(timer);
      this.#members[this.#members.indexOf(member)] = this.#startMember(member.plan);
      void this.#announceLeader();
    }, RESTART_AFTER_MS);
    this.#restarts.add(timer);
  }

  /**
   * Asks all running servers until one is the leader, then prints who leads and, the first time,
   * how to connect.
   */
  async #announceLeader(): Promise<void> {
    if (this.#watching) return;
    this.#watching = true;
    const deadline = performance.now() + LEADER_PATIENCE_MS;
    let told = false;
    while (!this.#stopping && this.#members.some((member) => member.running)) {
      const modes = await this.#modes();
      if (
        modes.every(([, mode]) => mode !== null) &&
        modes.some(([, mode]) => mode === "leader" || mode === "standalone")
      ) {
        say(serverLines(this.#plan, modes));
        if (!this.#introduced) say(introduction(this.#plan));
        this.#introduced = true;
        break;
      }
      if (!told && performance.now() > deadline) {
        told = true;
        say("No leader yet. An ensemble serves while more than half of its servers run.");
      }
      await new Promise((wake) => setTimeout(wake, POLL_MS));
    }
    this.#watching = false;
  }

  async #modes(): Promise<(readonly [RunningMember, string | null])[]> {
    const running = this.#members.filter((member) => member.running);
    return Promise.all(
      running.map(async (member) => [member, await modeOf(HOST, member.plan.clientPort)] as const),
    );
  }

  #stop(): void {
    if (this.#stopping) return;
    this.#stopping = true;
    say("Stopping.");
    for (const timer of this.#restarts) clearTimeout(timer);
    this.#restarts.clear();
    const running = () => this.#members.filter((member) => member.running);
    if (running().length === 0) return this.#ended(0);
    for (const { child } of running()) child.kill("SIGTERM");
    setTimeout(() => {
      for (const { plan, child } of running()) {
        say(`Server ${plan.id} does not end; killing it. Its log keeps every acknowledged write.`);
        child.kill("SIGKILL");
      }
    }, STOP_PATIENCE_MS).unref();
  }
}

function serverLines(
  plan: EnsemblePlan,
  modes: readonly (readonly [RunningMember, string | null])[],
): string {
  const servers = modes.map(([{ plan: member, child }, mode]) => {
    const marked = mode === "leader" ? "leads" : mode === "follower" ? "follows" : mode;
    return `  server ${member.id}  ${HOST}:${member.clientPort}  ${marked}  (pid ${child.pid})`;
  });
  const all = plan.members.length;
  const running =
    all === 1
      ? "one server"
      : `${modes.length === all ? all : `${modes.length} of ${all}`} servers`;
  return [`Zoetrope is running: ${running}; data in ${plan.dataDir}`, ...servers].join("\n");
}

function introduction(plan: EnsemblePlan): string {
  const all = plan.members.map((member) => `${HOST}:${member.clientPort}`).join(",");
  const [first, ...others] = plan.members.map((member) => `${HOST}:${member.adminPort}`);
  const password = `"$(cat '${superPasswordFile(plan).replaceAll("'", "'\\''")}')"`;
  const lead = `bin/zoetrope lead 1 --admin ${[first, ...others].join(",")} --auth digest:super:${password}`;
  return [
    `Watch it: http://${first}/${others.length === 0 ? "" : `?with=${others.join(",")}`}`,
    "/commands, /metrics and /readyz of each server: " +
      `${[first, ...others].map((at) => `http://${at}`).join(" ")}`,
    "Connect with any ZooKeeper client:",
    `  bin/zoetrope cli -server ${all}`,
    `  zkCli.sh -server ${all}`,
    `  kazoo: KazooClient(hosts="${all}")`,
    ...(others.length === 0 ? [] : ["Choose the leader:", `  ${lead}`]),
    "Ctrl-C stops it; the data is kept for the next start.",
  ].join("\n");
}

/**
 * Checks for problems before any process is started.
 * @returns the plan with its final ports, and a function that releases the data directory
 * @throws UsageError with one sentence
 */
async function prepare(wanted: EnsemblePlan): Promise<{ plan: EnsemblePlan; release: () => void }> {
  const { dataDir } = wanted;
  inDirectory(dataDir, () => makeDirectory(dataDir));
  const release = await lockDirectories([dataDir], {
    purpose: "zoetrope start",
    patienceMs: 0,
    warn: say,
  }).catch((error: unknown) => {
    if (!(error instanceof StartError)) throw error;
    throw new UsageError(`${error.message} Choose another directory with --data.`);
  });
  const { plan, notes } = await choosePorts(wanted);
  for (const note of notes) say(note);
  inDirectory(dataDir, () => secretIn(sessionSecretFile(plan)));
  const superPassword = inDirectory(dataDir, () => secretIn(superPasswordFile(plan)));
  for (const member of plan.members) {
    inDirectory(member.directory, () => {
      mkdirSync(member.directory, { recursive: true });
      writeFileSync(join(member.directory, "myid"), `${member.id}\n`);
      writeFileSync(join(member.directory, "zoo.cfg"), zooCfg(plan, member, superPassword));
    });
  }
  return { plan, release };
}

/** Creates the secret if the file is missing, or was left empty by a crash. */
function secretIn(file: string): string {
  const known = existsSync(file) ? readFileSync(file, "utf8").trim() : "";
  if (known !== "") return known;
  const secret = randomBytes(32).toString("hex");
  writeFileSync(file, `${secret}\n`, { mode: 0o600, flush: true });
  return secret;
}

/** @throws UsageError with one sentence if the files cannot be written */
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
