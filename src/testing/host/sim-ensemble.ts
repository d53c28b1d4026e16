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

type Shared = "clock" | "network" | "random";

export class SimEnsemble {
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly network: SimNetwork;
  readonly servers: SimServer[] = [];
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

  clientRuntime(options: Omit<SimClientOptions, Shared>): ClientRuntime {
    const { clock, network, random } = this;
    return clientRuntime({ clock, network, random, ...options });
  }

  server(id: number): SimServer {
    const server = this.servers[id - 1];
    if (server === undefined) {
      throw new RangeError(`There is no server ${id}; they are 1 to ${this.servers.length}.`);
    }
    return server;
  }

  serving(): SimServer[] {
    return this.servers.filter(({ server }) => server !== null && server.view.mode() !== null);
  }

  /**
   * Of the servers that lead, by default in the broadcast phase, the one with the highest epoch.
   */
  leader(
    leads = ({ server }: SimServer) => server?.member.peer.matches("leading.broadcast"),
  ): SimServer | undefined {
    const epochOf = ({ server }: SimServer) => server?.member.peer.context.newEpoch ?? 0;
    return this.servers.filter(leads).sort((a, b) => epochOf(b) - epochOf(a))[0];
  }
}
