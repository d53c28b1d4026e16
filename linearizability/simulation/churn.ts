/**
 * Runs that the refinement check alone judges. They need not end well, so their faults can be denser than those of a
 * schedule: most leaders fail before they are established, any server is made leader, and sessions are short.
 */

import { before } from "../../model-tests/refinement/intercept.ts";
import { Refinement } from "../../model-tests/refinement/refinement.ts";
import { World } from "../../model-tests/simulator/world.ts";
import type { ServerId, SessionId } from "../../spec/vocabulary.ts";
import type { ZooKeeper } from "../../src/client/zookeeper.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import type { Happening } from "../../src/testing/host/clock.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { Random } from "../../src/testing/random.ts";
import { noticedDamage } from "../nemeses/damage.ts";
import { STATES } from "./schedule.ts";
import { filesOn } from "./simulated-machine.ts";

const SESSION_MS = 300;
const SETTINGS = {
  preAllocSize: [4],
  commitLogCount: [1, 1, 3, 500],
  snapCount: [10, 1000],
  "zoetrope.suspectAfter": [0, 0, 0, 150],
};

/** Each run has a pace and its own faults (swarm testing). Sessions and leases run out only under a leader that lasts. */
const PACES = [
  { longestMs: 20, rounds: 60, always: /power/, sometimes: /./ },
  { longestMs: 60, rounds: 40, always: /power|wrong/, sometimes: /./ },
  { longestMs: 30, rounds: 60, always: /disk|broken/, sometimes: /txn|stalled link/ },
  { longestMs: 100, rounds: 40, always: /outage/, sometimes: /broken|txn|wrong/ },
  { longestMs: 60, rounds: 60, always: /damage|broken/, sometimes: /power|kill/ },
  { longestMs: SESSION_MS, rounds: 20, always: /silent/, sometimes: /stalled link/ },
  { longestMs: 1.5 * SESSION_MS, rounds: 20, always: /pause/, sometimes: /silent|link|isolation|transfer/ },
];

/** A fault often waits until a server enters one of these. */
const AIMS = STATES.filter((state) => /^peer: (lead|follow|repair)/.test(state) && !/connecting|retrying/.test(state));

/** Hits the server, or something near it, for a time. */
type Fault = (run: Churn, server: SimServer, forMs: number) => unknown;

const FAULTS: Readonly<Record<string, Fault>> = {
  "power failure": (run, server, forMs) => run.crash(server, true, forMs),
  "power failure after a txn that nobody gets": async (run, server, forMs) => {
    await run.proposeAlone(server);
    run.crash(server, true, forMs);
  },
  "outage, after which only a quorum starts": async (run, server, forMs) => {
    const { servers } = run.world;
    if (server.server?.member.primary) await run.proposeAlone(server);
    for (const other of servers) other.crash(true);
    for (const [at, other] of run.random.shuffled(servers).entries())
      run.restart(other, 2 * at < servers.length ? 0 : 60 + 3 * forMs);
  },
  kill: (run, server, forMs) => run.crash(server, false, forMs),
  damage: (run, _, forMs) => {
    const server = run.random.pick(run.fragile);
    run.damaged.add(server);
    if (run.random.chance(0.7)) run.crash(server, false, forMs);
    run.tell(`${server.name}: ${noticedDamage(filesOn(server.disk), run.random, server.running)}`);
  },
  pause: ({ world }, server, forMs) => {
    server.pause();
    world.clock.after(forMs, () => server.resume());
  },
  "stalled disk": ({ world }, server, forMs) => {
    server.isDiskStalled = true;
    world.clock.after(forMs, () => {
      server.isDiskStalled = false;
    });
  },
  "broken links": ({ world, random }, { name }) =>
    world.servers.map((other) => random.chance(0.7) && world.network.reset(name, other.name)),
  "stalled link": ({ world, random }, { name }, forMs) =>
    world.network.stall(name, random.pick(world.servers).name, forMs),
  isolation: ({ world }, { name }, forMs) => world.servers.map((other) => world.network.stall(name, other.name, forMs)),
  "silent client": ({ world }, { id }, forMs) =>
    world.servers.map(({ name }) => world.network.stall(`c${id}`, name, forMs)),
  transfer: ({ world }, { id }) => world.leader()?.input({ type: "TRANSFER_ORDERED", successor: id as ServerId }),
  "wrong leader": (run, server, forMs) => run.favour(server, forMs),
  "wrong leader, then the deposed one": (run, server, forMs) => {
    const { world, random } = run;
    const deposed = world.leader() ?? server;
    run.favour(server, 15);
    run.disconnect(deposed);
    world.clock.after(random.int(3, 14), () => {
      run.favour(deposed, forMs);
      run.disconnect(server);
    });
  },
};

