/**
 * Ensembles of real server processes on this machine, of Zoetrope, Apache ZooKeeper or both, for
 * system tests, benchmarks and runs with faults:
 *
 *     await using ensemble = await startEnsemble({ servers: 3 });
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Launcher, ServerKind } from "./launch.ts";
import { type ServerPorts, serverPorts } from "./ports.ts";
import { ServerProcess } from "./server-process.ts";
import { until } from "./until.ts";
import { serverLine, zooCfg } from "./zoo-cfg.ts";

export interface EnsembleOptions {
  /** Number of servers; 1 is a standalone server. */
  readonly servers: number;

  /** One kind for all servers, or one for each. */
  readonly kind?: ServerKind | readonly ServerKind[];

  /** Default: the one for each server's kind. */
  readonly launcher?: Launcher;

  /** Where the temporary directory is created; default: the system's place. */
  readonly parentDir?: string | null;

  /** Additional lines of zoo.cfg for all servers. */
  readonly settings?: readonly string[];

  /** Additional lines for one server, whose data is in `home`. */
  readonly ownSettings?: (server: ServerPorts & { readonly home: string }) => readonly string[];

  /**
   * Whether the configuration is in a separate file, as Apache writes it if the membership can
   * change.
   */
  readonly dynamicConfigFile?: boolean;

  /** Ids of observers. */
  readonly observers?: readonly number[];

  /** false: prepare the servers without starting them. */
  readonly start?: boolean;

  /** Puts files into a server's data directory before its first start. */
  readonly seed?: (dataDir: string) => void;

  /** Time limit until all servers serve. */
  readonly timeoutMs?: number;
}

/** Ensembles whose processes and files must be removed if this process exits early. */
const undisposed = new Set<Ensemble>();
process.once("exit", () => {
  for (const ensemble of undisposed) {
    void ensemble.killAll();
    ensemble.removeFiles();
  }
});

/** A set of server processes. Disposing of it kills them, and removes its temporary directory. */
export class Ensemble implements AsyncDisposable {
  readonly servers: readonly ServerProcess[];
  readonly #temporaryDir: string | null;

  constructor(servers: readonly ServerProcess[], temporaryDir: string | null = null) {
    this.servers = servers;
    this.#temporaryDir = temporaryDir;
    undisposed.add(this);
  }

  get ids(): readonly number[] {
    return this.servers.map((server) => server.id);
  }

  get pids(): readonly number[] {
    return this.servers.map((server) => server.pid);
  }

  /** All client ports. */
  get ports(): readonly number[] {
    return this.servers.map((server) => server.clientPort);
  }

  /** All client addresses, as a connect string. */
  get addresses(): string {
    return this.servers.map((server) => server.address).join(",");
  }

  server(id: number): ServerProcess {
    const server = this.servers.find((candidate) => candidate.id === id);
    if (server === undefined) throw new Error(`This ensemble has no server with the id ${id}`);
    return server;
  }

  get running(): readonly ServerProcess[] {
    return this.servers.filter((server) => server.running);
  }

  /** Waits until every running server serves clients. */
  async serves(timeoutMs = 40_000): Promise<void> {
    await Promise.all(this.running.map((server) => server.serves(timeoutMs)));
  }

  /** The leader or standalone server; waits for one if necessary. */
  async leader(timeoutMs = 30_000): Promise<ServerProcess> {
    const leads = async (server: ServerProcess) =>
      ["leader", "standalone"].includes((await server.mode()) ?? "");

    return until(
      "a leader",
      async () => {
        const leaders = await Promise.all(
          this.running.map(async (server) => ((await leads(server)) ? server : null)),
        );
        return leaders.find((server) => server !== null);
      },
      { timeoutMs },
    );
  }

  async followers(): Promise<readonly ServerProcess[]> {
    const leader = await this.leader();
    return this.running.filter((server) => server !== leader);
  }

  async killAll(): Promise<void> {
    await Promise.all(this.running.map((server) => server.kill()));
  }

  async stopAll(graceMs?: number): Promise<void> {
    await Promise.all(this.running.map((server) => server.stop(graceMs)));
  }

  startAll(): void {
    for (const server of this.servers) if (!server.running) server.start();
  }

  /** Logs of all servers, for messages of failing tests. */
  get logs(): string {
    return this.servers
      .map((server) => `--- server ${server.id} (${server.kind})\n${server.log}`)
      .join("\n");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.killAll();
    this.removeFiles();
    undisposed.delete(this);
  }

  /** Removes the temporary directory, unless ZOETROPE_KEEP_DATA=1 asks to keep it. */
  removeFiles(): void {
    if (this.#temporaryDir === null) return;
    if (process.env["ZOETROPE_KEEP_DATA"] === "1") {
      process.stderr.write(`Kept: ${this.#temporaryDir}\n`);
    } else {
      rmSync(this.#temporaryDir, { recursive: true, force: true });
    }
  }
}

/** Starts an ensemble in a new temporary directory and waits until all servers serve clients. */
export async function startEnsemble(options: EnsembleOptions): Promise<Ensemble> {
  const { servers: count, kind = "zoetrope", launcher, settings = [], observers = [] } = options;
  const directory = mkdtempSync(join(options.parentDir ?? tmpdir(), "zoetrope-test-"));

  const all = await serverPorts(count);
  const members = all.map((ports) =>
    serverLine(ports, observers.includes(ports.id) ? "observer" : "participant"),
  );
  if (options.dynamicConfigFile === true) {
    const file = join(directory, "servers.dynamic");
    writeFileSync(file, members.join("\n"));
    members.splice(0, members.length, `dynamicConfigFile=${file}`);
  }

  const servers = all.map((ports, index) => {
    const home = join(directory, String(ports.id));
    const lines = [
      ...settings,
      ...(options.ownSettings?.({ ...ports, home }) ?? []),
      ...(count > 1 ? members : []),
    ];
    options.seed?.(home);
    return new ServerProcess({
      kind: typeof kind === "string" ? kind : kind[index]!,
      launcher,
      ports,
      directory: home,
      zooCfg: zooCfg(home, ports.client, lines),
    });
  });

  const ensemble = new Ensemble(servers, directory);
  if (options.start === false) return ensemble;

  try {
    ensemble.startAll();
    await ensemble.serves(options.timeoutMs);
  } catch (error) {
    await ensemble[Symbol.asyncDispose]();
    throw error;
  }
  return ensemble;
}
