/**
 * What a fault run adds to an ensemble: a network in which faults can be injected, log files, observed roles, and
 * restarts of servers that end by themselves.
 */

import { createWriteStream, mkdirSync, type WriteStream } from "node:fs";
import { join } from "node:path";
import type { ClientWorld } from "../../src/client/io.ts";
import { systemWorld } from "../../src/client/system/system-world.ts";
import { Random } from "../../src/testing/random.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { exchange } from "../../src/testing/support/tcp-client.ts";
import { CpuAdjustedClock } from "./cpu-adjusted-clock.ts";
import { ProcessDisks } from "./disk/process-disks.ts";
import { Ensemble } from "./ensemble.ts";
import { apacheLauncher, entryOf, type ServerKind, zoetropeLauncher } from "./launch.ts";
import { Network } from "./network/network.ts";
import { HOST, type ServerPorts } from "./ports.ts";
import { ServerProcess } from "./server-process.ts";
import { SUPER_HEADERS } from "./super-user.ts";
import { type Facility, type LinkKind, REAL_TIME, ROLE_OF_MODE, type Role, type Testbed } from "./testbed.ts";
import { sleep, until } from "./until.ts";
import { type Settings, serverLine, zooCfg } from "./zoo-cfg.ts";

interface ClusterEvents {
  started(server: ServerProcess): void;
  ended(server: ServerProcess, how: string, expected: boolean): void;
  role(server: ServerProcess, role: Role, epoch: number | null): void;
}

export interface ClusterOptions {
  readonly kind: ServerKind;
  /** Directory of the servers' build; null: the build that is running. */
  readonly serverBuild: string | null;
  readonly servers: number;
  readonly seed: number;
  /** The run folder. */
  readonly directory: string;
  readonly settings: Settings;
  readonly events: ClusterEvents;
  readonly facilities: readonly Facility[];
  /** Puts files into data directories before the first start. */
  readonly prepare: (testbed: Testbed) => void;
}

/** `preAllocSize` is in KiB, and small because the run folder keeps all logs. */
const SETTINGS = ["initLimit=12", "syncLimit=6", "cnxTimeout=2000", "maxClientCnxns=0", "preAllocSize=512"];
const POLL_MS = 400;
/** Delay in ms after which a server that ended by itself is restarted, as by a service manager. */
const RESTART_AFTER_MS = 800;

export class Cluster extends Ensemble implements Testbed {
  readonly time = REAL_TIME;
  readonly network: Network;
  readonly disks: ProcessDisks;
  readonly #logs: readonly WriteStream[];
  readonly #options: ClusterOptions;
  readonly #roles = new Map<number, Role>();
  #poll: NodeJS.Timeout | null = null;
  #closed = false;
  /** Sentences about servers that ended unexpectedly. */
  readonly crashes: string[] = [];
  /** It looks at the servers, and at the clients in this process. */
  readonly patienceMs = new CpuAdjustedClock(() => [
    process.pid,
    ...this.servers.filter(({ healthy }) => healthy).map(({ pid }) => pid),
  ]).nowMs;

  private constructor(options: ClusterOptions, network: Network) {
    super(network.servers.map((ports) => createServer(ports, network, options)));
    this.network = network;
    this.disks = new ProcessDisks(this.servers, options.facilities, Random.of(options.seed, "disks"));
    this.#options = options;
    this.#logs = this.servers.map((server) => this.#supervise(server));
  }

  static async start(options: ClusterOptions): Promise<Cluster> {
    const cluster = new Cluster(options, await Network.open(options.servers, options.seed));
    options.prepare(cluster);
    cluster.startAll();
    cluster.#watchRoles();
    return cluster;
  }

  get voters(): readonly ServerProcess[] {
    return this.servers;
  }

  get repairsItself(): boolean {
    return this.#options.kind === "zoetrope";
  }

  get quorum(): number {
    return Math.floor(this.servers.length / 2) + 1;
  }

  clientWorld(): ClientWorld {
    return systemWorld;
  }

