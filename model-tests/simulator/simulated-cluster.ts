/**
 * The simulator's testbed (../../harness/processes/testbed.ts): an ensemble of production's servers
 * with simulated time, network and disks. Workloads and nemeses use it as they use an ensemble of
 * real processes. It also connects the servers to the oracle, and tells the oracle when the
 * ensemble is quiet, that is, free of faults and of their effects.
 */

import type {
  Disks,
  Heal,
  LinkKind,
  Machine,
  Role,
  Testbed,
} from "../../harness/processes/testbed.ts";
import { ROLE_OF_MODE } from "../../harness/processes/testbed.ts";
import type { Recorder } from "../../linearizability/recording/recorder.ts";
import { peerStates } from "../../spec/peer/peer.machine.ts";
import type { ServerId } from "../../spec/vocabulary.ts";
import type { ClientRuntime } from "../../src/client/io.ts";
import { slabPool } from "../../src/common/io/slab.ts";
import { parseConfig, type ServerConfig, withMyId } from "../../src/server/config/config.ts";
import type { Server } from "../../src/server/server.ts";
import { clientRuntime } from "../../src/testing/host/client-runtime.ts";
import { Random } from "../../src/testing/random.ts";
import { type Groups, settingsOfGroups } from "./groups.ts";
import { Oracle } from "./oracle/oracle.ts";
import { hasListedRole } from "./roles.ts";
import { SimulatedMachine } from "./simulated-machine.ts";
import { PORTS, SimulatedRoutes } from "./simulated-routes.ts";
import type { VirtualTime } from "./virtual-time.ts";

/** How often the cluster checks whether it is quiet. */
const POLL_MS = 20;
const TRIM_AFTER_MS = [1, 3, 10, 30, 100];

export interface SimulatedClusterOptions {
  readonly seed: number;
  readonly time: VirtualTime;
  readonly recorder: Recorder;
  readonly voters: number;
  readonly observers: number;
  readonly groups?: Groups | undefined;

  /** See `MachineOptions`. By default false. */
  readonly reusesEntries?: boolean;

  /** Lines of zoo.cfg. */
  readonly settings: readonly string[];

  /** Whether a leader sends a snapshot to a learner where it would otherwise read its log. */
  readonly prefersSnapshots: boolean;

  /** Size of the slices of a snapshot; null: as in production. */
  readonly sliceBytes: number | null;

  /** The longest one-way delay and the longest disk operation without faults. */
  readonly networkMs: number;
  readonly diskMs: number;

  /** Called for each new process. */
  started?(id: number, server: Server): void;

  /** Receives the servers' log lines. */
  readonly logged: ((line: string) => void) | undefined;

  /** Receives the lines of the servers' traces. */
  readonly traced: ((server: number, line: string) => void) | undefined;
}

export class SimulatedCluster implements Testbed {
  readonly time: VirtualTime;
  readonly ids: readonly number[];
  readonly servers: readonly SimulatedMachine[];
  readonly network: SimulatedRoutes;
  readonly oracle: Oracle;
  readonly diskMs: number;
  readonly repairsItself = true;
  readonly disks: Disks;
  readonly #options: SimulatedClusterOptions;
  readonly #random: Random;

  /** Number of faults under way. */
  #faults = 0;