/** A leader makes a txn that changes nothing. Clients would often be too late for it. */
function propose(machine: SimServer): void {
  const request = { sessionId: 0n as SessionId, cxid: 1, op: OpCode.error, body: Buffer.alloc(0), authInfo: [] };
  machine.server?.member.primary?.submit({ ...request, owner: machine.id as ServerId });
  machine.input({ type: "TURN_ENDED" });
}

/** @returns the first wrong step; null if there is none */
export function churn(seed: number, tell: (line: string) => void = () => {}): Promise<string | null> {
  return new Churn(seed, tell).play(PACES[seed % PACES.length]!);
}

class Churn {
  readonly world: World;
  readonly random: Random;
  /** A minority, so that the run goes on. */
  readonly fragile: readonly SimServer[];
  readonly damaged = new Set<SimServer>();
  /** Every server that looks for a leader is told to take this one. */
  #favourite: SimServer | null = null;
  readonly tell: (line: string) => void;
  readonly #refinement: Refinement;
  readonly #diskMs: number;
  readonly #prefersSnapshots: boolean;
  readonly #clients = new Map<SimServer, ZooKeeper>();
  /** By state: a server that has entered it in this round. */
  readonly #entered = new Map<string, SimServer>();
  readonly #restarts = new Map<SimServer, Happening>();
  #failure: string | null = null;

