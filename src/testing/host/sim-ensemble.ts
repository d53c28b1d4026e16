/**
 * Simulated servers with one clock, network and seed: the basis of the test ensemble, the simulator
 * and the lab.
 */
import type { ClientRuntime } from "../../client/io.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import { CLIENT_PORT } from "../ensemble-config.ts";
import { Random } from "../random.ts";
import { clientRuntime, type SimClientOptions } from "./client-runtime.ts";
import { VirtualClock } from "./clock.ts";
import { type NetworkOptions, SimNetwork } from "./network.ts";
import { SimServer, type SimServerOptions } from "./sim-server.ts";

/** The options that the ensemble provides to all its parts. */
type Shared = "clock" | "network" | "random";

/** It begins without servers. The caller adds and starts them, and drives the clock. */
export class SimEnsemble {
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly network: SimNetwork;

  /** In the order of their ids, which count from 1. */
  readonly servers: SimServer[] = [];

  /** What all servers have logged, in order. */
  readonly logMessages: {
    readonly atMs: number;
    readonly server: number;
    readonly logMessage: LogMessage;
  }[] = [];

  constructor(seed: number, network: Omit<NetworkOptions, Shared>, clock = new VirtualClock()) {
    this.clock = clock;
    this.random = new Random(seed);
    this.network = new SimNetwork({ clock, random: this.random, ...network });
  }

  /** Adds the next server, `s1` first, without starting it. */
  add(options: Omit<SimServerOptions, Shared | "name" | "logger">): void {
    const { clock, network, random } = this;
    const id = this.servers.length + 1;
    const logger = (logMessage: LogMessage) =>
      this.logMessages.push({ atMs: clock.nowMs, server: id, logMessage });
    this.servers.push(
      new SimServer({ name: `s${id}`, clock, network, random, logger, ...options }),
    );
  }

  /** `s1:2181,s2:2181,…` */
  get connectString(): string {
    return this.servers.map(({ name }) => `${name}:${CLIENT_PORT}`).join(",");
  }

  /** What clients need in order to run on this ensemble's network and clock. */
  clientRuntime(options: Omit<SimClientOptions, Shared>): ClientRuntime {
    const { clock, network, random } = this;
    return clientRuntime({ clock, network, random, ...options });
  }

  /** @throws RangeError if no server has this id */
  server(id: number): SimServer {
    const server = this.servers[id - 1];
    if (server === undefined) {
      throw new RangeError(
        `There is no server ${id}. The servers of this ensemble are numbered 1 ` +
          `to ${this.servers.length}.`,
      );
    }
    return server;
  }

  /** The servers that serve clients. */
  serving(): SimServer[] {
    return this.servers.filter(({ server }) => server !== null && server.view.mode() !== null);
  }

  /**
   * The leader with the highest epoch; a deposed one may still believe that it leads. By default, a
   * server counts as a leader in Zab's broadcast phase.
   */
  leader(
    leads = ({ server }: SimServer) => server?.member.peer.matches("leading.broadcast"),
  ): SimServer | undefined {
    const epochOf = ({ server }: SimServer) => server?.member.peer.context.newEpoch ?? 0;
    return this.servers.filter(leads).sort((a, b) => epochOf(b) - epochOf(a))[0];
  }
}
