/**
 * The testbed of `npm run faults`: an ensemble of real processes on this machine. To a plain
 * `Ensemble` it adds TCP proxies ("links") between all servers and clients, in which faults can be
 * injected. It also keeps the servers' logs, follows their roles, and restarts servers that end by
 * themselves.
 */

import { createWriteStream, mkdirSync, type WriteStream } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { ClientRuntime } from "../../src/client/io.ts";
import { systemRuntime } from "../../src/client/system/system-runtime.ts";
import { Random } from "../../src/testing/random.ts";
import { exchange } from "../wire/tcp-client.ts";
import { CpuAdjustedClock } from "./cpu-adjusted-clock.ts";
import { Crashes } from "./crashes.ts";
import { ProcessDisks } from "./disk/process-disks.ts";
import { Ensemble } from "./ensemble.ts";
import { Network } from "./network/network.ts";
import { HOST, type ServerPorts } from "./ports.ts";
import { RECORDINGS, RecordedStates } from "./recorded-states.ts";
import { digestsOf, lastZxidOf, Roles } from "./roles.ts";
import { ServerProcess } from "./server-process.ts";
import { SUPER_HEADERS } from "./super-user.ts";
import type { System } from "./system.ts";
import {
  type Facility,
  type LinkKind,
  type Machine,
  REAL_TIME,
  type Role,
  type Testbed,
} from "./testbed.ts";
import { until } from "./until.ts";
import { type Settings, serverLine, zooCfg } from "./zoo-cfg.ts";

/** What the cluster reports for the history of the run. */
interface ClusterEvents {
  started(server: Machine): void;
  ended(server: Machine, how: string, expected: boolean): void;
  role(server: Machine, role: Role, epoch: number | null): void;
}

export interface ClusterOptions {
  readonly system: System;
  readonly servers: number;

  /** How many of the servers are observers: those with the highest ids. By default none. */
  readonly observers?: number;

  /** For a mixed ensemble: the servers that are not of `system`, by their ids. */
  readonly otherSystems?: ReadonlyMap<number, System>;

  readonly seed: number;

  /** The run folder. */
  readonly directory: string;

  readonly settings: Settings;
  readonly events: ClusterEvents;

  /** What the nemeses of the run need, and what must be prepared before the first start. */
  readonly facilities: readonly Facility[];

  /** Puts files into data directories before the first start. */
  readonly prepare: (testbed: Testbed) => void;
}

/**
 * `preAllocSize` is in KiB, and small because the run folder keeps all logs. A run is too short for
 * the scrubber's usual pause.
 */
const SETTINGS = [
  "initLimit=12",
  "syncLimit=6",
  "cnxTimeout=2000",
  "maxClientCnxns=0",
  "preAllocSize=512",
  "zoetrope.scrubInterval=0",
];

/** Delay in ms after which a server that ended by itself is restarted, as by a service manager. */
const RESTART_AFTER_MS = 800;

