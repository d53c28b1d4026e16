/** One simulated run: the workloads and nemeses of `npm run faults`, judged by its checker and the invariants of `spec/`. */

import { checkTraces } from "../../model-tests/conformance/traces/check.ts";
import { TraceRecorder } from "../../model-tests/conformance/traces/recorder.ts";
import { formatViolation } from "../../model-tests/conformance/traces/violation.ts";
import { ZooKeeperError } from "../../src/client/index.ts";
import { Random } from "../../src/testing/random.ts";
import { fingerprint } from "../../src/testing/support/storage-harness.ts";
import { checkHistory } from "../checker/check-history.ts";
import { logOf } from "../checker/self-test/txns.ts";
import { causesFirst } from "../checker/violation.ts";
import { serverLogOf } from "../checker/witness/server-log.ts";
import type { Machine } from "../cluster/testbed.ts";
import type { Line } from "../history/format.ts";
import { historyOf } from "../history/read-history.ts";
import { BIT_ROT, DAMAGE_NEMESES } from "../nemeses/damage.ts";
import { NEMESES } from "../nemeses/index.ts";
import { type Nemesis, NemesisContext } from "../nemeses/nemesis.ts";
import { FaultAdmission } from "../nemeses/strike.ts";
import { runPhases } from "../run/phases.ts";
import { Recorder } from "../run/recorder.ts";
import { WORKLOADS } from "../workloads/index.ts";
import type { Workload, WorkloadContext } from "../workloads/workload-context.ts";
import { Disaster } from "./disaster.ts";
import { leftoversOf } from "./leftovers.ts";
import type { Failure } from "./monitor.ts";
import { lackOfProgress, whoWaits } from "./progress.ts";
import { FEATURES, FUZZY_SNAPSHOTS, PREFERS_SNAPSHOTS, type Schedule, type Strike } from "./schedule.ts";
import { SimulatedCluster } from "./simulated-cluster.ts";
import type { SimulatedMachine } from "./simulated-machine.ts";
import { VirtualTime } from "./virtual-time.ts";

/** Without followers, nobody would serve clients, or no log would have the whole history. */
const NEED_FOLLOWERS = ["the leader serves no clients", "old files are purged"];
/** Two or three nodes. */
const SMALL_SLICE_BYTES = 250;
const LARGEST_TREE_BYTES = 2 ** 18;
const HEAL_MS = 200;
const STIRRED_CLIENTS = 4;
/** A run that takes longer than its faults by this time hangs. */
const LONGEST_END_MS = 600_000;
const LONGEST_RESTART_MS = 120_000;
const LONGEST_SESSION_MS = 15_000;
const FOR_GOOD_MS = 1e9;
/** The search for an order may take so many states per znode; the witness decides in any case. */
const SEARCH_BUDGET = 2000;

export interface SimulateOptions {
  /** Receives what happens, line by line: faults, and the servers' logs. */
  readonly tell?: (line: string) => void;
  /** Records the servers' traces. */
  readonly traces?: TraceRecorder;
  /** A workload besides those of the schedule. It needs no settings. */
  readonly workloadOf?: (cluster: SimulatedCluster) => Workload;
}

export interface Outcome {
  /** Causes first. */
  readonly failures: readonly Failure[];
  /** The strikes that have begun. */
  readonly struck: readonly Strike[];
  /** "state × nemesis" for each state that a server was in when a fault hit it. */
  readonly pairs: readonly string[];
  /** The states that servers have entered. */
  readonly states: readonly string[];
  /** `givenUp`: strikes whose nemesis could not do what it meant to. */
  readonly counts: Readonly<
    Record<"steps" | "operations" | "faults" | "givenUp" | "leaderChanges" | "simulatedMs", number>
  >;
}

export function simulate(schedule: Schedule, options: SimulateOptions = {}): Promise<Outcome> {
  const traces = schedule.checksTraces ? { traces: new TraceRecorder() } : {};
  return new Simulation(schedule, { ...traces, ...options }).outcome();
}

