/** A site of real processes and files on this machine, of Zoetrope or of Apache ZooKeeper. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { type ServerKind, zoetrope } from "../../harness/processes/launch.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep } from "../../harness/processes/until.ts";
import { serverLine } from "../../harness/processes/zoo-cfg.ts";
import { connect, type ZooKeeper } from "../../src/client/index.ts";
import {
  type Answer,
  type Commands,
  type CopiedFile,
  type FileName,
  HOSTS,
  type Host,
  type Members,
  type SessionOptions,
  type Site,
} from "./site.ts";

export interface ProcessSiteOptions {
  readonly kind: ServerKind;
  /** Lines of zoo.cfg. */
  readonly settings: readonly string[];
  /** Whether the logs are in a directory of their own. */
  readonly hasLogDir: boolean;
}

/** If logs and snapshots share a directory, these files are still counted with the logs. */
const BESIDE_LOGS = /^(log\.|lastCommitted$|zoetrope\.dataLogDir$)/;

export async function processSite({
  kind,
  settings,
  hasLogDir,
}: ProcessSiteOptions): Promise<Site> {
  const ensemble = await startEnsemble({
    servers: HOSTS,
    kind,
    settings,
    ownSettings: ({ home }) => (hasLogDir ? [`dataLogDir=${home}-log`] : []),
    start: false,
  });

  return {
    hosts: ensemble.servers.map((server) => new ProcessHost(server, ensemble.servers, hasLogDir)),
    commands: kind === "zoetrope" ? COMMANDS : null,
    patienceMs: kind === "zoetrope" ? 15_000 : 30_000,
    isSimulated: false,
    sleep,
    wait: (call) => call,
    [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose](),
  };
}

class ProcessHost implements Host {
  readonly id: number;
  readonly dataDir: string;
  readonly configFile: string;
  readonly dirs: Readonly<Record<FileName["area"], string>>;
  readonly #server: ServerProcess;
  readonly #all: readonly ServerProcess[];

  constructor(server: ServerProcess, all: readonly ServerProcess[], hasLogDir: boolean) {
    this.id = server.id;
    this.dataDir = server.dataDir;
    this.configFile = join(server.directory, "zoo.cfg");
    this.dirs = {
      snap: server.filesDir,
      log: hasLogDir ? join(`${server.directory}-log`, "version-2") : server.filesDir,
    };
    this.#server = server;
    this.#all = all;
  }

  get isRunning(): boolean {
    return this.#server.running;
  }

  get output(): string {
    return this.#server.log;
  }

  /** Writes the host's zoo.cfg and myid, as an operator does before a command or a start. */
  configure({ voters, observers, myid = this.id }: Members): void {
    const lineOf = (kind: "participant" | "observer") => (id: number) =>
      serverLine({ ...this.#all[(id === myid ? this.id : id) - 1]!.ports, id }, kind);

    this.#server.configure((zooCfg) => {
      const lines = [
        ...zooCfg.split("\n").filter((line) => !/^(server\.|standaloneEnabled=|$)/.test(line)),
        `standaloneEnabled=${voters.length === 0}`,
        ...voters.map(lineOf("participant")),
        ...observers.map(lineOf("observer")),
      ];
      return `${lines.join("\n")}\n`;
    });
    this.#server.myid = myid;
    this.#server.writeConfig();
  }

  start(members: Members): void {
    this.configure(members);
    this.#server.log = "";
    this.#server.start();
  }

  async stop(how: "SIGTERM" | "SIGKILL"): Promise<void> {
    await (how === "SIGTERM" ? this.#server.stop() : this.#server.kill());

    // The kernel gives a new file the time of its last tick, which must be after the server's end.
    await sleep(20);
  }

  async serves(): Promise<boolean> {
    return this.isRunning && (await this.#server.mode()) !== null;
  }

  connect({ timeoutMs, ...session }: SessionOptions): ZooKeeper {
    const options = { sessionTimeoutMs: timeoutMs, renewSession: false, ...session };
    return connect(this.#server.address, options);
  }

  files(): FileName[] {
    const { snap, log } = this.dirs;
    return snap === log ? filesIn(snap) : [...filesIn(snap, "snap"), ...filesIn(log, "log")];
  }

  read(file: FileName): Buffer | null {
    return existsSync(this.#pathOf(file)) ? readFileSync(this.#pathOf(file)) : null;
  }

  remove(file: FileName): void {
    rmSync(this.#pathOf(file), { force: true });
  }

  put(file: CopiedFile): void {
    this.remove(file);
    this.overwrite(file);
  }

  initialize(): void {
    writeFileSync(join(this.dataDir, "initialize"), "");
  }

  overwrite(file: CopiedFile): void {
    mkdirSync(this.dirs[file.area], { recursive: true });
    writeFileSync(this.#pathOf(file), file.bytes);
  }

  link(file: FileName): void {
    const target = join(this.scratchDirectory(), file.name);
    renameSync(this.#pathOf(file), target);
    symlinkSync(target, this.#pathOf(file));
  }

  /** A new directory, which is removed with the site. */
  scratchDirectory(): string {
    return mkdtempSync(join(dirname(this.dataDir), "elsewhere-"));
  }

  #pathOf({ area, name }: FileName): string {
    return join(this.dirs[area], name);
  }
}

/** @param area by default, each file's name tells */
function filesIn(directory: string, area?: FileName["area"]): FileName[] {
  const names = existsSync(directory) ? readdirSync(directory) : [];
  return names.map((name) => ({ area: area ?? (BESIDE_LOGS.test(name) ? "log" : "snap"), name }));
}

async function run(...args: string[]): Promise<Answer> {
  const { exitCode, output } = await zoetrope(...args);
  return { isDone: exitCode === 0, output };
}

const configOf = (host: Host): string => (host as ProcessHost).configFile;

const COMMANDS: Commands = {
  async type(_host, commandLine) {
    const env = { PATH: `${inCheckout("bin")}:${process.env["PATH"]}` };
    const { exitCode, all } = await execa("sh", ["-c", commandLine], {
      env,
      all: true,
      reject: false,
    });
    return { isDone: exitCode === 0, output: all };
  },

  purge: (host) => run("purge", configOf(host), "-n", "3"),

  async backup(host) {
    const target = (host as ProcessHost).scratchDirectory();
    const { isDone, output } = await run("backup", "--once", configOf(host), target);
    if (!isDone) throw new Error(output);

    const directory = join(target, "version-2");
    return filesIn(directory).map((file) => ({
      ...file,
      bytes: readFileSync(join(directory, file.name)),
    }));
  },

  restore(host, backup, options) {
    const { dataDir } = host as ProcessHost;
    const source = (host as ProcessHost).scratchDirectory();
    mkdirSync(join(source, "version-2"));
    for (const { name, bytes } of backup) writeFileSync(join(source, "version-2", name), bytes);

    const separate = options?.isSeparate ? ["--separate-ensemble", "tests"] : [];
    return run("restore", source, "--to", dataDir, ...separate);
  },

  salvage(hosts, from) {
    const choice = from === undefined ? [] : ["--from", configOf(from)];
    return run(
      "salvage",
      ...hosts.map(configOf),
      ...choice,
      "--apply",
      `--servers=${hosts.length}`,
    );
  },

  forceNewEnsemble(host, members) {
    (host as ProcessHost).configure(members);
    return run("force-new-ensemble", configOf(host));
  },
};
