/**
 * A ZooKeeper ensemble inside a test: production's servers in this process, in memory, with a clock
 * that the test controls.
 *
 * ```ts
 * await using ensemble = await TestEnsemble.start({ servers: 3 });
 * const zk = connect(ensemble.connectString);
 * ```
 *
 * The clock advances when the test calls `advance`, and while the test waits for a client.
 */

import { isQuorum } from "../../spec/quorum.ts";
import type { SessionId } from "../../spec/vocabulary.ts";
import { type ClientOptions, connect } from "../client/connect.ts";
import { fallbackOn, SessionExpired } from "../client/errors.ts";
import type { ClientInputs, ClientRuntime } from "../client/io.ts";
import { registerRuntime } from "../client/runtime-registry.ts";
import type { ZooKeeper } from "../client/zookeeper.ts";
import { sessionPassword } from "../common/protocol/session-password.ts";
import { CLIENT_PORT, memberConfig } from "./ensemble-config.ts";
import { AutoAdvancingClock } from "./host/auto-advancing-clock.ts";
import type { FakeDisk } from "./host/fake-disk.ts";
import { SimEnsemble } from "./host/sim-ensemble.ts";
import type { SimServer } from "./host/sim-server.ts";
import { type Gateway, openGateways } from "./system/ports.ts";
import { followRealTime } from "./system/real-time.ts";
import { fillTree, readTree, type Tree } from "./tree.ts";

/** The milliseconds in each unit of a Duration. */
const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1000, min: 60_000, h: 3_600_000 };

/** Milliseconds, or a number with a unit: "250 ms", "30 s", "5 min", "1 h". */
export type Duration =
  number | `${number} ${"ms" | "s" | "min" | "h"}` | `${number}${"ms" | "s" | "min" | "h"}`;

/** @throws RangeError if the duration is malformed */
function milliseconds(duration: Duration): number {
  const match = /^(\d+(?:\.\d+)?)\s*([a-z]*)$/.exec(String(duration));
  const unit = match?.[2] === "" ? 1 : UNITS[match?.[2] ?? ""];
  if (match === null || unit === undefined) {
    throw new RangeError(
      `"${duration}" is not a duration. Give a number of milliseconds, or a text such as ` +
        '"250 ms", "30 s", "5 min" or "1 h".',
    );
  }
  return Number(match[1]) * unit;
}

/** The options of `TestEnsemble.start`. */
export interface EnsembleOptions {
  /** Number of voters. Default 1. */
  readonly servers?: number;

  /** Number of observers. Their ids follow those of the voters. */
  readonly observers?: number;

  /** Seed for everything random: the same seed gives the same run. Default 1. */
  readonly seed?: number;

  /** Initial nodes. */
  readonly tree?: Tree;

  /**
   * Whether to listen on real ports of 127.0.0.1, for clients of other libraries and processes:
   * `true` for free ports, or one port for each server. `connect` of this package does not need
   * them.
   */
  readonly ports?: boolean | readonly number[];

  /**
   * When time passes by itself. It always passes in `advance`, and while a plain call waits for a
   * server. The modes differ for longer waits: `zk.wait`, a recipe, a loop, or a call with `retry`.
   *
   * - `automatic` (default): time also passes for these, up to the call's time limit or for ten
   *   minutes. For `zk.wait` it does so at once, and for the others when the test has been idle for
   *   100 ms of real time.
   * - `manual`: time does not pass for these; the test calls `advance`.
   * - `running`: the clock follows real time.
   */
  readonly clock?: "automatic" | "manual" | "running";

  /**
   * Additional host names under which `connect` of this package finds the ensemble, for code with a
   * fixed address.
   */
  readonly hosts?: readonly string[];

  /** Additional lines of zoo.cfg for every server. */
  readonly config?: string;
}

/** A state of the whole ensemble, to which `reset` can return. Its content is opaque. */
export interface EnsembleSnapshot {
  /** @internal */
  readonly disks: readonly FakeDisk[];
}

/** The context that a test runner passes to a test, used to notice its end. */
export type TestContext =
  | { after(stop: () => Promise<void>): unknown }
  | { onTestFinished(stop: () => Promise<void>): unknown };