/** The nemeses of a schedule that fit its ensemble, and each other. */
function nemesesOf({ strikes, lasting, voters, observers, workloads }: Schedule): Nemesis[] {
  const named = (name: string) => lasting === name || strikes.some(({ nemesis }) => nemesis === name);
  return NEMESES.filter(({ name, lacks, exclusive }) => {
    if (!named(name) || (lacks?.({ kind: "zoetrope", servers: voters }) ?? null) !== null) return false;
    // After a reconfig, neither zoo.cfg nor an empty directory tells a server who its peers are.
    if (exclusive && named("reconfig")) return false;
    // Its minority must remain one.
    if (name === BIT_ROT.name) return !named("reconfig") && !named("resize");
    if (exclusive && named(BIT_ROT.name)) return false;
    if (name === "slow-readers") return !workloads.includes("limits");
    return name !== "resize" || observers === 0;
  });
}

/** Each slice is a write. As in a real ensemble, initLimit must be long enough for a learner to store the tree. */
function smallSliceBytes({ diskMs, tickTimeMs, syncLimitTicks }: Schedule): number {
  const writes = (2 * syncLimitTicks * tickTimeMs) / diskMs;
  return Math.max(SMALL_SLICE_BYTES, Math.ceil(LARGEST_TREE_BYTES / writes));
}

class Simulation {
  readonly #schedule: Schedule;
  readonly #options: SimulateOptions;
  readonly #time = new VirtualTime();
  readonly #recorder = new Recorder(this.#time);
  readonly #cluster: SimulatedCluster;
  readonly #nemeses: readonly Nemesis[];
  readonly #workloads: readonly Workload[];
  readonly #admission = new FaultAdmission();
  /** By state: strikes that wait for a server to enter it. */
  readonly #traps = new Map<string, ((server: SimulatedMachine) => void)[]>();
  readonly #struck: Strike[] = [];
  readonly #pairs = new Set<string>();
  readonly #states = new Set<string>();
  #givenUp = 0;

  constructor(schedule: Schedule, options: SimulateOptions) {
    const { voters, observers, tickTimeMs, syncLimitTicks, features } = schedule;
    this.#schedule = schedule;
    this.#options = options;
    this.#nemeses = nemesesOf(schedule);
    this.#workloads = WORKLOADS.filter(({ name }) => schedule.workloads.includes(name));
    const needed = [...this.#workloads, ...this.#nemeses].flatMap(({ settings = {} }) => Object.entries(settings));
    this.#cluster = new SimulatedCluster({
      ...schedule,
      time: this.#time,
      recorder: this.#recorder,
      observers: voters === 1 ? 0 : observers,
      settings: [
        ...[`tickTime=${tickTimeMs}`, `syncLimit=${syncLimitTicks}`, `initLimit=${2 * syncLimitTicks}`],
        ...["minSessionTimeout=1000", `maxSessionTimeout=${LONGEST_SESSION_MS}`, "maxClientCnxns=0", "preAllocSize=16"],
        ...needed.map(([key, value]) => `${key}=${value}`),
        ...features.filter((name) => voters > 2 || !NEED_FOLLOWERS.includes(name)).flatMap((name) => FEATURES[name]!),
      ],
      prefersSnapshots: features.includes(PREFERS_SNAPSHOTS),
      sliceBytes: features.includes(FUZZY_SNAPSHOTS) ? smallSliceBytes(schedule) : null,
      entered: (server, state) => {
        this.#states.add(state);
        this.#traps.get(state)?.shift()?.(server);
      },
      logged: options.tell && ((line) => this.#tell(line)),
      traced: options.traces?.traced,
    });
  }

