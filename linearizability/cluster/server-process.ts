/** A server process of Zoetrope or Apache that a test can start, stop, pause and kill. */
import { spawnSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { execa, type ResultPromise } from "execa";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { askFourLetterWord } from "./four-letter-word.ts";
import { apacheClassPath, apacheTlsClassPath } from "./installed.ts";
import { until } from "./until.ts";

export type ServerKind = "zoetrope" | "apache";

const LAUNCHER = inCheckout("bin/zoetrope");
const BUILDER = inCheckout("bin/build.js");
const HOST = "127.0.0.1";

let built = false;

/** Builds the sources if they have changed, once for all servers of this test file. */
function ensureBuilt(): void {
  if (built) return;
  const { status, stderr } = spawnSync(process.execPath, [BUILDER], { encoding: "utf8" });
  if (status !== 0) throw new Error(stderr);
  built = true;
}

export interface ServerProcessOptions {
  readonly kind: ServerKind;
  /** myid; arbitrary for a standalone server. */
  readonly id: number;
  readonly clientPort: number;
  /** Contains zoo.cfg, myid and version-2. */
  readonly directory: string;
  /** The complete zoo.cfg. */
  readonly zooCfg: string;
}

export class ServerProcess {
  /** A change takes effect at the next start. */
  kind: ServerKind;
  readonly id: number;
  readonly clientPort: number;
  readonly directory: string;
  #zooCfg: string;
  #process: ResultPromise<{ all: true }> | null = null;
  #log = "";

  constructor(options: ServerProcessOptions) {
    this.kind = options.kind;
    this.id = options.id;
    this.clientPort = options.clientPort;
    this.directory = options.directory;
    this.#zooCfg = options.zooCfg;
  }

  /** `host:port` for clients. */
  get address(): string {
    return `${HOST}:${this.clientPort}`;
  }

  /** Output of all starts so far, for failure messages. */
  get log(): string {
    return this.#log;
  }

  get pid(): number {
    const pid = this.#process?.pid;
    if (pid === undefined) throw new Error(`Server ${this.id} does not run`);
    return pid;
  }

  get running(): boolean {
    return this.#process !== null;
  }

  /** Changes the configuration for the next start. */
  configure(change: (zooCfg: string) => string): void {
    this.#zooCfg = change(this.#zooCfg);
  }

  /** Replaces a setting for the next start. */
  set(key: string, value: string | number): void {
    const others = this.#zooCfg.split("\n").filter((line) => !line.startsWith(`${key}=`));
    this.#zooCfg = [`${key}=${value}`, ...others].join("\n");
  }

  /** Starts the process without waiting until it serves. */
  start(): void {
    if (this.#process !== null) throw new Error(`Server ${this.id} runs already`);
    mkdirSync(this.directory, { recursive: true });
    const file = join(this.directory, "zoo.cfg");
    writeFileSync(file, this.#zooCfg);
    writeFileSync(join(this.directory, "myid"), `${this.id}\n`);
    const child = this.kind === "zoetrope" ? startZoetrope(file) : startApache(file, this.#zooCfg);
    child.all.on("data", (chunk: Buffer) => {
      this.#log += chunk.toString();
    });
    this.#process = child;
    const ended = () => {
      if (this.#process === child) this.#process = null;
    };
    child.then(ended, ended);
  }

  /** Sends SIGKILL and waits for the end of the process. */
  async kill(): Promise<void> {
    await this.#end("SIGKILL");
  }

  /** Sends SIGTERM; returns the exit code, or null if a signal ended the process. */
  async stop(): Promise<number | null> {
    return this.#end("SIGTERM");
  }

  async #end(signal: "SIGKILL" | "SIGTERM"): Promise<number | null> {
    const child = this.#process;
    if (child === null) return null;
    child.kill(signal);
    // A paused process handles SIGTERM only after SIGCONT.
    if (signal === "SIGTERM") process.kill(child.pid!, "SIGCONT");
    const result = await child;
    this.#process = null;
    return result.exitCode ?? null;
  }

  /** Sends SIGSTOP: the process exists, but does not respond. */
  pause(): void {
    process.kill(this.pid, "SIGSTOP");
  }

  resume(): void {
    process.kill(this.pid, "SIGCONT");
  }

  /** Deletes all data of the stopped server. */
  wipe(): void {
    if (this.running) throw new Error(`Server ${this.id} still runs`);
    rmSync(join(this.directory, "version-2"), { recursive: true, force: true });
  }

  ask(word: string): Promise<string> {
    return askFourLetterWord(this.clientPort, word);
  }

  /** `leader`, `follower`, `observer` or `standalone`; null while it does not serve. */
  async mode(): Promise<string | null> {
    const answer = await this.ask("srvr").catch(() => "");
    return /^Mode: (.+)$/m.exec(answer)?.[1] ?? null;
  }

  /** Waits until it serves clients and returns its mode. */
  async serves(timeoutMs = 30_000): Promise<string> {
    try {
      return await until(`server ${this.id} (${this.kind}) to serve`, () => this.#modeUnlessEnded(), { timeoutMs });
    } catch (error) {
      throw new Error(`${(error as Error).message}\n--- its log:\n${this.#log.slice(-6000)}`, { cause: error });
    }
  }

  async #modeUnlessEnded(): Promise<string | null> {
    if (this.#process === null) throw new Error(`Server ${this.id} (${this.kind}) has ended`);
    return this.mode();
  }
}

const CHILD = { all: true, reject: false, buffer: false, stdin: "ignore", cleanup: true } as const;

function startZoetrope(file: string): ResultPromise<{ all: true }> {
  ensureBuilt();
  // The launcher is a shell script that starts `node` with the options of a real server; here, this process's version.
  const env = { ZOETROPE_SKIP_BUILD: "1", PATH: `${dirname(process.execPath)}${delimiter}${process.env["PATH"]}` };
  return execa(LAUNCHER, ["server", file], { ...CHILD, env }) as unknown as ResultPromise<{ all: true }>;
}

function startApache(file: string, zooCfg: string): ResultPromise<{ all: true }> {
  if (apacheClassPath === null) throw new Error("Apache ZooKeeper is not installed");
  const options = [
    "-Xmx256m",
    "-XX:TieredStopAtLevel=1",
    "-Dzookeeper.jmx.log4j.disable=true",
    // Apache ZooKeeper reads this setting only from a system property.
    ...(/^readonlymode\.enabled=true$/m.test(zooCfg) ? ["-Dreadonlymode.enabled=true"] : []),
    "-cp",
    apacheTlsClassPath ?? apacheClassPath,
  ];
  const main = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
  return execa("java", [...options, main, file], CHILD) as unknown as ResultPromise<{ all: true }>;
}