/** A client or the id of its session. */
export type Session = ZooKeeper | SessionId;

/** Time limits on the ensemble's clock. */
const READY_WITHIN_MS = 60_000;
const RECONNECTED_WITHIN_MS = 1000;

/** The files in which a server stores its epochs. */
const EPOCH_FILES = ["acceptedEpoch", "currentEpoch"] as const;

/** Gives each ensemble of this process host names of its own. */
let ensembleCount = 0;

/**
 * ZooKeeper servers that run in memory inside a test. The test controls their clock, and can crash,
 * pause and partition them. Servers are named by their ids, which count from 1.
 */
export class TestEnsemble implements AsyncDisposable {
  /**
   * `host:port,host:port` for `connect` of this package, and with `ports` for all other clients.
   */
  readonly connectString: string;

  /** The seed of everything random in this ensemble. */
  readonly seed: number;

  readonly #clock: AutoAdvancingClock;
  readonly #sim: SimEnsemble;

  /** The runtime of clients. The registry holds it only weakly, so this field keeps it alive. */
  readonly #runtime: ClientRuntime;
  readonly #unregisterRuntime: () => void;

  /** The connect string of the simulated network, even if there are real ports. */
  readonly #internalAddress: string;

  /** The real ports, if any. */
  readonly #gateways: readonly Gateway[];

  /** The host of each client in the simulated network. */
  readonly #clientHosts = new WeakMap<ClientInputs, string>();

  /** The current faults, by server id. A partitioned pair is written as "1 2", in both orders. */
  readonly #diskDelaysMs = new Map<number, number>();
  readonly #partitionedPairs = new Set<string>();
  readonly #paused = new Set<number>();

  /** The state right after `start`. */
  #initialSnapshot: EnsembleSnapshot | null = null;

  /** The client with which `fill` and `tree` work. */
  #ownClient: ZooKeeper | null = null;

  #stopClock: () => void = () => {};
  #isStopped = false;

  /** Resolves when the ensemble has a leader and the initial nodes exist. */
  static async start(options: EnsembleOptions = {}): Promise<TestEnsemble> {
    const servers = (options.servers ?? 1) + (options.observers ?? 0);
    const { ports = false } = options;
    const fixedPorts = typeof ports === "boolean" ? [] : ports;
    const gateways = ports === false ? [] : await openGateways(servers, fixedPorts);

    const ensemble = new TestEnsemble(options, gateways);
    try {
      if (options.tree !== undefined) await ensemble.fill(options.tree);
      ensemble.#initialSnapshot = ensemble.snapshot();
      return ensemble;
    } catch (error) {
      await ensemble.stop();
      throw error;
    }
  }

  /**
   * Like `start`, but the ensemble stops at the end of the test. Takes the context that Vitest and
   * `node:test` pass to a test.
   */
  static async for(test: TestContext, options?: EnsembleOptions): Promise<TestEnsemble> {
    const ensemble = await TestEnsemble.start(options);

    const stop = (): Promise<void> => ensemble.stop();
    if ("after" in test) {
      test.after(stop);
    } else {
      test.onTestFinished(stop);
    }

    return ensemble;
  }

