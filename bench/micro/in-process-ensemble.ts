/**
 * Servers on simulated hosts that do as little as possible: the network has no delay, the disk discards everything, and
 * clients are called directly. What remains is the cost of the server's own code.
 */
import type { DiskEffect, DiskInput } from "../../src/common/io/disk-io.ts";
import { parseConfig, withMyId } from "../../src/server/config/config.ts";
import { VirtualClock } from "../../src/testing/host/clock.ts";
import { SimNetwork } from "../../src/testing/host/network.ts";
import { SimHost } from "../../src/testing/host/sim-host.ts";
import { Random } from "../../src/testing/random.ts";

const SETTINGS = [
  "tickTime=2000",
  "initLimit=10",
  "syncLimit=5",
  "dataDir=/none",
  "clientPort=2181",
  "maxClientCnxns=0",
];
const START_WITHIN_MS = 60_000;
/** Longer than a simulated socket takes to drain. */
const IDLE_MS = 2;
const nothing = (): void => {};

export class InProcessEnsemble {
  readonly #clock = new VirtualClock();
  readonly #hosts: SimHost[];

  /** Starts the servers, and advances time until all serve clients. */
  constructor(servers: number) {
    const clock = this.#clock;
    const random = new Random(1);
    const network = new SimNetwork({ clock, random, minDelayMs: 0, maxDelayMs: 0 });
    const ids = Array.from({ length: servers }, (_, i) => i + 1);
    const members = servers === 1 ? [] : ids.map((id) => `server.${id}=s${id}:2888:3888`);
    const parsed = parseConfig([...SETTINGS, ...members].join("\n"), "zoo.cfg");
    this.#hosts = ids.map((id) => {
      const host: SimHost = new SimHost({
        name: `s${id}`,
        config: withMyId(parsed, servers === 1 ? null : String(id)).config,
        clock,
        network,
        random: random.next,
        disk: (effect) => clock.after(0, () => host.input(answered(effect))),
        exit: (_, reason) => {
          throw new Error(reason);
        },
      });
      host.input({ type: "STARTED" });
      return host;
    });
    while (this.#hosts.some(({ server }) => server.view.mode() === null)) {
      if (!clock.next(START_WITHIN_MS)) throw new Error("The ensemble does not start to serve");
    }
  }

  /** Index of the member that leads or is standalone. */
  get leader(): number {
    return this.#hosts.findIndex(({ server }) => ["leader", "standalone"].includes(server.view.mode() ?? ""));
  }

  connect(index: number, received: (bytes: Buffer) => void): (chunk: Buffer) => void {
    const host = this.#hosts[index] as SimHost;
    const socket = host.accept("client", "bench", { write: received, end: nothing, destroy: nothing, pause: nothing });
    return (chunk) => host.input({ type: "SOCKET_DATA", socket, chunk });
  }

  /** Runs until the servers are idle. */
  run(): void {
    while (this.#clock.next(this.#clock.nowMs + IDLE_MS));
  }
}

function answered(effect: DiskEffect): DiskInput {
  if (effect.type === "disk.list") return { type: "DISK_DONE", id: effect.id, files: [] };
  if (effect.type === "disk.read") return { type: "DISK_DONE", id: effect.id, bytes: Buffer.alloc(0) };
  return { type: "DISK_DONE", id: effect.id };
}
