/**
 * One run of the `servers` searches: three production voters, perhaps an observer, and production
 * clients on the simulated host, with faults at given points. Every message and disk operation
 * takes a millisecond, so the schedule of faults determines everything.
 *
 * A run sets up servers and clients, injects its faults, and waits until all have recovered. The
 * invariants are checked after every event that they may depend on.
 */

import { configOf } from "../../../harness/in-memory/scenario-ensemble.ts";
import { REFINEMENT } from "../../../linearizability/refinement/actor.ts";
import { Refinement } from "../../../linearizability/refinement/refinement.ts";
import type { CommittedTxn } from "../../../spec/invariants/service.invariants.ts";
import { peerStates } from "../../../spec/peer/peer.machine.ts";
import { epochOf, formatZxid, type Zxid } from "../../../spec/vocabulary.ts";
import type { LogMessage } from "../../../src/common/io/environment.ts";
import type { Effect, Input } from "../../../src/common/io/inputs-and-effects.ts";
import type { ServerConfig } from "../../../src/server/config/config.ts";
import { isServed } from "../../../src/server/requests/connection/connection-table.ts";
import type { Server } from "../../../src/server/server.ts";
import { SimEnsemble } from "../../../src/testing/host/sim-ensemble.ts";
import type { SimServer } from "../../../src/testing/host/sim-server.ts";
import { leadAsApache, serveObserversAsApache } from "./apache.ts";
import type { Habit } from "./client-wire.ts";
import { CommitGhost, hasListedRole, leads } from "./commit-ghost.ts";
import type { Fault, FaultTarget } from "./faults.ts";
import {
  CALM,
  type Goal,
  INVARIANTS,
  NO_COMPLAINT,
  RECOVERS,
  SESSIONS_SURVIVE,
} from "./properties.ts";
import { type Call, FIRST_XID, numberOf, ScriptedClient } from "./scripted-client.ts";

/** The servers and clients of a run, and what is expected of its leader. */
export interface Setting {
  /** Lines of zoo.cfg. */
  readonly config?: string;

  /**
   * Whether a follower that is behind gets a snapshot, as it would if the missing txns were many.
   */
  readonly snapshots?: boolean;

  /**
   * s3 leads. A holds /lock and B waits for it; both watch /a. `at` is a client's first server,
   * `calls` are its batches.
   */
  readonly A: ClientScript;
  readonly B: ClientScript;

  /**
   * A third client, which starts after this time. Without a leader, only a new client can get a
   * read-only session.
   */
  readonly C?: ClientScript & { readonly afterMs: number };

  /**
   * Adds the observer s4. If it is "leaving the leader", the scripts begin while it asks a follower
   * to be its master.
   */
  readonly observer?: "at s1" | "leaving the leader";

  /** The epoch whose leader is like Apache's. */
  readonly apacheEpoch?: number;

  /** Whether followers serve observers as Apache's do. */
  readonly apacheMasters?: boolean;

  /** Whether no session may expire, because Apache's servers would keep all under these faults. */
  readonly keepsSessions?: boolean;

  /** The minimum duration of a run, even if the clients have nothing to do. */
  readonly lastsMs?: number;

  /**
   * Whether the first leader must stay, or within how many ms after the first fault another one
   * must be established.
   */
  readonly leader?: "stays" | { readonly replacedWithinMs: number };
}

interface ClientScript {
  readonly at: number;
  /** The servers that it tries next; by default, all others in the order of their ids. */
  readonly next?: readonly number[];
  readonly habit?: Habit;
  readonly calls: readonly (readonly Call[])[];
  /** A call that is repeated at an interval until the last fault is over. */
  readonly repeats?: readonly [call: Call, everyMs: number];
}

/**
 * A fault, and the number of points since the previous one. A point is the end of a turn in which a
 * server did I/O.
 */
export type Placed = readonly [fault: Fault, points: number];

export interface Outcome {
  /** Names of the properties that have failed. */
  readonly violated: readonly string[];
  readonly reached: ReadonlySet<Goal>;
  /**
   * For each point after the last fault, the time since that fault. The first is the point of the
   * fault itself.
   */
  readonly pointsMs: readonly number[];
}