  private constructor(options: EnsembleOptions, gateways: readonly Gateway[]) {
    const { servers: voters = 1, observers = 0, seed = 1, config = "" } = options;
    const clients = new Set<ClientInputs>();
    const advancesForWaits = (options.clock ?? "automatic") === "automatic";
    const clock = new AutoAdvancingClock(clients, { advancesForWaits });
    this.#sim = new SimEnsemble(seed, { minDelayMs: 0, maxDelayMs: 0 }, clock);
    this.seed = seed;
    this.#clock = clock;
    this.#gateways = gateways;

    for (let id = 1; id <= voters + observers; id++) {
      this.#sim.add({
        config: memberConfig(id, voters, observers, config),
        diskDelayMs: () => this.#diskDelaysMs.get(id) ?? 0,
        startMs: 10,
      });
    }

    // `connect` finds the ensemble by its host names, and then uses this runtime in place of
    // sockets.
    ensembleCount++;
    const domain = `ensemble-${ensembleCount}.test`;
    const hosts = this.#sim.servers.map((server) => `${server.name}.${domain}`);
    this.#runtime = this.#createRuntime(domain, clients);
    this.#unregisterRuntime = registerRuntime([...hosts, ...(options.hosts ?? [])], this.#runtime);

    for (const [index, gateway] of gateways.entries()) {
      gateway.open(this.#sim.network, clock, `s${index + 1}:${CLIENT_PORT}`);
    }
    this.#internalAddress = hosts.map((host) => `${host}:${CLIENT_PORT}`).join(",");
    this.connectString =
      gateways.length > 0
        ? gateways.map(({ address }) => address).join(",")
        : this.#internalAddress;

    for (const server of this.#sim.servers) server.start();
    if (!clock.untilOrTimeoutSync(() => this.#allServe(), READY_WITHIN_MS)) {
      throw new Error(
        "No leader was elected when the test ensemble started. The servers' logs end " +
          `with:\n${this.#lastLogLines()}`,
      );
    }

    if (options.clock === "running") this.#stopClock = followRealTime((ms) => this.advance(ms));
  }

  // ---- clients

  /** Creates a client that uses the ensemble's clock, even if `connectString` has real ports. */
  connect(options: ClientOptions = {}): ZooKeeper {
    return connect(this.#internalAddress, { runtime: this.#runtime, ...options });
  }

  /**
   * Expires a session. When this resolves, its ephemeral nodes are deleted and its client has a new
   * session.
   */
  async expire(session: Session): Promise<void> {
    if (typeof session !== "bigint" && session.sessionId === 0n) await session.connected();

    const id = idOf(session);

    // Any client that has a session's password can close the session, and the password is derived
    // from the id. The session may have ended already.
    const closer = this.connect({ session: { id, password: sessionPassword(id) } });
    await closer.connected().catch(fallbackOn([SessionExpired], null));
    await closer.close();
    if (typeof session === "bigint") return;

    // The client learns of the expiry when it reconnects. A client that the test has isolated, or
    // that does not renew its session, never gets that far, so a timeout is no error here.
    await this.#clock.untilOrTimeout(
      () => session.sessionId !== id || session.ended.aborted,
      RECONNECTED_WITHIN_MS,
    );
    if (session.sessionId !== id) {
      await this.#clock.untilOrTimeout(() => session.core.isServing, RECONNECTED_WITHIN_MS);
    }
  }

  /**
   * Breaks a client's connection and resolves when the client has noticed. It then reconnects to
   * another server.
   */
  async drop(session: Session): Promise<void> {
    const host = this.#hostOf(session);
    for (const server of this.#sim.servers) this.#sim.network.reset(host, server.name);
    await this.advance(0);
  }

  /** Disconnects a client from all servers until `heal`. */
  isolate(session: Session): void {
    const host = this.#hostOf(session);
    for (const server of this.#sim.servers) {
      this.#sim.network.cut(host, server.name);
      this.#sim.network.cut(server.name, host);
    }
    this.#clock.disturb();
  }

  // ---- time

  /** Time since the start in ms, on the ensemble's clock. */
  get nowMs(): number {
    return this.#clock.nowMs;
  }

  /**
   * Advances the clock. All timers of servers and clients fire in order, and the application reacts
   * in between.
   */
  async advance(duration: Duration): Promise<void> {
    const ms = milliseconds(duration);
    const atMs = this.#clock.nowMs + ms;
    await this.#clock.untilOrTimeout(() => this.#clock.nowMs >= atMs, ms);
  }

  // ---- servers

  /** Id of the leader; null if there is none. */
  get leader(): number | null {
    return this.#leader()?.id ?? null;
  }

  /**
   * Resolves when a leader has a quorum, and every server that can reach it follows it.
   *
   * @throws Error if that takes too long
   */
  async ready(): Promise<void> {
    if (await this.#clock.untilOrTimeout(() => this.#isReady(), READY_WITHIN_MS)) return;

    throw new Error(
      `No leader was ready within ${READY_WITHIN_MS / 1000} s of simulated time. The ` +
        `servers' logs end with:\n${this.#lastLogLines()}`,
    );
  }

  /**
   * Like `kill -9`; with `power`, unsynced data on its disk is lost too. Its clients reconnect to
   * other servers.
   */
  kill(server: number, { power = false } = {}): void {
    this.#sim.server(server).crash({ losesPower: power });
    this.#paused.delete(server);
    this.#clock.disturb();
  }

  /** Starts a server that was killed or has stopped, with the content of its disk. */
  restart(server: number): void {
    const member = this.#sim.server(server);
    if (member.running) member.crash({ losesPower: false });
    member.start();
    this.#paused.delete(server);
    this.#clock.disturb();
  }

  /** Like SIGSTOP: the server keeps its connections but does not respond until `resume`. */
  pause(server: number): void {
    this.#sim.server(server).pause();
    this.#paused.add(server);
    this.#clock.disturb();
  }

  /** Like SIGCONT: lets a server go on after `pause`. */
  resume(server: number): void {
    this.#sim.server(server).resume();
    this.#paused.delete(server);
    this.#clock.disturb();
  }

  /**
   * Blocks all traffic between servers of different groups until `heal`. Clients still reach all
   * servers.
   */
  partition(...groups: readonly (readonly number[])[]): void {
    for (const group of groups) {
      for (const other of groups) {
        if (group !== other) this.#cutBetween(group, other);
      }
    }
    this.#clock.disturb();
  }

  /** Ends every partition and isolation. */
  heal(): void {
    this.#sim.network.heal();
    this.#partitionedPairs.clear();
    this.#clock.disturb();
  }

  /** Makes every operation on the server's disk take this long; 0 restores normal speed. */
  slowDisk(server: number, duration: Duration): void {
    this.#diskDelaysMs.set(this.#sim.server(server).id, milliseconds(duration));
  }

  /** Makes writes to the server's disk fail because it is full; `false` frees space. */
  fullDisk(server: number, full = true): void {
    this.#sim.server(server).disk.capacityBytes = full ? 0 : Number.POSITIVE_INFINITY;
  }

  /** Messages that a server has logged, including the reason if it stopped by itself. */
  log(server: number): readonly string[] {
    const { logMessages, exit } = this.#sim.server(server);
    const lines = logMessages.map(
      ({ level, message, data }) =>
        `${level} ${message}${data === undefined ? "" : ` ${JSON.stringify(data)}`}`,
    );
    return exit === null ? lines : [...lines, `stopped: ${exit.reason}`];
  }

  // ---- the tree

  /** Creates nodes or sets their data. */
  async fill(tree: Tree): Promise<void> {
    await fillTree(this.#client(), tree);
  }

  /** All nodes with their data as text, except `/zookeeper`. */
  async tree(from = "/"): Promise<Record<string, string | null>> {
    const zk = this.#client();
    await zk.sync(from);
    return readTree(zk, from);
  }

  /** The current state of all servers. */
  snapshot(): EnsembleSnapshot {
    return { disks: this.#sim.servers.map((server) => server.disk.clone()) };
  }

  /**
   * Returns to a snapshot, by default to the state after `start`. Ends all faults and starts all
   * servers. Clients reconnect automatically; sessions that are not in the snapshot have expired.
   */
  async reset(snapshot: EnsembleSnapshot | null = this.#initialSnapshot): Promise<void> {
    if (snapshot === null) throw new Error("The ensemble has not started yet.");

    this.heal();
    this.#paused.clear();
    this.#diskDelaysMs.clear();

    // The new epoch must be later than any that clients have seen, since a client refuses a server
    // that is behind it.
    const newestEpoch = Math.max(...this.#sim.servers.map(({ disk }) => epochOn(disk)));
    for (const server of this.#sim.servers) server.crash({ losesPower: false });
    for (const [index, server] of this.#sim.servers.entries()) {
      server.disk.restore(snapshot.disks[index] as FakeDisk);
      for (const file of EPOCH_FILES) setEpoch(server.disk, file, newestEpoch);
      server.start();
    }
    await this.ready();

    // Creating a session is the first txn of the new epoch.
    this.#ownClient = null;
    await this.#client().connected();
  }

  // ---- the end

  /**
   * Stops everything at once. Recipes under way never settle. If `stop` is not called, the ensemble
   * is garbage-collected, except for real ports.
   */
  async stop(): Promise<void> {
    if (this.#isStopped) return;
    this.#isStopped = true;

    this.#stopClock();
    this.#clock.abandonWaits();
    this.#unregisterRuntime();
    for (const server of this.#sim.servers) server.crash({ losesPower: false });
    await Promise.all(this.#gateways.map((gateway) => gateway.close()));
  }

  /** Stops the ensemble at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  // ---- internals

  /** Each client gets a host of its own, so that a fault can hit it alone. */
  #createRuntime(domain: string, clients: Set<ClientInputs>): ClientRuntime {
    let clientCount = 0;
    return this.#sim.clientRuntime({
      host: (client) => {
        clientCount++;
        const host = `client-${clientCount}`;
        this.#clientHosts.set(client, host);
        return host;
      },
      // The names of the option `hosts` refer to the first server.
      resolve: (host) => (host.endsWith(domain) ? (host.split(".")[0] as string) : "s1"),
      activeClients: clients,
      onClientInput: () => {
        this.#clock.applicationMayReact = true;
      },
    });
  }

  /** Blocks the traffic from the servers of one group to those of another. */
  #cutBetween(senders: readonly number[], receivers: readonly number[]): void {
    for (const from of senders) {
      for (const to of receivers) {
        this.#sim.network.cut(this.#sim.server(from).name, this.#sim.server(to).name);
        this.#partitionedPairs.add(`${from} ${to}`);
      }
    }
  }

  #client(): ZooKeeper {
    this.#ownClient ??= this.connect();
    return this.#ownClient;
  }

  #leader(): SimServer | undefined {
    return this.#sim.leader(({ server }) => server?.view.mode() === "leader");
  }

  #allServe(): boolean {
    return this.#sim.serving().length === this.#sim.servers.length;
  }

  /** Whether all servers that can reach the leader serve in its epoch, and are a quorum. */
  #isReady(): boolean {
    const leader = this.#leader();
    if (leader === undefined || this.#paused.has(leader.id)) return false;

    const reachable = this.#sim.servers.filter(
      ({ id, running }) =>
        running && !this.#paused.has(id) && !this.#partitionedPairs.has(`${id} ${leader.id}`),
    );
    const epochOf = ({ server }: SimServer) => server?.member.peer.context.currentEpoch;
    const follows = (member: SimServer) =>
      member.server?.view.mode() != null && epochOf(member) === epochOf(leader);

    const ids = new Set<number>(reachable.map(({ id }) => id));
    return (
      reachable.every(follows) &&
      isQuorum(leader.server!.member.peer.context.quorum, (id) => ids.has(id))
    );
  }

  /** Host of a session's client in the simulated network. */
  #hostOf(session: Session): string {
    const knownHost = typeof session === "bigint" ? undefined : this.#clientHosts.get(session.core);
    if (knownHost !== undefined) return knownHost;

    // Any other client is found by its connection to a server.
    const id = idOf(session);
    for (const { server, peers } of this.#sim.servers) {
      for (const { sessionId, remote } of server?.view.connections() ?? []) {
        const host = peers.get(remote.port);
        if (sessionId === id && host !== undefined) return host;
      }
    }

    throw new Error(
      `The session 0x${BigInt.asUintN(64, id).toString(16)} is not connected to any server.`,
    );
  }

  /** The end of each server's log, to explain an error. */
  #lastLogLines(): string {
    return this.#sim.servers
      .map(({ id }) => `Server ${id}: ${this.log(id).slice(-3).join("; ")}`)
      .join("\n");
  }
}

/** The newest epoch in a server's epoch files. Their first line is the number. */
function epochOn(disk: FakeDisk): number {
  const files = disk.files("snap");
  return Math.max(
    ...EPOCH_FILES.map((file) => Number.parseInt(files.get(file)?.toString() ?? "0", 10)),
  );
}

/** Replaces the number in an epoch file, and keeps the epoch metadata on its second line. */
function setEpoch(disk: FakeDisk, file: string, epoch: number): void {
  const text = disk.files("snap").get(file)?.toString() ?? "";
  disk.put("snap", file, Buffer.from(text.replace(/^\d*/, String(epoch))));
}

function idOf(session: Session): SessionId {
  return typeof session === "bigint" ? session : session.sessionId;
}