  constructor(options: SimulatedClusterOptions) {
    const { seed, time, recorder, voters, observers, networkMs, diskMs, logged, traced } = options;
    const random = Random.of(seed, "host");
    const upTo = (ms: number) => () => ms * (0.1 + 0.9 * random.next());

    this.#options = options;
    this.#random = random;
    this.time = time;
    this.ids = Array.from({ length: voters + observers }, (_, index) => index + 1);
    this.diskMs = diskMs;

    this.oracle = new Oracle({
      config: this.#configOf(1, this.ids),
      clock: time.clock,
      addToTimeline: logged,
      voters: this.ids.slice(0, voters),
      groups: options.groups,
      answerMs: 60 + 60 * (networkMs + diskMs),
    });

    this.network = new SimulatedRoutes(this.ids, {
      clock: time.clock,
      random,
      minDelayMs: networkMs / 10,
      maxDelayMs: networkMs,
      torn: true,
      tap: this.oracle.tap,
    });

    this.servers = this.ids.map(
      (id) =>
        new SimulatedMachine({
          id,
          seed: options.seed,
          time,
          random,
          traced,
          network: this.network,
          oracle: this.oracle,
          config: this.#configOf(id, this.ids),
          reusesEntries: options.reusesEntries ?? false,
          diskDelayMs: upTo(diskMs),
          started: (machine, server) => this.#started(machine, server),
          ended: (_, detail, expected) => {
            this.oracle.ended(id);
            recorder.server({ server: id, state: expected ? "killed" : "exited", detail });
          },
          logged: (_, { message, data }) =>
            logged?.(`s${id}: ${message} ${data ? JSON.stringify(data) : ""}`),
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

    this.#watchQuiet();
    this.#keepTrimming(Random.of(seed, "trim"));
  }

  /**
   * Whether all servers serve under one leader in their configured roles, and neither their links
   * nor their disks show an effect of a fault.
   */
  get isWhole(): boolean {
    const { ledger, config } = this.oracle;
    const roles = this.servers.map((server) => {
      const isSteady =
        server.healthy && server.hasSoundDisk && !server.process.server!.transfer.isUnderWay;
      return isSteady ? this.role(server) : "looking";
    });

    const allServe = roles.every(
      (role, index) =>
        role !== "looking" && (role !== "observing" || !ledger.voters.includes(index + 1)),
    );
    const hasOneLeader = roles.filter((role) => role === "leading").length === 1;
    if (!allServe || !hasOneLeader) return false;

    return (
      this.servers.every(({ process }) => config.standalone || hasListedRole(process.server!)) &&
      [...this.network.endsAt(PORTS.quorum)].every(
        ({ owner, isEnding }) => owner !== null && !isEnding,
      )
    );
  }

  /** Whether no fault is active, the ensemble is whole, and no delayed bytes are in the network. */
  get isQuiet(): boolean {
    const isPrompt = (port: number) =>
      [...this.network.endsAt(port)].every(({ backlogMs }) => backlogMs <= this.#options.networkMs);
    return this.#faults === 0 && this.isWhole && isPrompt(PORTS.quorum) && isPrompt(PORTS.client);
  }

  /** Whether every server has applied all committed txns. */
  get isCaughtUp(): boolean {
    return this.servers.every(
      ({ process }) =>
        process.server?.database.lastProcessedZxid === this.oracle.ledger.committed.zxid,
    );
  }

  /** Announces a fault. The oracle sets no deadlines until the returned function is called. */
  disturb(): Heal {
    this.#faults++;
    this.oracle.disturbed();
    return () => this.#faults--;
  }

  /** Returns whether the condition has come true in time. */
  untilOrTimeout(condition: () => boolean, withinMs: number, everyMs = 2): Promise<boolean> {
    const { clock, woken } = this.time;
    const sinceMs = clock.nowMs;
    return new Promise((resolve) => {
      const look = (): void => {
        const holds = condition();
        const waitedMs = clock.nowMs - sinceMs;
        if (!holds && waitedMs <= withinMs) {
          // A long wait polls less often.
          clock.after(Math.max(everyMs, Math.min(waitedMs / 20, 50)), look);
          return;
        }

        woken();
        resolve(holds);
      };
      look();
    });
  }

  get voters(): readonly SimulatedMachine[] {
    return this.servers.filter(({ id }) => this.oracle.ledger.voters.includes(id));
  }

  /** The size of a majority. With groups, other sets of servers are the quorums. */
  get quorum(): number {
    return Math.floor(this.voters.length / 2) + 1;
  }

  /** The first of these servers, as many as are needed for a quorum; null if all are too few. */
  firstQuorumOf(servers: readonly SimulatedMachine[]): SimulatedMachine[] | null {
    const beginnings = servers.map((_, index) => servers.slice(0, index + 1));
    return beginnings.find((some) => this.oracle.formQuorum(some.map(({ id }) => id))) ?? null;
  }

  timeoutClockMs(): number {
    return this.time.nowMs();
  }

  clientRuntime(addresses: string): ClientRuntime {
    const { clock, woken } = this.time;
    const host = () => addresses.slice(0, addresses.indexOf("."));
    return clientRuntime({
      clock,
      network: this.network,
      random: this.#random,
      host,
      onClientInput: woken,
    });
  }

  role({ process }: SimulatedMachine): Role {
    return ROLE_OF_MODE[process.server?.view.mode() ?? ""] ?? "looking";
  }

  leader(timeoutMs = 1000): Promise<SimulatedMachine> {
    const leader = () =>
      this.servers.find((server) => server.healthy && this.role(server) === "leading");
    return this.#until("a leader", leader, timeoutMs);
  }

  async serves(timeoutMs: number): Promise<void> {
    // A follower may not have noticed yet that its leader is gone.
    const epochs = () =>
      new Set(this.servers.map(({ process }) => process.server!.member.peer.context.currentEpoch));
    const serve = () =>
      this.servers.every((server) => server.healthy && this.role(server) !== "looking") &&
      epochs().size === 1;
    await this.#until("every server to serve", () => serve() || undefined, timeoutMs);
  }

  async lastZxid(server: SimulatedMachine): Promise<number | null> {
    return this.role(server) === "looking"
      ? null
      : server.process.server!.database.lastProcessedZxid;
  }

  /** Unlike a process, a simulated server also gives the digest of its current tree. */
  async digests({ process: { server } }: SimulatedMachine): Promise<ReadonlyMap<number, string>> {
    const { digest = null, lastProcessedZxid = 0 } = server?.database ?? {};
    const all =
      digest === null
        ? []
        : [...server!.view.digestHistory(), { ...digest, zxid: lastProcessedZxid }];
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
    return process.server?.transfer.isUnderWay
      ? null
      : "the server does not transfer the leadership";
  }

  async probe({ id }: Machine, port: LinkKind, bytes: Buffer, forMs: number): Promise<void> {
    if (port !== "client") this.oracle.tolerance.record(id, "stranger", forMs);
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
    this.oracle.refinement.stopLeases();
    this.oracle.drift = 0.05;
    server.drift(rate);
  }

  /** The configuration of a server of a second ensemble, whose hosts begin with `f`. */
  foreignConfigOf(id: number, members: readonly number[]): ServerConfig {
    const lines = members.map((other) => this.memberLine({ id: other }).replace("=s", "=f"));
    return this.#parseConfig(id, lines);
  }

  #configOf(id: number, members: readonly number[]): ServerConfig {
    const lines = members.length > 1 ? members.map((other) => this.memberLine({ id: other })) : [];
    return this.#parseConfig(id, [...lines, ...settingsOfGroups(this.#options.groups ?? [])]);
  }

  /** `lines` describe the members. */
  #parseConfig(id: number, lines: readonly string[]): ServerConfig {
    const text = [
      "dataDir=/data",
      `clientPort=${PORTS.client}`,
      // A run is too short for the scrubber's usual pause.
      "zoetrope.scrubInterval=0",
      ...this.#options.settings,
      ...lines,
    ].join("\n");
    return withMyId(parseConfig(text, "zoo.cfg"), String(id)).config;
  }

  /** Attaches the oracle and the recorder to a new process, before its first step. */
  #started(machine: SimulatedMachine, server: Server): void {
    const { recorder, started } = this.#options;
    this.oracle.started(machine.id, server, machine.process.disk);
    started?.(machine.id, server);

    if (this.#options.prefersSnapshots) {
      Object.defineProperty(server.replica, "maxLogBytes", { value: 1 });
    }
    server.database.sliceBytes = this.#options.sliceBytes ?? server.database.sliceBytes;

    recorder.server({ server: machine.id, state: "started" });
    machine.lastLeader = null;
    let before = "";
    server.trace.watchers.add((chart, state) => {
      if (chart !== "peer" || state === before) return;
      machine.lastLeader = server.member.peer.context.leader ?? machine.lastLeader;
      this.#recordRole(machine, server, before, state);
      before = state;
    });
  }

  /** Keeps telling the oracle whether the ensemble is quiet, and which links work. */
  #watchQuiet(): void {
    const { oracle, time } = this;
    if (this.isQuiet) {
      oracle.quiet();
    } else if (oracle.quietSinceMs < time.nowMs()) {
      oracle.disturbed();
    }

    for (const machine of this.servers) {
      const { server } = machine.process;
      if (server !== null) oracle.signsOfLife.observe(server, this.#promptMasterOf(machine));
    }

    time.clock.after(POLL_MS, () => this.#watchQuiet());
  }

  /** The real host gives up spare memory every few seconds. A short run does so sooner. */
  #keepTrimming(random: Random): void {
    slabPool.trim();
    this.time.clock.after(random.pick(TRIM_AFTER_MS), () => this.#keepTrimming(random));
  }

  /** The server that this one learns from, if both run and nothing delays the packets to it. */
  #promptMasterOf(learner: SimulatedMachine): Server | null {
    const { roles, learnsFrom } = learner.process.server!.member;
    const master = this.servers.find(({ id }) => id === learnsFrom);
    if (roles.learner === null || !learner.healthy || !master?.healthy) return null;

    // With several connections, the master may still take an old one for the learner's.
    const [connection, ...others] = this.network.path(
      `s${learner.id}`,
      `s${master.id}`,
      PORTS.quorum,
    ).open;
    if (connection === undefined || others.length > 0 || connection.isForgotten) return null;

    const { owner, isCutOff, isEnding, backlogMs } = connection.far;
    const isPrompt =
      owner !== null && !isCutOff && !isEnding && backlogMs <= this.#options.networkMs;
    return isPrompt ? master.process.server : null;
  }

  /** Writes a change of role into the history. `before` and `state` are of the peer chart. */
  #recordRole({ id }: Machine, { member }: Server, before: string, state: string): void {
    const { recorder } = this.#options;
    const role = (["leading", "following", "observing"] as const).find((name) =>
      peerStates.matches(state, `${name}.broadcast`),
    );
    if (role !== undefined) {
      recorder.server({ server: id, state: role, epoch: member.peer.context.newEpoch });
    } else if (peerStates.hasTag(before, "established")) {
      recorder.server({ server: id, state: "looking" });
    }
  }

  async #until<T>(what: string, ask: () => T | undefined, timeoutMs: number): Promise<T> {
    let answer: T | undefined;
    const isAnswered = () => {
      answer = ask();
      return answer !== undefined;
    };
    if (await this.untilOrTimeout(isAnswered, timeoutMs)) return answer!;
    throw new Error(`Waited ${timeoutMs} ms in vain: ${what}`);
  }
}
