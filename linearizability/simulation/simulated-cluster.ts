/** The testbed of the simulator: production's servers and clients with simulated time, network and disks. */

import { machineOf } from "../../model-tests/conformance/traces/life.ts";
import { peerStates } from "../../spec/peer/peer.machine.ts";
import type { ServerId } from "../../spec/vocabulary.ts";
import type { ClientWorld } from "../../src/client/io.ts";
import { parseConfig, type ServerConfig, withMyId } from "../../src/server/config/config.ts";
import type { Server } from "../../src/server/server.ts";
import { clientWorld } from "../../src/testing/host/client-world.ts";
import { Random } from "../../src/testing/random.ts";
import type { Disks, LinkKind, Machine, Role, Testbed } from "../cluster/testbed.ts";
import { ROLE_OF_MODE } from "../cluster/testbed.ts";
import type { Recorder } from "../run/recorder.ts";
import { Monitor } from "./monitor.ts";
import { SimulatedMachine } from "./simulated-machine.ts";
import { PORTS, SimulatedNetwork } from "./simulated-network.ts";
import type { VirtualTime } from "./virtual-time.ts";

const POLL_MS = 10;

export interface SimulatedClusterOptions {
  readonly seed: number;
  readonly time: VirtualTime;
  readonly recorder: Recorder;
  readonly voters: number;
  readonly observers: number;
  /** Lines of zoo.cfg. */
  readonly settings: readonly string[];
  readonly prefersSnapshots: boolean;
  /** Size of the slices of a snapshot; null: as in production. */
  readonly sliceBytes: number | null;
  /** The longest one-way delay and the longest disk operation without faults. */
  readonly networkMs: number;
  readonly diskMs: number;
  /** A chart of a server has entered a state, such as `peer: following.broadcast`. */
  entered(server: SimulatedMachine, state: string): void;
  /** Receives the servers' log lines. */
  readonly logged: ((line: string) => void) | undefined;
  readonly traced: ((server: number, line: string) => void) | undefined;
}

export class SimulatedCluster implements Testbed {
  readonly time: VirtualTime;
  readonly ids: readonly number[];
  readonly servers: readonly SimulatedMachine[];
  readonly network: SimulatedNetwork;
  readonly monitor: Monitor;
  readonly disks: Disks;
  readonly #options: SimulatedClusterOptions;
  readonly #random: Random;
  /** By server: the state of each of its charts. */
  readonly #states = new Map<Machine, Map<string, string>>();

  constructor(options: SimulatedClusterOptions) {
    const { seed, time, recorder, voters, observers, networkMs, diskMs, logged, traced } = options;
    const random = Random.of(seed, "host");
    const upTo = (ms: number) => () => ms * (0.1 + 0.9 * random.next());
    this.#options = options;
    this.#random = random;
    this.time = time;
    this.ids = Array.from({ length: voters + observers }, (_, index) => index + 1);
    this.monitor = new Monitor(this.ids.slice(0, voters), () => time.clock.nowMs);
    recorder.observed = (line) => this.monitor.recorded(line);
    this.network = new SimulatedNetwork(this.ids, { clock: time.clock, random, delayMs: upTo(networkMs) });
    this.servers = this.ids.map(
      (id) =>
        new SimulatedMachine({
          ...{ id, time, random, traced, network: this.network, monitor: this.monitor },
          config: this.#configOf(id, this.ids),
          diskDelayMs: upTo(diskMs),
          started: (machine, server) => this.#started(machine, server),
          ended: (machine, detail, expected) => {
            this.#states.delete(machine);
            recorder.server({ server: id, state: expected ? "killed" : "exited", detail });
          },
          reported: (_, { message, data }) => logged?.(`s${id}: ${message} ${data ? JSON.stringify(data) : ""}`),
        }),
    );
    this.disks = {
      small: this.servers,
      slow: async (server: SimulatedMachine, delayMs) => server.slowDisk(delayMs),
      fail: async (server: SimulatedMachine) => server.failWrites("EIO"),
      fill: (server: SimulatedMachine) => server.failWrites("ENOSPC"),
      files: (server: SimulatedMachine) => server.files,
      cutPower: async (server: SimulatedMachine) => {
        server.cutPower();
        return null;
      },
    };
  }

  get voters(): readonly SimulatedMachine[] {
    return this.servers.filter(({ id }) => this.monitor.ghost.voters.includes(id));
  }

  get quorum(): number {
    return Math.floor(this.voters.length / 2) + 1;
  }

  patienceMs(): number {
    return this.time.nowMs();
  }