  memberLine({ ports }: ServerProcess): string {
    return `${serverLine(ports)};${HOST}:${ports.client}`;
  }

  transfer(leader: ServerProcess, successor: ServerProcess): Promise<string | null> {
    const url = `http://${HOST}:${leader.ports.admin}/commands/lead?server=${successor.id}`;
    return fetch(url, { method: "POST", headers: SUPER_HEADERS })
      .then(async (answer) => ((await answer.json()) as { error: string | null }).error)
      .catch((error: Error) => error.message);
  }

  probe({ ports }: ServerProcess, port: LinkKind, bytes: Buffer, forMs: number): Promise<unknown> {
    return exchange(ports[port], [bytes], forMs);
  }

  drift(): never {
    throw new Error("The clock of a process cannot be changed");
  }

  setMembers(server: ServerProcess, ids = this.ids): void {
    server.configure(() => configOf(server.ports, this.network, this.#options, ids));
  }

  role(server: ServerProcess): Role {
    return server.running ? (this.#roles.get(server.id) ?? "looking") : "looking";
  }

  /** The leader as last observed; asks the servers if none is known. */
  override async leader(timeoutMs = 15_000): Promise<ServerProcess> {
    const known = () => this.servers.find((server) => server.healthy && this.role(server) === "leading");
    return known() ?? until("a leader", known, { timeoutMs });
  }

  /** Waits until all started servers serve clients. The time limit counts only while they get CPU time. */
  override async serves(timeoutMs: number): Promise<void> {
    const serves = async (server: ServerProcess) => (await this.#askRole(server)) !== "looking";
    await until(
      "every server to serve",
      async () => (await Promise.all(this.servers.map(serves))).every((one) => one),
      { timeoutMs, everyMs: 100, nowMs: this.patienceMs },
    );
  }

  async lastZxid(server: ServerProcess): Promise<number | null> {
    const answer = server.healthy ? await server.ask("srvr").catch(() => "") : "";
    const zxid = /^Zxid: 0x([0-9a-f]+)$/m.exec(answer)?.[1];
    return zxid === undefined ? null : Number.parseInt(zxid, 16);
  }

  /** Digest by zxid, for every 128th txn that the server remembers. */
  async digests(server: ServerProcess): Promise<ReadonlyMap<number, string>> {
    const answer = await server.ask("hash").catch(() => "");
    const lines = [...answer.matchAll(/^([0-9a-f]+): (-?\d+)$/gm)];
    return new Map(lines.map(([, zxid, digest]) => [Number.parseInt(zxid!, 16), digest!]));
  }

  /** Ends all processes and links. */
  override async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    if (this.#poll !== null) clearInterval(this.#poll);
    await super[Symbol.asyncDispose]();
    this.disks.cleanUp();
    await this.network.close();
    await Promise.all(this.#logs.map((log) => new Promise((resolve) => log.end(resolve))));
  }

  override stopAll(graceMs?: number): Promise<void> {
    this.#closed = true;
    return super.stopAll(graceMs);
  }

  /** Follows a server's events, and returns its log file. */
  #supervise(server: ServerProcess): WriteStream {
    const log = createWriteStream(join(server.directory, "server.log"), { flags: "a" });
    server.on("started", ({ command, args }) => {
      log.write(`--- started: ${command} ${args.join(" ")}\n`);
      this.#options.events.started(server);
    });
    server.on("line", (line) => {
      log.write(`${line}\n`);
      this.#line(server, line);
    });
    server.on("ended", (how, expected) => {
      log.write(`--- ended: ${how}\n`);
      this.#ended(server, how, expected);
    });
    return log;
  }

  #watchRoles(): void {
    let asking = false;
    this.#poll = setInterval(() => {
      if (asking) return;
      asking = true;
      void Promise.all(this.servers.map((server) => this.#askRole(server))).then(() => {
        asking = false;
      });
    }, POLL_MS);
  }

  async #askRole(server: ServerProcess): Promise<Role> {
    if (!server.healthy) return "looking";
    const answer = await server.ask("srvr").catch(() => "");
    const role = ROLE_OF_MODE[/^Mode: (.+)$/m.exec(answer)?.[1] ?? ""] ?? "looking";
    // A missing answer proves nothing: the server may be busy or about to be paused.
    if (answer !== "" && server.healthy) this.#setRole(server, role, epochIn(answer));
    return role;
  }

