/**
 * One seeded run of a simulated ensemble: clients work while faults happen; then all faults are healed and the servers
 * must converge. No acknowledged write may be lost, all trees must be equal, and every server must serve again in time.
 * Each seed selects its own combination of faults (swarm testing).
 */
import type { ZooKeeper } from "../../src/client/zookeeper.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { Random } from "../../src/testing/random.ts";
import { LOW_LIMIT, writeNearLimits } from "./limits.ts";
import { sendInvalidMessages, transferLeadershipOften } from "./nemeses.ts";
import { keepPipelines } from "./pipelines.ts";
import { READ_ONLY_MODE, readEverywhere } from "./read-only-clients.ts";
import { World } from "./world.ts";

/** The faults of a simulated ensemble; see chaos.ts. */
type Fault =
  | "kill"
  | "powerLoss"
  | "pause"
  | "cut"
  | "isolate"
  | "reset"
  | "wipe"
  /**
   * Writes of one server fail, sometimes after a part of their bytes. The server stops and is restarted with the data
   * that it has.
   */
  | "badDisk"
  /** A client is disconnected, sometimes for longer than its session timeout. */
  | "silence"
  /** Servers are restarted one by one with a larger or smaller configuration, in any order, with kills in between. */
  | "resize"
  /**
   * Invalid data, numbers of running servers, and impossible epochs and rounds are sent to the ports between servers.
   */
  | "unknown-peers";

export interface ChaosOptions {
  /** Whether the ensemble also grows and shrinks by restarts with another configuration. */
  readonly resized?: boolean;
  /** Whether a client writes records near and above a low jute.maxbuffer. */
  readonly limits?: boolean;
  /** Whether the ports between servers receive invalid messages. */
  readonly unknownPeers?: boolean;
  /** Clients write without waiting for answers; each write must happen once, and in its order. */
  readonly pipelines?: boolean;
  /** Another server is made the leader, again and again. */
  readonly leadershipTransfers?: boolean;
  /** Servers without a quorum serve read-only clients. */
  readonly readOnly?: boolean;
  /** There are at least two observers, and they learn from the followers. */
  readonly observers?: boolean;
  readonly seed: number;
  /** Duration with faults, in ms of simulated time. */
  readonly faultMs?: number;
  readonly clients?: number;
  readonly traced?: (server: number, line: string) => void;
}

export interface ChaosResult {
  readonly seed: number;
  readonly ok: boolean;
  /** Violations; empty if there are none. */
  readonly violations: readonly string[];
  /** A log of the run, one line per event. */
  readonly events: readonly string[];
  readonly operations: number;
  readonly acknowledged: number;
  readonly faults: number;
  readonly leaderChanges: number;
  readonly simulatedMs: number;
}

const HEAL_MS = 60_000;
/** Expected messages of servers whose disk fails. */
const OF_DISKS = ["the server stops: ", "No snapshot was taken: ", "The disk is full: "];
const SMALL = [1, 2, 3];
const LARGE = [1, 2, 3, 4, 5];

export async function chaos(options: ChaosOptions): Promise<ChaosResult> {
  return new ChaosRun(options).result();
}

class ChaosRun {
  readonly #options: ChaosOptions;
  readonly #world: World;
  readonly #events: string[] = [];
  readonly #violations: string[] = [];
  readonly #clients: ZooKeeper[] = [];
  readonly #created = new Set<string>();
  /** Highest version that a client was told of the shared register. */
  #registerVersion = -1;
  #operations = 0;
  #acknowledged = 0;
  #faults = 0;
  #working = true;
  readonly #epochs = new Set<number>();
  readonly #mix: Map<Fault, number>;
  /** Ids of the servers in the present or the next configuration. */
  #members: readonly number[];

