/** The systems to measure: servers of one kind, as processes on this machine. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../../linearizability/cluster/ports.ts";
import type { Stalls } from "../probe/server-probe.ts";
import { Member } from "./member.ts";

/** Describes how to start a server from its zoo.cfg. */
export interface System {
  /** Short name for tables. */
  readonly name: string;
  /** Name with version, for the results. */
  readonly title: string;
  /** Whether the server contains the probe, which answers over the IPC channel. */
  readonly probed: boolean;
  /** The same system without the probe, as users start it. */
  readonly unprobed?: System;
  command(zooCfg: string): {
    readonly file: string;
    readonly args: readonly string[];
    readonly env?: NodeJS.ProcessEnv;
  };
}

export interface ClusterOptions {
  readonly servers: number;
  /** Directory for data; its disk speed influences the results. */
  readonly directory?: string;
  /** Additional lines of zoo.cfg. */
  readonly settings?: readonly string[];
  /** Whether the servers have an AdminServer. */
  readonly admin?: boolean;
  /** Puts files into a member's dataDir before its first start. */
  readonly seed?: (dataDir: string) => void;
}

/** Settings that are the same for all systems; all others have each system's defaults. */
const SETTINGS = ["tickTime=2000", "initLimit=10", "syncLimit=5", "maxClientCnxns=0", "4lw.commands.whitelist=*"];

/** Clusters whose processes and files must be removed however the bench ends. */
const running = new Set<Cluster>();
process.once("exit", () => {
  for (const cluster of running) cluster.abandon();
});

export class Cluster {
  readonly system: System;
  readonly ports: readonly number[];
  readonly members: readonly Member[];
  /** Of the AdminServers, if there are any. */
  readonly adminPorts: readonly number[];
  readonly #directory: string;

  private constructor(system: System, members: readonly Member[], directory: string, adminPorts: readonly number[]) {
    this.system = system;
    this.members = members;
    this.adminPorts = adminPorts;
    this.#directory = directory;
    this.ports = members.map((member) => member.port);
  }

  /** Starts the servers in a new directory and waits until all of them serve clients. */
  static async start(system: System, options: ClusterOptions): Promise<Cluster> {
    const { servers, settings = [], admin = false, seed } = options;
    const directory = mkdtempSync(join(options.directory ?? tmpdir(), "zoetrope-bench-"));
    const ports = await freePorts(servers * 4);
    const ids = Array.from({ length: servers }, (_, index) => index + 1);
    const lines = ids.map((id) => `server.${id}=127.0.0.1:${ports[servers + id - 1]}:${ports[2 * servers + id - 1]}`);
    const members = ids.map((id) => {
      const ensemble = servers > 1 ? lines : [];
      const adminServer = ["admin.enableServer=true", `admin.serverPort=${ports[3 * servers + id - 1]}`];
      const own = new Member({
        system,
        id,
        port: ports[id - 1] as number,
        home: join(directory, String(id)),
        settings: [...SETTINGS, ...(admin ? adminServer : ["admin.enableServer=false"]), ...settings, ...ensemble],
      });
      seed?.(own.home);
      own.start();
      return own;
    });
    const cluster = new Cluster(system, members, directory, ports.slice(3 * servers));
    running.add(cluster);
    try {
      await Promise.all(members.map((member) => member.serves()));
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  get pids(): readonly number[] {
    return this.members.map((member) => member.pid);
  }

  /** Index of the leading member; -1 if there is none. */
  async leader(): Promise<number> {
    const modes = await Promise.all(this.members.map((member) => member.mode()));
    return modes.findIndex((mode) => mode === "leader" || mode === "standalone");
  }

  /** Sum over the running members; null if the system does not count them. */
  async chartSteps(): Promise<number | null> {
    if (!this.system.probed) return null;
    const counts = await Promise.all(this.members.map((member) => member.monitored("chart_steps")));
    return counts.includes(null) ? null : counts.reduce<number>((sum, count) => sum + (count as number), 0);
  }

  watchStalls(): void {
    if (this.system.probed) for (const member of this.members) member.watchStalls();
  }

  /** The longest stall of any member since `watchStalls`; null without a probe. */
  async stalls(): Promise<Stalls | null> {
    if (!this.system.probed) return null;
    const all = await Promise.all(this.members.map((member) => member.stalls()));
    return {
      p999Ms: Math.max(...all.map(({ p999Ms }) => p999Ms)),
      longestMs: Math.max(...all.map(({ longestMs }) => longestMs)),
    };
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop()));
    rmSync(this.#directory, { recursive: true, force: true });
    running.delete(this);
  }

  /** Kills all servers at once. */
  abandon(): void {
    for (const member of this.members) member.kill();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