  /** The states that a server's charts are in; none if it does not run. */
  statesOf(server: Machine): string[] {
    return [...(this.#states.get(server) ?? [])].flatMap(([chart, state]) => leavesOf(chart, state));
  }

  clientWorld(addresses: string): ClientWorld {
    const { clock, woken } = this.time;
    const host = () => addresses.slice(0, addresses.indexOf("."));
    return clientWorld({ clock, network: this.network, random: this.#random, host, told: woken });
  }

  role({ process }: SimulatedMachine): Role {
    return ROLE_OF_MODE[process.server?.view.mode() ?? ""] ?? "looking";
  }

  leader(timeoutMs = 1000): Promise<SimulatedMachine> {
    const leader = () => this.servers.find((server) => server.healthy && this.role(server) === "leading");
    return this.#until("a leader", leader, timeoutMs);
  }

  async serves(timeoutMs: number): Promise<void> {
    // A follower may not have noticed yet that its leader is gone.
    const epochs = () => new Set(this.servers.map(({ process }) => process.server!.member.peer.context.currentEpoch));
    const serve = () =>
      this.servers.every((server) => server.healthy && this.role(server) !== "looking") && epochs().size === 1;
    await this.#until("every server to serve", () => serve() || undefined, timeoutMs);
  }

  async lastZxid(server: SimulatedMachine): Promise<number | null> {
    return this.role(server) === "looking" ? null : server.process.server!.database.lastProcessedZxid;
  }

  /** Unlike a process, a simulated server tells the digest of its present tree, too. */
  async digests({ process: { server } }: SimulatedMachine): Promise<ReadonlyMap<number, string>> {
    const { digest = null, lastProcessedZxid = 0 } = server?.database ?? {};
    const all = digest === null ? [] : [...server!.view.digestHistory(), { ...digest, zxid: lastProcessedZxid }];
    return new Map(all.map(({ zxid, hi, lo }) => [zxid, `${hi} ${lo}`]));
  }

  setMembers(server: SimulatedMachine, ids = this.ids): void {
    server.process.configure(this.#configOf(server.id, ids));
  }

  memberLine({ id }: Pick<Machine, "id">): string {
    const kind = id > this.#options.voters ? "observer" : "participant";
    return `server.${id}=s${id}:${PORTS.quorum}:${PORTS.election}:${kind};${PORTS.client}`;
  }

  async transfer({ process }: SimulatedMachine, successor: Machine): Promise<string | null> {
    process.input({ type: "TRANSFER_ORDERED", successor: successor.id as ServerId });
    return process.server?.transfer.isUnderWay ? null : "the server does not transfer the leadership";
  }

  async probe({ id }: Machine, port: LinkKind, bytes: Buffer, forMs: number): Promise<void> {
    const stream = this.network.connect(`s${id}:${PORTS[port]}`, {
      host: "unknown",
      connected: () => stream.write(bytes),
      data: () => {},
      closed: () => {},
    });
    await this.time.sleep(forMs);
    stream.destroy();
  }

  drift(server: SimulatedMachine, rate: number): void {
    this.monitor.refinement.stopLeases();
    server.drift(rate);
  }

  #configOf(id: number, members: readonly number[]): ServerConfig {
    const lines = members.length > 1 ? members.map((other) => this.memberLine({ id: other })) : [];
    const text = ["dataDir=/data", `clientPort=${PORTS.client}`, ...this.#options.settings, ...lines].join("\n");
    return withMyId(parseConfig(text, "zoo.cfg"), String(id)).config;
  }

  #started(machine: SimulatedMachine, server: Server): void {
    const { recorder, entered } = this.#options;
    const states = new Map<string, string>();
    this.#states.set(machine, states);
    this.monitor.started(server, machine.process.disk);
    if (this.#options.prefersSnapshots) Object.defineProperty(server.replica, "mostLogBytes", { value: 1 });
    server.database.sliceBytes = this.#options.sliceBytes ?? server.database.sliceBytes;
    recorder.server({ server: machine.id, state: "started" });
    server.trace.watchers.add((chart, state, { done }) => {
      const before = states.get(chart) ?? "";
      if (done) states.delete(chart);
      else states.set(chart, state);
      if (state === before) return;
      if (chart === "peer") this.#recordRole(machine, server, before, state);
      const known = leavesOf(chart, before);
      for (const leaf of leavesOf(chart, state)) if (!known.includes(leaf)) entered(machine, leaf);
    });
  }

  #recordRole({ id }: Machine, { member }: Server, before: string, state: string): void {
    const { recorder } = this.#options;
    const role = (["leading", "following", "observing"] as const).find((it) =>
      peerStates.matches(state, `${it}.broadcast`),
    );
    if (role !== undefined) recorder.server({ server: id, state: role, epoch: member.peer.context.newEpoch });
    else if (peerStates.hasTag(before, "established")) recorder.server({ server: id, state: "looking" });
  }

  async #until<T>(what: string, ask: () => T | undefined, timeoutMs: number): Promise<T> {
    for (const untilMs = this.time.nowMs() + timeoutMs; ; await this.time.sleep(POLL_MS)) {
      const answer = ask();
      if (answer !== undefined) return answer;
      if (this.time.nowMs() > untilMs) throw new Error(`Waited ${timeoutMs} ms in vain: ${what}`);
    }
  }
}

/** A parallel state has several leaves. */
function leavesOf(chart: string, state: string): string[] {
  return state.split(",").map((leaf) => `${machineOf(chart)}: ${leaf}`);
}
