/**
 * One real server process of Zoetrope or Apache ZooKeeper, which tests can start, stop, pause and
 * kill. The object outlives its processes: it keeps the configuration, the data directory and the
 * output across restarts.
 */

import { EventEmitter } from "node:events";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { execa } from "execa";
import { askFourLetterWord, modeOf } from "../../src/cli/four-letter-query.ts";
import {
  apacheLauncher,
  type Launch,
  type Launcher,
  type ServerKind,
  zoetropeLauncher,
} from "./launch.ts";
import { setPatientTimeout, stretched } from "./patient-clock.ts";
import { HOST, type ServerPorts } from "./ports.ts";
import type { Machine } from "./testbed.ts";
import { until } from "./until.ts";

/** If `log` grows beyond this number of characters, its older half is dropped. */
const MAX_LOG_LENGTH = 2 ** 25;

interface ServerProcessOptions {
  readonly kind: ServerKind;

  /** Default: the one for `kind`. */
  readonly launcher?: Launcher | undefined;
  readonly ports: ServerPorts;

  /** Contains zoo.cfg. */
  readonly directory: string;

  /** Contains myid and version-2; default: `directory`. */
  readonly dataDir?: string;
  readonly zooCfg: string;

  /**
   * Whether a restart finds zoo.cfg as the server has rewritten it; otherwise each start writes the
   * file anew.
   */
  readonly keepsConfig?: boolean;
}

interface ServerEvents {
  started: [launch: Launch];
  line: [line: string];

  /** `expected`: whether the end was requested. */
  ended: [how: string, expected: boolean];
}

export class ServerProcess extends EventEmitter<ServerEvents> implements Machine {
  readonly id: number;
  readonly ports: ServerPorts;
  readonly clientPort: number;
  readonly directory: string;
  readonly dataDir: string;

  /** Zoetrope or Apache. A change takes effect at the next start. */
  kind: ServerKind;

  /** What the file `myid` says at the next start; by default, `id`. */
  myid: number;

  /** Runs the server under another program, such as a tracer. */
  wrap = (launch: Launch): Launch => launch;

  /** Output of all starts so far. */
  log = "";

  paused = false;
  heldDown = false;
  mayExitBecause: string | null = null;

  /** Resolves when the latest process is gone, to its exit code or to null if a signal ended it. */
  ended: Promise<number | null> = Promise.resolve(null);

  readonly #options: ServerProcessOptions;
  #zooCfg: string;
  #configWritten = false;
  #child: Child | null = null;

  /** Whether the current process has been asked to end. */
  #ending = false;

  /** Sends a signal to the current process, if there is one. */
  #signal: (name: NodeJS.Signals) => void = () => {};

  constructor(options: ServerProcessOptions) {
    super();
    this.id = options.ports.id;
    this.myid = this.id;
    this.ports = options.ports;
    this.clientPort = options.ports.client;
    this.directory = options.directory;
    this.dataDir = options.dataDir ?? options.directory;
    this.kind = options.kind;
    this.#options = options;
    this.#zooCfg = options.zooCfg;
  }

  /** `host:port` for clients. */
  get address(): string {
    return `${HOST}:${this.clientPort}`;
  }

  /** Contains snapshots and transaction logs. */
  get filesDir(): string {
    return join(this.dataDir, "version-2");
  }

  get running(): boolean {
    return this.#child !== null;
  }

  get healthy(): boolean {
    return this.running && !this.paused;
  }