  async outcome(): Promise<Outcome> {
    const { monitor } = this.#cluster;
    const time = this.#time;
    let hasEnded = false;
    void this.#run()
      .catch(this.#crashed)
      .finally(() => {
        hasEnded = true;
      });
    const isOver = () => hasEnded || monitor.failures.length > 0;
    if (!(await time.runUntil(isOver, this.#schedule.faultMs + LONGEST_END_MS).catch(this.#crashed)) && !isOver())
      monitor.fail("Progress", `The run does not end. ${whoWaits(this.#cluster)}`);
    const { counts, tally } = this.#recorder;
    return {
      failures: monitor.failures,
      struck: this.#struck,
      pairs: [...this.#pairs],
      states: [...this.#states],
      counts: {
        steps: time.steps,
        operations: counts.invoked,
        faults: counts.faults,
        givenUp: this.#givenUp,
        leaderChanges: tally.leaderChanges,
        simulatedMs: time.nowMs(),
      },
    };
  }

  async #run(): Promise<void> {
    const cluster = this.#cluster;
    const { seed, restores, faultMs } = this.#schedule;
    for (const nemesis of this.#nemeses) nemesis.prepare?.(cluster, Random.of(seed, nemesis.name));
    for (const server of cluster.servers) server.start();
    // A restored ensemble has the members of its zoo.cfg, and a backup refuses a source that has lost its history.
    const canRestore =
      cluster.voters.length > 1 && !this.#nemeses.some(({ exclusive, prepare }) => exclusive || prepare);
    const disaster = restores && canRestore ? new Disaster(cluster, Random.of(seed, "disaster")) : null;
    const findings = await runPhases({
      ...this.#schedule,
      cluster,
      recorder: this.#recorder,
      workloads: [...this.#workloads, ...(this.#options.workloadOf ? [this.#options.workloadOf(cluster)] : [])],
      leastPerSecond: 0,
      healMs: HEAL_MS,
      leaderServes: cluster.servers[0]!.process.server!.config.leaderServes,
      signal: new AbortController().signal,
      say: (text) => this.#tell(text),
      faults: async (context) => {
        void disaster?.keepBackup(faultMs / 20, context.signal).catch(this.#crashed);
        await this.#strikeAll(context);
        await this.#requireProgress(context);
        await this.#awaitInitLimit();
      },
    });
    for (const finding of findings) cluster.monitor.fail("Progress", `${finding} ${whoWaits(cluster)}`);
    if (findings.length === 0) await this.#awaitExpiries();
    // A write that found its disk full is repeated a while later.
    while (cluster.servers.some(({ process }) => process.server?.storage.disk.isFull)) await this.#time.sleep(100);
    this.#recorder.end();
    if (cluster.monitor.failures.length === 0) this.#judge(this.#recorder.take());
    if (cluster.monitor.failures.length === 0) await this.#restartAll();
    const objection = cluster.monitor.failures.length === 0 ? await disaster?.strike() : null;
    if (objection) cluster.monitor.fail("RestoreBeginsAnew", objection);
  }

  async #strikeAll(context: WorkloadContext): Promise<void> {
    const { strikes, faultMs, networkMs, diskMs } = this.#schedule;
    const time = this.#time;
    const end = new AbortController();
    const begun: Promise<void>[] = [];
    const begin = (strike: Strike, aim?: Machine): void => {
      if (!end.signal.aborted) begun.push(this.#strike(strike, context, end.signal, aim));
      time.woken();
    };
    const trap = (strike: Strike, { state, afterMs, target }: NonNullable<Strike["when"]>): void => {
      const spring = (server: SimulatedMachine): void =>
        void time.clock.after(afterMs, () => {
          const leader = target === "its leader" ? server.process.server?.member.peer.context.leader : null;
          begin(strike, this.#cluster.servers.find(({ id }) => id === leader) ?? server);
        });
      this.#traps.set(state, [...(this.#traps.get(state) ?? []), spring]);
    };
    const stirred = (strike: Strike): void => {
      const random = new Random(~strike.seed);
      context.stir(random, STIRRED_CLIENTS);
      time.woken();
      // A write through a follower takes about so long.
      time.clock.after(random.next() * (3 * networkMs + diskMs), () => begin(strike));
    };
    for (const strike of strikes)
      time.clock.after(strike.atMs, () => (strike.when === undefined ? stirred(strike) : trap(strike, strike.when)));
    await context.sleep(faultMs);
    end.abort();
    await Promise.all(begun);
  }

  async #strike(strike: Strike, workloadContext: WorkloadContext, signal: AbortSignal, aim?: Machine): Promise<void> {
    const nemesis = this.#nemeses.find(({ name }) => name === strike.nemesis);
    if (nemesis === undefined) return;
    const leave = await this.#admission.enter(nemesis.exclusive === true);
    if (signal.aborted) return leave();
    this.#struck.push(strike);
    const cluster = this.#cluster;
    const context = new NemesisContext({
      ...{ cluster, workloadContext, signal, aim },
      recorder: this.#recorder,
      random: new Random(strike.seed),
      nemesis: nemesis.name,
      say: (text) => this.#tell(text),
      hits: (targets) => {
        for (const server of nemesis.aimable ? cluster.servers.filter(({ id }) => targets.includes(id)) : [])
          for (const state of cluster.statesOf(server)) this.#pairs.add(`${state} × ${nemesis.name}`);
      },
    });
    await nemesis.strike(context, strike.holdMs).catch((error: Error) => {
      // A nemesis may give up, for example if no leader appears. A failed assertion is something else.
      if (error.name !== "Error" && !(error instanceof ZooKeeperError)) this.#crashed(error);
      this.#givenUp++;
      this.#tell(`${nemesis.name} did not come about: ${error.message}`);
    });
    leave();
  }

  async #requireProgress(context: WorkloadContext): Promise<void> {
    const { seed, lasting, faultMs, tickTimeMs, syncLimitTicks } = this.#schedule;
    const cluster = this.#cluster;
    if (lasting === null || !context.running) return;
    // A reconfig or a repair may still be under way, which would change who can be a quorum.
    if (this.#nemeses.some(({ name }) => name === "reconfig" || name === BIT_ROT.name))
      await cluster.serves(60_000).catch(() => {});
    const random = Random.of(seed, "lasting");
    const core = random.shuffled(cluster.voters).slice(0, cluster.quorum);
    const end = new AbortController();
    const faults = cluster.servers
      .filter((server) => !core.includes(server))
      .map((server) => {
        const strike = { atMs: 0, nemesis: lasting, holdMs: FOR_GOOD_MS, seed: random.below(2 ** 31) };
        return this.#strike(strike, context, end.signal, server);
      });
    // Servers may wait in vain for syncLimit once, and for initLimit more than once.
    const lackOfWrites = () => lackOfProgress(cluster, context, core, 15_000 + 7 * syncLimitTicks * tickTimeMs);
    // A fault may do its harm only when it has lasted for a while.
    const lack = (await lackOfWrites()) ?? (await context.sleep(faultMs / 4).then(lackOfWrites));
    const others = `With ${lasting} on all servers but ${core.map(({ id }) => id).join(", ")}`;
    if (lack !== null) cluster.monitor.fail("Progress", `${others}, ${lack}`);
    end.abort();
    await Promise.all(faults);
  }

  /** As in Apache, a leader that is not established waits for initLimit, even if its voters have restarted and are looking. */
  async #awaitInitLimit(): Promise<void> {
    const { tickTimeMs, syncLimitTicks } = this.#schedule;
    const isWaiting = ({ process }: SimulatedMachine) =>
      (["leading.discovery", "leading.synchronization"] as const).some((state) =>
        process.server?.member.peer.matches(state),
      );
    const untilMs = this.#time.nowMs() + 2 * syncLimitTicks * tickTimeMs;
    while (this.#cluster.servers.some(isWaiting) && this.#time.nowMs() < untilMs) await this.#time.sleep(100);
  }

  /** All clients are gone. Those that could not close their sessions leave them to expire. */
  async #awaitExpiries(): Promise<void> {
    const { servers, monitor } = this.#cluster;
    const left = () =>
      servers.flatMap(({ id, process: { server } }) =>
        server === null ? [] : leftoversOf(server).map((what) => `server ${id}: ${what}`),
      );
    for (const untilMs = this.#time.nowMs() + 2 * LONGEST_SESSION_MS; left().length > 0; await this.#time.sleep(100)) {
      if (this.#time.nowMs() <= untilMs) continue;
      const name = left().some((it) => it.includes(" sessions="))
        ? "S8 sessions without a client expire"
        : "NothingLeaks";
      return monitor.fail(name, `This outlives all clients: ${left().join(", ")}.`);
    }
  }

  /** Damage to a file may show only at the next start. */
  async #restartAll(): Promise<void> {
    const cluster = this.#cluster;
    const { database: first } = cluster.servers[0]!.process.server!;
    const [lastProcessedZxid, before] = [first.lastProcessedZxid, fingerprint(first)];
    this.#tell("all servers lose power, and must come back with their tree");
    for (const server of cluster.servers) server.cutPower();
    for (const server of cluster.servers) server.start();
    await cluster
      .serves(LONGEST_RESTART_MS)
      .catch(() => cluster.monitor.fail("Progress", `After a restart: ${whoWaits(cluster)}`));
    for (const { id, process } of cluster.servers) {
      const { database } = process.server ?? {};
      const zxid = database?.lastProcessedZxid ?? 0;
      // The leader may have deleted a container meanwhile.
      const isSame = zxid > lastProcessedZxid || (zxid === lastProcessedZxid && fingerprint(database!) === before);
      if (!isSame)
        cluster.monitor.fail("I9 snapshots restore the tree", `Server ${id} has another tree after a restart.`);
    }
  }

  #judge(lines: readonly Line[]): void {
    const { servers, monitor } = this.#cluster;
    const { tickTimeMs, voters } = this.#schedule;
    const logs = servers.flatMap((server) => server.logs());
    const hasDamage = this.#nemeses.some((nemesis) => DAMAGE_NEMESES.includes(nemesis));
    for (const damage of hasDamage ? [] : logs.flatMap((log) => log.damage)) monitor.fail("I8 log continuity", damage);
    // What the leaders have committed fills the gaps that snapshots and wiped disks leave in the servers' logs.
    if (voters > 1) logs.push({ ...serverLogOf(0, [logOf(monitor.ghost.txns())]), name: "what was committed" });
    const { juteMaxBuffer, localSessionsEnabled: localSessions } = servers[0]!.process.server!.config;
    const { violations, doubts } = checkHistory(historyOf(lines), {
      ...{ logs, tickTimeMs, juteMaxBuffer, localSessions },
      budgets: [SEARCH_BUDGET],
    });
    for (const { property, anomaly, summary } of causesFirst(violations))
      monitor.fail(property, `${anomaly}: ${summary}`);
    for (const { reason, summary } of doubts) if (reason !== "budget") monitor.fail(`no verdict: ${reason}`, summary);
    // A trace cannot go on after its server's files were changed from outside.
    if (!this.#schedule.checksTraces || hasDamage) return;
    const { violation } = checkTraces(this.#options.traces!.sources());
    if (violation !== null) monitor.fail("T1 traces follow the charts", formatViolation(violation));
  }

  readonly #crashed = (error: unknown): void =>
    this.#cluster.monitor.fail("NoComplaint", (error as Error).stack ?? String(error));

  #tell(text: string): void {
    this.#options.tell?.(`${(this.#time.nowMs() / 1000).toFixed(4).padStart(9)} s  ${text}`);
  }
}