  #setRole(server: ServerProcess, role: Role, epoch: number | null): void {
    if (this.#roles.get(server.id) === role) return;
    this.#roles.set(server.id, role);
    this.#options.events.role(server, role, role === "leading" ? epoch : null);
  }

  /** Reads role changes from Zoetrope's log, where they appear at once. */
  #line(server: ServerProcess, line: string): void {
    const found = / INFO {2}(leading|serving)\b.*\bepoch=(\d+)/.exec(line);
    if (found === null) return;
    // A new epoch is recorded even if the same server leads again.
    this.#roles.delete(server.id);
    this.#setRole(server, found[1] === "leading" ? "leading" : "following", Number(found[2]));
  }

  #ended(server: ServerProcess, how: string, expected: boolean): void {
    this.#roles.delete(server.id);
    this.#options.events.ended(server, how, expected);
    if (expected || this.#closed) return;
    if (server.excused === null) this.crashes.push(`server ${server.id} ended by itself (${how})`);
    void this.#startAgain(server);
  }

  async #startAgain(server: ServerProcess): Promise<void> {
    await sleep(RESTART_AFTER_MS);
    if (!this.#closed && !server.running && !server.heldDown) server.start();
  }
}

function directoryOf({ id }: ServerPorts, options: ClusterOptions): string {
  return join(options.directory, "servers", String(id));
}

function createServer(ports: ServerPorts, network: Network, options: ClusterOptions): ServerProcess {
  const { kind, serverBuild } = options;
  const main = entryOf(serverBuild ?? inCheckout("build"));
  const launcher = kind === "apache" ? apacheLauncher() : zoetropeLauncher({ main, ipc: true });
  const directory = directoryOf(ports, options);
  const dataDir = join(directory, "data");
  mkdirSync(dataDir, { recursive: true });
  const zooCfg = configOf(ports, network, options);
  return new ServerProcess({ kind, launcher, ports, directory, dataDir, zooCfg, keepsConfig: true });
}

/**
 * Each server has its own ports in its configuration, and links instead of the other servers' ports. With
 * `reconfigEnabled` all servers need the same configuration, so there are no links. `ids`: the members; default: all.
 */
function configOf(own: ServerPorts, network: Network, options: ClusterOptions, ids?: readonly number[]): string {
  const directory = directoryOf(own, options);
  const linked = (peer: ServerPorts): ServerPorts => {
    if (peer === own || options.settings["reconfigEnabled"] === "true") return peer;
    const quorum = network.link(own.id, peer.id, "quorum").port;
    return { ...peer, quorum, election: network.link(own.id, peer.id, "election").port };
  };
  return zooCfg(join(directory, "data"), own.client, [
    ...SETTINGS,
    // Steps of the charts, for trace validation.
    ...(options.kind === "zoetrope" ? [`zoetrope.traceFile=${join(directory, "trace.jsonl")}`] : []),
    ...Object.entries(options.settings).map(([key, value]) => `${key}=${value}`),
    `admin.serverPort=${own.admin}`,
    `admin.serverAddress=${HOST}`,
    ...network.servers.filter(({ id }) => ids?.includes(id) ?? true).map((peer) => serverLine(linked(peer))),
  ]);
}

/** srvr reports the last zxid, whose upper half is a leader's epoch. */
function epochIn(answer: string): number | null {
  const zxid = /^Zxid: 0x([0-9a-f]+)$/m.exec(answer)?.[1];
  return zxid === undefined ? null : Math.floor(Number.parseInt(zxid, 16) / 2 ** 32);
}