  /** @throws Error if the server does not run */
  get child(): Child {
    if (this.#child?.pid === undefined)
      throw this.#failure(`Server ${this.id} has no process, because it is not running`);
    return this.#child;
  }

  get pid(): number {
    return this.child.pid!;
  }

  /** Changes the configuration for the next start. */
  configure(change: (zooCfg: string) => string): void {
    this.#zooCfg = change(this.#zooCfg);
    this.#configWritten = false;
  }

  /** Replaces a setting for the next start. */
  set(key: string, value: string | number): void {
    const isOther = (line: string) => !line.startsWith(`${key}=`);
    this.configure((zooCfg) =>
      [`${key}=${value}`, ...zooCfg.split("\n").filter(isOther)].join("\n"),
    );
  }

  /** Starts the process without waiting until it serves. */
  start(): void {
    if (this.running)
      throw new Error(`Server ${this.id} cannot be started, because it is running already`);

    const launcher =
      this.#options.launcher ?? (this.kind === "apache" ? apacheLauncher() : zoetropeLauncher());
    const launch = this.wrap(launcher(this.writeConfig()));
    const child = spawn(launch);
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on("line", (line) => this.#logged(line));
    }

    this.#child = child;
    this.#signal = (name) => {
      if (this.#child !== child) return;
      if (launch.signal) {
        launch.signal(name, child.pid!);
      } else {
        child.kill(name);
      }
    };
    this.#ending = false;

    this.ended = child.then(({ exitCode = null, signal }) => {
      this.#child = null;
      this.paused = false;
      this.emit("ended", signal ?? `exit code ${exitCode}`, this.#ending);
      return exitCode;
    });

    this.emit("started", launch);
  }

  /** Sends SIGKILL and waits for the end of the process. */
  async kill(): Promise<void> {
    this.#ending = true;
    this.#signal("SIGKILL");
    await this.ended;
  }

  /**
   * Sends SIGTERM, and SIGKILL after `graceMs`. Returns the exit code; null after a signal, or if
   * it did not run.
   */
  async stop(graceMs = 5000): Promise<number | null> {
    if (!this.running) return null;

    this.#ending = true;
    this.#signal("SIGTERM");
    // A paused process handles SIGTERM only after SIGCONT.
    this.resume();

    const cancel = setPatientTimeout(() => this.#signal("SIGKILL"), graceMs);
    return this.ended.finally(cancel);
  }

  /** Sends SIGSTOP: the process exists, but does not respond. */
  pause(): void {
    if (!this.running)
      throw this.#failure(`Server ${this.id} cannot be paused, because it is not running`);
    this.#signal("SIGSTOP");
    this.paused = true;
  }

  resume(): void {
    this.#signal("SIGCONT");
    this.paused = false;
  }

  /** Deletes all data of the stopped server. */
  wipe(): void {
    if (this.running)
      throw new Error(
        `The data of server ${this.id} cannot be deleted, because the server is still running`,
      );
    rmSync(this.filesDir, { recursive: true, force: true });
  }

  /** With its next start, this server lets a new ensemble begin without all its voters. */
  declareNew(): void {
    mkdirSync(this.dataDir, { recursive: true });
    writeFileSync(join(this.dataDir, "initialize"), "");
  }

  /** Asks a four-letter word, such as `srvr`. */
  ask(word: string): Promise<string> {
    return askFourLetterWord(HOST, this.clientPort, word, stretched(2000));
  }

  /** `leader`, `follower`, `observer` or `standalone`; null while it does not serve. */
  mode(): Promise<string | null> {
    return modeOf(HOST, this.clientPort);
  }

  /** Waits until it serves clients and returns its mode. */
  serves(timeoutMs = 30_000): Promise<string> {
    const mode = () =>
      this.running
        ? this.mode()
        : Promise.reject(
            new Error(`Server ${this.id} has exited before it began to serve clients`),
          );
    return until(`server ${this.id} to serve`, mode, { timeoutMs }).catch((error: Error) => {
      throw this.#failure(error.message);
    });
  }

  /** Writes zoo.cfg and myid, unless they must be kept. Returns the path of zoo.cfg. */
  writeConfig(): string {
    const file = join(this.directory, "zoo.cfg");
    if (this.#configWritten && this.#options.keepsConfig) return file;

    mkdirSync(this.dataDir, { recursive: true });
    writeFileSync(file, this.#zooCfg);
    writeFileSync(join(this.dataDir, "myid"), `${this.myid}\n`);
    this.#configWritten = true;
    return file;
  }

  #logged(line: string): void {
    if (this.log.length > MAX_LOG_LENGTH) this.log = this.log.slice(MAX_LOG_LENGTH / 2);
    this.log += `${line}\n`;
    this.emit("line", line);
  }

  /** An error whose message ends with the server's last output. */
  #failure(message: string): Error {
    return new Error(`${message}\n--- its log:\n${this.log.slice(-6000)}`);
  }
}

type Child = ReturnType<typeof spawn>;

function spawn({ command, args, env = {}, ipc = false, signal }: Launch) {
  // execa sends `killSignal` when this process exits, and only SIGKILL ends a paused server.
  return execa(command, args, {
    env,
    ipc,
    detached: signal !== undefined,
    stdin: "ignore",
    buffer: false,
    reject: false,
    killSignal: "SIGKILL",
  });
}