export class Cluster extends Ensemble implements Testbed {
  readonly time = REAL_TIME;
  readonly network: Network;
  readonly disks: ProcessDisks;
  readonly #logs: readonly WriteStream[];
  readonly #options: ClusterOptions;
  readonly #roles: Roles<ServerProcess>;
  readonly #crashes = new Crashes();
  readonly #states = this.servers.map(
    ({ directory }) => new RecordedStates(join(directory, RECORDINGS)),
  );
  #closed = false;

  /** A clock that stops while a server, or this process with its clients, waits for a processor. */
  readonly timeoutClockMs = new CpuAdjustedClock(() => [
    process.pid,
    ...this.servers.filter(({ healthy }) => healthy).map(({ pid }) => pid),
  ]).nowMs;

  private constructor(options: ClusterOptions, network: Network) {
    super(network.servers.map((ports) => createServer(ports, network, options)));
    this.network = network;
    this.disks = new ProcessDisks(
      this.servers,
      options.facilities,
      Random.of(options.seed, "disks"),
    );
    this.#options = options;
    this.#roles = new Roles(this.servers, (server, role, epoch) => {
      if (role !== "looking") this.#crashes.served(server.id);
      options.events.role(server, role, epoch);
    });
    this.#logs = this.servers.map((server) => this.#supervise(server));
  }

  /** Opens the links and starts the servers, without waiting until they serve. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const cluster = new Cluster(options, await Network.open(options.servers, options.seed));
    options.prepare(cluster);
    cluster.startAll();
    return cluster;
  }

  get voters(): readonly ServerProcess[] {
    return this.servers.filter((server) => !isObserver(server.ports, this.#options));
  }

  /** Sentences about servers that ended unexpectedly. */
  get crashes(): string[] {
    return this.#crashes.sentences;
  }

  get hasLostQuorumForGood(): boolean {
    const others = this.voters.filter(({ id }) => !this.#crashes.keepsCrashing(id));
    return others.length < this.quorum;
  }

  get repairsItself(): boolean {
    return this.#options.system.kind === "zoetrope";
  }

  get quorum(): number {
    return Math.floor(this.voters.length / 2) + 1;
  }

  clientRuntime(): ClientRuntime {
    return systemRuntime;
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
    throw new Error(
      "The clock rate of a real server process cannot be changed. Only " +
        "the simulator can do that.",
    );
  }

  setMembers(server: ServerProcess, ids = this.ids): void {
    server.configure(() => configOf(server.ports, this.network, this.#options, ids));
  }

  role(server: ServerProcess): Role {
    return this.#roles.of(server);
  }

  watchStates(listener: (server: Machine, state: string) => void): () => void {
    const ends = this.servers.map((server, at) =>
      this.#states[at]!.follow((state) => listener(server, state)),
    );
    return () => {
      for (const end of ends) end();
    };
  }

  /** The leader as last observed; waits for one if none is known. */
  override leader(timeoutMs?: number): Promise<ServerProcess> {
    return this.#roles.leader(timeoutMs);
  }

  /**
   * Waits until all started servers serve clients. The time limit counts only while they get CPU
   * time. Rejects at once if a server keeps ending by itself.
   */
  override async serves(timeoutMs: number): Promise<void> {
    const serves = async (server: ServerProcess) => (await this.#roles.ask(server)) !== "looking";
    const allServe = async (): Promise<boolean> => {
      if ((await Promise.all(this.servers.map(serves))).every(Boolean)) return true;

      const crashing = this.ids.find((id) => this.#crashes.keepsCrashing(id));
      if (crashing !== undefined)
        throw new Error(
          `Server ${crashing} exits again and again, although no fault ` +
            "has stopped it. See its log.",
        );
      return false;
    };

    const options = { timeoutMs, everyMs: 100, nowMs: this.timeoutClockMs };
    await until("every server to serve", allServe, options);
  }

  readonly lastZxid = lastZxidOf;
  readonly digests = digestsOf;

  /** Ends all processes and links. */
  override async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#roles.stop();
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
      this.#crashes.started(server.id);
      this.#options.events.started(server);
    });
    server.on("line", (line) => {
      log.write(`${line}\n`);
      this.#crashes.logged(server.id, line);
      this.#line(server, line);
    });
    server.on("ended", (how, expected) => {
      log.write(`--- ended: ${how}\n`);
      this.#ended(server, how, expected);
    });
    return log;
  }

  /** Reads role changes from Zoetrope's log, where they appear at once. */
  #line(server: ServerProcess, line: string): void {
    const found = / INFO {2}(leading|serving)\b.*\bepoch=(\d+)/.exec(line);
    if (found === null) return;
    this.#roles.set(server, found[1] === "leading" ? "leading" : "following", Number(found[2]));
  }

  #ended(server: ServerProcess, how: string, expected: boolean): void {
    this.#roles.forget(server);
    this.#options.events.ended(server, how, expected);

    if (expected || this.#closed) return;
    if (server.mayExitBecause !== null) {
      void this.#startAgain(server, RESTART_AFTER_MS);
      return;
    }

    // The run has failed now. A server that refuses to run will do so again, so each further start
    // waits twice as long.
    void this.#startAgain(server, RESTART_AFTER_MS * 2 ** this.#crashes.of(server.id).length);
    this.#crashes.crashed(server.id, how);
  }

  async #startAgain(server: ServerProcess, afterMs: number): Promise<void> {
    // The timer must not keep this process alive after the run.
    await setTimeout(afterMs, undefined, { ref: false });
    if (!this.#closed && !server.running && !server.heldDown) server.start();
  }
}

function directoryOf({ id }: ServerPorts, options: ClusterOptions): string {
  return join(options.directory, "servers", String(id));
}

function systemAt({ id }: ServerPorts, options: ClusterOptions): System {
  return options.otherSystems?.get(id) ?? options.system;
}

function isObserver({ id }: ServerPorts, { servers, observers = 0 }: ClusterOptions): boolean {
  return id > servers - observers;
}

function createServer(
  ports: ServerPorts,
  network: Network,
  options: ClusterOptions,
): ServerProcess {
  const { kind, launcher } = systemAt(ports, options);
  const directory = directoryOf(ports, options);
  const dataDir = join(directory, "data");
  mkdirSync(dataDir, { recursive: true });
  const zooCfg = configOf(ports, network, options);
  return new ServerProcess({
    kind,
    launcher,
    ports,
    directory,
    dataDir,
    zooCfg,
    keepsConfig: true,
  });
}

/**
 * The zoo.cfg of one server, with the members `ids` (default: all). It names the server's own
 * ports, and links in place of the other servers' ports. With `reconfigEnabled` all servers need
 * the same configuration, so they connect without links.
 */
function configOf(
  own: ServerPorts,
  network: Network,
  options: ClusterOptions,
  ids?: readonly number[],
): string {
  const directory = directoryOf(own, options);
  const linked = (peer: ServerPorts): ServerPorts => {
    if (peer === own || options.settings["reconfigEnabled"] === "true") return peer;
    const quorum = network.link(own.id, peer.id, "quorum").port;
    return { ...peer, quorum, election: network.link(own.id, peer.id, "election").port };
  };

  return zooCfg(join(directory, "data"), own.client, [
    ...SETTINGS,
    // The checker and npm run replay run the servers again on their recorded inputs.
    ...(systemAt(own, options).kind === "zoetrope"
      ? [`zoetrope.recordingDir=${join(directory, RECORDINGS)}`]
      : []),
    ...Object.entries(options.settings).map(([key, value]) => `${key}=${value}`),
    `admin.serverPort=${own.admin}`,
    `admin.serverAddress=${HOST}`,
    ...network.servers
      .filter(({ id }) => ids?.includes(id) ?? true)
      .map((peer) => serverLine(linked(peer), isObserver(peer, options) ? "observer" : undefined)),
  ]);
}
