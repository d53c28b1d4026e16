/**
 * Somebody's program as the load of a run (`npm run faults -- --run` and `--listen`). The program
 * gets a connect string of proxies, which pass its bytes on unchanged and record them.
 */
import { createWriteStream } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { finished } from "node:stream/promises";
import { stripVTControlCharacters } from "node:util";
import { execa } from "execa";
import type { Network } from "../../harness/processes/network/network.ts";
import { type ClientRoutes, REAL_TIME } from "../../harness/processes/testbed.ts";
import type { Settings } from "../../harness/processes/zoo-cfg.ts";
import { UsageError } from "../../src/cli/command-line.ts";
import type { ServerAddress } from "../../src/client/io.ts";
import { messageOf } from "../../src/common/errors.ts";
import { escapeLines } from "../../src/common/untrusted-text.ts";
import type { Program } from "../history/format.ts";
import type { ProgramFaults } from "../recording/program-faults.ts";
import { ProgramRecorder, TLS_REFUSAL } from "../recording/program-recorder.ts";
import type { Recorder } from "../recording/recorder.ts";
import type { Workload, WorkloadContext } from "../workloads/workload-context.ts";

/** The environment variable in which the program finds its connect string. */
export const CONNECT_VARIABLE = "ZOOKEEPER_CONNECT";

const OUTPUT_FILE = "program.log";

/** What the command line says of the program. */
export interface ProgramPlan {
  /** Its shell command; null if it is started elsewhere. */
  readonly command: string | null;

  /** The address of the first proxy. By default, the proxies take free ports on loopback. */
  readonly listen: ServerAddress | undefined;

  /** The longest session timeout that the servers grant; default: SESSION_SECONDS. */
  readonly sessionSeconds: number | undefined;
}

/**
 * The shortest timeout that ZooKeeper grants by default. With those of up to a minute that client
 * libraries ask for, a single expiry would take most of a run.
 */
export const SESSION_SECONDS = 4;

/** The servers offer all that a program may ask for. */
export function settingsFor({ sessionSeconds = SESSION_SECONDS }: ProgramPlan): Settings {
  return {
    maxSessionTimeout: String(sessionSeconds * 1000),
    extendedTypesEnabled: "true",
    "zoetrope.keeperExtensions": "true",

    // With the default of a minute, a run would hardly see a container being removed.
    "znode.container.checkIntervalMs": "1000",
  };
}

/** How long the program may take to end after SIGTERM. */
const TERM_GRACE_MS = 10_000;

/** How long its last bytes and its output may take to arrive after it has ended. */
const DRAIN_MS = 1000;
const POLL_MS = 20;

/** The report of a failure has this many of the program's last lines. */
const KEPT_LINES = 15;

/** How a program ends if it leaves SIGTERM alone, or ignores it. That is no failure of its own. */
const ENDINGS_BY_THE_RUN = ["exit code 143", "signal SIGTERM", "signal SIGKILL"];

export interface ProgramLoadOptions {
  readonly plan: ProgramPlan;
  readonly network: Network;
  readonly recorder: Recorder;

  /** The chroot that the connect string ends with; empty if there is none. */
  readonly chroot: string;

  /** The run folder. */
  readonly directory: string;

  /** Aborted when the user ends the recording. */
  readonly finish?: AbortSignal | undefined;

  say(text: string): void;
}

export class ProgramLoad implements Workload, Disposable {
  readonly name = "program";
  readonly about = "somebody's program, recorded on the wire";
  readonly perSecond = 0;

  readonly #options: ProgramLoadOptions;
  readonly #recorder: ProgramRecorder;
  #links: ClientRoutes | null = null;

  /** The program leads a group of processes with this id, so that signals reach all of them. */
  #pid: number | undefined;
  #ending: string | null = null;
  #endedAtUs: number | undefined;
  #failure: Program["failure"];

  constructor(options: ProgramLoadOptions) {
    this.#options = options;
    this.#recorder = new ProgramRecorder(options.recorder, options.say);
  }

  /** For the summary of the run. */
  get summary(): Program {
    const { command } = this.#options.plan;
    return {
      command,
      ending: this.#ending,
      problem: this.#problem(),
      procs: this.#recorder.procs,
      hasOutlivedSessions: this.faults.hasExpiredAll,
      ...(this.#endedAtUs !== undefined && { endedAt: this.#endedAtUs }),
      ...(this.#failure && { failure: this.#failure }),
    };
  }

  get faults(): ProgramFaults {
    return this.#recorder.faults;
  }

  #problem(): string | null {
    if (this.#recorder.hasRefusedTls) return TLS_REFUSAL;
    if (this.#recorder.sessions > 0) return null;

    const { command } = this.#options.plan;
    const advice =
      command === null
        ? `Give it the connect string ${this.#connectString}.`
        : `It must take its connect string from $${CONNECT_VARIABLE}. ` +
          `Its output is in ${OUTPUT_FILE}.`;
    return `The program did not open a session through the proxies. ${advice}`;
  }

  get #connectString(): string {
    return `${this.#links?.addresses}${this.#options.chroot}`;
  }

  /** @throws UsageError if the proxies cannot listen */
  async setUp(): Promise<void> {
    const { network, plan } = this.#options;
    const tap = this.#recorder.tap.bind(this.#recorder);

    this.#links = await network.openClientLinks({ listen: plan.listen, tap }).catch((error) => {
      throw new UsageError(`A proxy cannot listen: ${messageOf(error)}. Choose another --listen.`);
    });
  }