  constructor(options: ChaosOptions) {
    this.#options = options;
    // The configuration of the run depends on the seed too.
    const shape = Random.of(options.seed, "shape");
    const servers = shape.chance(0.7) ? 3 : 5;
    const observers = (shape.chance(0.2) ? 1 : 0) + (options.observers === true ? 2 : 0);
    const slowNetwork = shape.chance(0.3);
    const smallWindow = shape.chance(0.3);
    this.#mix = new Map<Fault, number>();
    for (const fault of [
      "kill",
      "powerLoss",
      "pause",
      "cut",
      "isolate",
      "reset",
      "wipe",
      "badDisk",
      "silence",
    ] as const) {
      if (shape.chance(0.6)) this.#mix.set(fault, 0.2 + shape.next());
    }
    if (this.#mix.size === 0) this.#mix.set("powerLoss", 1);
    // Drawn after everything else, so that runs without these options do not change.
    const resized = options.resized ?? false;
    if (resized) this.#mix.set("resize", 0.5 + shape.next());
    if (options.unknownPeers === true) this.#mix.set("unknown-peers", 0.5 + shape.next());
    const listed = resized ? SMALL.length : servers + observers;
    this.#members = Array.from({ length: listed }, (_, i) => i + 1);
    this.#world = new World({
      seed: options.seed,
      servers: resized ? LARGE.length : servers,
      observers: resized ? 0 : observers,
      ...(resized ? { listed } : {}),
      tickTimeMs: 200,
      initLimit: 20,
      syncLimit: 10,
      network: {
        ...(slowNetwork ? { minDelayMs: 1, maxDelayMs: 40 } : { minDelayMs: 0.1, maxDelayMs: 2 }),
        torn: true,
      },
      disk: shape.chance(0.3) ? { minDelayMs: 0.5, maxDelayMs: 30 } : { minDelayMs: 0.05, maxDelayMs: 2 },
      ...(options.traced === undefined ? {} : { traced: options.traced }),
      config: [
        smallWindow ? "commitLogCount=5\nsnapCount=40\npreAllocSize=64" : "preAllocSize=64",
        ...(options.limits === true ? [LOW_LIMIT] : []),
        ...(options.readOnly === true ? [READ_ONLY_MODE] : []),
        ...(options.observers === true ? ["observerMasterPort=2191"] : []),
      ].join("\n"),
    });
    this.#log(`world: ${servers} servers, ${observers} observers, faults ${[...this.#mix.keys()].join(" ")}`);
  }

  async result(): Promise<ChaosResult> {
    const { seed, faultMs = 30_000, clients = 4 } = this.#options;
    const world = this.#world;
    world.start();
    for (let i = 0; i < clients; i++) this.#work(world.client({ timeoutMs: 4000 }), i);
    this.#work(world.client({ timeoutMs: 4000 }), clients);
    const others = {
      world,
      opened: (zk: ZooKeeper) => void this.#clients.push(zk),
      working: () => this.#working,
      wrong: (violation: string) => void this.#violations.push(violation),
    };
    if (this.#options.limits === true)
      void writeNearLimits({ ...others, created: (path) => void this.#created.add(path) });
    if (this.#options.pipelines === true) void keepPipelines(others);
    if (this.#options.leadershipTransfers === true) void transferLeadershipOften(world, others.working);
    if (this.#options.readOnly === true)
      readEverywhere({ ...others, path: "/register", read: (version) => this.#know(version) });
    const end = world.clock.nowMs + faultMs;
    await world.run(2000);
    while (world.clock.nowMs < end && this.#violations.length === 0) {
      await this.#fault();
      await world.run(200 + world.random.next() * 3000);
      this.#observe();
    }
    await this.#heal();
    if (this.#violations.length === 0) await this.#check();
    for (const complaint of world.complaints()) {
      if (!OF_DISKS.some((text) => complaint.includes(text))) this.#violations.push(`a server complains: ${complaint}`);
    }
    return {
      seed,
      ok: this.#violations.length === 0,
      violations: this.#violations,
      events: this.#events,
      operations: this.#operations,
      acknowledged: this.#acknowledged,
      faults: this.#faults,
      leaderChanges: this.#epochs.size,
      simulatedMs: world.clock.nowMs,
    };
  }

  /** The register is committed up to this version. */
  #know(version: number): void {
    this.#registerVersion = Math.max(this.#registerVersion, version);
  }

  /** A client that creates nodes of its own, and counts up the register it shares with the others. */
  async #work(zk: ZooKeeper, number: number): Promise<void> {
    this.#clients.push(zk);
    for (let i = 0; this.#working; i++) {
      this.#operations++;
      const path = `/c${number}-${i}`;
      try {
        if (i % 5 === 4) {
          await zk.create(`/e${number}-${i}`, Buffer.alloc(0), { ephemeral: true });
        } else if (i % 5 === 2) {
          await this.#count(zk);
        } else {
          await zk.create(path, Buffer.from(String(i)));
          this.#created.add(path);
        }
        this.#acknowledged++;
      } catch (error) {
        const { name } = error as Error;
        if (name === "SessionExpired") {
          if (this.#working) this.#work(this.#world.client({ timeoutMs: 4000 }), number + 100);
          return;
        }
        if (!["ConnectionLoss", "NodeExists", "BadVersion", "NoNode"].includes(name))
          this.#violations.push(`client ${number}: ${String(error)}`);
      }
      await this.#pause(20 + this.#world.random.next() * 100);
    }
  }

  async #count(zk: ZooKeeper): Promise<void> {
    // A read after a sync must show everything that was acknowledged before.
    const known = this.#registerVersion;
    try {
      const [, { stat }] = await Promise.all([zk.sync("/register"), zk.getData("/register")]);
      if (stat.version < known) {
        this.#violations.push(`after a sync the register is at version ${stat.version}, acknowledged was ${known}`);
      }
      const { version } = await zk.setData("/register", Buffer.from(String(stat.version + 1)), stat.version);
      if (version !== stat.version + 1) this.#violations.push(`setData with version ${stat.version} gave ${version}`);
      this.#know(version);
    } catch (error) {
      if ((error as Error).name !== "NoNode") throw error;
      if (known >= 0) this.#violations.push("after a sync the register is missing");
      await zk.create("/register", Buffer.from("0"));
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#world.clock.after(ms, resolve);
    });
  }

  #pickFault(): Fault {
    return this.#world.random.weighted<Fault>(Object.fromEntries(this.#mix));
  }

  #pickServer(): SimServer {
    const { random } = this.#world;
    const servers = this.#running();
    // Leaders are chosen more often, since their failure has the largest effect.
    const leader = random.chance(0.4) ? this.#world.leader() : undefined;
    return leader ?? random.pick(servers);
  }

  async #fault(): Promise<void> {
    const world = this.#world;
    const { random } = world;
    const fault = this.#pickFault();
    const server = this.#pickServer();
    this.#faults++;
    switch (fault) {
      case "kill":
      case "powerLoss": {
        const victims = random.chance(0.25) ? this.#running() : [server];
        this.#log(`${fault} ${victims.map((victim) => victim.name).join(" ")}`);
        for (const victim of victims) victim.crash(fault === "powerLoss");
        await world.run(random.next() * 1500);
        for (const victim of victims) if (!victim.running) victim.start();
        return;
      }
      case "pause": {
        this.#log(`pause ${server.name}`);
        server.pause();
        await world.run(500 + random.next() * 6000);
        server.resume();
        return;
      }
      case "cut": {
        const other = this.#pickServer();
        this.#log(`cut ${server.name} > ${other.name}`);
        world.network.cut(server.name, other.name);
        if (random.chance(0.5)) world.network.cut(other.name, server.name);
        await world.run(random.next() * 5000);
        world.network.heal();
        return;
      }
      case "isolate": {
        this.#log(`isolate ${server.name}`);
        for (const other of world.servers) {
          if (other === server) continue;
          world.network.cut(server.name, other.name);
          world.network.cut(other.name, server.name);
        }
        await world.run(random.next() * 6000);
        world.network.heal();
        return;
      }
      case "reset": {
        const other = this.#pickServer();
        this.#log(`reset ${server.name} - ${other.name}`);
        world.network.reset(server.name, other.name);
        return;
      }
      case "wipe":
        return this.#wipe(server);
      case "badDisk":
        return this.#breakDisk(server);
      case "resize":
        return this.#resize();
      case "unknown-peers":
        this.#log("unknown-peers");
        return sendInvalidMessages(world, () => this.#pickServer(), this.#members);
      case "silence": {
        const client = `c${1 + random.below(this.#clients.length)}`;
        this.#log(`silence ${client}`);
        for (const other of world.servers) {
          world.network.cut(client, other.name);
          world.network.cut(other.name, client);
        }
        await world.run(random.next() * 8000);
        world.network.heal();
        return;
      }
    }
  }

  /** A failed write may be on the disk partially; it was never acknowledged. */
  async #breakDisk(server: SimServer): Promise<void> {
    const world = this.#world;
    const { random } = world;
    if (!server.running) return;
    this.#log(`badDisk ${server.name}`);
    const likelihood = random.next();
    const code = random.chance(0.5) ? "ENOSPC" : "EIO";
    server.disk.fault = (effect) =>
      effect.type === "disk.write" && random.chance(likelihood) ? { code, torn: random.chance(0.5) } : null;
    await world.run(random.next() * 3000);
    server.disk.fault = null;
    if (server.running) return;
    this.#log(`${server.name} has stopped: ${server.exit?.reason}`);
    if (random.chance(0.5)) await world.run(random.next() * 2000);
    server.start();
  }

  /** Members of the ensemble, running or not. */
  #running(): SimServer[] {
    return this.#members.map((id) => this.#world.server(id));
  }

  async #resize(): Promise<void> {
    const world = this.#world;
    const { random } = world;
    const before = this.#members;
    const members = before.length === SMALL.length ? LARGE : SMALL;
    this.#members = members;
    const order = random.shuffled(LARGE);
    this.#log(`resize to ${members.length} servers, in the order ${order.join(" ")}`);
    const hurried = random.chance(0.3);
    for (const id of order) {
      const server = world.server(id);
      server.crash(random.chance(0.3));
      if (members.includes(id)) {
        world.relist(id, members);
        server.start();
      }
      if (!hurried) await world.run(random.next() * 3000);
    }
  }

  /** A server may only return with an empty disk while all others are running and synchronized. */
  async #wipe(server: SimServer): Promise<void> {
    const world = this.#world;
    if (world.serving().length < this.#members.length || world.leader() === server) return;
    this.#log(`wipe ${server.name}`);
    server.crash(false);
    for (const area of ["log", "snap"] as const) {
      for (const file of [...server.disk.files(area).keys()]) server.disk.remove(area, file);
    }
    server.start();
    await world.until(() => server.server?.view.mode() != null, 10_000);
  }

  #observe(): void {
    const leader = this.#world.leader();
    if (leader !== undefined) this.#epochs.add(leader.server?.member.peer.context.newEpoch ?? 0);
    for (const server of this.#world.servers) {
      if (server.exit !== null) this.#violations.push(`${server.name} exited: ${server.exit.reason}`);
    }
  }

  async #heal(): Promise<void> {
    const world = this.#world;
    this.#log("heal");
    world.network.heal();
    for (const server of this.#running()) {
      server.resume();
      if (!server.running && server.exit === null) server.start();
    }
    this.#observe();
    const all = await world.until(() => world.serving().length === this.#members.length, HEAL_MS);
    if (!all) {
      const states = world.servers.map((server) => `${server.name} ${server.server?.member.peer.state ?? "down"}`);
      this.#violations.push(`after ${HEAL_MS} ms not everybody serves: ${states.join(", ")}`);
    }
    await world.run(2000);
    this.#working = false;
    await world.run(3000);
  }

  async #check(): Promise<void> {
    const world = this.#world;
    const zk = world.client({ timeoutMs: 4000 });
    try {
      await world.get(zk.sync("/"));
      const children = await world.get(zk.getChildren("/"));
      const present = new Set(children.map((child) => `/${child}`));
      const lost = [...this.#created].filter((path) => !present.has(path));
      if (lost.length > 0) this.#violations.push(`${lost.length} acknowledged creates are lost, such as ${lost[0]}`);
      if (this.#registerVersion >= 0) {
        const { stat } = await world.get(zk.getData("/register"));
        if (stat.version < this.#registerVersion) {
          this.#violations.push(
            `the register is at version ${stat.version}, acknowledged was ${this.#registerVersion}`,
          );
        }
      }
    } catch (error) {
      this.#violations.push(`after the heal a client gets ${String(error)}`);
    }
    await world.get(zk.close());
    for (const client of this.#clients) client.close().catch(() => {});
    await world.run(15_000);
    this.#compareTrees();
  }

  #compareTrees(): void {
    const views = this.#running().map((server) => {
      const database = server.server?.database;
      return `${database?.lastProcessedZxid.toString(16)} ${JSON.stringify(database?.digest)} ${database?.nodeCount} nodes ${database?.ephemeralCount} ephemerals ${database?.sessions.size} sessions`;
    });
    if (new Set(views).size > 1) this.#violations.push(`trees differ: ${views.join(" | ")}`);
    const database = this.#world.servers[0]?.server?.database;
    if (database !== undefined && (database.ephemeralCount > 0 || database.sessions.size > 0)) {
      this.#violations.push(`all clients have closed, and ${views[0]} remain`);
    }
  }

  #log(event: string): void {
    this.#events.push(`${(this.#world?.clock.nowMs ?? 0).toFixed(0).padStart(7)} ms ${event}`);
  }
}