  constructor(seed: number, tell: (line: string) => void) {
    const random = Random.of(seed, "churn");
    const config = Object.entries(SETTINGS).map(([key, values]) => `${key}=${random.pick<unknown>(values)}`);
    this.#diskMs = random.pick([0.3, 0.3, 2]);
    const world = new World({
      ...{ seed, servers: random.pick([3, 3, 5]), config: config.join("\n") },
      ...{ tickTimeMs: 50, initLimit: 2, syncLimit: random.pick([2, 12]) },
      disk: { minDelayMs: 0.1, maxDelayMs: this.#diskMs },
      observed: ({ server }, { type }) => {
        const election = server?.member.election?.chart;
        if (this.#favourite === null || type === "TURN_ENDED" || !election?.matches("looking")) return;
        // A server without a history never takes itself.
        if (this.#favourite.server === server && election.context.initialVote.zxid < 0) return;
        election.send({
          type: "APPOINTED",
          vote: { ...election.context.proposal, leader: this.#favourite.id as ServerId },
        });
      },
    });
    this.world = world;
    this.random = random;
    this.fragile = random.shuffled(world.servers).slice(0, world.servers.length >> 1);
    this.tell = (line) => tell(`${world.clock.nowMs.toFixed(2).padStart(9)} ms  ${line}`);
    this.#prefersSnapshots = random.chance(0.7);
    this.#refinement = new Refinement({
      voters: world.servers.map(({ id }) => id),
      nowMs: () => world.clock.nowMs,
      failed: (detail) => {
        this.#failure = detail;
      },
    });
  }

  async play(pace: (typeof PACES)[number]): Promise<string | null> {
    const { world, random } = this;
    const { longestMs, rounds, always, sometimes } = pace;
    const faults = Object.keys(FAULTS).filter(
      (name) => always.test(name) || (sometimes.test(name) && random.chance(0.35)),
    );
    // Most can go wrong between a history and its currentEpoch.
    const favoured = [
      random.pick(AIMS),
      random.pick(AIMS.filter((state) => /loggingHistory|persistingCurrent/.test(state))),
    ];
    for (const server of world.servers) this.#start(server);
    for (let round = 0; round < rounds && this.#failure === null; round++) {
      const aims = random.pick([[], [], favoured, favoured, [random.pick(AIMS)]]);
      const aimed = () => aims.map((state) => this.#entered.get(state)).find(Boolean);
      this.#entered.clear();
      await this.#until(() => this.#entered.size > 0 && aimed() !== undefined, random.next() * longestMs);
      for (const server of world.serving()) if (random.chance(0.6)) this.#request(server);
      await this.#until(() => false, random.pick([0, 1, 4]) * this.#diskMs * random.next());
      const server = aimed() ?? (random.chance(0.6) ? world.leader() : undefined) ?? random.pick(world.servers);
      const [fault, forMs] = [random.pick(faults), random.pick([0, 0.2, 1, 3]) * longestMs * random.next()];
      this.tell(`>>> ${fault} at ${server.name} for ${forMs.toFixed(1)} ms`);
      await FAULTS[fault]!(this, server, forMs);
    }
    return this.#failure;
  }

  crash(server: SimServer, losesPower: boolean, forMs: number): void {
    if (!server.running) return;
    if (!losesPower) server.disk.interrupt();
    server.crash(losesPower);
    this.restart(server, forMs);
  }

  disconnect({ name }: SimServer): void {
    for (const other of this.world.servers) this.world.network.reset(name, other.name);
  }

  async proposeAlone(server: SimServer): Promise<void> {
    this.disconnect(server);
    propose(server);
    await this.#until(() => false, 2 * this.#diskMs);
  }

  favour(server: SimServer, forMs: number): void {
    this.#favourite = server;
    this.world.clock.after(forMs, () => {
      if (this.#favourite === server) this.#favourite = null;
    });
  }

  restart(server: SimServer, afterMs: number): void {
    const earlier = this.#restarts.get(server);
    if (earlier !== undefined) earlier.cancelled = true;
    this.#restarts.set(
      server,
      this.world.clock.after(afterMs, () => this.#start(server)),
    );
  }

  /** A server may throw after its first wrong step, which says more. */
  async #until(condition: () => boolean, withinMs: number): Promise<void> {
    await this.world
      .until(() => this.#failure !== null || condition(), withinMs)
      .catch((error: Error) => {
        this.#failure ??= String(error.stack);
      });
    // A file may vanish while its server sets it aside.
    for (const server of this.world.servers.filter(({ exit }) => exit !== null))
      if (this.damaged.has(server) && server.exit?.reason.startsWith("ENOENT")) this.restart(server, 0);
      else this.#failure ??= `${server.name} has stopped: ${server.exit?.reason}`;
  }

  #start(machine: SimServer): void {
    machine.start();
    const server = machine.server!;
    if (this.#prefersSnapshots) Object.defineProperty(server.replica, "mostLogBytes", { value: 1 });
    // As if txns were large, so that a DIFF takes several writes.
    before(server.storage, "append", () => this.random.chance(0.2) && server.storage.flush());
    let last = "";
    server.trace.watchers.add((chart, state, _, event) => {
      if (chart !== "peer" || state === last) return;
      last = state;
      // The protocol lets a history be lost at any time.
      if (server.storage.damage !== null && !this.damaged.has(machine))
        this.#failure ??= `${machine.name}, peer: ${state}: loseHistory without any damage. ${server.storage.damage}`;
      if (state === "leading.broadcast" && this.random.chance(0.6))
        this.world.clock.after(0, () => [1, 2, 3].map(() => propose(machine)));
      this.#entered.set(`${chart}: ${state}`, machine);
      this.tell(`${machine.name}: ${state} after ${JSON.stringify(event)}`);
    });
    this.#refinement.watch(server, machine.disk);
  }

  /** Each server has a client that tries it first, owns an ephemeral node, and watches what the others write. */
  #request(server: SimServer): void {
    const { world, random } = this;
    propose(server);
    const calls: Promise<unknown>[] = [];
    let zk = this.#clients.get(server);
    if (zk === undefined || zk.state === "expired") {
      zk = world.client({
        name: `c${server.id}`,
        timeoutMs: SESSION_MS,
        servers: `${server.name}:2181,${world.connectString}`,
      });
      this.#clients.set(server, zk);
      calls.push(zk.create("/owner", null, { ephemeral: true, sequential: true }));
    }
    calls.push(zk.exists("/", () => {}));
    for (let writes = random.int(0, 3); writes > 0; writes--) calls.push(zk.setData("/", "x"));
    void Promise.allSettled(calls);
  }
}