const VOTERS = [1, 2, 3];
const OBSERVER = 4;
const OBSERVER_MASTER_PORT = 2191;
const LIMITS = { servers: VOTERS.length, tickTimeMs: 1000, initLimit: 5, syncLimit: 5 };

/** Short times for the suspicion keep the runs short, and the points for faults few. */
const SETTINGS = "preAllocSize=1\nzoetrope.suspectAfter=500";

const ROLES = ["recovering", "looking", "repairing", "leading", "following", "observing"] as const;

/** After the last fault, a server may wait in vain for initLimit more than once. */
const RECOVERY_MS = 30_000;

/** Parsed configurations by their text, since thousands of runs use the same. */
const configs = new Map<string, readonly ServerConfig[]>();

/** Executes one run. `printLine` receives the history of the run, line by line. */
export function runSchedule(
  setting: Setting,
  schedule: readonly Placed[],
  printLine?: (line: string) => void,
): Outcome {
  return new Run(setting, printLine).play(schedule);
}

class Run implements FaultTarget {
  readonly ensemble = new SimEnsemble(1, { minDelayMs: 1, maxDelayMs: 1, lingers: true });
  readonly hosts: readonly string[];
  readonly #ids: readonly number[];
  readonly #setting: Setting;
  readonly #printLine: ((line: string) => void) | undefined;
  readonly #ghost = new CommitGhost(VOTERS, (txn) =>
    this.#happened(() => `${formatZxid(txn.zxid as Zxid)} is committed (${this.#describe(txn)})`),
  );
  readonly #refinement = new Refinement({
    tickTimeMs: LIMITS.tickTimeMs,
    voters: VOTERS,
    nowMs: () => this.#nowMs,
    failed: (detail) => this.#fail(REFINEMENT, detail),
  });

  /** What the run records of each server. */
  readonly #servers = [...VOTERS, OBSERVER].map(() => ({
    state: "",
    /** Whether the server has done I/O in this turn. */
    hasWorked: false,
    diskStalledUntilMs: 0,
    /** When the server lost its leader; infinite while it has one. */
    servedMs: Number.POSITIVE_INFINITY,
    leaderlessMs: 0,
    /** Number of clients that it keeps connected without a leader. */
    clients: 0,
  }));
  readonly #clients: ScriptedClient[] = [];
  readonly #reached = new Set<Goal>();
  #violated: string[] = [];
  readonly #faults: Fault[] = [];

  /** Whether the invariants must be checked again. */
  #changed = false;
  /** When the scripts began. */
  #beganMs = Number.POSITIVE_INFINITY;
  /** When the last fault will be over. */
  #healedMs = 0;
  /** The server from which the observer learned when the scripts began. */
  #firstMaster: number | null = null;
  /** The times of the points since the last fault. */
  #pointsMs: number[] = [];

  constructor(setting: Setting, printLine: ((line: string) => void) | undefined) {
    this.#setting = setting;
    this.#printLine = printLine;
    this.#ghost.numberOf = numberOf;
    if (setting.apacheEpoch !== undefined) this.#refinement.stopLeases();

    const ids = setting.observer ? [...VOTERS, OBSERVER] : VOTERS;
    this.#ids = ids;
    this.hosts = [...ids.map((id) => `s${id}`), "A", "B", "C"];

    const config =
      `${SETTINGS}\n${setting.observer ? `observerMasterPort=${OBSERVER_MASTER_PORT}` : ""}\n` +
      `${setting.config ?? ""}`;
    const parsed = configs.get(config) ?? ids.map((id) => configOf(id, ids, { ...LIMITS, config }));
    configs.set(config, parsed);

    for (const [at, config] of parsed.entries()) {
      const server = this.#servers[at]!;
      this.ensemble.add({
        config,
        startMs: 1,
        diskDelayMs: () => Math.max(1, server.diskStalledUntilMs - this.#nowMs),
        observed: (...step) => this.#stepped(...step),
      });
    }
  }

  play(schedule: readonly Placed[]): Outcome {
    try {
      this.#setUp();
      for (const [fault, points] of schedule) {
        if (!this.#untilOrGiveUp(() => this.#pointsMs.length > points)) break;
        this.#inject(fault);
      }
      this.#recover();
    } catch (error) {
      this.#fail(NO_COMPLAINT, String(error));
    }

    const [faultMs = 0] = this.#pointsMs;
    return {
      violated: this.#violated,
      reached: this.#reached,
      pointsMs: this.#pointsMs.map((ms) => ms - faultMs),
    };
  }

  start(id: number): void {
    const machine = this.ensemble.server(id);
    machine.start();
    this.#ghost.watch(machine.server!);
    this.#refinement.watch(machine.server!, machine.disk);
    this.#servers[id - 1]!.servedMs = Number.POSITIVE_INFINITY;

    if (this.#setting.snapshots) {
      Object.defineProperty(machine.server!.replica, "maxLogBytes", { value: 1 });
    }
  }

  stallDisk(id: number, forMs: number): void {
    this.#servers[id - 1]!.diskStalledUntilMs = this.#nowMs + forMs;
  }

  serverOf(client: string): string {
    return this.#clients.find(({ name }) => name === client)?.server ?? "";
  }

  delayConnection(client: string, which: "current" | "next", byMs: number): void {
    this.#clients.find(({ name }) => name === client)!.wire.delay(which, byMs);
  }

  get #nowMs(): number {
    return this.ensemble.clock.nowMs;
  }

  #describe({ kind, path, session, cxid }: CommittedTxn): string {
    const name = this.#clients.find((client) => client.session === session)?.name ?? "nobody";
    if (kind === "write") return `#${cxid} of ${name} on ${path}`;
    return kind === "close" ? `${name} expires` : "no change";
  }

  /** Starts the servers, lets A take the lock and B wait for it, and begins their scripts. */
  #setUp(): void {
    const { ensemble } = this;
    const { A, B, C, observer } = this.#setting;
    const leavesLeader = observer === "leaving the leader";

    // The observer's first master is the one that does not refuse it.
    const refusing = new Set(
      (leavesLeader ? [1, 2] : [2]).map((id) => `s${id}:${OBSERVER_MASTER_PORT}`),
    );
    const connect = ensemble.network.connect.bind(ensemble.network);
    ensemble.network.connect = (address, end) =>
      connect(refusing.has(address) ? "nowhere:0" : address, end);

    for (const id of this.#ids) this.start(id);
    this.#await(() => ensemble.serving().length === this.#ids.length);
    refusing.clear();

    const a = this.#connect("A", A, ["create /a", "take /lock", "watch /a"]);
    this.#await(() => a.idle);
    const b = this.#connect("B", B, ["sync", "watch /lock", "watch /a"]);
    this.#await(() => b.idle);
    if (leavesLeader) this.#await(() => this.#observer!.observed.chart.matches("atLeader.asking"));

    this.#firstMaster = this.#observer?.learnsFrom ?? null;
    this.#beganMs = this.#nowMs;
    this.#healedMs = this.#nowMs + (this.#setting.lastsMs ?? 0);
    this.#pointsMs = [this.#nowMs];

    this.#happened(
      () =>
        `s${ensemble.leader()?.id} leads${this.#setting.apacheEpoch === 1 ? " as Apache" : ""}; ` +
        `A at ${a.server} ${a.hasLock ? "holds" : "is refused"} /lock; ` +
        `B at ${b.server} waits for it`,
    );
    if (observer) this.#happened(() => `s4 observes s${this.#firstMaster}`);

    this.#begin(a, A);
    this.#begin(b, B);
    if (C) ensemble.clock.after(C.afterMs, () => this.#begin(this.#connect("C", C, []), C));
  }

  #await(condition: () => boolean): void {
    if (!this.#untilOrGiveUp(condition))
      this.#fail(RECOVERS, "the servers or clients have not started");
  }

  get #observer() {
    return this.ensemble.servers[OBSERVER - 1]?.server?.member;
  }

  #begin(client: ScriptedClient, { calls, repeats }: ClientScript): void {
    client.run(...calls);
    if (repeats === undefined) return;
    const [call, everyMs] = repeats;
    const repeat = (): void => {
      if (this.#nowMs > this.#healedMs) return;
      if (client.idle) client.run([call]);
      this.ensemble.clock.after(everyMs, repeat);
    };
    this.ensemble.clock.after(everyMs, repeat);
  }

  #connect(
    name: string,
    { at, next, habit }: ClientScript,
    calls: readonly Call[],
  ): ScriptedClient {
    const client = new ScriptedClient({
      name,
      servers: [at, ...(next ?? [...this.#ids.slice(at), ...this.#ids.slice(0, at - 1)])],
      habit,
      ensemble: this.ensemble,
      ghost: this.#ghost,
      acknowledgedZxid: () =>
        Math.max(
          0,
          ...this.#clients.flatMap(({ answers }) =>
            answers.map(({ wrote, zxid }) => (wrote ? zxid : 0)),
          ),
        ),
      happened: (text) => this.#happened(text),
    });

    this.#clients.push(client);
    client.run(calls);
    return client;
  }

  #inject(fault: Fault): void {
    this.#happened(() => `>>> ${fault.kind} ${fault.detail}`);

    const { leader } = this.#setting;
    if (typeof leader === "object" && this.#faults.length === 0) {
      this.ensemble.clock.after(leader.replacedWithinMs, () => {
        if (this.#ghost.epochs.length === 1) this.#fail(CALM, "the leader has not been replaced");
      });
    }

    this.#faults.push(fault);
    fault.inject(this);
    this.#pointsMs = [this.#nowMs];
    this.#healedMs = Math.max(this.#healedMs, this.#nowMs + fault.forMs);
    this.ensemble.clock.after(fault.forMs, () => {
      if (fault.forMs > 0) this.#happened(() => `<<< over: ${fault.kind} ${fault.detail}`);
      fault.heal?.(this);
    });
  }

  /**
   * After the faults, all servers must serve again. Then each client that has its session must get
   * all its events.
   */
  #recover(): void {
    const { ensemble } = this;
    const isCalm = (): boolean =>
      this.#nowMs > this.#healedMs &&
      this.#clients.every(({ idle, phase }) => idle && phase !== "readOnly") &&
      ensemble.servers.every(
        ({ server }) =>
          server?.member.peer.hasTag("established") &&
          hasListedRole(server) &&
          server.member.peer.context.newEpoch === this.#ghost.epochs.at(-1)?.epoch &&
          server.database.lastProcessedZxid >= (this.#ghost.log.at(-1)?.zxid ?? 0),
      );
    const isSynced = ({ phase, syncs }: ScriptedClient): boolean =>
      phase === "expired" || (syncs.at(-1)?.known ?? 0) >= (this.#ghost.log.at(-1)?.zxid ?? 0);

    // A sync may cause further commits or come too early, so it is repeated until every client has
    // seen the last txn.
    do {
      if (!this.#untilOrGiveUp(isCalm)) {
        this.#fail(RECOVERS, "the servers or clients have not recovered");
        return;
      }
      for (const client of this.#clients) client.run(["sync"]);
    } while (!this.#untilOrGiveUp(isCalm) || !this.#clients.every(isSynced));

    for (const client of this.#clients) client.settled = client.phase === "connected";
    this.#check();
    if (this.#setting.leader === "stays" && this.#ghost.epochs.length > 1) {
      this.#fail(CALM, "the leader was replaced");
    }
    if (this.#setting.keepsSessions && this.#clients.some(({ phase }) => phase === "expired")) {
      this.#fail(SESSIONS_SURVIVE, "a session has expired");
    }
    this.#recordGoals();
  }

  /**
   * Advances the simulation until the condition holds.
   * @returns false if an invariant was violated or the time for recovery is over
   */
  #untilOrGiveUp(condition: () => boolean): boolean {
    while (this.#violated.length === 0) {
      if (condition()) return true;
      if (!this.ensemble.clock.next(this.#healedMs + RECOVERY_MS)) break;
      if (this.#changed) this.#check();
    }
    return false;
  }

  /** Called after each input that a server has processed. */
  #stepped({ id, server, peers }: SimServer, input: Input, effects: readonly Effect[]): void {
    if (server === null) return;
    const seen = this.#servers[id - 1]!;
    this.#ghost.stepped(server);

    for (const effect of effects) {
      if (effect.type === "logger.write") {
        this.#logged(id, effect.logMessage);
      } else if (!effect.type.startsWith("timer.")) {
        seen.hasWorked = true;
      }
    }

    const { peer } = server.member;
    const { state, context } = peer;
    const isApache = context.newEpoch === this.#setting.apacheEpoch && peer.hasTag("epochAccepted");
    if (isApache) leadAsApache(server, () => this.#nowMs);
    if (this.#setting.apacheMasters) serveObserversAsApache(server);

    if (state !== seen.state) {
      this.#describeNewState(id, server, seen.state, isApache);

      // The limit on how long a server keeps clients without a leader applies only to voters.
      if (peer.hasTag("established") || context.kind === "observer") {
        seen.servedMs = Number.POSITIVE_INFINITY;
      } else {
        seen.servedMs = Math.min(seen.servedMs, this.#nowMs);
      }
      seen.state = state;
    }

    if (input.type !== "TURN_ENDED") return;
    if (seen.hasWorked) this.#pointsMs.push(this.#nowMs);
    seen.hasWorked = false;

    seen.leaderlessMs = Math.max(0, this.#nowMs - seen.servedMs);
    const kept = seen.leaderlessMs === 0 ? [] : [...server.service.connections()];
    seen.clients = kept.filter(
      (connection) => isServed[connection.state] && peers.get(connection.socket) !== "C",
    ).length;
    this.#changed ||= seen.clients > 0;
  }

  /** Adds a line to the history if the server has begun a role or begun to serve. */
  #describeNewState(id: number, server: Server, previous: string, isApache: boolean): void {
    const { peer } = server.member;
    const { state, context } = peer;
    const newRole = ROLES.find((role) => peer.matches(role) && !peerStates.matches(previous, role));

    if (leads(server)) {
      this.#happened(() => `s${id} leads epoch ${context.newEpoch}${isApache ? " as Apache" : ""}`);
    } else if (state === "observing.broadcast") {
      this.#happened(() => `s${id} observes s${server.member.learnsFrom}`);
    } else if (peer.hasTag("established")) {
      this.#happened(() => `s${id} follows s${context.leader}`);
    } else if (newRole === "looking" || newRole === "recovering") {
      this.#happened(() => `s${id} is ${newRole}`);
    } else if (newRole !== undefined) {
      this.#happened(() => `s${id} elects s${context.leader}`);
    }
  }

  /** A server must log no error, except about a disk that the run itself has stalled. */
  #logged(id: number, { level, message, data }: LogMessage): void {
    const isDiskStalled = this.#nowMs < this.#servers[id - 1]!.diskStalledUntilMs;
    if (data?.["code"] === "DISK_STALLED" && isDiskStalled) return;

    if (level === "error" || message.startsWith("an event that its chart")) {
      this.#fail(NO_COMPLAINT, `s${id} reports: ${message} ${JSON.stringify(data)}`);
      return;
    }

    if (message !== "synchronizing a learner" || this.#nowMs < this.#beganMs) return;
    const how = data?.["plan"] as "DIFF" | "TRUNC" | "SNAP";
    this.#reached.add(how);
    this.#happened(() => `s${id} synchronizes s${data?.["sid"]} by ${how}`);
  }

  /** Records an event that the invariants may depend on. Its text is made only if it is printed. */
  #happened(text: () => string): void {
    this.#changed = true;
    if (this.#printLine !== undefined && this.#nowMs >= this.#beganMs) {
      const elapsedMs = Math.round(this.#nowMs - this.#beganMs);
      this.#printLine(`${String(elapsedMs).padStart(8)} ms  ${text()}`);
    }
  }

  #check(): void {
    this.#changed = false;
    const { log, epochs, committedZxid } = this.#ghost;
    const clients = this.#clients;
    const answered = clients.flatMap(({ syncs }) => syncs);
    if (this.#hasLocalSessions) {
      for (const client of clients) client.local = !this.#isGlobal(client);
    }

    const servers = this.#servers.slice(0, VOTERS.length);
    const failures = {
      hasFailed: this.#faults.some(({ isHarmless }) => !isHarmless),
      timedOut: clients.some(({ name, silentServers }) =>
        silentServers.some(
          (server) => !this.#faults.some((fault) => fault.silences?.(name, server)),
        ),
      ),
    };

    const owners = log
      .filter(({ ephemeral }) => ephemeral)
      .filter((txn) =>
        clients.some(
          ({ session, answers }) =>
            session === txn.session && answers.some(({ zxid }) => zxid >= txn.zxid),
        ),
      )
      .map(({ session }) => session);

    const view = {
      log,
      owners,
      changes: log,
      epochs,
      committedZxid,
      clients,
      answered,
      servers,
      ...failures,
    };

    for (const { name, sentence, holds } of INVARIANTS) {
      if (!holds(view)) this.#fail(name, `expected: ${sentence}`);
    }
  }

  get #hasLocalSessions(): boolean {
    return this.ensemble.servers.some(({ server }) => server?.config.localSessionsEnabled);
  }

  #isGlobal({ session }: ScriptedClient): boolean {
    return this.#ghost.log.some((txn) => txn.kind === "open" && txn.session === session);
  }

  #fail(property: string, reason: string): void {
    if (property === RECOVERS && this.#violated.length > 0) return;
    this.#violated.push(property);
    this.#beganMs = Math.min(this.#beganMs, this.#nowMs);
    this.#happened(() => `${property} FAILS; ${reason}`);
  }

  /**
   * Records the goals that this run has reached. A "kept" connection outlives a change of leader.
   */
  #recordGoals(): void {
    const { log, epochs } = this.#ghost;
    const [a, b] = this.#clients as [ScriptedClient, ScriptedClient];
    const reach = (goal: Goal, isReached: boolean): void => {
      if (isReached) this.#reached.add(goal);
    };

    const kept =
      epochs.length > 1 && a.connections === 1 ? a.answers.filter(({ wrote }) => wrote) : [];
    const isWritten = ({ xid }: { xid: number }) =>
      log.some(
        ({ kind, session, cxid }) => kind === "write" && session === a.session && cxid === xid,
      );

    reach(
      "a kept connection's write is submitted again",
      kept.some(({ xid, zxid }) => xid === FIRST_XID && epochOf(zxid as Zxid) > 1),
    );
    reach(
      "the next history answers a kept connection's write",
      kept.some(({ zxid }) => log.find((txn) => txn.zxid === zxid)?.isInherited),
    );

    reach("a client moves", a.connections > 1);
    reach("an unanswered write takes effect", a.unanswered.some(isWritten));
    reach("the lock passes to the other client", b.hasLock);

    reach("the observer learns from a follower", this.#firstMaster === 1);
    reach(
      "the observer changes its master",
      (this.#observer?.learnsFrom ?? null) !== this.#firstMaster,
    );

    reach("a local session is resumed", b.local && b.connections > 1);
    reach("a local session is upgraded", this.#hasLocalSessions && !b.local);
    reach(
      "a client reads without a leader",
      this.#clients.some(({ readWithoutLeader }) => readWithoutLeader),
    );

    reach("s1 leads", this.ensemble.leader()?.id === 1);
    reach(
      "a reconfig is committed",
      log.some(({ isReconfig }) => isReconfig),
    );
    reach(
      "the next epoch completes a reconfig",
      log.some(({ isReconfig, isInherited }) => isReconfig && isInherited),
    );
  }
}