  /** Runs the program until it ends by itself, which ends the load, or until the load ends. */
  async run(context: WorkloadContext): Promise<void> {
    const { plan, finish, say } = this.#options;
    const links = this.#links!;
    finish?.addEventListener("abort", () => context.stop(), { once: true });
    if (finish?.aborted) context.stop();

    say(`connect string: ${this.#connectString}`);
    if (plan.command === null) {
      while (context.running) await context.sleep(DRAIN_MS);
    } else {
      await this.#execute(plan.command, context);
      await waitWhile(() => links.links.some(({ connections }) => connections > 0), DRAIN_MS);
    }

    context.stop();
    await links.close();
  }

  /** Waits until the program has a session, so that a slow start uses up none of the faults. */
  async begun(context: WorkloadContext, withinMs: number): Promise<void> {
    // A program that is started elsewhere may come at any time.
    const limitMs = this.#options.plan.command === null ? Number.POSITIVE_INFINITY : withinMs;
    await waitWhile(() => context.running && this.#recorder.sessions === 0, limitMs);
    if (this.#recorder.sessions === 0) context.stop();
  }

  /** Ends whatever the program has left running. */
  [Symbol.dispose](): void {
    this.#signal("SIGKILL");
    this.#pid = undefined;
  }

  async #execute(command: string, context: WorkloadContext): Promise<void> {
    const { directory, recorder, say } = this.#options;

    // Without the trap, SIGTERM would end the shell before it has the program's exit code.
    const child = execa("sh", ["-c", `trap 'exit $?' TERM; ${command}`], {
      // npm has changed to the project's folder, and tells here where the user has typed.
      cwd: process.env["INIT_CWD"] ?? process.cwd(),
      env: { [CONNECT_VARIABLE]: this.#connectString },
      detached: true,
      stdin: "ignore",
      all: true,
      buffer: false,
      reject: false,
    });
    this.#pid = child.pid;
    this.faults.processGroup = child.pid;

    const log = createWriteStream(join(directory, OUTPUT_FILE));
    child.all.pipe(log, { end: false });
    const output: string[] = [];
    createInterface({ input: child.all }).on("line", (raw) => {
      const line = escapeLines(stripVTControlCharacters(raw));
      say(`program: ${line}`);
      if (line.trim() !== "" && output.push(line) > KEPT_LINES) output.shift();
    });

    // Unlike the promise of execa, this event does not wait for processes in the background.
    let exit: string | null = null;
    child.nodeChildProcess.once("exit", (code, signal) => {
      exit = code === null ? `signal ${signal}` : `exit code ${code}`;
    });
    child.nodeChildProcess.once("error", (error) => {
      exit = `an error at its start: ${error.message}`;
    });
    await waitWhile(() => exit === null && context.running, Number.POSITIVE_INFINITY);

    this.#endedAtUs = recorder.now();
    this.faults.spareAnswers();
    const wasStopped = exit === null;
    if (wasStopped) say("the run is over, so the program gets SIGTERM");
    this.#signal("SIGTERM");
    await waitWhile(() => this.#signal(0), wasStopped ? TERM_GRACE_MS : DRAIN_MS);
    this[Symbol.dispose]();

    await Promise.race([child, REAL_TIME.sleep(DRAIN_MS)]);
    child.all.unpipe(log);
    await finished(log.end());

    this.#ending = wasStopped ? `${exit}, when the run stopped it` : exit;
    const harmless = ["exit code 0", ...(wasStopped ? ENDINGS_BY_THE_RUN : [])];
    if (!harmless.includes(`${exit}`)) this.#failure = { output };
  }

  /** Sends a signal to all processes of the program. Returns whether it has any. */
  #signal(signal: NodeJS.Signals | 0): boolean {
    try {
      return this.#pid !== undefined && process.kill(-this.#pid, signal);
    } catch {
      return false;
    }
  }
}

async function waitWhile(holds: () => boolean, atMostMs: number): Promise<void> {
  const untilMs = REAL_TIME.nowMs() + atMostMs;
  while (holds() && REAL_TIME.nowMs() < untilMs) await REAL_TIME.sleep(POLL_MS);
}
